"""Measure how fast the bridge's mirror loads a tree, and how much the load slows another client of the same server.

The baselines are a bare MultiRead loop and the caches of kazoo and Curator. The ensemble has three servers. The mirror
and each baseline run in separate processes. They take turns, so that other activity on the machine affects them
equally.
"""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

import msgspec

from tests.support.trees import create_znodes, generate_large_znodes, generate_tree
from tests.tools.benchmarks import curator
from tests.tools.benchmarks.concurrent_reader import ConcurrentReader, ReadLatency
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds, report_progress

ROOT = Path(__file__).parents[3]
ZNODE_COUNT = 100_000
# Pairs of znode count and data size in bytes.
LARGE_ZNODE_SETS = ((2_000, 100_000), (50, 1_000_000))

# How many times the mirror and the bare loop each run in one benchmark round.
REPETITIONS = 5

# How long to measure the other client's latency while the server is otherwise idle.
IDLE_SECONDS = 2.0


class ReadResult(msgspec.Struct, frozen=True):
    """The output of a reader process. Timestamps come from the monotonic clock."""

    start: float
    end: float
    resident_mb: float = 0.0
    is_complete: bool = True
    largest_reply_bytes: int = 0
    znodes: int = 0
    detection_seconds: float = 0.0
    application_count: int = 0

    @property
    def seconds(self) -> float:
        return self.end - self.start

    @property
    def span(self) -> tuple[float, float]:
        return self.start, self.end


def make_reader_command(role: str, hosts: str) -> list[str]:
    return [sys.executable, "-m", "tests.tools.benchmarks.tree_readers", role, hosts]


def run_reader(command: list[str]) -> ReadResult:
    process = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, check=True)
    return msgspec.json.decode(process.stdout.splitlines()[-1], type=ReadResult)


def measure_initial_load(hosts: str, label: str, repetitions: int = REPETITIONS) -> tuple[list[Metric], float]:
    """Run the bare loop and the mirror alternately, and select the pair of runs with the median ratio of load times.

    Returns:
        The metrics of that pair, and the mirror's load time in seconds.
    """
    pairs = [
        (run_reader(make_reader_command("bare", hosts)), run_reader(make_reader_command("mirror", hosts)))
        for _ in range(repetitions)
    ]
    baseline, mirror = sorted(pairs, key=lambda pair: pair[1].seconds / pair[0].seconds)[repetitions // 2]
    return [
        Metric(f"initial load of {label}", mirror.seconds, "s", baseline.seconds, "bare MultiRead loop", max_ratio=1.5),
        Metric("  mirror memory", mirror.resident_mb, "MB"),
        Metric(
            f"  detecting {mirror.application_count} applications",
            mirror.detection_seconds,
            "s",
            mirror.seconds,
            "initial load",
            max_ratio=0.1,
        ),
    ], mirror.seconds


def compare_caches(hosts: str, znode_count: int) -> list[Metric]:
    """Run the mirror and each cache while another client reads from the same server."""
    host = hosts.split(",")[0]
    commands = {"kazoo's TreeCache": make_reader_command("cache", host), **curator.make_cache_commands(host)}
    with ConcurrentReader(host) as concurrent_reader:
        idle_span = (time.monotonic(), time.monotonic() + IDLE_SECONDS)
        time.sleep(IDLE_SECONDS)
        mirror_results = [run_reader(make_reader_command("mirror", host)) for _ in range(REPETITIONS)]
        cache_results = {name: run_reader(command) for name, command in commands.items()}
    median_seconds = sorted(result.seconds for result in mirror_results)[REPETITIONS // 2]
    metrics = []
    for name, result in cache_results.items():
        label = f"  {name}" + ("" if result.is_complete else " (timed out)")
        if 0 < result.znodes < znode_count:
            label += f" (loaded only {result.znodes:,} of {znode_count:,} znodes)"
        min_ratio = 60 if name.startswith("kazoo") else None
        metrics.append(Metric(label, result.seconds, "s", median_seconds, "the mirror", min_ratio=min_ratio))
    return metrics + make_interference_metrics(
        concurrent_reader.get_latency(idle_span),
        concurrent_reader.get_latency(*(result.span for result in mirror_results)),
        {name: concurrent_reader.get_latency(result.span) for name, result in cache_results.items()},
    )


def make_interference_metrics(
    idle: ReadLatency, busy: ReadLatency, cache_results: dict[str, ReadLatency]
) -> list[Metric]:
    """Return the other client's latency metrics.

    The mirror loads the tree `REPETITIONS` times, so the time spent in slow reads is divided by that number.
    """
    metrics = [
        Metric("another client's read, p99, idle", idle.p99, "ms"),
        Metric("  while the mirror reads, p50", busy.p50, "ms", idle.p50, "idle"),
        Metric("  while the mirror reads, p99", busy.p99, "ms", idle.p99, "idle"),
        Metric("  total time in reads over 5 ms", busy.slow_total_ms / REPETITIONS, "ms"),
    ]
    for name, latency in cache_results.items():
        metrics += [
            Metric(f"  while {name} reads, p99", latency.p99, "ms", idle.p99, "idle"),
            Metric(f"  total time in reads over 5 ms while {name} reads", latency.slow_total_ms, "ms"),
        ]
    return metrics


def run_rounds() -> Rounds:
    if not curator.make_cache_commands(""):
        report_progress("  Curator's caches are skipped: libcurator-recipes-java or a JDK is not installed.")
    with temporary_ensemble(3) as ensemble, ensemble.client(20.0) as client:
        znode_count = create_znodes(client, generate_tree(ZNODE_COUNT))
        while True:
            metrics, _ = measure_initial_load(ensemble.hosts, f"{znode_count:,} znodes")
            yield metrics + compare_caches(ensemble.hosts, znode_count)


def run_large_znode_rounds() -> Rounds:
    """Load znodes with large data. Replies must stay near one megabyte to protect the servers' heap."""
    label = " and ".join(f"{count:,} znodes of {size // 1_000:,} KB each" for count, size in LARGE_ZNODE_SETS)
    with temporary_ensemble(3, heap_mb=1_200) as ensemble, ensemble.client(20.0) as client:
        for number, (count, size) in enumerate(LARGE_ZNODE_SETS):
            create_znodes(client, generate_large_znodes(f"/large-{number}", count, size), batch_size=1_000_000 // size)
        while True:
            mirror = run_reader(make_reader_command("mirror", ensemble.hosts))
            yield [
                Metric(f"initial load of {label}", mirror.seconds, "s"),
                Metric("  largest reply", mirror.largest_reply_bytes / 1e6, "MB", limit=1.2),
                Metric("  mirror memory, including previews", mirror.resident_mb, "MB"),
            ]
