"""Curator's recipes, in which two processes take part; who leads is killed."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from tests.benchmarks.curator import command
from tests.integration.real.comparison import Told, agree
from tests.integration.real.programs import Programs
from tests.support.ensemble import RunningEnsemble, wait_for
from tests.support.stack import LiveClient, Stack
from tests.support.tracing import running

RECIPES = {
    "latch": "Curator LeaderLatch",
    "selector": "Curator LeaderSelector or InterProcessMutex",
    "readers": "Curator read-write lock",
    "semaphore": "Curator semaphore",
    "group": "",
}
"""What Zooscope calls each; a group's members write nothing by which it could be known."""


@pytest.fixture
def programs() -> Iterator[Programs]:
    with Programs() as programs:
        yield programs


def said(programs: Programs, by: str, recipe: str, members: int) -> Told | None:
    """What Curator said last of a recipe in the process ``by``, once it has so many members."""
    lines = [line.split() for line in programs.log(by).splitlines(keepends=True) if line.endswith("\n")]
    last = next((line for line in reversed(lines) if line[:1] == [recipe]), None)
    if last is None or len(last) != members + 2:
        return None
    return Told(RECIPES[recipe], recipe, last[1].removeprefix("-"), frozenset(last[2:]))


def start(programs: Programs, name: str, hosts: str) -> None:
    words = command(Path(__file__).with_name("Recipes.java"), name, hosts)
    assert words, "Curator is not installed; on Debian: apt-get install libcurator-recipes-java default-jdk-headless"
    programs.start(name, *words)


def test_curators_recipes_are_not_blamed(ensemble: RunningEnsemble, programs: Programs, tmp_path: Path) -> None:
    """While each waits, and when the other one was killed."""
    with running(tmp_path, ensemble.hosts) as lens:
        for name in ("ann", "bob"):
            start(programs, name, lens.address)
        verdicts = list[str]()

        def settled(count: int) -> bool:
            clients = [one for one in lens.ask()["clients"] if not one.get("lost")]
            verdicts.extend(one["verdict"] + one["message"] for one in clients)
            return [one["verdict"] for one in clients if len(one["znodes"]) > 4] == ["right"] * count

        wait_for("both are right", lambda: settled(2))
        programs.kill("ann")
        wait_for("the other is right", lambda: settled(1))
        assert not [one for one in verdicts if one.startswith("wrong")]


async def test_curator(stack: Stack, ensemble: RunningEnsemble, programs: Programs) -> None:
    for name in ("ann", "bob"):
        start(programs, name, ensemble.hosts)
    async with LiveClient(stack, "groups") as page:
        leaders = [
            (await agree(page, f"/curator/{recipe}", partial(said, programs, "ann", recipe, members=2))).leader
            for recipe in RECIPES
        ]
        assert leaders[0] and leaders[1]
        await asyncio.to_thread(programs.kill, leaders[0])
        (other,) = {"ann", "bob"} - {leaders[0]}
        for recipe in RECIPES:
            await agree(page, f"/curator/{recipe}", partial(said, programs, other, recipe, members=1))
