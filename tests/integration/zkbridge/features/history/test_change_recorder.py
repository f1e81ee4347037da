"""Tests for `ChangeRecorder` that run a real history process."""

from __future__ import annotations

import asyncio
import random
import resource
import select
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec
import pytest

from tests.support.polling import until
from tests.support.timeouts import TIMEOUT_SECONDS
from zkbridge import ipc
from zkbridge.features.history import change_recorder, process_client, row_buffer
from zkbridge.features.history.change_recorder import ChangeRecorder, RecordingState
from zkbridge.features.history.change_store import ChangeStore
from zkbridge.features.history.change_tables import CHANGES_FILE
from zkbridge.features.history.messages import (
    GAP_NUMBER,
    ReadChanges,
    ReadSessions,
    ReadSubtree,
    Row,
    Setup,
)
from zkbridge.features.history.visible_history import VisibleHistory
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.transactions import AclState, Transaction, TransactionGap, Write
from zkbridge.model.znode import TTL_OWNER, Znode, pack
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, AclEntry
from zkbridge.protocol.znodes import Change
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.directory import StorageError


class Harness:
    """Runs a recorder, and stands in for the recorder's mirror and transaction stream."""

    def __init__(self, directory: Path) -> None:
        self.errors: list[ErrorInfo | None] = []
        self.now = 5.0
        self.tree = Tree()
        children = {"a": pack(Znode(1, 1, ctime=1, mtime=1, data_length=3, data=b"old"))}
        self.tree.adopt(FreshTree(pack(Znode(ctime=1, mtime=1)), {"/": children}, set()), 1, 1)
        config = HistoryConfig(str(directory), 1 << 30)
        hidden = PathFilter(redacted=["/secret"])
        names = {"0x7": "gaia"}
        self.is_streaming = False
        self.is_live = True
        self.uses_stream = False
        self.complete_zxid = 0
        self.unnoticed: dict[str, Znode] = {}  # Znodes with a new ACL that only a recheck finds.
        self.recorder = ChangeRecorder(
            config,
            self.tree,
            mirror=self,
            stream=self,
            hidden=hidden,
            clock=lambda: self.now,
            session_name=lambda session: names.get(session, ""),
            report_error=self.errors.append,
        )
        self.task = asyncio.create_task(self.recorder.run())

    @property
    def current_as_of(self) -> float:
        return self.now

    def is_complete(self) -> bool:
        return self.recorder._state is RecordingState.COMPLETE

    async def wait_until_applied(self) -> None:
        await asyncio.sleep(0)

    async def catch_up(self) -> None:
        await self.wait_until_applied()

    async def recheck(self, paths: Sequence[str]) -> bool:
        for path in self.unnoticed.keys() & paths:
            self.tree.apply({path: self.unnoticed.pop(path)}, self.tree.zxid)
            change = Change(1, self.now, "acl", path, hex(self.tree.zxid), is_zxid_exact=False, has_event=False)
            self.recorder.on_changes([change])
        return True

    def get_complete(self, path: str) -> Znode | None:
        return self.tree.get(path)

    async def fetch_complete(self, paths: Sequence[str]) -> dict[str, Znode | None]:
        return {path: self.tree.get(path) for path in paths}

    async def wait_for_backfill(self) -> None:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while await self.recorder._values._backfill_page():
                pass

    def create(self, path: str, zxid: int, data: bytes, owner: str = "") -> None:
        self.tree.apply({path: Znode(zxid, zxid, ctime=5, mtime=5, data_length=len(data), data=data)}, zxid)
        self.recorder.on_changes([Change(zxid, 5.0, "created", path, f"0x{zxid:x}", version=0, owner=owner)])

    async def read_changes(self) -> list[tuple[str, bytes | None, str]]:
        rows = (await self.recorder.queries.read(ReadChanges("/", recursive=True))).rows
        return [(row.name, row.data, row.author) for row in rows if row.kind != "gap"]

    async def stop(self) -> None:
        self.task.cancel()
        await asyncio.wait([self.task])


async def test_rows_are_withheld_while_others_can_be_inserted_before_them(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)

    async def read_names() -> list[str]:
        return [
            row.name
            for row in (await harness.recorder.queries.read(ReadChanges("/", True, after=(1, GAP_NUMBER)))).rows
        ]

    # The deletion's upper bound is ahead of an event that is still queued.
    harness.recorder.on_changes([Change(1, 5.0, "deleted", "/a", "0x9", is_zxid_exact=False)])
    assert await read_names() == []
    harness.create("/b", 4, b"")
    assert await read_names() == ["a", "b"]
    # Reconciliation will insert a gap before this row.
    harness.recorder._state = RecordingState.RECONCILING
    harness.create("/c", 12, b"")
    assert await read_names() == ["a", "b"]
    await harness.stop()


@pytest.mark.parametrize("is_accepted", [True, False], ids=["accepted", "caught up"])
async def test_restore_while_stopped_skips_no_change_and_resets_the_history_only_if_accepted(
    tmp_path: Path, is_accepted: bool
) -> None:
    store = ChangeStore(tmp_path, 1 << 30, 30)
    store.open()
    store.writer.append([Row(9, 0, int(time.time() * 1000), "created", "/", "lost")], 2)
    store.close()
    harness = Harness(tmp_path)
    await until(lambda: harness.errors or harness.is_complete())
    everything = ReadChanges("/", recursive=True, include_gaps=True)
    harness.create("/b", 2, b"")
    harness.tree.apply({}, 2)
    assert [row.name for row in (await harness.recorder.queries.read(everything)).rows] == ["lost"]
    assert harness.errors[0] is not None
    if is_accepted:
        harness.recorder.accept_data_loss()
    else:
        harness.tree.apply({}, 10)
    await until(lambda: harness.is_complete() and harness.errors[-1] is None)
    harness.create("/c", harness.tree.zxid + 1, b"")
    rows = (await harness.recorder.queries.read(everything)).rows
    assert [row.name or row.kind for row in rows if row.zxid > 1] == (
        ["b", "c"] if is_accepted else ["lost", "gap", "lost", "b", "c"]
    )
    await harness.stop()


