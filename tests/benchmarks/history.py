"""The history's store: what writing and reading cost with ten million changes, and a million znodes at the start."""

from __future__ import annotations

import random
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.benchmarks.figures import Figure
from tests.benchmarks.running import Rounds, main, say
from zkbridge.history.change_store import SORT_THRESHOLD_ROWS, ChangeStore
from zkbridge.history.messages import ReadChanges, ReadDirectory, ReadLog, Reconcile, Row, SnapshotChunk
from zkbridge.model.znode import Znode, pack

CHANGES, PATHS, ZNODES = 10_000_000, 100_000, 1_000_000
WRITTEN = 500_000
"""Of the changes: those that are written as the bridge sends them. DuckDB makes the others itself, which is faster."""
SIZE = 2_000_000_000
SECOND = 1_000
"""Changes that are written at once: those of one second."""

DATA = """'{"host":"10.0.' || zxid % 251 || '.' || path % 251 || '","port":8080,"state":"up","updated":'
    || time_ms || '}'"""
"""As services write them: an address, a state and a time."""


def fill(store: ChangeStore, now: int) -> None:
    """A directory with 100,000 children, 1,000 with 100, and the first changes of these, a ms between two."""

    def put(rows: str) -> None:
        store._database.execute(
            f"INSERT INTO recent BY NAME SELECT parent_hash: hash_path(parent), path_hash: hash_path(path(parent, name)), "
            f"* FROM ({rows})"
        )
        store.run_maintenance()

    made = f"kind: 'created', version: 0, znode_kind: 'persistent', time_ms: {now:d}"
    put(f"SELECT zxid: 1, number: i, {made}, parent: '/', name: ['wide', 'services'][i] FROM range(1, 3) AS _(i)")
    put(f"SELECT zxid: 2, number: i, {made}, parent: '/services', name: 'team-' || i FROM range(1_000) AS _(i)")
    team = "parent: '/services/team-' || i, name: 'instances'"
    put(f"SELECT zxid: 3, number: i, {made}, {team} FROM range(1_000) AS _(i)")
    put(f"SELECT zxid: 4, number: i, {made}, parent: '/wide', name: printf('n-%010d', i) FROM range({PATHS}) AS _(i)")
    parent = "parent: '/services/team-' || path % 1_000 || '/instances', name: 'i-' || path"
    put(f"SELECT zxid: 5, number: path, {made}, {parent} FROM range({PATHS}) AS _(path)")
    for first in range(6, CHANGES - WRITTEN, SORT_THRESHOLD_ROWS):
        rows = (
            f"SELECT i AS zxid, {now:d} + i AS time_ms, hash(i) % {PATHS} AS path "
            f"FROM range({first}, {first + SORT_THRESHOLD_ROWS}) AS _(i)"
        )
        put(
            f"""SELECT zxid, number: 0, time_ms, kind: 'data', version: zxid % 99, session: (path % 500)::BIGINT,
                {parent},
            data: ({DATA})::BLOB FROM ({rows})"""
        )


def write(store: ChangeStore, now: int) -> float:
    """The last changes. Returns the seconds of processor time for each."""
    made, spent = random.Random(7), 0.0
    for first in range(CHANGES, CHANGES + WRITTEN, SECOND):
        rows = []
        for zxid in range(first, first + SECOND):
            path = made.randrange(PATHS)
            data = b'{"host":"10.0.%d.%d","port":8080,"state":"running","updated":%d}'
            data %= zxid % 251, path % 251, now + zxid
            parent = f"/services/team-{path % 1_000}/instances"
            rows.append(Row(zxid, 0, now + zxid, "data", parent, f"i-{path}", zxid % 99, 1, path % 500, data=data))
        began = time.process_time()
        store.append(rows, now + first)
        spent += time.process_time() - began
    began = time.process_time()
    store.run_maintenance()
    return (spent + time.process_time() - began) / WRITTEN


def tree(now: int) -> Iterator[SnapshotChunk]:
    for first in range(0, ZNODES, 2_000):
        data = b'{"host":"10.0.0.1","port":8080,"state":"running"}'
        part = {
            f"/services/team-{number % 1_000}/instances/i-{number}": pack(
                Znode(number + 1, number + 1, ctime=now, mtime=now, data_length=len(data), data=data)
            )
            for number in range(first, first + 2_000)
        }
        yield SnapshotChunk(part)


def slowest(read: Callable[[int], object]) -> float:
    """Of five times that it is read, in ms. ``read`` gets another number each time."""
    took = []
    for turn in range(5):
        began = time.perf_counter()
        read(turn)
        took.append(time.perf_counter() - began)
    return max(took) * 1_000


def reading(store: ChangeStore, now: int) -> list[Figure]:
    """Each moment is another one, so that nothing is remembered."""
    one, middle = "/services/team-77/instances", now + CHANGES // 2

    def directory(path: str, order: str = "name") -> Callable[[int], object]:
        return lambda turn: store.read_directory(ReadDirectory(path, middle + turn, order, limit=200))

    return [
        Figure(
            "  a znode's history among them", slowest(lambda _: store.read(ReadChanges(f"{one}/i-77"))), "ms", 100.0
        ),
        Figure(
            "  the last 100 changes of a subtree",
            slowest(lambda _: store.read(ReadChanges(one, True, latest=True))),
            "ms",
            300.0,
        ),
        Figure("  at a moment: 100 children", slowest(directory(one)), "ms", 300.0),
        Figure("  200 of 1,000 children, which have children", slowest(directory("/services")), "ms", 300.0),
        Figure("  200 of 100,000 children", slowest(directory("/wide")), "ms", 300.0),
        Figure("  the newest 200 of 100,000 children", slowest(directory("/wide", "newest")), "ms", 1_000.0),
        Figure(
            "  the last 1,000 changes",
            slowest(lambda turn: store.read_log(ReadLog("/", middle + turn, 1_000))),
            "ms",
            300.0,
        ),
    ]


def begun(store: ChangeStore) -> Figure:
    """A million znodes that there are when it begins."""
    now, began = int(time.time() * 1_000), time.perf_counter()
    for part in tree(now):
        store.stage_snapshot(part)
    store.reconcile(Reconcile(ZNODES, now))
    return Figure("history, a million znodes at its start", time.perf_counter() - began, "s", 30.0)


def rounds() -> Rounds:
    """The file is filled once, and read in each round."""
    with tempfile.TemporaryDirectory(prefix="zs") as folder:
        store = ChangeStore(Path(folder), SIZE, 30)
        store.open()
        start = begun(store)
        store.close()
    with tempfile.TemporaryDirectory(prefix="zs") as folder:
        store = ChangeStore(Path(folder), SIZE, 30)
        store.open()
        now = int(time.time() * 1_000) - CHANGES - WRITTEN
        fill(store, now)
        each = write(store, now)
        say(f"  {CHANGES:,} changes are written")
        size = sum(file.stat().st_size for file in Path(folder).iterdir())
        while True:
            yield [
                start,
                Figure("history, processor for 1,000 changes a second", each * SECOND * 100, "%", 10.0),
                Figure("  on disk, for each of ten million changes", size / CHANGES, "bytes", 100.0),
                *reading(store, now),
            ]


if __name__ == "__main__":
    main({"history": rounds})
