"""The history store and its process with large values, and with queries that fail."""

from __future__ import annotations

import queue
import random
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import duckdb
import pytest

from tests.history.test_change_store import NOW, row
from zkbridge.history import change_store as store_module
from zkbridge.history import messages, process
from zkbridge.history.change_store import DAY, PAGE_DATA_BYTES, Store
from zkbridge.history.messages import (
    Add,
    AddUp,
    Done,
    Found,
    QueryFailed,
    Read,
    ReadDifferences,
    ReadDirectory,
    ReadLog,
    ReadSessions,
    ReadSpan,
    ReadSubtree,
)
from zkbridge.history.time_series_store import UnusableFolder
from zkbridge.history.values import ValueStore
from zkbridge.model.znode import unpack

VALUE_BYTES = 900_000


def make_value(seed: int, size: int = VALUE_BYTES) -> bytes:
    return random.Random(seed).randbytes(1_000) * (size // 1_000)


def open_store(directory: Path, budget_bytes: int = 700_000_000) -> Store:
    store = Store(directory, budget_bytes, 30, lambda: NOW / 1000)
    store.open()
    return store


def read_files(directory: Path) -> bytes:
    return b"".join(file.read_bytes() for file in directory.iterdir())


@pytest.fixture
def store(tmp_path: Path) -> Iterator[Store]:
    store = open_store(tmp_path)
    yield store
    store.close()


@pytest.mark.parametrize("count", [12, pytest.param(350, marks=pytest.mark.thorough)])
def test_every_query_loads_a_bounded_amount_of_data(store: Store, count: int) -> None:
    store.add([row(1, "created", "/a", b"")], NOW)
    for zxid in range(2, count + 2):
        value = make_value(zxid)
        store.add([row(zxid, "data", "/a", value), row(zxid, "created", f"/a/{zxid}", value, number=1)], NOW)
        store.keep_up()
    last_zxid = count + 1
    end_ms = NOW + last_zxid
    page_length = PAGE_DATA_BYTES // VALUE_BYTES + 1

    latest = store.read(Read("/a", limit=1_000, latest=True)).rows
    assert [change.zxid for change in latest] == list(range(last_zxid - page_length + 1, last_zxid + 1))
    assert all(change.data == make_value(change.zxid) for change in latest)
    assert len(store.read(Read("/", below=True, limit=1_000, data=False)).rows) == 2 * count + 1
    assert len(store.read_log(ReadLog("/", end_ms, 1_000)).log) == 2 * count + 1

    subtree = store.read_subtree(ReadSubtree("/a", (last_zxid + 1, 0)))
    assert subtree.more and len(subtree.znodes) == page_length
    assert all(znode.data == make_value(znode.zxid) for znode in subtree.znodes)
    diff = store.read_differences(ReadDifferences("/", NOW + 2, end_ms))
    assert diff.more and len(diff.pairs) == page_length - 1
    assert [znode and znode.data for znode in diff.pairs[0]] == [make_value(2), make_value(last_zxid)]

    directory = store.read_directory(ReadDirectory("/a", end_ms, "size", limit=500, whole=True))
    assert unpack(directory.znodes[0].packed).data == make_value(last_zxid)
    assert {unpack(znode.packed).data_length for znode in directory.znodes} == {VALUE_BYTES}
    span = store.read_span(ReadSpan(NOW + 2, end_ms, 1_000, 1_000, VALUE_BYTES, 2 * VALUE_BYTES))
    assert [len(change.data) for change in (*span.tree, *span.rows) if change.data] == [VALUE_BYTES] * 2
    assert store.add_up(AddUp(each=1)).whole.grown > count * VALUE_BYTES


def test_retention_expires_values_in_the_order_they_were_replaced(tmp_path: Path) -> None:
    budget_bytes = 20_000_000
    store = open_store(tmp_path, budget_bytes)
    store.add([row(1, "created", "/current", make_value(1)), row(2, "created", "/deleted", make_value(2))], NOW)
    for zxid in range(3, 33):
        store.add([row(zxid, "deleted", "/deleted") if zxid == 30 else row(zxid, "data", "/a", make_value(zxid))], NOW)
        store.keep_up()
        assert sum(file.stat().st_size for file in tmp_path.iterdir()) < budget_bytes
    assert store.read(Read("/current")).rows[0].data == make_value(1)
    assert store.read(Read("/deleted")).rows[0].data == make_value(2)
    assert store.read(Read("/a", limit=1, latest=True)).rows[0].data == make_value(32)
    (oldest,) = store.read(Read("/a", limit=1)).rows
    assert (oldest.zxid, oldest.data, oldest.missing, oldest.size) == (3, None, "expired", VALUE_BYTES)
    store.close()


def test_free_blocks_of_the_row_file_count_toward_the_budget(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    budget_bytes = 12_000_000
    store = open_store(tmp_path, budget_bytes)
    generator = random.Random(1)
    store.add([row(zxid, "data", "/small", generator.randbytes(250)) for zxid in range(1, 15_000)], NOW)
    # The file then has the size that it would retain after these rows expired.
    monkeypatch.setattr(store_module, "_USED", "SELECT 0")
    store.add([row(zxid, "data", "/large", make_value(zxid)) for zxid in range(20_000, 20_010)], NOW)
    store.keep_up()
    assert sum(file.stat().st_size for file in tmp_path.iterdir()) < budget_bytes
    store.close()


def test_expired_and_redacted_values_are_erased_from_disk(tmp_path: Path) -> None:
    expired, redacted, current = (make_value(seed, 1_000) for seed in range(3))
    store = open_store(tmp_path)
    store.add([row(1, "data", "/a", expired), row(2, "data", "/a", current), row(3, "data", "/b", redacted)], NOW)
    store.close()
    store = Store(tmp_path, 700_000_000, 30, lambda: (NOW + 31 * DAY) / 1000)
    store.open(redacted=["/b"])
    store.keep_up()
    store.close()
    contents = read_files(tmp_path)
    assert [value in contents for value in (expired, redacted, current)] == [False, False, True]


def test_sweep_keeps_values_added_after_it_began(tmp_path: Path) -> None:
    values = ValueStore(tmp_path)
    digests = values.add([make_value(seed, 1_000) for seed in range(3)])
    values.begin_sweep()
    values.add([make_value(1, 1_000)])
    values.sweep(iter(digests[:1]))
    assert [values.resolve(digest, 1_000) is not None for digest in digests] == [True, True, False]
    values.close()


def test_checkpoints_do_not_race_with_writes(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(store_module, "RUN", 0)

    def write() -> None:
        for zxid in range(1, 41):
            store.add([row(zxid, "data", "/a", b"value")], NOW + zxid)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        while writer.is_alive():
            store.keep_up()
    finally:
        writer.join()
    assert len(store.read(Read("/a")).rows) == 40


def run_worker(store: Store, monkeypatch: pytest.MonkeyPatch, *requests: messages.Question) -> list[messages.Answer]:
    """Send the requests one at a time, and return the answers."""
    pending: process.Questions = queue.SimpleQueue()
    remaining = iter(requests)
    answers: list[messages.Answer] = []

    def on_answer(answer: messages.Answer) -> None:
        answers.append(answer)
        pending.put(next(remaining, None))

    monkeypatch.setattr(process, "_say", on_answer)
    pending.put(next(remaining))
    process.Worker(store).run(pending)
    return answers


def fail_with_out_of_memory(*args: object) -> Any:
    raise UnusableFolder("out of memory") from duckdb.OutOfMemoryException()


def test_failed_query_fails_only_that_query(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(store, "read_log", fail_with_out_of_memory)
    monkeypatch.setattr(store, "read_sessions", lambda request: 1 / 0)
    change = row(1, "created", "/a", b"value")
    answers = run_worker(store, monkeypatch, ReadLog("/", NOW, 1), ReadSessions(), Add([change], NOW), Read("/a"))
    assert answers == [
        QueryFailed("it exceeded the history's memory limit", is_long=False),
        QueryFailed("see Zooscope's log", is_long=True),
        Done(),
        Found([change]),
    ]


def test_failed_write_is_retried_once(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    attempts = iter([fail_with_out_of_memory, store.add, fail_with_out_of_memory, fail_with_out_of_memory])
    monkeypatch.setattr(store, "add", lambda *args: next(attempts)(*args))
    with pytest.raises(UnusableFolder):
        run_worker(store, monkeypatch, *(Add([row(zxid, "data", "/a")], NOW) for zxid in (1, 2)))
    assert [change.zxid for change in store.read(Read("/a")).rows] == [1]