async def test_stream_that_starts_before_the_history_opens_erases_nothing(tmp_path: Path) -> None:
    store = ChangeStore(tmp_path, 1 << 30, 30)
    store.open()
    store.writer.append([Row(9, 0, int(time.time() * 1000), "created", "/", "lost")], 2)
    store.close()
    harness = Harness(tmp_path)
    harness.is_streaming = True
    write = Transaction(2, 5.0, 7, (Write("data", "/a", 1, b"new"),))
    harness.recorder.on_transactions([TransactionGap(0, 1), write], "", lambda acl: True)
    await until(lambda: harness.errors)
    assert await harness.read_changes() == [("lost", None, "")]
    await harness.stop()


@pytest.mark.parametrize("first", ["stream", "mirror"])
async def test_restore_into_a_later_epoch_is_recorded_whichever_reconnects_first(tmp_path: Path, first: str) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    await harness.wait_for_backfill()
    recorder = harness.recorder
    harness.is_streaming = True
    write = Transaction(2, 5.0, 7, (Write("data", "/a", 1, b"lost"),))
    recorder.on_transactions([TransactionGap(0, 1), write], "", lambda acl: True)
    await harness.read_changes()
    harness.is_streaming = harness.is_live = False
    harness.now += 1_000
    for source in sorted(("stream", "mirror"), key=lambda source: source != first):
        if source == "stream":
            harness.is_streaming = True
            recorder.on_transactions([TransactionGap(2, 0x10), Transaction(0x11, 5.0)], "", lambda acl: True)
        else:
            harness.is_live = True
            harness.tree.apply({}, 0x11)
            recorder.on_changes([Change(9, harness.now, "gap", "/", "0x2", gap_end_zxid="0x11")])
            await until(harness.is_complete)
    await until(harness.is_complete)
    assert [data for name, data, _ in await harness.read_changes() if name == "a"] == [b"old", b"lost", b"old"]
    await harness.stop()


async def test_buffered_changes_are_written_at_shutdown(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.create("/b", 2, b"new", "0x7")
    harness.create("/secret", 3, b"sesame")
    harness.recorder.attribute_to_user("ann", 2, 8)
    assert ("b", b"new", "ann") in await harness.read_changes()
    sessions = (await harness.recorder.queries.read_sessions(ReadSessions())).sessions
    assert [(item.session, item.name, item.writes) for item in sessions] == [(8, "Zooscope", 1)], (
        "the session must be attributed to Zooscope, not to the user"
    )
    past = await harness.recorder.queries.read_subtree(ReadSubtree("/", (3, 0)))
    assert [(item.path, item.data, item.kind) for item in past.znodes][1:] == [
        ("/a", b"old", ""),
        ("/b", b"new", "ephemeral"),
    ]
    harness.create("/c", 4, b"last", "0x7")
    await harness.stop()
    store = ChangeStore(tmp_path, 1 << 30, 30)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while True:
            try:
                store.open()
                break
            except StorageError:  # The history process still holds the lock.
                await asyncio.sleep(0.1)
    rows = store.reader.read(ReadChanges("/", recursive=True)).rows
    store.close()
    assert [(row.name, row.data, row.author) for row in rows if row.kind != "gap"] == [
        ("", b"", ""),
        ("a", b"old", ""),
        ("b", b"new", "ann"),
        ("secret", None, ""),
        ("c", b"last", "gaia"),
    ]


async def test_recording_resumes_after_a_corrupt_file_is_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_recorder, "RETRY_DELAY_SECONDS", 0.1)
    (tmp_path / CHANGES_FILE).write_bytes(b"broken" * 5_000)
    harness = Harness(tmp_path)
    await until(lambda: harness.errors)
    assert harness.errors[0] is not None
    assert CHANGES_FILE in harness.errors[0].message
    harness.create("/b", 2, b"new")
    (tmp_path / CHANGES_FILE).unlink()
    await until(lambda: harness.errors[-1] is None and harness.is_complete())
    assert [name for name, _, _ in await harness.read_changes()] == ["", "a", "b"]
    await harness.stop()


