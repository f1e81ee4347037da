"""The history keeps what was readable at the time, and restricts the values of znodes that have become unreadable."""

from __future__ import annotations

import gzip
from collections.abc import Collection, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from tests.unit.zkbridge.features.history.support import NOW, open_store, read_directly, row
from zkbridge.features.applications.detector import OrderedGroupDetector
from zkbridge.features.history import messages
from zkbridge.features.history.change_store import ChangeStore
from zkbridge.features.history.messages import Row
from zkbridge.features.history.point_in_time import PointInTimeCommands, build_partial_tree
from zkbridge.features.history.queries import HistoryCommands, ValueAccess
from zkbridge.features.history.tree_playback import TreePlaybackCommands
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.znode import Znode, pack
from zkbridge.protocol.history import ReadDiff, ReadHistory, ReadPastSubtree, ReadTopic
from zkbridge.protocol.tree_playback import ReadTree
from zkbridge.storage.config import DAY_MS

UNREADABLE = Znode(is_unreadable=True)

CREATED = [
    row(1, "created", "/", b"", readable=True),
    row(2, "created", "/vault", b"top", readable=True),
    row(3, "created", "/vault/key", b"old-value", readable=True),
]
PROTECTED = [*CREATED, row(10, "acl", "/vault", acl='[{"scheme":"ip","id":"unseen","perms":"r"}]', readable=False)]
# The learner records these too.
CONCEALED = [
    row(11, "created", "/vault/unseen", b"unseen", readable=True),
    row(12, "data", "/vault/key", b"unseen"),
    row(13, "deleted", "/vault/unseen"),
]
PROTECTED_AGAIN = [row(16, "acl", "/vault", readable=False)]
DELETED = [row(20, "deleted", "/vault/key"), row(21, "deleted", "/vault")]


@pytest.fixture
def store(tmp_path: Path) -> Iterator[ChangeStore]:
    with closing(open_store(tmp_path)) as store:
        yield store


class History:
    """The history commands on ``rows``, while the tree has ``vault`` at /vault."""

    def __init__(self, store: ChangeStore, rows: list[Row], vault: Znode | None) -> None:
        store.writer.append(rows, NOW + 50)
        self.visible = read_directly(store, build_partial_tree({"/vault": vault} if vault else {"/": Znode()}))
        access = ValueAccess(self.visible, NO_FILTER, self._recheck)
        self.commands = HistoryCommands(self.visible, access)
        self.topics = PointInTimeCommands(self.visible, access, OrderedGroupDetector, lambda session: "")
        self.playback = TreePlaybackCommands(self.visible, access, OrderedGroupDetector, lambda session: "")

    async def _recheck(self, paths: Collection[str]) -> bool:
        return True

    async def read_values(self, zxid: int, *, is_admin: bool = False) -> dict[str, bytes | str]:
        page = await self.commands.subtree(ReadPastSubtree("/vault", hex(zxid), include_restricted=is_admin))
        return {entry.path: entry.data or entry.missing_reason for entry in page.entries}

    async def read_everything(self, *, is_admin: bool) -> str:
        flag: dict[str, Any] = {"include_restricted": is_admin}
        outputs: list[object] = [await self.commands.read(ReadHistory("/", recursive=True, **flag))]
        outputs.append(await self.visible.read_write_stats(messages.ReadWriteStats(paths=["/vault/unseen"])))
        outputs.append(await self.commands.subtree(ReadPastSubtree("/", hex(13), **flag)))
        outputs.append(await self.commands.differences(ReadDiff("/", NOW + 5, NOW + 12, **flag)))
        for topic in ("children?path=/vault", "znode?path=/vault/key", "changes"):
            outputs.append(await self.topics.topic(ReadTopic(topic, NOW + 12, **flag)))
        for since_ms in (NOW + 5, NOW + 12, NOW + 30):
            file = await self.playback.read(ReadTree(since_ms, NOW + 50, include_data=True))
            outputs += [gzip.decompress(file.body), file.log]
        return repr(outputs)


@pytest.mark.parametrize(
    ("later", "vault"),
    [([], UNREADABLE), ([*DELETED, row(22, "created", "/vault", b"new", readable=True)], Znode(czxid=22))],
    ids=["unreadable", "deleted and re-created"],
)
async def test_earlier_values_are_for_admins_and_later_ones_for_nobody(
    store: ChangeStore, later: list[Row], vault: Znode
) -> None:
    history = History(store, [*PROTECTED, *CONCEALED, *later], vault)
    assert await history.read_values(10) == {"/vault": "acl-denied", "/vault/key": "acl-denied"}
    assert await history.read_values(10, is_admin=True) == {"/vault": b"top", "/vault/key": b"old-value"}
    assert "old-value" not in await history.read_everything(is_admin=False)
    assert "unseen" not in await history.read_everything(is_admin=True)
    assert not (await history.visible.read_sessions(messages.ReadSessions(path="/vault/unseen"))).writes
    assert not (await history.visible.read_directory(messages.ReadDirectory("/vault", NOW + 12, text="uns"))).total


