"""Measure the CPU and memory overhead of the health checks on the znode tree, and how soon they report a problem.

The ZNODES environment variable sets the number of znodes in the tree. The default is one million.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
import time
import tracemalloc
from collections.abc import Iterator, Sequence

from kazoo.client import KazooClient

from tests.support.mirror_harness import MirrorHarness, clock, running_mirror
from tests.support.stack import MANAGE
from tests.support.trees import CHILDREN_PER_DIRECTORY, create_znodes, generate_tree
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds
from zkbridge.health.tree_monitor import TreeMonitor
from zkbridge.mirror.tree import Difference
from zkbridge.protocol.base import Sources
from zkbridge.runtime.context import Context

ZNODE_COUNT = int(os.environ.get("ZNODES", "1000000"))

CHANGES_PER_SECOND = 1_000
BATCHES_PER_SECOND = 50
WRITE_SECONDS = 10
PROBLEM_TARGET_SECONDS = 5.0
TIMEOUT_SECONDS = 300.0


class TimedMonitor:
    """Run a `TreeMonitor` on a live mirror of the tree, and measure the monitor's CPU time."""

    def __init__(self, harness: MirrorHarness) -> None:
        self.cpu_seconds = 0.0
        self.longest_call_seconds = 0.0
        context = Context("bench", clock(), harness.tree)
        context.session = harness.mirror.status
        with self._measure():
            self._monitor = TreeMonitor(context, lambda session: "", lambda session: Sources())
        self._observer = harness.tree.observers.pop()

    def on_tree_changed(self, differences: Sequence[Difference] | None) -> None:
        with self._measure():
            self._observer(differences)

    def finish_indexing(self) -> None:
        has_work = True
        while has_work:
            with self._measure():
                has_work = self._monitor.run_step()

    def list_subjects(self) -> list[str]:
        with self._measure():
            return [problem.subject for result in self._monitor.evaluate(clock()) for problem in result.problems]

    @contextlib.contextmanager
    def _measure(self) -> Iterator[None]:
        start = time.thread_time()
        yield
        seconds = time.thread_time() - start
        self.cpu_seconds += seconds
        self.longest_call_seconds = max(self.longest_call_seconds, seconds)


def write_changes(client: KazooClient) -> None:
    """Create and delete ephemeral znodes all over the tree, at `CHANGES_PER_SECOND`."""
    paths_per_batch = CHANGES_PER_SECOND // BATCHES_PER_SECOND // 2
    directory_count = ZNODE_COUNT // CHILDREN_PER_DIRECTORY
    previous_paths: list[str] = []
    start = time.monotonic()
    for batch in range(WRITE_SECONDS * BATCHES_PER_SECOND):
        time.sleep(max(0.0, start + batch / BATCHES_PER_SECOND - time.monotonic()))
        numbers = range(batch * paths_per_batch, (batch + 1) * paths_per_batch)
        paths = [f"/forest/d{number % directory_count:04}/e{number}" for number in numbers]
        transaction = client.transaction()
        for path in previous_paths:
            transaction.delete(path)
        for path in paths:
            transaction.create(path, ephemeral=True)
        transaction.commit()
        previous_paths = paths


def measure_memory_mb(harness: MirrorHarness) -> float:
    tracemalloc.start()
    TimedMonitor(harness).finish_indexing()
    _, peak_bytes = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    return peak_bytes / 1e6


async def measure_checks(hosts: str, client: KazooClient) -> tuple[list[Metric], float]:
    """Return the metrics, and the duration of the initial sync in seconds."""
    start = time.monotonic()
    async with running_mirror(hosts, 20.0) as harness:
        await harness.wait_until("live", lambda: harness.mirror.is_live, TIMEOUT_SECONDS)
        sync_seconds = time.monotonic() - start
        memory_mb = measure_memory_mb(harness)
        monitor = TimedMonitor(harness)
        monitor.finish_indexing()
        indexing_seconds = monitor.cpu_seconds
        harness.tree.observers.append(monitor.on_tree_changed)

        writer = asyncio.create_task(asyncio.to_thread(write_changes, client))
        written_at = time.monotonic()
        client.create_async("/large", bytes(1_000_000), ephemeral=True)
        problem_seconds = None
        while not writer.done():
            await asyncio.sleep(1)  # The bridge evaluates the checks once a second.
            if "/large" in monitor.list_subjects() and problem_seconds is None:
                problem_seconds = time.monotonic() - written_at
        await writer
        assert problem_seconds is not None, "the health checks must report the large znode"
    core_percent = 100 * (monitor.cpu_seconds - indexing_seconds) / WRITE_SECONDS
    return [
        Metric(
            f"health checks of {ZNODE_COUNT:,} znodes",
            indexing_seconds,
            "s",
            sync_seconds,
            "initial sync",
            max_ratio=0.1,
        ),
        Metric("  peak memory", memory_mb, "MB", limit=10),
        Metric("  longest call on the event loop", monitor.longest_call_seconds * 1000, "ms"),
        Metric(f"  CPU at {CHANGES_PER_SECOND:,} changes per second", core_percent, "%", 100, "a core", max_ratio=0.02),
        Metric("  time until a problem", problem_seconds, "s", PROBLEM_TARGET_SECONDS, "the target", max_ratio=1),
    ], sync_seconds


def measure_doctor_seconds(hosts: str) -> float:
    start = time.monotonic()
    subprocess.run([*MANAGE, "doctor", "--zookeeper", hosts, "--format", "json"], capture_output=True, check=True)
    return time.monotonic() - start


def run_rounds() -> Rounds:
    with temporary_ensemble(1, heap_mb=1_500) as ensemble:
        with ensemble.client(20.0) as client:
            create_znodes(client, generate_tree(ZNODE_COUNT))
        while True:
            with ensemble.client(20.0) as client:
                metrics, sync_seconds = asyncio.run(measure_checks(ensemble.hosts, client))
            doctor_seconds = measure_doctor_seconds(ensemble.hosts)
            yield [*metrics, Metric("zooscope doctor", doctor_seconds, "s", sync_seconds, "initial sync", max_ratio=2)]
