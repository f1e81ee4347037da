"""The history that a bridge records from the leader's transactions, beside the transaction logs of the servers."""

from __future__ import annotations

import asyncio
import os
import random
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.soak import checks, truth
from tests.soak.history import judge
from tests.soak.processes import WatchedStack, Writers, znodes
from tests.soak.runner import servers
from tests.support.ensemble import TIMEOUT_SCALE, RunningEnsemble, wait_for
from tests.support.mirror_harness import read_all_znodes

pytestmark = [pytest.mark.ensemble, pytest.mark.thorough, pytest.mark.timeout(240 * TIMEOUT_SCALE)]

KILLS = 10


@contextmanager
def recording(folder: Path, size: int, *options: str) -> Iterator[tuple[RunningEnsemble, WatchedStack]]:
    """An ensemble, and a bridge that follows its leader."""
    ensemble = servers(folder, size)
    stack = WatchedStack(ensemble.hosts, "--history-dir", str(folder / "kept"), *options)
    try:
        ensemble.start()
        stack.launch_bridge()
        wait_for("it follows the leader", lambda: stack.dump().transactions, 60)
        yield ensemble, stack
    finally:
        stack.keep_logs(folder)
        stack.stop()
        ensemble.stop()


async def test_the_history_has_each_transaction_though_the_bridge_is_killed(tmp_path: Path) -> None:
    """It is killed at any moment, also before it has heard what it missed. Once the leader is killed too."""
    seed = int(os.environ.get("SEED") or secrets.randbelow(1_000_000))
    dice = random.Random(seed)
    with recording(tmp_path, 3) as (ensemble, stack):
        with ensemble.client() as client:
            client.create("/first")
            writers = Writers(ensemble.hosts, tmp_path, seed, 250)
            try:
                writers.wait_until_writing()
                for turn in range(KILLS):
                    await asyncio.sleep(dice.uniform(0.2, 4.0))
                    if turn == KILLS // 2:
                        leader = ensemble.leader()
                        ensemble.kill(leader)
                        ensemble.launch(leader)
                    stack.process("bridge").kill()
                    stack.process("bridge").wait()
                    stack.launch_bridge()
                ensemble.wait_until_serving()
                summary = writers.finish()
                wait_for("it follows the leader again", lambda: stack.dump().transactions, 60)
                client.retry(client.create, "/last")
                wait_for("it has the end", lambda: "/last" in (dump := stack.dump()).znodes and dump.settled)
                real = truth.comparable(read_all_znodes(client))
                wrong = checks.same_tree(real, truth.comparable(znodes(stack.dump())), "the bridge")
            finally:
                writers.release()
        wrong += judge(ensemble, stack, tmp_path, "/first")
    assert not wrong and summary.writes > 1_000, "\n".join([f"SEED={seed}", *wrong[:20]])


def test_a_transaction_lost_in_a_thousand_is_found(tmp_path: Path) -> None:
    with recording(tmp_path, 1, "--drop", "1000", "--no-self-check") as (ensemble, stack):
        with ensemble.client() as client:
            client.create("/first")
            while stack.dump().dropped < 3:
                for one in [client.create_async("/first/", sequence=True) for _ in range(500)]:
                    one.get()
            wait_for("it has the rest", lambda: stack.dump().settled)
            real = truth.comparable(read_all_znodes(client))
        dump = stack.dump()
        assert len(checks.same_tree(real, truth.comparable(znodes(dump)), "the bridge")) >= 2
        wrong = judge(ensemble, stack, tmp_path, "/first")
        assert 2 <= len([line for line in wrong if "misses" in line]) <= dump.dropped, wrong
