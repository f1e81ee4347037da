"""`zkbridge.history.change_recorder` with its process."""

from __future__ import annotations

import asyncio
import random
import resource
import select
import socket
import subprocess
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

import msgspec
import pytest

from tests.support.ensemble import TIMEOUT_SCALE
from zkbridge.history import change_recorder as module
from zkbridge.history.change_recorder import ChangeRecorder, HistoryConfig
from zkbridge.history.change_store import CHANGES_FILE, ChangeStore
from zkbridge.history.messages import ReadChanges, ReadSessions, ReadSubtree, Setup, encode
from zkbridge.history.time_series_store import StorageError
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.transactions import AclState, Transaction, TransactionGap, Write
from zkbridge.model.znode import TTL_OWNER, Znode, pack
from zkbridge.protocol.base import Problem
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import Change


async def until(question: Callable[[], object]) -> None:
    async with asyncio.timeout(30 * TIMEOUT_SCALE):
        while not question():  # noqa: ASYNC110
            await asyncio.sleep(0.02)


class Recorded:
    def __init__(self, folder: Path) -> None:
        self.told: list[Problem | None] = []
        self.now = 5.0
        self.tree = Tree()
        children = {"a": pack(Znode(1, 1, ctime=1, mtime=1, data_length=3, data=b"old"))}
        self.tree.adopt(FreshTree(pack(Znode(ctime=1, mtime=1)), {"/": children}, set()), 1, 1)
        kept, hidden = HistoryConfig(str(folder), 1 << 30), PathFilter(redacted=["/secret"])
        names = {"0x7": "node-7"}
        self.leader_tells = False
        self.recorder = ChangeRecorder(
            kept,
            self.tree,
            self,
            hidden,
            lambda: self.now,
            lambda: self.now,
            lambda session: names.get(session, ""),
            self.told.append,
            partial(asyncio.sleep, 0),
            lambda: self.leader_tells,
        )
        self.running = asyncio.create_task(self.recorder.run())

    def get_complete(self, path: str) -> Znode | None:
        return self.tree.get(path)

    async def fetch_complete(self, paths: Sequence[str]) -> dict[str, Znode | None]:
        return {path: self.tree.get(path) for path in paths}

    async def wait_for_backfill(self) -> None:
        async with asyncio.timeout(30 * TIMEOUT_SCALE):
            while await self.recorder._backfill_page():
                pass

    def change(self, path: str, zxid: int, data: bytes, owner: str = "") -> None:
        self.tree.apply({path: Znode(zxid, zxid, ctime=5, mtime=5, data_length=len(data), data=data)})
        self.recorder.on_changes([Change(zxid, 5.0, "created", path, f"0x{zxid:x}", version=0, owner=owner)])

    async def found(self) -> list[tuple[str, bytes | None, str]]:
        rows = (await self.recorder.read(ReadChanges("/", recursive=True))).rows
        return [(row.name, row.data, row.author) for row in rows if row.kind != "gap"]

    async def end(self) -> None:
        self.running.cancel()
        await asyncio.wait([self.running])


async def test_what_was_heard_in_the_last_moment_is_written_after_the_end(tmp_path: Path) -> None:
    recorded = Recorded(tmp_path)
    await until(lambda: recorded.recorder._is_complete)
    recorded.change("/b", 2, b"new", "0x7")
    recorded.change("/secret", 3, b"sesame")
    recorded.recorder.attribute_to_user("ann", 2, 8)
    assert ("b", b"new", "ann") in await recorded.found()
    sessions = (await recorded.recorder.read_sessions(ReadSessions())).sessions
    assert [(one.session, one.name, one.writes) for one in sessions] == [(8, "Zooscope", 1)], "it is not ann's own"
    past = await recorded.recorder.read_subtree(ReadSubtree("/", (3, 0)))
    assert [(one.path, one.data, one.kind) for one in past.znodes][1:] == [
        ("/a", b"old", ""),
        ("/b", b"new", "ephemeral"),
    ]
    recorded.change("/c", 4, b"last", "0x7")
    await recorded.end()
    store = ChangeStore(tmp_path, 1 << 30, 30)
    async with asyncio.timeout(30 * TIMEOUT_SCALE):
        while True:
            try:
                store.open()
                break
            except StorageError:  # its process still writes
                await asyncio.sleep(0.1)
    rows = store.read(ReadChanges("/", recursive=True)).rows
    store.close()
    assert [(row.name, row.data, row.author) for row in rows if row.kind != "gap"] == [
        ("", b"", ""),
        ("a", b"old", ""),
        ("b", b"new", "ann"),
        ("secret", None, ""),
        ("c", b"last", "node-7"),
    ]


