"""Measure the cost and reliability of streaming transactions from the leader to Zooscope's learner.

The metrics are:

- The number of transactions lost at the highest write rate.
- The CPU usage of the learner.
- How long the learner blocks the event loop while it receives a snapshot.
- How long other clients wait while the leader replays a minute of its transaction log to the learner.
"""

from __future__ import annotations

import asyncio
import logging
import multiprocessing
import time
from collections import deque

from kazoo.client import KazooClient

from tests.support.ensemble import RunningEnsemble
from tests.support.learner_harness import LearnerHarness, wait_until
from tests.support.trees import create_znodes, generate_tree
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.ensemble_overhead import CHANGES_PER_SECOND, DURATION_SECONDS, ZNODE_COUNT, write_changes
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds

WRITER_COUNT = 2
MAX_IN_FLIGHT = 500
ABSENCE_SECONDS = 60


def flood(hosts: str, seconds: float) -> int:
    """Write as fast as the servers allow, and return the number of writes."""
    # This is a new process, which does not inherit the runner's logging settings.
    logging.disable(logging.CRITICAL)
    client = KazooClient(hosts)
    client.start(30)
    start = time.monotonic()
    write_count = 0
    pending = deque[object]()
    while time.monotonic() < start + seconds:
        pending.append(client.set_async(f"/forest/d{write_count % 10:04}/n{write_count % 1_000:05}", b"x" * 100))
        write_count += 1
        if len(pending) > MAX_IN_FLIGHT:
            pending.popleft().get(30)  # type: ignore[attr-defined]
    while pending:
        pending.popleft().get(30)  # type: ignore[attr-defined]
    client.stop()
    return write_count


async def measure_round(ensemble: RunningEnsemble, client: KazooClient) -> list[Metric]:
    learner = LearnerHarness(ensemble)
    async with learner.running():
        stall_task = asyncio.create_task(measure_longest_stall_ms())
        await wait_until("the learner has joined", lambda: learner.items)
        stall_task.cancel()

        learner.items.clear()
        initial_cpu_seconds = time.thread_time()
        start = time.monotonic()
        count = await asyncio.to_thread(write_changes, client)
        await wait_until("all writes are received", lambda: count_writes(learner) >= count)
        cpu_fraction = (time.thread_time() - initial_cpu_seconds) / (time.monotonic() - start)

        learner.items.clear()
        with multiprocessing.get_context("spawn").Pool(WRITER_COUNT) as pool:
            counts = await asyncio.to_thread(pool.starmap, flood, [(ensemble.hosts, DURATION_SECONDS)] * WRITER_COUNT)
        await asyncio.to_thread(client.create, "/end")
        await learner.wait_for_write("/end")
        received_count = count_writes(learner) - 1
        await asyncio.to_thread(client.delete, "/end")
    longest_write_ms = await measure_replay(ensemble, client, learner)
    return [
        Metric(f"CPU usage at {CHANGES_PER_SECOND:,} transactions/s", cpu_fraction * 100, "%"),
        Metric("highest write rate with the learner connected", sum(counts) / DURATION_SECONDS, "/s"),
        Metric("  transactions lost", sum(counts) - received_count + len(learner.gaps), "", limit=0),
        Metric(f"snapshot of {ZNODE_COUNT:,} znodes, longest event loop stall", await stall_task, "ms"),
        Metric(
            f"replay of {ABSENCE_SECONDS * CHANGES_PER_SECOND:,} transactions, longest client write",
            longest_write_ms,
            "ms",
        ),
    ]


def count_writes(learner: LearnerHarness) -> int:
    """Return the number of received transactions that changed something."""
    return sum(bool(transaction.writes) for transaction in learner.transactions)


async def measure_replay(ensemble: RunningEnsemble, client: KazooClient, learner: LearnerHarness) -> float:
    """Return the highest write latency, in milliseconds, while the learner catches up on a minute of transactions."""

    def write_while_disconnected() -> None:
        for _ in range(ABSENCE_SECONDS * CHANGES_PER_SECOND // MAX_IN_FLIGHT):
            for result in [client.set_async("/forest", b"x" * 100) for _ in range(MAX_IN_FLIGHT)]:
                result.get(30)

    def time_write_ms() -> float:
        start = time.monotonic()
        client.set("/forest", b"")
        return (time.monotonic() - start) * 1_000

    await asyncio.to_thread(write_while_disconnected)
    learner.items.clear()
    max_duration = 0.0
    async with learner.running():
        while len(learner.items) < ABSENCE_SECONDS * CHANGES_PER_SECOND:
            max_duration = max(max_duration, await asyncio.to_thread(time_write_ms))
    assert not learner.gaps
    return max_duration


async def measure_longest_stall_ms() -> float:
    """Run until canceled, and return the longest stall of the event loop in milliseconds."""
    max_duration = 0.0
    try:
        while True:
            start = time.monotonic()
            await asyncio.sleep(0.001)
            max_duration = max(max_duration, time.monotonic() - start)
    except asyncio.CancelledError:
        return max_duration * 1_000


def run_rounds() -> Rounds:
    with temporary_ensemble(3) as ensemble, ensemble.client() as client:
        create_znodes(client, generate_tree(ZNODE_COUNT))
        while True:
            yield asyncio.run(measure_round(ensemble, client))
