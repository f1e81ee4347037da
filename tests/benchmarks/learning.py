"""Every transaction from the leader: whether any is lost at the highest rate, what hearing them costs, how long a
snapshot keeps the event loop, and how long clients wait while the leader replays a minute from its logs."""

from __future__ import annotations

import asyncio
import logging
import multiprocessing
import time
from collections import deque

from kazoo.client import KazooClient

from tests.benchmarks.costs import RATE, SECONDS, ZNODES, change
from tests.benchmarks.figures import Figure
from tests.benchmarks.forest import forest, plant
from tests.benchmarks.running import Rounds, main
from tests.benchmarks.servers import servers
from tests.support.ensemble import RunningEnsemble
from tests.support.learner_harness import LearnerHarness, wait_until

WRITERS = 2
IN_FLIGHT = 500
MINUTE = 60
"""Seconds of absence, at `RATE`."""


def flood(hosts: str, seconds: float) -> int:
    """Write as fast as the servers take it; returns how often."""
    logging.disable(logging.CRITICAL)  # in this process
    client = KazooClient(hosts)
    client.start(30)
    began, done, pending = time.monotonic(), 0, deque[object]()
    while time.monotonic() < began + seconds:
        pending.append(client.set_async(f"/forest/d{done % 10:04}/n{done % 1_000:05}", b"x" * 100))
        done += 1
        if len(pending) > IN_FLIGHT:
            pending.popleft().get(30)  # type: ignore[attr-defined]
    while pending:
        pending.popleft().get(30)  # type: ignore[attr-defined]
    client.stop()
    return done


async def listen(ensemble: RunningEnsemble, client: KazooClient) -> list[Figure]:
    listening = LearnerHarness(ensemble)
    async with listening.running():
        slowest = asyncio.create_task(stall())
        await wait_until("it has joined", lambda: listening.items)
        slowest.cancel()

        listening.items.clear()
        spent, began = time.thread_time(), time.monotonic()
        count = await asyncio.to_thread(change, client)
        await wait_until("all are heard", lambda: writes(listening) >= count)
        share = (time.thread_time() - spent) / (time.monotonic() - began)

        listening.items.clear()
        with multiprocessing.get_context("spawn").Pool(WRITERS) as pool:
            counts = await asyncio.to_thread(pool.starmap, flood, [(ensemble.hosts, SECONDS)] * WRITERS)
        await asyncio.to_thread(client.create, "/end")
        await listening.wait_for_write("/end")
        heard = writes(listening) - 1
        await asyncio.to_thread(client.delete, "/end")
    wait = await replay(ensemble, client, listening)
    return [
        Figure(f"hearing {RATE:,} transactions a second, of a core", share * 100, "%", 10),
        Figure("most that the servers took while they were heard", sum(counts) / SECONDS, "/s"),
        Figure("  of these not heard", sum(counts) - heard + len(listening.gaps), "", 0),
        Figure(f"snapshot of {ZNODES:,} znodes, longest wait of the event loop", await slowest, "ms", 50),
        Figure(f"replay of {MINUTE * RATE:,} transactions, longest wait of a client", wait, "ms"),
    ]


def writes(listening: LearnerHarness) -> int:
    """Transactions that changed something."""
    return sum(bool(one.writes) for one in listening.transactions)


async def replay(ensemble: RunningEnsemble, client: KazooClient, listening: LearnerHarness) -> float:
    """The learner was away for a minute: the longest write, in ms, while it catches up."""

    def miss() -> None:
        for _ in range(MINUTE * RATE // IN_FLIGHT):
            for one in [client.set_async("/forest", b"x" * 100) for _ in range(IN_FLIGHT)]:
                one.get(30)

    def write() -> float:
        began = time.monotonic()
        client.set("/forest", b"")
        return (time.monotonic() - began) * 1_000

    await asyncio.to_thread(miss)
    listening.items.clear()
    longest = 0.0
    async with listening.running():
        while len(listening.items) < MINUTE * RATE:
            longest = max(longest, await asyncio.to_thread(write))
    assert not listening.gaps
    return longest


async def stall() -> float:
    """The longest wait of the event loop in ms, until canceled."""
    longest = 0.0
    try:
        while True:
            began = time.monotonic()
            await asyncio.sleep(0.001)
            longest = max(longest, time.monotonic() - began)
    except asyncio.CancelledError:
        return longest * 1_000


def rounds() -> Rounds:
    with servers(3) as ensemble, ensemble.client() as client:
        plant(client, forest(ZNODES))
        while True:
            yield asyncio.run(listen(ensemble, client))


if __name__ == "__main__":
    main({"every transaction from the leader": rounds})
