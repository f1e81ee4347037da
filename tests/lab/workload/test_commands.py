"""What may be ordered as a workload, and who may not order anything."""

from __future__ import annotations

import asyncio

import pytest

from tests.support.dispatching import make_dispatcher
from zkbridge.lab.workload.commands import WorkloadCommands, validate_start
from zkbridge.model.connect_string import parse_connect_string
from zkbridge.model.hidden import NO_FILTER, PathFilter
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.status import Status
from zkbridge.protocol.workload import StartWorkload
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.session import Session


def ordering(hidden: PathFilter = NO_FILTER) -> WorkloadCommands:
    session = Session(parse_connect_string("host"), lambda: 1_000.0)
    return WorkloadCommands(
        CommandClient(session, lambda: Status("live", 0, "tested", 1), lambda: 1_000.0), hidden=hidden
    )


@pytest.mark.parametrize(
    "wanted",
    [
        StartWorkload(1),
        StartWorkload(100_000, work=0),
        StartWorkload(rate=1, seconds=1),
        StartWorkload(rate=2_000, seconds=50),
        StartWorkload(5, work=60_000),
    ],
)
def test_what_is_within_bounds(wanted: StartWorkload) -> None:
    validate_start(wanted)


@pytest.mark.parametrize(
    ("wanted", "words"),
    [
        (StartWorkload(), "either 'tasks'"),
        (StartWorkload(5, rate=5), "or 'rate'"),
        (StartWorkload(100_001), "'tasks' is 100001. It must be from 0 to 100,000"),
        (StartWorkload(-1), "'tasks' is -1"),
        (StartWorkload(rate=2_001), "'rate' is 2001"),
        (StartWorkload(rate=1, seconds=0), "'seconds' is 0. It must be from 1 to 600"),
        (StartWorkload(rate=1, seconds=601), "'seconds' is 601"),
        (StartWorkload(1, work=60_001), "'work' is 60001"),
        (StartWorkload(1, work=-1), "'work' is -1"),
        (StartWorkload(rate=500, seconds=600), "300,000 tasks. The limit is 100,000"),
    ],
)
def test_what_is_not(wanted: StartWorkload, words: str) -> None:
    with pytest.raises(CommandError, match=words):
        validate_start(wanted)


@pytest.mark.parametrize("hidden", [PathFilter(["/tasks"]), PathFilter(["/assign"]), PathFilter([], ["/status"])])
async def test_what_is_hidden_is_not_worked_on(hidden: PathFilter) -> None:
    for method in ("workload.stop", "workload.clear"):
        with pytest.raises(CommandError) as refused:
            await make_dispatcher(ordering(hidden=hidden)).execute(method, {})
        assert refused.value.problem.code == "protected" and "/" not in refused.value.problem.message


async def test_an_order_that_comes_while_the_maker_looks_is_not_forgotten() -> None:
    made, looks, again = ordering(), 0, asyncio.Event()

    async def step() -> None:
        nonlocal looks
        looks += 1
        if looks == 1:
            made._order_written.set()  # as `start` does, once this look has read that there is nothing to do
        else:
            again.set()

    made.step = step  # type: ignore[method-assign,assignment]
    running = asyncio.create_task(made.run())
    try:
        await asyncio.wait_for(again.wait(), 5)
    finally:
        running.cancel()