@pytest.mark.parametrize("vault", [UNREADABLE, None], ids=["exists", "deleted"])
async def test_later_private_znode_does_not_restrict_a_deleted_one(store: ChangeStore, vault: Znode | None) -> None:
    later = [row(30, "created", "/vault", readable=False), *([] if vault else [row(31, "deleted", "/vault")])]
    history = History(store, [*CREATED, *DELETED, *later], vault)
    assert await history.read_values(21) == {"/vault": b"top", "/vault/key": b"old-value"}


@pytest.mark.parametrize("latest", [False, True])
async def test_relaxed_acl_reveals_only_what_is_left_in_full_pages(store: ChangeStore, latest: bool) -> None:
    flood = [row(14, "data", "/vault/key", b"unseen", number) for number in range(500)]
    later = [row(15, "data", "/vault/key", b"left"), row(16, "acl", "/vault", readable=True)]
    history = History(store, [*PROTECTED, *CONCEALED, *flood, *later], Znode(czxid=2))
    page = await history.commands.read(ReadHistory("/vault", recursive=True, limit=5, latest=latest))
    assert [change.data for change in page.changes] == [b"top", b"old-value", None, b"left", None]


async def test_write_during_a_recursive_delete_is_checked_like_any_other(store: ChangeStore) -> None:
    later = [
        row(11, "created", "/vault/key/child", readable=True),
        row(12, "deleted", "/vault/key/child"),
        row(12, "data", "/vault/key", b"never", number=1),
        row(12, "deleted", "/vault/key", number=2),
        row(13, "acl", "/vault", readable=True),
    ]
    history = History(store, [*PROTECTED, *later], Znode(czxid=2))
    page = await history.commands.subtree(ReadPastSubtree("/vault/key", hex(12)))
    assert [entry.missing_reason for entry in page.entries] == ["was-unreadable"]


async def test_restart_does_not_record_concealed_znodes_as_deleted(store: ChangeStore) -> None:
    history = History(store, CREATED, UNREADABLE)
    store.writer.append(CONCEALED[:1], 0)  # The learner is faster than the reconciliation.
    znodes = {"/": pack(Znode(1, 1)), "/vault": pack(Znode())}
    store.reconciler.stage_snapshot(messages.SnapshotChunk(znodes, frozenset(["/vault"])))
    store.reconciler.reconcile(messages.Reconcile(15, NOW + 60))
    assert await history.read_values(99, is_admin=True) == {"/vault": b"top", "/vault/key": b"old-value"}


async def test_unobserved_descendants_end_with_their_ancestor_even_after_retention(
    store: ChangeStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    later = [row(21, "deleted", "/vault"), row(22, "created", "/vault", b"new", readable=True)]
    history = History(store, [*PROTECTED, *later], Znode(czxid=22))
    assert await history.read_values(21, is_admin=True) == {"/vault": b"top", "/vault/key": b"old-value"}
    assert await history.read_values(99) == {"/vault": b"new"}
    monkeypatch.setattr(store.retention, "_clock", lambda: (NOW + 31 * DAY_MS) / 1000)
    store.retention.run_maintenance()
    assert await history.read_values(99) == {"/vault": b"new"}


@pytest.mark.parametrize(
    "successor",
    [
        [row(22, "created", "/vault", readable=False)],
        [row(22, "created", "/vault", readable=True), row(23, "acl", "/vault", readable=False)],
        [row(22, "created", "/vault")],
        [row(22, "created", "/vault", readable=False), row(23, "deleted", "/vault"), row(24, "created", "/vault")],
    ],
    ids=["private", "private later", "not recorded as private yet", "replaced again"],
)
async def test_private_successor_does_not_inherit_a_child_whose_deletion_was_missed(
    store: ChangeStore, successor: list[Row]
) -> None:
    history = History(store, [*CREATED, row(21, "deleted", "/vault"), *successor], UNREADABLE)
    assert await history.read_values(21) == {"/vault": b"top", "/vault/key": b"old-value"}
    assert list(await history.read_values(99, is_admin=True)) == ["/vault"]
    assert not (await history.visible.read_directory(messages.ReadDirectory("/vault/key", NOW + 30))).znodes
    changes = await history.commands.read(ReadHistory("/vault/key"))
    assert [change.data for change in changes.changes] == [b"old-value"]


@pytest.mark.parametrize(
    "later",
    [
        [row(14, "acl", "/vault", readable=False)],
        [row(14, "acl", "/vault")],  # The learner has filled in the ACL's entries.
        [row(14, "data", "/vault/new", b"left"), row(15, "acl", "/vault", readable=True), *PROTECTED_AGAIN],
    ],
    ids=["another private ACL", "readability not recorded", "relaxed for a while"],
)
async def test_retention_reveals_nothing(store: ChangeStore, monkeypatch: pytest.MonkeyPatch, later: list[Row]) -> None:
    store.writer.append([*PROTECTED, row(11, "created", "/vault/new", b"unseen", readable=True), *later], NOW + 19)
    monkeypatch.setattr(store.retention, "_clock", lambda: (NOW + 31 * DAY_MS) / 1000)
    store.retention.run_maintenance()
    history = History(store, DELETED, None)
    assert set((await history.read_values(20)).values()) == {"acl-denied"}
    page = await history.commands.read(ReadHistory("/vault", recursive=True, include_restricted=True))
    assert {change.data for change in page.changes} - {None, b"left"} == {b"top", b"old-value"}
