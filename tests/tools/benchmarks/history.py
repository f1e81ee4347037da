"""Measure the change store with ten million changes, and with an initial tree of a million znodes."""

from __future__ import annotations

import random
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.tools.benchmarks.metrics import Metric
from tests.tools.benchmarks.runner import Rounds, report_progress
from zkbridge.history.change_store import SORT_THRESHOLD_ROWS, ChangeStore
from zkbridge.history.messages import ReadChanges, ReadDirectory, ReadLog, Reconcile, Row, SnapshotChunk
from zkbridge.model.znode import Znode, pack

CHANGE_COUNT = 10_000_000
PATH_COUNT = 100_000
ZNODE_COUNT = 1_000_000
# The number of changes that go through `ChangeStore.append`, as in the bridge. For speed, SQL generates the rest.
APPENDED_COUNT = 500_000
MAX_SIZE_BYTES = 2_000_000_000
# Each append holds the changes of one second.
CHANGES_PER_SECOND = 1_000

# Typical service registration data: an address, a state and a timestamp.
DATA_SQL = """'{"host":"10.0.' || zxid % 251 || '.' || path % 251 || '","port":8080,"state":"up","updated":'
    || time_ms || '}'"""


def fill_store(store: ChangeStore, now_ms: int) -> None:
    """Fill the store with znode creations, followed by one data change per millisecond.

    The tree has one parent with 100,000 children, and 1,000 parents with 100 children each.
    """

    def insert(rows: str) -> None:
        store._database.execute(
            "INSERT INTO recent BY NAME SELECT parent_hash: hash_path(parent), "
            f"path_hash: hash_path(path(parent, name)), * FROM ({rows})"
        )
        store.run_maintenance()

    created_columns = f"kind: 'created', version: 0, znode_kind: 'persistent', time_ms: {now_ms:d}"
    insert(
        f"SELECT zxid: 1, number: i, {created_columns}, "
        f"parent: '/', name: ['wide', 'services'][i] FROM range(1, 3) AS _(i)"
    )
    insert(
        f"SELECT zxid: 2, number: i, {created_columns}, "
        f"parent: '/services', name: 'team-' || i FROM range(1_000) AS _(i)"
    )
    team = "parent: '/services/team-' || i, name: 'instances'"
    insert(f"SELECT zxid: 3, number: i, {created_columns}, {team} FROM range(1_000) AS _(i)")
    insert(
        f"SELECT zxid: 4, number: i, {created_columns}, "
        f"parent: '/wide', name: printf('n-%010d', i) FROM range({PATH_COUNT}) AS _(i)"
    )
    parent = "parent: '/services/team-' || path % 1_000 || '/instances', name: 'i-' || path"
    insert(f"SELECT zxid: 5, number: path, {created_columns}, {parent} FROM range({PATH_COUNT}) AS _(path)")
    for first in range(6, CHANGE_COUNT - APPENDED_COUNT, SORT_THRESHOLD_ROWS):
        rows = (
            f"SELECT i AS zxid, {now_ms:d} + i AS time_ms, hash(i) % {PATH_COUNT} AS path "
            f"FROM range({first}, {first + SORT_THRESHOLD_ROWS}) AS _(i)"
        )
        insert(
            f"""SELECT zxid, number: 0, time_ms, kind: 'data', version: zxid % 99, session: (path % 500)::BIGINT,
                {parent},
            data: ({DATA_SQL})::BLOB FROM ({rows})"""
        )


def append_changes(store: ChangeStore, now_ms: int) -> float:
    """Append the most recent changes, and return the CPU seconds per change."""
    rng = random.Random(7)
    cpu_seconds = 0.0
    for first in range(CHANGE_COUNT, CHANGE_COUNT + APPENDED_COUNT, CHANGES_PER_SECOND):
        rows = []
        for zxid in range(first, first + CHANGES_PER_SECOND):
            path = rng.randrange(PATH_COUNT)
            data = b'{"host":"10.0.%d.%d","port":8080,"state":"running","updated":%d}'
            data %= zxid % 251, path % 251, now_ms + zxid
            parent = f"/services/team-{path % 1_000}/instances"
            rows.append(Row(zxid, 0, now_ms + zxid, "data", parent, f"i-{path}", zxid % 99, 1, path % 500, data=data))
        start = time.process_time()
        store.append(rows, now_ms + first)
        cpu_seconds += time.process_time() - start
    start = time.process_time()
    store.run_maintenance()
    return (cpu_seconds + time.process_time() - start) / APPENDED_COUNT


