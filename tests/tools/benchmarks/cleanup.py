"""Measure the dry run and the deletion of a leak: many children of one parent, with and without a filter.

A dry run is compared with the mirror's initial load of the same tree. A deletion is compared with a bare kazoo loop
that sends transactions of the same size, one at a time, while no bridge is running. Jobs are not throttled, except in
on-demand mode. The ensemble has three servers, and the bridge records the history.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from kazoo.client import KazooClient

from dashboard.jobs.applier import MAX_BATCH_OPERATIONS
from tests.support.api_client import ApiClient
from tests.support.polling import wait_for
from tests.support.stack import Stack
from tests.support.trees import create_znodes
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.initial_load import make_reader_command, run_reader
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.plans import JOB_TIMEOUT_SECONDS, wait_for_history
from tests.tools.benchmarks.runner import Rounds

ZNODE_COUNTS = (30_000, 300_000)
LOAD_REPETITIONS = 3
# The command line's rate. The tests' client polls faster, which takes a noticeable share of the web process.
POLL_INTERVAL_SECONDS = 0.2

ROOT = "/leak"
JOBS = {"without a filter": ("delete", {}), "with a filter": ("delete-filtered", {"pattern": "task-*"})}


def list_leak(count: int) -> list[str]:
    return [f"{ROOT}/task-{number:010}" for number in range(count)]


def create_leak(client: KazooClient, count: int) -> None:
    client.ensure_path(ROOT)
    create_znodes(client, ((path, b"payload") for path in list_leak(count)))


def time_bare_deletion(client: KazooClient, count: int) -> float:
    paths = list_leak(count)
    started = time.monotonic()
    for start in range(0, count, MAX_BATCH_OPERATIONS):
        transaction = client.transaction()
        for path in paths[start : start + MAX_BATCH_OPERATIONS]:
            transaction.delete(path, version=0)
        assert all(result is True for result in transaction.commit())
    return time.monotonic() - started


@contextmanager
def serve(hosts: str) -> Iterator[tuple[Stack, ApiClient]]:
    """Start Zooscope, and wait until the mirror and the history have the tree."""
    stack = Stack(hosts)
    stack.environment["ZOOSCOPE_HISTORY_DIR"] = str(stack.directory / "history")
    stack.environment["ZOOSCOPE_MIRROR_MAX_CHILDREN"] = str(2 * max(ZNODE_COUNTS))
    with stack:
        api = ApiClient(stack)
        wait_for("the tree is loaded", lambda: api.get("/api/subtree", path=ROOT).get("exists"), JOB_TIMEOUT_SECONDS)
        wait_for_history(api)
        yield stack, api


def time_job(api: ApiClient, endpoint: str, body: dict[str, Any]) -> tuple[dict[str, Any], float]:
    """Run a job, and return it with its duration in seconds."""
    job = api.post(f"/api/jobs/{endpoint}", {"path": ROOT, **body})["job"]
    deadline = time.monotonic() + JOB_TIMEOUT_SECONDS
    while job["state"] == "running" and time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL_SECONDS)
        job = api.get(f"/api/jobs/{job['id']}")["job"]
    assert job["state"] == "done", (job["message"], job.get("problem"))
    return job, (job["ended_at"] - job["started_at"]) / 1_000


def measure(client: KazooClient, hosts: str, count: int) -> list[Metric]:
    create_leak(client, count)
    loads = [run_reader(make_reader_command("mirror", hosts)).seconds for _ in range(LOAD_REPETITIONS)]
    load_seconds = statistics.median(loads)
    bare_seconds = time_bare_deletion(client, count)
    metrics = []
    for label, (endpoint, body) in JOBS.items():
        create_leak(client, count)
        with serve(hosts) as (_, api):
            dry_run, dry_run_seconds = time_job(api, endpoint, {**body, "dry_run": True})
            _, delete_seconds = time_job(api, endpoint, {**body, "confirm": ROOT, "dry_run_id": dry_run["id"]})
        client.sync("/")
        remaining = client.exists(ROOT)
        assert remaining is None or not remaining.numChildren, remaining
        name = f"{count:,} znodes {label}"
        metrics += [
            Metric(f"dry run, {name}", dry_run_seconds, "s", load_seconds, "initial load", max_ratio=3),
            Metric(f"delete, {name}", delete_seconds, "s", bare_seconds, "bare kazoo loop", max_ratio=1.5),
        ]
    return metrics


def compare_cost(small: Metric, large: Metric) -> Metric:
    """Compare the time per znode at the two sizes. The ratio is 1 if the cost is linear."""
    small_count, large_count = ZNODE_COUNTS
    small_us = 1e6 * small.value / small_count
    large_us = 1e6 * large.value / large_count
    return Metric(f"per znode: {large.name}", large_us, "µs", small_us, f"with {small_count:,}", max_ratio=1.25)


def run_rounds() -> Rounds:
    with temporary_ensemble(3, heap_mb=1_024) as ensemble, ensemble.client() as client:
        # Otherwise the first measurements would include the time that the servers' JVMs take to compile their code.
        create_leak(client, 2 * ZNODE_COUNTS[0])
        time_bare_deletion(client, 2 * ZNODE_COUNTS[0])
        while True:
            small, large = (measure(client, ensemble.hosts, count) for count in ZNODE_COUNTS)
            # The small leak has no targets of its own, because a job's fixed costs dominate its dry run.
            small = [replace(metric, max_ratio=None) for metric in small]
            yield [*small, *large, *map(compare_cost, small, large)]
