"""Measure how far the bridge lags behind a bulk load, and how far it lags while still reporting its status as live.

This uses a real bridge process and three servers. The baseline is a bare MultiRead loop over the same tree. All
timestamps come from the monotonic clock.
"""

from __future__ import annotations

import asyncio
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from itertools import islice
from pathlib import Path

import msgspec
from kazoo.client import KazooClient

from tests.benchmarks.ensemble import temporary_ensemble
from tests.benchmarks.initial_load import ROOT, make_reader_command, run_reader
from tests.benchmarks.metrics import Metric
from tests.benchmarks.runner import Rounds
from tests.benchmarks.trees import create_znodes, delete_subtree, generate_tree
from zkbridge.launcher.readiness import follow_status
from zkbridge.protocol.status import Status

INITIAL_ZNODE_COUNT = 80_000

BULK_ZNODES = [(path.replace("/forest", "/load", 1), data) for path, data in generate_tree(170_000)]

# Progress is recorded once per batch.
BATCH_SIZE = 2_000

TIMEOUT_SECONDS = 180.0


class StatusSample(msgspec.Struct, frozen=True):
    """A status that the bridge published."""

    timestamp: float
    status: Status


class WriteProgress(msgspec.Struct, frozen=True):
    """The number of znodes whose creation had been acknowledged at ``timestamp``."""

    timestamp: float
    znodes: int


def create_bulk_znodes(client: KazooClient, initial_count: int) -> list[WriteProgress]:
    progress = [WriteProgress(time.monotonic(), initial_count)]
    remaining = iter(BULK_ZNODES)
    while batch := list(islice(remaining, BATCH_SIZE)):
        total = progress[-1].znodes + create_znodes(client, batch)
        progress.append(WriteProgress(time.monotonic(), total))
    return progress


async def collect_until_live(znodes: int, statuses: AsyncIterator[Status]) -> list[StatusSample]:
    """Collect statuses until the bridge is live and has loaded at least the given number of znodes."""
    samples = list[StatusSample]()
    async with asyncio.timeout(TIMEOUT_SECONDS):
        async for status in statuses:
            samples.append(StatusSample(time.monotonic(), status))
            if status.state == "live" and status.znodes >= znodes:
                break
    return samples


async def observe_bulk_load(socket: Path, client: KazooClient) -> tuple[list[StatusSample], list[WriteProgress]]:
    statuses = follow_status(str(socket))
    initial_count = (await collect_until_live(INITIAL_ZNODE_COUNT, statuses))[-1].status.znodes
    load_task = asyncio.create_task(asyncio.to_thread(create_bulk_znodes, client, initial_count))
    return await collect_until_live(initial_count + len(BULK_ZNODES), statuses), await load_task


def compute_max_staleness(samples: list[StatusSample], progress: list[WriteProgress]) -> float:
    """Return the longest time, in seconds, that the bridge reported 'live' while missing an acknowledged znode."""
    worst = 0.0
    for sample, next_sample in zip(samples, samples[1:], strict=False):
        if sample.status.state == "live":
            missing_times = (step.timestamp for step in progress if step.znodes > sample.status.znodes)
            worst = max(worst, next_sample.timestamp - next(missing_times, next_sample.timestamp))
    return worst


def measure_round(hosts: str, client: KazooClient) -> list[Metric]:
    with tempfile.TemporaryDirectory(prefix="zs") as directory:
        socket = Path(directory) / "socket"
        command = [sys.executable, "manage.py", "bridge", "--zookeeper", hosts, "--socket", str(socket)]
        bridge = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            samples, progress = asyncio.run(observe_bulk_load(socket, client))
        finally:
            bridge.terminate()
            bridge.wait()
    baseline_seconds = run_reader(make_reader_command("bare", hosts)).seconds
    delete_subtree(client, "/load")
    last_write_time = progress[-1].timestamp
    lag_seconds = max(0.0, samples[-1].timestamp - last_write_time)
    return [
        Metric(f"bulk load of {len(BULK_ZNODES):,} znodes", last_write_time - progress[0].timestamp, "s"),
        Metric(
            "  last write until the mirror is complete",
            lag_seconds,
            "s",
            baseline_seconds,
            "bare MultiRead loop",
            max_ratio=3,
        ),
        Metric("  longest lag while reported as live", compute_max_staleness(samples, progress), "s"),
    ]


def run_rounds() -> Rounds:
    with temporary_ensemble(3) as ensemble, ensemble.client(20.0) as client:
        create_znodes(client, generate_tree(INITIAL_ZNODE_COUNT))
        while True:
            yield measure_round(ensemble.hosts, client)