def generate_snapshot(now_ms: int) -> Iterator[SnapshotChunk]:
    for first in range(0, ZNODE_COUNT, 2_000):
        data = b'{"host":"10.0.0.1","port":8080,"state":"running"}'
        znodes = {
            f"/services/team-{number % 1_000}/instances/i-{number}": pack(
                Znode(number + 1, number + 1, ctime=now_ms, mtime=now_ms, data_length=len(data), data=data)
            )
            for number in range(first, first + 2_000)
        }
        yield SnapshotChunk(znodes)


def measure_slowest_ms(read: Callable[[int], object]) -> float:
    """Call ``read`` with the numbers 0 to 4, and return the longest duration in milliseconds."""
    durations = []
    for repetition in range(5):
        start = time.perf_counter()
        read(repetition)
        durations.append(time.perf_counter() - start)
    return max(durations) * 1_000


def measure_reads(store: ChangeStore, now_ms: int) -> list[Metric]:
    """Time typical queries. Each repetition reads a different point in time to avoid cached results."""
    instances_path = "/services/team-77/instances"
    middle_ms = now_ms + CHANGE_COUNT // 2

    def make_directory_reader(path: str, order: str = "name") -> Callable[[int], object]:
        return lambda repetition: store.read_directory(ReadDirectory(path, middle_ms + repetition, order, limit=200))

    return [
        Metric(
            "  history of one znode",
            measure_slowest_ms(lambda _: store.read(ReadChanges(f"{instances_path}/i-77"))),
            "ms",
        ),
        Metric(
            "  the last 100 changes of a subtree",
            measure_slowest_ms(lambda _: store.read(ReadChanges(instances_path, True, latest=True))),
            "ms",
        ),
        Metric("  at a point in time: 100 children", measure_slowest_ms(make_directory_reader(instances_path)), "ms"),
        Metric(
            "  200 of 1,000 children, which have children", measure_slowest_ms(make_directory_reader("/services")), "ms"
        ),
        Metric("  200 of 100,000 children", measure_slowest_ms(make_directory_reader("/wide")), "ms"),
        Metric(
            "  the newest 200 of 100,000 children", measure_slowest_ms(make_directory_reader("/wide", "newest")), "ms"
        ),
        Metric(
            "  the last 1,000 changes",
            measure_slowest_ms(lambda repetition: store.read_log(ReadLog("/", middle_ms + repetition, 1_000))),
            "ms",
        ),
    ]


def measure_initial_snapshot(store: ChangeStore) -> Metric:
    now_ms = int(time.time() * 1_000)
    start = time.perf_counter()
    for chunk in generate_snapshot(now_ms):
        store.stage_snapshot(chunk)
    store.reconcile(Reconcile(ZNODE_COUNT, now_ms))
    return Metric("history, initial snapshot of a million znodes", time.perf_counter() - start, "s")


def run_rounds() -> Rounds:
    """Fill the store once, and read it in each round."""
    with tempfile.TemporaryDirectory(prefix="zs") as directory:
        store = ChangeStore(Path(directory), MAX_SIZE_BYTES, 30)
        store.open()
        snapshot_metric = measure_initial_snapshot(store)
        store.close()
    with tempfile.TemporaryDirectory(prefix="zs") as directory:
        store = ChangeStore(Path(directory), MAX_SIZE_BYTES, 30)
        store.open()
        now_ms = int(time.time() * 1_000) - CHANGE_COUNT - APPENDED_COUNT
        fill_store(store, now_ms)
        cpu_seconds_per_change = append_changes(store, now_ms)
        report_progress(f"  {CHANGE_COUNT:,} changes written")
        size = sum(file.stat().st_size for file in Path(directory).iterdir())
        while True:
            yield [
                snapshot_metric,
                Metric("history, CPU at 1,000 changes/s", cpu_seconds_per_change * CHANGES_PER_SECOND * 100, "%"),
                Metric("  disk space per change, with ten million changes", size / CHANGE_COUNT, "bytes", limit=100),
                *measure_reads(store, now_ms),
            ]