async def test_recording_resumes_after_the_disk_was_full(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A file size limit simulates the full disk."""
    monkeypatch.setattr(change_recorder, "RETRY_DELAY_SECONDS", 0.1)
    original_limit = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, original_limit[1]))
    try:
        harness = Harness(tmp_path)
        await until(harness.is_complete)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, original_limit)
    harness.create("/b", 2, random.Random(1).randbytes(1 << 20))
    await until(lambda: harness.errors)
    assert harness.errors[0] is not None
    assert "values.sqlite" in harness.errors[0].message
    assert "disk I/O error" in harness.errors[0].message
    harness.create("/c", 3, b"new")
    await until(lambda: harness.errors[-1] is None and harness.is_complete())
    await harness.wait_for_backfill()
    assert [(name, len(data or b"")) for name, data, _ in await harness.read_changes()] == [
        ("", 0),
        ("a", 3),
        ("b", 1 << 20),
        ("c", 3),
    ]
    await harness.stop()


async def test_overwritten_write_is_not_recorded_with_the_value_of_the_next_write(tmp_path: Path) -> None:
    """Watch events have no zxid before ZooKeeper 3.9.

    If a value is overwritten before Zooscope reads it, Zooscope knows only an upper bound for the zxid of that write.
    This bound is often the zxid of the next write.
    """
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.tree.apply({"/a": Znode(1, 3, version=2, data_length=1, data=b"2")}, 3)
    harness.recorder.on_changes([Change(1, 5.0, "data", "/a", "0x3", is_zxid_exact=False, version=1)])
    harness.recorder.on_changes([Change(2, 5.0, "data", "/a", "0x3", version=2)])
    _, *rows = (await harness.recorder.queries.read(ReadChanges("/a"))).rows
    await harness.stop()
    assert [(row.version, row.data, row.missing) for row in rows] == [(1, None, "overwritten"), (2, b"2", "")]


async def test_transaction_stream_replaces_rows_recorded_in_watch_mode(tmp_path: Path) -> None:
    """In watch mode, the recorder misses a value and its author. The stream supplies both when it reconnects."""

    def write(zxid: int, data: bytes, version: int) -> Transaction:
        return Transaction(zxid, 5.0, 7, (Write("data", "/zoo/a", version, data),))

    harness = Harness(tmp_path)
    await until(harness.is_complete)
    deliver = harness.recorder.on_transactions
    harness.create("/b", 2, b"b")
    harness.tree.apply({"/a": Znode(1, 4, version=2, data_length=1, data=b"2")}, 4)
    harness.recorder.on_changes([Change(2, 5.0, "data", "/a", "0x4", version=2, writes=2)])
    assert await harness.read_changes() == [("", b"", ""), ("a", b"old", ""), ("b", b"b", ""), ("a", b"2", "")]
    harness.is_streaming = True
    deliver([TransactionGap(0, 2), write(3, b"1", 1), write(4, b"2", 2)], "/zoo", lambda acl: True)
    harness.recorder.on_changes([Change(2, 5.0, "data", "/a", "0x4", version=2, writes=2)])
    deliver([write(5, b"3", 3)], "/zoo", lambda acl: True)
    acl = Write("acl", "/zoo/a", 1, acl=(AclEntry("digest", "ann:c2VjcmV0", "r"),))
    deliver([Transaction(6, 5.0, 7, (acl,))], "/zoo", lambda acl: False)
    *result, last = (await harness.read_changes())[2:]
    assert result == [("b", b"b", ""), *(("a", data, "gaia") for data in (b"1", b"2", b"3"))]
    assert last == ("a", None, "gaia")
    assert b"c2VjcmV0" not in (tmp_path / f"{CHANGES_FILE}.wal").read_bytes()
    await harness.stop()


@pytest.mark.parametrize("ending", ["disconnects", "skips"])
async def test_changes_that_a_trailing_stream_never_delivers_follow_a_gap(tmp_path: Path, ending: str) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    harness.is_streaming = True
    recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(harness.is_complete)
    harness.create("/b", 3, b"new")
    harness.tree.apply({}, 3)
    harness.now = 9_000.0
    recorder.on_transactions([Transaction(2, 1_000.0, 7)], "", lambda acl: True)
    await harness.read_changes()
    if ending == "skips":
        recorder.on_transactions([TransactionGap(2, 3)], "", lambda acl: True)
    else:
        harness.is_streaming = False
    await until(lambda: recorder._reconciled_zxid == 3 and harness.is_complete())
    *_, gap, created = (await recorder.queries.read(ReadChanges("/", recursive=True, include_gaps=True))).rows
    assert (gap.kind, gap.since_ms, gap.time_ms) == ("gap", 1_000, 9_000)
    assert (created.name, created.data) == ("b", b"new")
    await harness.stop()


async def test_stream_replay_removes_a_gap(tmp_path: Path) -> None:
    """Replayed transactions fill a gap that was recorded in watch mode, even if the bridge has restarted since."""

    async def count_gaps() -> int:
        rows = (await harness.recorder.queries.read(ReadChanges("/", recursive=True, include_gaps=True))).rows
        return sum(row.kind == "gap" for row in rows)

    def disconnect_stream() -> None:
        harness.now += 1_000
        harness.is_streaming = False
        harness.recorder.on_changes([Change(9, harness.now, "gap", "/", "0x2", gap_end_zxid="0x2")])

    harness = Harness(tmp_path)
    harness.is_streaming = True
    harness.recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(harness.is_complete)
    harness.now += 1_000
    write = Write("data", "/a", 1, b"new")
    harness.recorder.on_transactions([Transaction(2, 5.0, 7, (write,))], "", lambda acl: True)
    assert await count_gaps() == 1, "the history must contain only its initial gap"
    disconnect_stream()
    await until(harness.is_complete)
    assert await count_gaps() == 2
    harness.is_streaming = True
    harness.recorder.on_transactions([], "", lambda acl: True)
    assert await count_gaps() == 1
    disconnect_stream()
    await until(harness.is_complete)
    await harness.read_changes()
    await harness.stop()

    harness = Harness(tmp_path)
    harness.now = 9_000.0
    resume_info = await harness.recorder.wait_for_resume_info()
    assert resume_info.since_ms == 5
    harness.recorder.on_transactions([TransactionGap(2, 2)], "", lambda acl: True)
    assert await count_gaps() == 1
    await harness.stop()


async def test_leader_snapshot_fills_in_acls_and_ttls(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    acl = (AclEntry("ip", "127.0.0.1", "r"),)
    gap = TransactionGap(0, 2, custom_acls={"/zoo/a": AclState(acl, 0)}, owners={"/zoo/a": TTL_OWNER | 5_000})
    harness.recorder.on_transactions([gap], "/zoo", lambda acl: True)
    harness.tree.apply({}, 2)
    await until(lambda: harness.is_complete() and harness.recorder._pending_metadata is None)
    _, znode = (await harness.recorder.queries.read_subtree(ReadSubtree("/", (9, 0)))).znodes
    assert (znode.kind, znode.ttl_ms, msgspec.json.decode(znode.acl, type=tuple[AclEntry, ...])) == ("ttl", 5_000, acl)
    await harness.stop()


def test_process_exits_if_bridge_dies_with_unread_responses(tmp_path: Path) -> None:
    bridge_socket, child_socket = socket.socketpair()
    with bridge_socket, child_socket:
        process = subprocess.Popen(
            [sys.executable, "-m", "zkbridge.features.history.process"], stdin=child_socket, stdout=child_socket
        )
        bridge_socket.sendall(ipc.encode(Setup(str(tmp_path / "kept"), 1 << 30, 30)))
        assert select.select([bridge_socket], [], [], TIMEOUT_SECONDS)[0], "the history process must respond"
    assert process.wait(TIMEOUT_SECONDS) == 0


async def test_overloaded_recorder_drops_values_but_keeps_rows_and_refetches_the_latest_value(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(row_buffer, "MAX_PENDING_VALUE_BYTES", 1_500)
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    for zxid in (2, 3, 4):
        harness.create("/b", zxid, bytes([zxid]) * 1_000)
    await harness.wait_for_backfill()
    rows = (await harness.recorder.queries.read(ReadChanges("/b"))).rows
    assert [(row.data, row.missing) for row in rows] == [(b"\2" * 1_000, ""), (None, "dropped"), (b"\4" * 1_000, "")]
    await harness.stop()


async def test_stalled_history_process_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    processes: list[subprocess.Popen[bytes]] = []
    start = subprocess.Popen

    def start_and_remember(*arguments: Any, **options: Any) -> subprocess.Popen[bytes]:
        processes.append(start(*arguments, **options))
        return processes[-1]

    monkeypatch.setattr(subprocess, "Popen", start_and_remember)
    monkeypatch.setattr(process_client, "STALL_SECONDS", 0.2)
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and not any(harness.errors[-1:]))
    await harness.read_changes()
    processes[0].send_signal(signal.SIGSTOP)
    try:
        harness.create("/b", 2, b"new")
        await until(lambda: harness.recorder._process.is_stalled and any(harness.errors[-1:]))
    finally:
        processes[0].send_signal(signal.SIGCONT)
    await until(lambda: harness.errors[-1] is None)
    assert [name for name, _, _ in await harness.read_changes()] == ["", "a", "b"]
    await harness.stop()


async def test_change_just_before_a_gap_does_not_hide_one_within_it(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.create("/b", 2, b"old")
    harness.tree.apply({"/b": Znode(2, 3, ctime=5, mtime=5, version=1, data_length=3, data=b"new")}, 3)
    harness.recorder.on_changes([Change(9, 5.0, "gap", "/", "0x2", gap_end_zxid="0x3")])
    await until(harness.is_complete)
    assert [data for name, data, _ in await harness.read_changes() if name == "b"] == [b"old", b"new"]
    await harness.stop()


async def list_new_rows(harness: Harness) -> list[str]:
    query = ReadChanges("/", recursive=True, after=(1, GAP_NUMBER - 1), include_gaps=True)
    return [row.name or row.kind for row in (await harness.recorder.queries.read(query)).rows]


async def test_gap_that_begins_during_a_reconciliation_precedes_its_changes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)

    async def lose_the_queued_events() -> None:
        if harness.recorder._state is RecordingState.RECONCILING and "/b" not in harness.tree:
            harness.tree.apply({"/b": Znode(4, 4, ctime=5, mtime=5)}, 7)
            harness.recorder.on_changes([Change(9, 5.0, "gap", "/", "0x2", gap_end_zxid="0x7")])

    monkeypatch.setattr(harness, "wait_until_applied", lose_the_queued_events)
    harness.tree.apply({"/c": Znode(7, 7, ctime=5, mtime=5)}, 2)  # A walk can read a znode before its event.
    harness.recorder.on_changes([Change(9, 5.0, "gap", "/", "0x1", gap_end_zxid="0x2")])
    await until(harness.is_complete)
    assert await list_new_rows(harness) == ["gap", "gap", "b", "c"]
    await harness.stop()


async def test_stream_that_skips_changes_during_a_reconciliation_extends_the_gap(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)

    async def skip_the_deletion_of_the_child() -> None:
        if harness.recorder._state is RecordingState.RECONCILING and not harness.is_streaming:
            harness.is_streaming = True
            deletion = Transaction(7, 5.0, 7, (Write("deleted", "/b"),))
            harness.recorder.on_transactions([TransactionGap(0, 6), deletion], "", lambda acl: True)
            harness.tree.apply({"/b/c": None, "/b": None}, 7)
            harness.recorder.on_changes([Change(9, 5.0, "gap", "/", "0x3", gap_end_zxid="0x7")])

    monkeypatch.setattr(harness, "wait_until_applied", skip_the_deletion_of_the_child)
    harness.tree.apply({"/b": Znode(2, 2, ctime=5, mtime=5), "/b/c": Znode(3, 3, ctime=5, mtime=5)}, 3)
    harness.recorder.on_changes([Change(9, 5.0, "gap", "/", "0x1", gap_end_zxid="0x3")])
    await until(harness.is_complete)
    assert await list_new_rows(harness) == ["gap", "b"]
    await harness.stop()


@pytest.mark.parametrize("has_gap", [True, False], ids=["watches disconnect", "watches catch up"])
async def test_rows_of_a_new_stream_wait_for_the_earlier_changes(tmp_path: Path, has_gap: bool) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.is_streaming = True
    creation = Transaction(7, 5.0, 7, (Write("created", "/c"),))
    harness.recorder.on_transactions([TransactionGap(0, 5), creation], "", lambda acl: True)
    harness.is_live = not has_gap
    assert await list_new_rows(harness) == []
    harness.is_live = True
    if has_gap:
        harness.tree.apply({"/b": Znode(4, 4, ctime=5, mtime=5), "/c": Znode(7, 7, ctime=5, mtime=5)}, 7)
        harness.recorder.on_changes([Change(9, 5.0, "gap", "/", "0x1", gap_end_zxid="0x7")])
    else:
        harness.create("/b", 4, b"")
        harness.create("/c", 7, b"")
    await until(harness.is_complete)
    assert await list_new_rows(harness) == [*["gap"] * has_gap, "b", "c"]
    await harness.stop()


@pytest.mark.parametrize("first", ["stream", "watch"])
async def test_deletion_whose_estimate_is_after_the_start_of_the_stream_is_not_lost(tmp_path: Path, first: str) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    for source in sorted(("stream", "watch"), key=lambda source: source != first):
        if source == "stream":
            harness.is_streaming = True
            harness.recorder.on_transactions([TransactionGap(0, 5), Transaction(9, 5.0, 7)], "", lambda acl: True)
        else:
            harness.tree.apply({"/a": None}, 9)
            harness.recorder.on_changes([Change(1, 5.0, "deleted", "/a", "0x9", is_zxid_exact=False)])
    await until(harness.is_complete)
    past = await harness.recorder.queries.read_subtree(ReadSubtree("/", (10, 0)))
    assert [znode.path for znode in past.znodes] == ["/"]
    await harness.stop()


async def test_private_znode_that_is_deleted_before_the_reconciliation_still_hides_its_children(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    harness.is_streaming = True
    gap = TransactionGap(0, 1, custom_acls={"/private": AclState((AclEntry("digest", "bob:x", "r"),), 0)})
    deletions = [Transaction(2, 5.0, 7, (Write("deleted", "/private/name"), Write("deleted", "/private")))]
    harness.recorder.on_transactions([gap, *deletions], "", lambda acl: False)
    harness.tree.apply({}, 2)
    await until(lambda: harness.is_complete() and harness.recorder._pending_metadata is None)
    page = await VisibleHistory(harness.recorder.queries, harness.tree).read(ReadChanges("/", True, kind="deleted"))
    assert [row.name for row in page.rows] == ["private"]
    await harness.stop()


async def test_skipped_transactions_are_a_gap_if_the_mirror_ignored_the_watches(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    harness.is_streaming = harness.uses_stream = True
    harness.recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(harness.is_complete)
    harness.is_streaming = False
    harness.recorder.on_changes([Change(1, 5.0, "children", "/", "0x1")])
    harness.is_streaming = True
    harness.recorder.on_transactions([TransactionGap(1, 9)], "", lambda acl: True)
    assert harness.recorder.has_gap
    await harness.stop()


async def test_gap_ends_where_the_stream_resumes_although_the_mirror_reports_it_later(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    harness.is_streaming = harness.uses_stream = True
    harness.recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(lambda: harness.is_complete() and harness.recorder.reconciled.is_set())
    # The leader's snapshot has a znode from after the gap, and could not resolve its ACL.
    gap = TransactionGap(1, 5, custom_acls={"/b": AclState(UNKNOWN_ACL, 0)})
    later = [Transaction(7, 5.0, 7, (Write("created", "/b"),)), Transaction(9, 5.0, 7, (Write("deleted", "/b"),))]
    harness.recorder.on_transactions([gap, *later], "", lambda acl: False)
    harness.tree.apply({"/a": None}, 9)
    harness.recorder.on_changes([Change(1, 5.0, "gap", "/", "0x1", gap_end_zxid="0x9")])
    await until(lambda: harness.is_complete() and harness.recorder._pending_metadata is None)
    rows = (await harness.recorder.queries.read(ReadChanges("/", recursive=True, after=(2, 0)))).rows
    assert [(row.zxid, row.kind, row.name) for row in rows] == [
        (5, "deleted", "a"),
        (7, "created", "b"),
        (9, "deleted", "b"),
    ]
    await harness.stop()


async def test_write_between_two_acl_changes_is_found_although_no_read_was_denied(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a": Znode(1, 3, ctime=1, mtime=5, version=1, aversion=2, data_length=3, data=b"new")}, 4)
    harness.recorder.on_changes([Change(1, 5.0, "acl", "/a", "0x4", is_zxid_exact=False, has_event=False)])
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while ("a", b"new", "") not in await harness.read_changes():
            pass
    await harness.stop()


@pytest.mark.parametrize("predecessor", [None, Znode(1, 1, aversion=2)], ids=["new", "replacement"])
async def test_write_that_an_acl_concealed_before_the_first_read_is_found(
    tmp_path: Path, predecessor: Znode | None
) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a": predecessor}, 1)
    harness.tree.apply({"/a": Znode(3, 5, ctime=5, mtime=5, version=1, aversion=2, data_length=3, data=b"new")}, 6)
    harness.recorder.on_changes([Change(1, 5.0, "deleted", "/a", "0x2"), Change(2, 5.0, "created", "/a", "0x3")])
    assert await read_last_tree(harness) == {"/a": b"new"}
    await harness.stop()


async def test_concealed_write_before_the_estimate_of_the_last_one_is_found(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a": Znode(1, 5, ctime=1, mtime=5, version=2, aversion=2, data_length=3, data=b"new")}, 7)
    harness.recorder.on_changes([Change(1, 5.0, "data", "/a", "0x7", is_zxid_exact=False)])
    assert await read_last_tree(harness) == {"/a": b"new"}
    await harness.stop()


async def test_reconciliation_waits_for_a_stream_that_is_behind_the_tree(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    harness.is_streaming = True
    harness.tree.apply({}, 9)
    harness.recorder.on_transactions([TransactionGap(0, 5)], "", lambda acl: True)
    await until(lambda: not harness.recorder.has_gap)
    for _ in range(3):  # Each is a round trip to the history process, like those of the reconciliation.
        assert await harness.read_changes() == []
    assert not harness.is_complete()
    harness.is_streaming = False
    await until(harness.is_complete)
    await harness.stop()


async def test_new_child_of_a_znode_that_is_deleted_while_private_is_deleted_too(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.create("/a/child", 2, b"")
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True), "/a/child": None}, 3)
    harness.tree.apply({"/a": None}, 5)
    await harness.recorder._values._mark_revealed_page()  # The child's row is still in the buffer.
    rows = (await harness.recorder.queries.read(ReadChanges("/a/child"))).rows
    assert [row.kind for row in rows if row.kind != "gap"] == ["created", "deleted"]
    await harness.stop()


async def test_concealed_deletion_is_found_although_the_parent_is_deleted_when_access_returns(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.create("/a/b", 2, b"")
    harness.create("/a/b/c", 3, b"")
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True), "/a/b/c": None, "/a/b": None}, 4)
    harness.tree.apply({"/a": Znode(1, 1, aversion=2)}, 7)
    harness.recorder.on_changes([Change(1, 5.0, "deleted", "/a/b", "0x7")])
    await harness.recorder._values._mark_revealed_page()
    past = await harness.recorder.queries.read_subtree(ReadSubtree("/", (8, 0)))
    rows = (await harness.recorder.queries.read(ReadChanges("/a/b/c"))).rows
    assert [row.kind for row in rows if row.kind != "gap"] == ["created", "deleted"]
    assert [znode.path for znode in past.znodes] == ["/", "/a"]
    await harness.stop()


async def test_concealed_deletion_is_found_although_only_the_stream_reports_that_of_the_parent(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.create("/a/b", 2, b"")
    harness.create("/a/b/c", 3, b"")
    harness.tree.apply({"/a/b/c": None, "/a/b": None, "/a": Znode(1, 1, is_unreadable=True)}, 5)
    harness.is_streaming = True
    writes = (Write("acl", "/a", 2, acl=OPEN_ACL), Write("deleted", "/a/b"))
    transactions = [Transaction(zxid, 5.0, 7, (write,)) for zxid, write in enumerate(writes, 6)]
    harness.recorder.on_transactions([TransactionGap(0, 5), *transactions], "", lambda acl: True)
    harness.tree.apply({"/a": Znode(1, 1, aversion=2)}, 7)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while not (await harness.recorder.queries.read(ReadChanges("/a/b/c", kind="deleted"))).rows:
            pass
    await harness.stop()


async def read_last_tree(harness: Harness) -> dict[str, bytes | None]:
    """Compare the revealed subtrees, fetch their values, and return what the end of the history shows under /a."""
    await harness.recorder._values._mark_revealed_page()
    await harness.wait_for_backfill()
    query = ReadSubtree("/a", (harness.tree.zxid + 1, 0))
    past = await VisibleHistory(harness.recorder.queries, harness.tree).read_subtree(query)
    return {znode.path: znode.data for znode in past.znodes}


@pytest.mark.parametrize("depth", [1, 2])
async def test_concealed_deletion_under_deleted_ancestors_is_found_after_a_second_restriction(
    tmp_path: Path, depth: int
) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    public = harness.tree.get("/a")
    private = Znode(1, 1, is_unreadable=True)
    paths = ["/a" + "/b" * level for level in range(1, depth + 2)]
    for zxid, path in enumerate(paths, 2):
        harness.create(path, zxid, b"")
    harness.tree.apply({"/a": private, "/a/b": None}, 6)
    harness.tree.apply({"/a": public}, 9)
    harness.recorder.on_changes([Change(1, 5.0, "deleted", path, "0x9") for path in reversed(paths[:-1])])
    harness.tree.apply({"/a": private}, 10)
    await harness.recorder._values._mark_revealed_page()
    harness.tree.apply({"/a": public}, 11)
    assert await read_last_tree(harness) == {"/a": b"old"}
    await harness.stop()


async def test_child_whose_event_precedes_the_finding_of_its_parent_stays_in_the_past_tree(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True)}, 2)
    harness.recorder.on_changes([Change(1, 5.0, "acl", "/a", "0x2", is_zxid_exact=False, has_event=False)])
    harness.recorder.flush()
    harness.tree.apply({"/a": Znode(4, 4, ctime=5, mtime=5, data_length=3, data=b"new")}, 5)
    harness.create("/a/child", 6, b"child")
    harness.recorder.on_changes([Change(1, 5.0, "created", "/a", "0x4", version=0, inferred=True, has_event=False)])
    assert await read_last_tree(harness) == {"/a": b"new", "/a/child": b"child"}
    await harness.stop()


async def test_child_that_precedes_the_replacement_of_its_parent_is_corrected_after_a_restart(tmp_path: Path) -> None:
    now_ms = int(time.time() * 1000)
    store = ChangeStore(tmp_path, 1 << 30, 30)
    store.open()
    rows = [
        Row(1, 0, now_ms, "created", "/", "a", readable=False),
        Row(4, 0, now_ms, "created", "/a", "child", version=0, readable=True),
        Row(4, 1, now_ms, "deleted", "/", "a", is_exact=False),
        Row(4, 2, now_ms, "created", "/", "a", version=0, readable=True),
    ]
    store.writer.append(rows, 2)
    store.close()
    harness = Harness(tmp_path)
    harness.tree.apply(dict.fromkeys(["/a", "/a/child"], Znode(4, 4, ctime=5, mtime=5)), 5)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    assert list(await read_last_tree(harness)) == ["/a", "/a/child"]
    await harness.stop()


async def test_deletion_that_a_trailing_stream_will_deliver_is_not_recorded_twice(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(lambda: harness.is_complete() and recorder._values._unreadable_cursor is None)
    harness.create("/a/b", 2, b"")
    harness.is_streaming = True
    recorder.on_transactions([TransactionGap(0, 2)], "", lambda acl: True)
    harness.tree.apply({"/a/b": None}, 3)
    recorder._values._revealed_paths.add("/a")
    comparison = asyncio.create_task(recorder._values._mark_revealed_page())
    for _ in range(10):  # Each is a round trip to the history process, like those of the comparison.
        assert (await recorder.queries.read(ReadChanges("/a/b", kind="deleted"))).rows == []
    recorder.on_transactions([Transaction(3, 5.0, 7, (Write("deleted", "/a/b"),))], "", lambda acl: True)
    await comparison
    rows = (await recorder.queries.read(ReadChanges("/a/b", kind="deleted"))).rows
    assert [row.is_exact for row in rows] == [True]
    await harness.stop()


@pytest.mark.parametrize("missed", ["write", "creation"])
async def test_descendant_of_a_revealed_znode_gets_its_value_without_a_finding_of_its_own(
    tmp_path: Path, missed: str
) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.create("/a/b", 2, b"")
    if missed == "write":
        harness.create("/a/b/c", 3, b"old")
    public = harness.tree.get("/a")
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True)}, 4)
    harness.tree.apply(
        {"/a": public, "/a/b/c": Znode(3, 5, ctime=5, mtime=5, version=1, data_length=3, data=b"new")}, 6
    )
    assert await read_last_tree(harness) == {"/a": b"old", "/a/b": b"", "/a/b/c": b"new"}
    await harness.stop()


async def test_revealed_znode_that_the_stream_has_just_deleted_is_not_created_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(lambda: harness.is_complete() and recorder._values._unreadable_cursor is None)
    harness.is_streaming = True
    recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    recorder.on_transactions([Transaction(2, 5.0, 7, (Write("deleted", "/a"),))], "", lambda acl: True)

    async def apply_deletion() -> None:
        harness.tree.apply({"/a": None}, 2)

    monkeypatch.setattr(harness, "catch_up", apply_deletion)
    recorder._values._revealed_paths.add("/a")
    await recorder._values._mark_revealed_page()
    rows = (await recorder.queries.read(ReadChanges("/a"))).rows
    assert [row.kind for row in rows if row.kind != "gap"] == ["created", "deleted"]
    await harness.stop()


async def test_missed_creation_does_not_end_a_restriction_that_only_the_stream_has_reported(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(lambda: harness.is_complete() and recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a/b": Znode(2, 2, ctime=5, mtime=5)}, 3)
    harness.is_streaming = True

    def send(zxid: int, write: Write) -> None:
        recorder.on_transactions([Transaction(zxid, 5.0, 7, (write,))], "", lambda acl: acl == OPEN_ACL)
        harness.tree.apply({}, zxid)

    recorder.on_transactions([TransactionGap(0, 3)], "", lambda acl: True)
    send(4, Write("acl", "/a/b", 1, acl=(AclEntry("digest", "bob:x", "r"),)))
    recorder._values.note_revealed("/a")
    await recorder._values._mark_revealed_page()
    send(5, Write("created", "/a/b/secret", 0, b"secret", acl=OPEN_ACL))
    send(6, Write("deleted", "/a/b/secret"))
    send(7, Write("acl", "/a/b", 2, acl=OPEN_ACL))
    past = await VisibleHistory(recorder.queries, harness.tree).read_subtree(ReadSubtree("/a", (6, 0)))
    assert [znode.path for znode in past.znodes] == ["/a", "/a/b"]
    await harness.stop()


async def test_write_after_a_missed_replacement_does_not_reveal_the_predecessor(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(lambda: harness.is_complete() and recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True)}, 2)
    recorder.on_changes([Change(1, 5.0, "acl", "/a", "0x2", is_zxid_exact=False, has_event=False)])
    harness.tree.apply({"/a": Znode(4, 4, ctime=5, mtime=5)}, 5)
    assert await read_last_tree(harness) == {"/a": b""}
    harness.tree.apply({"/a": Znode(4, 6, ctime=5, mtime=5, version=1, data_length=3, data=b"new")}, 6)
    recorder.on_changes([Change(2, 5.0, "data", "/a", "0x6", version=1)])
    rows = (await recorder.queries.read(ReadChanges("/a"))).rows
    values = {("/a", (row.zxid, row.number)): row.data for row in rows if row.data}
    restricted = await VisibleHistory(recorder.queries, harness.tree).find_restricted(list(values))
    assert [values[location] for location in restricted] == [b"old"]
    await harness.stop()


async def test_concealed_deletion_is_found_while_an_ancestor_is_still_loading(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.create("/a/b", 2, b"")
    harness.create("/a/b/gone", 3, b"")
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True), "/a/b/gone": None}, 4)
    harness.tree.apply({"/a": Znode(1, 1, aversion=2, num_children=2)}, 6)
    assert list(await read_last_tree(harness)) == ["/a", "/a/b"]
    await harness.stop()


async def test_endless_backfill_does_not_delay_a_revealed_subtree(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness = Harness(tmp_path)
    values = harness.recorder._values
    await until(lambda: harness.is_complete() and values._unreadable_cursor is None)
    harness.create("/a/gone", 2, b"")
    is_backfilling = asyncio.Event()

    async def backfill_another_page() -> bool:
        is_backfilling.set()
        return await asyncio.sleep(0.01, True)

    monkeypatch.setattr(values, "_backfill_page", backfill_another_page)
    values.wake()
    await is_backfilling.wait()
    harness.tree.apply({"/a/gone": None}, 3)
    values.note_revealed("/a")
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while not (await harness.recorder.queries.read(ReadChanges("/a/gone", kind="deleted"))).rows:
            pass
    await harness.stop()


async def test_child_whose_event_is_dropped_ends_with_a_parent_that_was_deleted_without_an_event(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness = Harness(tmp_path)
    await until(lambda: harness.is_complete() and harness.recorder._values._unreadable_cursor is None)
    harness.tree.apply({"/a": None})
    deletion = Change(1, 5.0, "deleted", "/a", "0x5", is_zxid_exact=False, has_event=False)
    harness.recorder.on_changes([deletion, Change(2, 5.0, "created", "/a/child", "0x2")])

    async def apply_queued_events() -> None:
        harness.tree.apply({}, 5)

    monkeypatch.setattr(harness, "wait_until_applied", apply_queued_events)
    await harness.recorder._values._mark_revealed_page()
    past = await harness.recorder.queries.read_subtree(ReadSubtree("/", (8, 0)))
    assert [znode.path for znode in past.znodes] == ["/"]
    await harness.stop()


async def test_znode_that_is_deleted_during_both_searches_gets_no_extra_deletion(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    harness = Harness(tmp_path)
    values = harness.recorder._values
    await until(lambda: harness.is_complete() and values._unreadable_cursor is None)
    search = values._list_absent_children
    harness.create("/a/other", 2, b"")

    async def search_during_a_deletion(*arguments: Any) -> object:
        zxid = harness.tree.zxid + 2
        harness.create("/a/leader", zxid - 1, b"")
        harness.recorder.flush()
        harness.tree.apply({"/a/leader": None}, zxid)
        harness.recorder.on_changes([Change(zxid, 5.0, "deleted", "/a/leader", hex(zxid))])
        return await search(*arguments)

    monkeypatch.setattr(values, "_list_absent_children", search_during_a_deletion)
    values._revealed_paths.add("/a")
    await values._mark_revealed_page()
    rows = (await harness.recorder.queries.read(ReadChanges("/a/leader"))).rows
    assert [row.kind for row in rows if row.kind != "gap"] == ["created", "deleted"] * 2
    await harness.stop()


async def test_private_znode_that_is_listed_again_is_not_restricted_from_its_creation(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    harness.is_streaming = True
    harness.recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(harness.is_complete)
    harness.recorder.on_transactions([Transaction(5, 5.0, 7, (Write("data", "/a", 1, b"new"),))], "", lambda acl: True)
    harness.recorder.flush()
    harness.tree.apply({"/a": Znode(1, 5, is_unreadable=True)}, 5)
    harness.recorder.on_changes([Change(1, 5.0, "created", "/a", "0x1", inferred=True, has_event=False)])
    rows = (await harness.recorder.queries.read(ReadChanges("/a"))).rows
    assert [(row.kind, row.zxid) for row in rows if row.readable is False] == [("acl", 5)]
    await harness.stop()


@pytest.mark.parametrize("stream", ["never connected", "disconnected"])
async def test_replacement_that_is_opened_without_the_stream_does_not_reveal_its_predecessor(
    tmp_path: Path, stream: str
) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    if stream == "disconnected":
        recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(harness.is_complete)
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True)}, 6)
    recorder.on_changes([Change(1, 5.0, "acl", "/a", "0x6", is_zxid_exact=False, has_event=False)])
    recorder.flush()
    harness.tree.apply({"/a": Znode(5, 5, ctime=5, mtime=5, aversion=1, data_length=3, data=b"new")}, 9)
    deletion = Change(1, 5.0, "deleted", "/a", "0x5", is_zxid_exact=False, has_event=False)
    recorder.on_changes([deletion, Change(1, 5.0, "created", "/a", "0x5", version=0, has_event=False)])
    rows = (await recorder.queries.read(ReadChanges("/a"))).rows
    values = {("/a", (row.zxid, row.number)): row.data for row in rows if row.data}
    restricted = await VisibleHistory(recorder.queries, harness.tree).find_restricted(list(values))
    assert [values[location] for location in restricted] == [b"old"]
    await harness.stop()


async def test_postponed_creation_is_not_lost_to_a_stream_that_starts_before_its_row(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.create("/b", 10, b"")
    harness.tree.apply({"/a/revealed": Znode(3, 3, ctime=5, mtime=5)}, 10)
    harness.recorder.on_changes([Change(1, 5.0, "created", "/a/revealed", "0x3", inferred=True, has_event=False)])
    harness.is_streaming = True
    creation = Transaction(10, 5.0, 7, (Write("created", "/b"),))
    harness.recorder.on_transactions([TransactionGap(0, 8), creation], "", lambda acl: True)
    await until(harness.is_complete)
    assert "revealed" in await list_new_rows(harness)
    await harness.stop()


async def test_revealed_child_follows_a_parent_that_was_revealed_before_the_stream_connected(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.create("/b", 8, b"")
    for path, czxid in (("/a/parent", 3), ("/a/parent/child", 4)):
        harness.tree.apply({path: Znode(czxid, czxid, ctime=5, mtime=5)}, 8)
        harness.recorder.on_changes([Change(1, 5.0, "created", path, hex(czxid), inferred=True, has_event=False)])
        harness.is_streaming = True
        harness.recorder.on_transactions([TransactionGap(0, 8)] if czxid == 3 else [], "", lambda acl: True)
    assert [name for name in await list_new_rows(harness) if name not in ("gap", "b")] == ["parent", "child"]
    await harness.stop()


@pytest.mark.parametrize("is_relaxed_later", [False, True], ids=["before the stream", "during the snapshot"])
async def test_leaders_snapshot_lifts_a_restriction_whose_end_was_missed(
    tmp_path: Path, is_relaxed_later: bool
) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(harness.is_complete)
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True)}, 2)
    recorder.on_changes([Change(1, 5.0, "acl", "/a", "0x2", is_zxid_exact=False, has_event=False)])
    harness.is_streaming = True
    later = [Transaction(7, 5.0, 7, (Write("acl", "/a", 2, acl=OPEN_ACL),))] * is_relaxed_later
    gap = TransactionGap(0, 5, custom_acls={"/a": AclState(OPEN_ACL, 2)})
    recorder.on_transactions([gap, *later], "", lambda acl: True)
    harness.tree.apply({"/a": Znode(1, 1, aversion=2)}, 7)
    await until(lambda: recorder._pending_metadata is None)
    rows = (await recorder.queries.read(ReadChanges("/a", kind="acl"))).rows
    assert [row.zxid for row in rows if row.readable] == [7 if is_relaxed_later else 5]
    await harness.stop()


@pytest.mark.parametrize("is_unreadable", [False, True])
async def test_server_decides_about_an_acl_that_changed_unnoticed_before_the_stream(
    tmp_path: Path, is_unreadable: bool
) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.is_streaming = True
    harness.unnoticed["/a"] = Znode(1, 1, aversion=1, is_unreadable=is_unreadable)
    harness.tree.apply({}, 9)
    gap = TransactionGap(0, 5, custom_acls={"/a": AclState((AclEntry("ip", "10.0.0.1", "r"),), 1)})
    harness.recorder.on_transactions([gap, Transaction(9, 5.0, 7)], "", lambda acl: False)
    await until(lambda: harness.recorder._pending_metadata is None)
    rows = (await harness.recorder.queries.read(ReadChanges("/a"))).rows
    assert any(row.readable is False for row in rows) == is_unreadable
    await harness.stop()


async def test_acl_that_changed_before_an_idle_stream_is_not_inserted_behind_a_follower(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    await until(harness.is_complete)
    harness.is_streaming = True
    harness.unnoticed["/a"] = Znode(1, 1, aversion=1)
    gap = TransactionGap(0, 1, custom_acls={"/a": AclState(OPEN_ACL, 1)})
    harness.recorder.on_transactions([gap], "", lambda acl: True)
    await until(lambda: harness.recorder._pending_metadata is None)
    followed = await harness.read_changes()
    await harness.recheck(["/a"])
    assert await harness.read_changes() == followed
    await harness.stop()


async def test_leaders_snapshot_of_a_deleted_successor_lifts_no_restriction(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(harness.is_complete)
    harness.tree.apply({"/a": Znode(1, 1, is_unreadable=True)}, 2)
    recorder.on_changes([Change(1, 5.0, "acl", "/a", "0x2", is_zxid_exact=False, has_event=False)])
    harness.is_streaming = True
    gap = TransactionGap(0, 5, custom_acls={"/a": AclState(OPEN_ACL, 1)})
    recorder.on_transactions([gap, Transaction(7, 5.0, 7, (Write("deleted", "/a"),))], "", lambda acl: True)
    harness.tree.apply({"/a": None}, 7)
    await until(lambda: recorder._pending_metadata is None)
    assert not any(row.readable for row in (await recorder.queries.read(ReadChanges("/a", kind="acl"))).rows)
    await harness.stop()


async def test_rows_after_the_leaders_snapshot_wait_for_its_acls_also_during_another_gap(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    await until(lambda: harness.is_complete() and recorder.reconciled.is_set())
    harness.is_streaming = True
    gap = TransactionGap(0, 1, custom_acls={"/a": AclState(OPEN_ACL, 1)})
    recorder.on_transactions([gap, Transaction(2, 5.0, 7, (Write("created", "/b"),))], "", lambda acl: True)
    recorder.flush()
    harness.is_live = False  # This postpones the reconciliation, and with it the ACLs.
    recorder._begin_gap()
    query = ReadChanges("/", recursive=True, after=(1, 0))
    assert "b" not in [row.name for row in (await recorder.queries.read(query)).rows]
    harness.is_live = True
    await until(lambda: harness.is_complete() and recorder._pending_metadata is None)
    assert "b" in [row.name for row in (await recorder.queries.read(query)).rows]
    await harness.stop()


async def test_private_znode_that_the_mirror_never_saw_hides_its_children_after_its_deletion(tmp_path: Path) -> None:
    harness = Harness(tmp_path)
    recorder = harness.recorder
    harness.is_streaming = True
    private = AclState((AclEntry("digest", "bob:x", "r"),), 0)
    # The mirror has /a, so Zooscope can read it, whatever the learner makes of its ACL.
    gap = TransactionGap(0, 1, custom_acls=dict.fromkeys(("/a", "/outer", "/outer/inner"), private))
    recorder.on_transactions([gap], "", lambda acl: acl == OPEN_ACL)
    await until(lambda: harness.is_complete() and recorder._pending_metadata is None)
    deleted = ("/outer/inner/name", "/outer/inner", "/a/child", "/a")
    writes = (Write("acl", "/outer", 1, acl=OPEN_ACL), *(Write("deleted", path) for path in deleted))
    transactions = [Transaction(zxid, 5.0, 7, (write,)) for zxid, write in enumerate(writes, 2)]
    recorder.on_transactions(transactions, "", lambda acl: acl == OPEN_ACL)
    harness.tree.apply({"/a": None}, 6)
    page = await VisibleHistory(recorder.queries, harness.tree).read(ReadChanges("/", True, kind="deleted"))
    assert [row.name for row in page.rows] == ["inner", "child", "a"]
    await harness.stop()