async def test_a_broken_file_stops_the_history_alone_until_it_is_mended(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "RETRY_DELAY_SECONDS", 0.1)
    (tmp_path / CHANGES_FILE).write_bytes(b"broken" * 5_000)
    recorded = Recorded(tmp_path)
    await until(lambda: recorded.told)
    assert (
        recorded.told[0] is not None
        and f"Changes are not being recorded: the file {CHANGES_FILE}" in recorded.told[0].message
    )
    recorded.change("/b", 2, b"new")
    (tmp_path / CHANGES_FILE).unlink()
    await until(lambda: recorded.told[-1] is None and recorded.recorder._is_complete)
    assert [name for name, _, _ in await recorded.found()] == ["", "a", "b"]
    await recorded.end()


async def test_a_full_disk_stops_the_history_alone_until_there_is_room(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A file may not grow here, which is what the process meets on a full disk."""
    monkeypatch.setattr(module, "RETRY_DELAY_SECONDS", 0.1)
    most = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, most[1]))
    try:
        recorded = Recorded(tmp_path)
        await until(lambda: recorded.recorder._is_complete)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, most)
    recorded.change("/b", 2, random.Random(1).randbytes(1 << 20))
    await until(lambda: recorded.told)
    assert recorded.told[0] is not None
    assert (
        recorded.told[0].message
        == "Changes are not being recorded: the file values.sqlite cannot be used (disk I/O error)."
    )
    recorded.change("/c", 3, b"new")
    await until(lambda: recorded.told[-1] is None and recorded.recorder._is_complete)
    await recorded.wait_for_backfill()
    assert [(name, len(data or b"")) for name, data, _ in await recorded.found()] == [
        ("", 0),
        ("a", 3),
        ("b", 1 << 20),
        ("c", 3),
    ]
    await recorded.end()


async def test_the_leader_tells_more_than_watches(tmp_path: Path) -> None:
    """Watches missed a value, and who wrote it. The leader tells both when it is heard again."""

    def write(zxid: int, data: bytes, version: int) -> Transaction:
        return Transaction(zxid, 5.0, 7, (Write("data", "/zoo/a", version, data),))

    recorded = Recorded(tmp_path)
    await until(lambda: recorded.recorder._is_complete)
    heard = recorded.recorder.on_transactions
    recorded.change("/b", 2, b"b")
    recorded.tree.apply({"/a": Znode(1, 4, version=2, data_length=1, data=b"2")})
    recorded.recorder.on_changes([Change(2, 5.0, "data", "/a", "0x4", version=2, writes=2)])
    assert await recorded.found() == [("", b"", ""), ("a", b"old", ""), ("b", b"b", ""), ("a", b"2", "")]
    recorded.leader_tells = True
    heard([TransactionGap(0, 2), write(3, b"1", 1), write(4, b"2", 2)], "/zoo", lambda acl: True)
    recorded.recorder.on_changes([Change(2, 5.0, "data", "/a", "0x4", version=2, writes=2)])
    heard([write(5, b"3", 3)], "/zoo", lambda acl: True)
    acl = Write("acl", "/zoo/a", 1, acl=(AclEntry("digest", "ann:c2VjcmV0", "r"),))
    heard([Transaction(6, 5.0, 7, (acl,))], "/zoo", lambda acl: False)
    *found, last = (await recorded.found())[2:]
    assert found == [("b", b"b", ""), *(("a", data, "node-7") for data in (b"1", b"2", b"3"))]
    assert last == ("a", None, "node-7") and b"c2VjcmV0" not in (tmp_path / f"{CHANGES_FILE}.wal").read_bytes()
    await recorded.end()


async def test_what_the_leader_tells_later_leaves_no_gap(tmp_path: Path) -> None:
    """Watches missed something while the leader was away. In the end it tells all of it, also to the next bridge."""

    async def gaps() -> int:
        rows = (await recorded.recorder.read(ReadChanges("/", recursive=True, include_gaps=True))).rows
        return sum(row.kind == "gap" for row in rows)

    def wait_without_the_leader() -> None:
        recorded.now += 1_000
        recorded.leader_tells = False
        recorded.recorder.on_changes([Change(9, recorded.now, "gap", "/", "0x2", until="0x2")])

    recorded = Recorded(tmp_path)
    recorded.leader_tells = True
    recorded.recorder.on_transactions([TransactionGap(0, 1)], "", lambda acl: True)
    await until(lambda: recorded.recorder._is_complete)
    recorded.now += 1_000
    write = Write("data", "/a", 1, b"new")
    recorded.recorder.on_transactions([Transaction(2, 5.0, 7, (write,))], "", lambda acl: True)
    assert await gaps() == 1, "what happened before the first start is not known"
    wait_without_the_leader()
    await until(lambda: recorded.recorder._is_complete)
    assert await gaps() == 2
    recorded.leader_tells = True
    recorded.recorder.on_transactions([], "", lambda acl: True)
    assert await gaps() == 1
    wait_without_the_leader()
    await until(lambda: recorded.recorder._is_complete)
    await recorded.found()
    await recorded.end()

    recorded = Recorded(tmp_path)
    recorded.now = 9_000.0
    earlier = await recorded.recorder.wait_for_resume_info()
    assert earlier.since_ms == 5
    recorded.recorder.on_transactions([TransactionGap(2, 2)], "", lambda acl: True)
    assert await gaps() == 1
    await recorded.end()


async def test_the_leader_tells_acls_and_ttls_of_before(tmp_path: Path) -> None:
    recorded = Recorded(tmp_path)
    acl = (AclEntry("ip", "127.0.0.1", "r"),)
    missed = TransactionGap(0, 2, custom_acls={"/zoo/a": AclState(acl, 0)}, owners={"/zoo/a": TTL_OWNER | 5_000})
    recorded.recorder.on_transactions([missed], "/zoo", lambda acl: True)
    await until(lambda: recorded.recorder._is_complete and recorded.recorder._pending_metadata is None)
    _, znode = (await recorded.recorder.read_subtree(ReadSubtree("/", (9, 0)))).znodes
    assert (znode.kind, znode.ttl_ms, msgspec.json.decode(znode.acl, type=tuple[AclEntry, ...])) == ("ttl", 5_000, acl)
    await recorded.end()


def test_the_process_ends_with_a_bridge_that_was_killed_before_it_read_the_answers(tmp_path: Path) -> None:
    ours, theirs = socket.socketpair()
    with ours, theirs:
        process = subprocess.Popen([sys.executable, "-m", "zkbridge.history.process"], stdin=theirs, stdout=theirs)
        ours.sendall(encode(Setup(str(tmp_path / "kept"), 1 << 30, 30)))
        assert select.select([ours], [], [], 30 * TIMEOUT_SCALE)[0], "it answers"
    assert process.wait(30 * TIMEOUT_SCALE) == 0


async def test_values_dropped_under_load_keep_their_rows_and_the_last_is_refetched(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "MAX_PENDING_VALUE_BYTES", 1_500)
    recorded = Recorded(tmp_path)
    await until(lambda: recorded.recorder._is_complete)
    for zxid in (2, 3, 4):
        recorded.change("/b", zxid, bytes([zxid]) * 1_000)
    await recorded.wait_for_backfill()
    rows = (await recorded.recorder.read(ReadChanges("/b"))).rows
    assert [(row.data, row.missing) for row in rows] == [(b"\2" * 1_000, ""), (None, "dropped"), (b"\4" * 1_000, "")]
    await recorded.end()
