"""Measure ``zooscope datadir open`` on a million znodes and a million transactions."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import psutil

from tests.support.api_client import ApiClient
from tests.support.cli import Command
from tests.support.post_mortem import OpenedDirectory
from tests.tools.benchmarks.data_directory import TRANSACTION_COUNT, ZNODE_COUNT, generated_data_directory
from tests.tools.benchmarks.large_tree import read_memory_mb
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds

TREE_TARGET_SECONDS = 30.0
LOAD_TIMEOUT_SECONDS = 600.0

# The generator deletes this znode in its first transactions.
DELETED_PATH = "/forest/d0000/n00002"


def measure(command: Command) -> Iterator[Metric]:
    start = time.monotonic()
    command.wait_for_output("Operator", LOAD_TIMEOUT_SECONDS)
    api = ApiClient(OpenedDirectory(command))
    assert "forest" in str(api.get("/api/children", path="/"))
    name = f"datadir open of {ZNODE_COUNT:,} znodes and {TRANSACTION_COUNT:,} transactions"
    yield Metric(name, time.monotonic() - start, "s", TREE_TARGET_SECONDS, "the target for the tree", max_ratio=1)
    bridge = psutil.Process(command.running()["bridge"])
    yield Metric("  CPU time of the bridge until then", sum(bridge.cpu_times()[:2]), "s")

    command.wait_for_output("history  loaded", LOAD_TIMEOUT_SECONDS)
    yield Metric("  until the history is loaded", time.monotonic() - start, "s")
    cpu_seconds = sum(sum(process.cpu_times()[:2]) for process in (bridge, *bridge.children()))
    yield Metric("  CPU time of the bridge and the history until then", cpu_seconds, "s")
    yield Metric("  peak memory of the bridge", read_memory_mb(bridge.pid, "VmHWM"), "MB")
    yield Metric(
        "  size of the history", sum(file.stat().st_size for file in command.path.rglob("*.duckdb*")) / 1e6, "MB"
    )

    start = time.monotonic()
    created, deleted = api.get("/api/history", path=DELETED_PATH)
    assert created["data"] and deleted["session"]
    yield Metric("  history of a deleted znode", (time.monotonic() - start) * 1000, "ms")


def run_rounds() -> Rounds:
    with generated_data_directory() as data_dir:
        while True:
            with tempfile.TemporaryDirectory(prefix="zs", ignore_cleanup_errors=True) as home:
                command = Command(Path(home), "datadir", "open", str(data_dir))
                try:
                    metrics = list(measure(command))
                finally:
                    command.destroy()
            yield metrics
