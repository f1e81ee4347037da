"""Measure the time and memory to export, import, compare and delete a subtree of 50,000 znodes."""

from __future__ import annotations

import contextlib
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

import psutil

from tests.support.api_client import ApiClient
from tests.support.ensemble import RunningEnsemble, wait_for
from tests.support.stack import Stack
from tests.support.trees import create_znodes, generate_tree, generate_wide_parent
from tests.tools.benchmarks.ensemble import temporary_ensemble
from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds

ZNODE_COUNT = 50_000


class MemoryMonitor:
    """A context manager that records the peak memory growth of the bridge and the web process."""

    def __init__(self, stack: Stack) -> None:
        self._processes = {name: psutil.Process(stack.process(name).pid) for name in ("bridge", "web")}
        self._initial_mb = {name: self._get_resident_mb(name) for name in self._processes}
        self.peak_growth_mb = dict.fromkeys(self._processes, 0.0)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._sample, daemon=True)

    def __enter__(self) -> MemoryMonitor:
        self._thread.start()
        return self

    def __exit__(self, *exception: object) -> None:
        self._stop.set()
        self._thread.join()

    def _get_resident_mb(self, name: str) -> float:
        return self._processes[name].memory_info().rss / 1e6

    def _sample(self) -> None:
        while not self._stop.wait(0.02):
            for name, initial_mb in self._initial_mb.items():
                self.peak_growth_mb[name] = max(self.peak_growth_mb[name], self._get_resident_mb(name) - initial_mb)


def run_rounds() -> Rounds:
    with contextlib.ExitStack() as cleanup:
        ensemble = cleanup.enter_context(temporary_ensemble(3))
        with ensemble.client(20.0) as client:
            create_znodes(client, generate_tree(ZNODE_COUNT))
        stack = Stack(ensemble.hosts)
        cleanup.callback(stack.stop)
        stack.start()
        api = ApiClient(stack)
        wait_for("the tree is loaded", lambda: api.get("/api/subtree", path="/forest").get("znodes", 0) > ZNODE_COUNT)
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        while True:
            yield [*measure_round(stack, api, directory), *measure_filtered_delete(ensemble, api)]


def measure_round(stack: Stack, api: ApiClient, directory: Path) -> list[Metric]:
    file = directory / "export.ndjson"
    api.download("/forest/d0000", file)  # Warm up.
    with MemoryMonitor(stack) as export_memory:
        start = time.perf_counter()
        api.download("/forest", file)
        export_seconds = time.perf_counter() - start
    size_mb = file.stat().st_size / 1e6
    start = time.perf_counter()
    znode_count = api.get("/api/subtree", path="/forest")["znodes"]
    count_seconds = time.perf_counter() - start
    with MemoryMonitor(stack) as import_memory:
        start = time.perf_counter()
        response = api.upload("/api/jobs/import", file, path="/copy")
        progress_values = {job["done"] for job in api.poll_job(response["job"]["id"], 300)}
        import_seconds = time.perf_counter() - start
    job = api.get(f"/api/jobs/{response['job']['id']}")["job"]
    assert job["state"] == "done", job
    start = time.perf_counter()
    diff_job = api.wait_for_job(api.post("/api/jobs/diff", {"left": "/forest", "right": "/copy"}), 300)
    diff_seconds = time.perf_counter() - start
    assert diff_job["message"].startswith("No differences"), diff_job
    start = time.perf_counter()
    request = {"path": "/copy", "confirm": "/copy", "znodes": znode_count}
    delete_job = api.wait_for_job(api.post("/api/jobs/delete", request), 300)
    delete_seconds = time.perf_counter() - start
    assert delete_job["done"] == znode_count, delete_job
    return [
        Metric(f"export of {znode_count:,} znodes ({size_mb:.0f} MB)", export_seconds, "s"),
        Metric("  web process memory growth during the export", export_memory.peak_growth_mb["web"], "MB", limit=20),
        Metric("  bridge memory growth during the export", export_memory.peak_growth_mb["bridge"], "MB", limit=40),
        Metric("import of the exported file", import_seconds, "s"),
        Metric("  progress updates", len(progress_values), ""),
        Metric("  web process memory growth during the import", import_memory.peak_growth_mb["web"], "MB", limit=20),
        Metric(
            "  bridge memory growth during the import, including the new znodes",
            import_memory.peak_growth_mb["bridge"],
            "MB",
            limit=120,
        ),
        Metric("comparison of the original and the copy", diff_seconds, "s"),
        Metric("deletion of the copy", delete_seconds, "s"),
        Metric("counting the subtree", count_seconds * 1000, "ms"),
    ]


def measure_filtered_delete(ensemble: RunningEnsemble, api: ApiClient) -> list[Metric]:
    """Compare the time to delete a znode's children with a filtered delete and with a recursive delete."""

    def create_children() -> None:
        with ensemble.client(20.0) as client:
            create_znodes(client, generate_wide_parent(ZNODE_COUNT))
        wait_for("the tree is loaded", lambda: api.get("/api/subtree", path="/wide").get("znodes", 0) > ZNODE_COUNT)

    def run_job(endpoint: str, request: dict[str, object]) -> tuple[dict[str, Any], float]:
        start = time.perf_counter()
        job = api.wait_for_job(api.post(endpoint, request), 300)
        assert job["state"] == "done", job
        return job, time.perf_counter() - start

    create_children()
    request = {"path": "/wide", "pattern": "n*", "keep_newest": 1}
    dry_run, dry_run_seconds = run_job("/api/jobs/delete-filtered", {**request, "dry_run": True})
    approval = {"confirm": "/wide", "dry_run_id": dry_run["id"]}
    job, filtered_seconds = run_job("/api/jobs/delete-filtered", {**request, **approval})
    assert job["done"] == ZNODE_COUNT - 1, job
    run_job("/api/jobs/delete", {"path": "/wide", "confirm": "/wide", "znodes": 2})
    create_children()
    request = {"path": "/wide", "confirm": "/wide", "znodes": ZNODE_COUNT + 1}
    _, recursive_seconds = run_job("/api/jobs/delete", request)
    name = f"filtered delete of {ZNODE_COUNT:,} siblings"
    return [
        Metric(name, filtered_seconds, "s", recursive_seconds, "recursive delete", max_ratio=2),
        Metric("  its dry run, including the check of the history", dry_run_seconds, "s"),
    ]
