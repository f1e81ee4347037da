"""The changes that are found after a gap."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from tests.support.simulated_history import START_MS, SimulatedHistory
from zkbridge.features.history import missing_acls
from zkbridge.features.history.messages import (
    FillMetadata,
    ReadAccess,
    ReadChanges,
    ReadSubtree,
    Reconcile,
    Row,
    SnapshotChunk,
    ZnodeMetadata,
)
from zkbridge.features.history.past_access import read_access
from zkbridge.model.znode import Znode, join, name_of, pack, parent_of


def test_root_is_the_latest_deletion_of_its_subtree(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/app", *(f"/app/{number}" for number in range(600))):
            history.write("created", path)
        history.flush()
        history.store.reconciler.reconcile(Reconcile(2 * history.zxid, history.now_ms))
        search = ReadChanges("/", recursive=True, kind="deleted", text="app", latest=True, limit=1)
        assert [row.name for row in history.store.reader.read(search).rows] == ["app"]


def test_negative_acl_version_is_not_a_change(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/config", b"", version=0, acl='[{"scheme":"world","id":"anyone","perms":"r"}]')
        history.flush()
        znodes = {"/config": pack(Znode(history.zxid, history.zxid, aversion=-1))}
        history.store.reconciler.stage_snapshot(SnapshotChunk(znodes, is_first=True))
        history.store.reconciler.reconcile(Reconcile(history.zxid + 1, history.now_ms))
        assert {row.kind for row in history.store.reader.read(ReadChanges("/config")).rows} - {"gap"} == {"created"}


def reconcile(
    history: SimulatedHistory,
    znodes: dict[str, Znode],
    zxid: int,
    gap_end_zxid: int | None = None,
    unlisted: Iterable[str] = (),
) -> None:
    unreadable = frozenset(path for path, znode in znodes.items() if znode.is_unreadable)
    chunk = SnapshotChunk({path: pack(znode) for path, znode in znodes.items()}, unreadable, is_first=True)
    history.store.reconciler.stage_snapshot(chunk)
    history.store.reconciler.reconcile(Reconcile(zxid, history.now_ms + 10, gap_end_zxid, frozenset(unlisted)))


def make_znode(czxid: int, mzxid: int = 0, version: int = 0) -> Znode:
    data = b"%d" % (mzxid or czxid)
    return Znode(
        czxid, mzxid or czxid, ctime=START_MS, mtime=START_MS, version=version, data=data, data_length=len(data)
    )


def read_values(history: SimulatedHistory, zxid: int) -> dict[str, bytes | None]:
    return {znode.path: znode.data for znode in history.store.reader.read_subtree(ReadSubtree("/", (zxid, 0))).znodes}


def test_replaced_subtree_is_deleted_before_it_is_created(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/a", "/a/again", "/a/gone", "/a/gone/leaf"):
            history.write("created", path)
        history.flush()
        reconcile(history, {"/a/again": make_znode(12), "/a/multi": make_znode(9), "/a": make_znode(9)}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, after=(5, 0))).rows
        assert [(row.kind, row.zxid, row.parent) for row in rows] == [
            ("deleted", 9, "/a/gone"),
            ("deleted", 9, "/a"),
            ("deleted", 9, "/a"),
            ("deleted", 9, "/"),
            ("created", 9, "/"),
            ("created", 9, "/a"),
            ("created", 12, "/a"),
        ]


def test_concealed_descendants_follow_a_replacement_that_was_recorded_late(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/other", "/a", "/a/again"):
            history.write("created", path, b"old")
        history.zxid = 9
        history.write("deleted", "/a", is_exact=False)
        history.write("created", "/a", b"new", is_exact=False)
        history.write("created", "/a/seen", b"seen", is_exact=False)
        history.flush()
        czxids = {"/other": 1, "/a": 4, "/a/again": 5, "/a/seen": 6, "/a/seen/x": 7, "/other/x": 8}
        czxids |= {"/a/again/later": 14, "/a/later": 15}
        reconcile(history, {path: make_znode(czxid) for path, czxid in czxids.items()}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, kind="created", after=(4, 0))).rows
        assert {join(row.parent, row.name): row.zxid for row in rows if row.zxid not in (11, 12) and row.name} == {
            "/other/x": 8,
            "/a/later": 15,
            "/a/again": 20,
            "/a/again/later": 20,
            "/a/seen/x": 20,
        }
        assert read_values(history, 21).keys() == czxids.keys()


def test_deletion_in_a_gap_precedes_the_creation_that_the_stream_has_recorded(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a", b"1")
        history.flush()
        history.store.writer.append([Row(8, 0, START_MS, "created", "/", "a", data=b"8")], 0)
        reconcile(history, {"/a": make_znode(8)}, 20, gap_end_zxid=5)
        assert [read_values(history, zxid) for zxid in (7, 21)] == [{}, {"/a": b"8"}]


def test_changes_after_an_interrupted_reconciliation_are_found(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/written", "/recreated"):
            history.write("created", path, b"old", version=0)
        history.flush()
        rows = [
            Row(7, 0, START_MS, "data", "/", "written", version=1, data=b"7"),
            Row(8, 0, START_MS, "deleted", "/", "recreated"),
            Row(9, 0, START_MS, "created", "/", "deleted", version=0, data=b"9"),
        ]
        history.store.writer.append(rows, 0)
        reconcile(history, {"/written": make_znode(1, 14, version=2), "/recreated": make_znode(15)}, 20)
        assert read_values(history, 21) == {"/written": b"14", "/recreated": b"15"}


def test_znode_without_a_stat_is_not_older_than_the_gap(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/reused")
        history.write("deleted", "/reused")
        history.flush()
        reconcile(history, dict.fromkeys(("/new", "/reused"), Znode(is_unreadable=True)), 20)
        assert [set(read_values(history, zxid)) for zxid in (3, 21)] == [set(), {"/new", "/reused"}]


@pytest.mark.parametrize("written", ["/a", "/a/b"])
def test_deletions_on_both_sides_of_an_interruption_are_in_order(tmp_path: Path, written: str) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/a", "/a/b", "/a/b/c"):
            history.write("created", path, version=0)
        history.flush()
        history.store.writer.append([Row(7, 0, START_MS, "data", parent_of(written), name_of(written), version=1)], 0)
        reconcile(history, {"/a": make_znode(12), "/a/b": make_znode(14)}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, after=(8, 0))).rows
        assert [(row.kind, row.name, row.zxid) for row in rows] == [
            *(("deleted", name, 12) for name in "cba"),
            ("created", "a", 12),
            ("created", "b", 14),
        ]


@pytest.mark.parametrize("written", ["/a", "/a/b"])
def test_creations_of_one_transaction_after_an_interruption_are_in_order(tmp_path: Path, written: str) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/a", "/a/b"):
            history.write("created", path, version=0)
        history.flush()
        history.store.writer.append([Row(7, 0, START_MS, "data", parent_of(written), name_of(written), version=1)], 0)
        reconcile(history, {"/a": make_znode(12), "/a/b": make_znode(12)}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, kind="created", after=(8, 0))).rows
        assert [row.name for row in rows] == ["a", "b"]


def test_replacement_between_two_interruptions_keeps_its_zxid(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/a", "/b"):
            history.write("created", path, version=0)
        history.flush()
        rows = [Row(zxid, 0, START_MS, "data", "/", name, version=1) for zxid, name in ((7, "a"), (15, "b"))]
        history.store.writer.append(rows, 0)
        reconcile(history, {"/a": Znode(12, 12, START_MS + 5, START_MS + 5), "/b": make_znode(2, 15, version=1)}, 20)
        rows = history.store.reader.read(ReadChanges("/a", after=(8, 0))).rows
        assert [(row.kind, row.zxid) for row in rows] == [("deleted", 12), ("created", 12)]


@pytest.mark.parametrize("written", ["/a/b", "/a/b/c"])
def test_replacement_of_an_ancestor_bounds_the_deletions_on_both_sides_of_an_interruption(
    tmp_path: Path, written: str
) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/a", "/a/b", "/a/b/c"):
            history.write("created", path, version=0)
        history.flush()
        history.store.writer.append([Row(7, 0, START_MS, "data", parent_of(written), name_of(written), version=1)], 0)
        reconcile(history, {"/a": make_znode(12)}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, kind="deleted")).rows
        assert [(row.name, row.zxid) for row in rows] == [(name, 12) for name in "cba"]


@pytest.mark.parametrize("parent", ["unknown", "written after the gap"])
def test_grandchild_of_an_unreadable_znode_is_not_deleted(tmp_path: Path, parent: str) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/private", version=0, readable=False)
        if parent != "unknown":
            history.write("created", "/private/a", version=0)
        history.write("created", "/private/a/b", version=0)
        history.flush()
        if parent != "unknown":
            history.store.writer.append([Row(15, 0, START_MS, "data", "/private", "a", version=1)], 0)
        reconcile(history, {"/private": Znode(1, 1, is_unreadable=True)}, 20, gap_end_zxid=10)
        assert history.store.reader.read(ReadChanges("/", recursive=True, kind="deleted")).rows == []


def test_children_of_a_znode_that_is_being_reloaded_are_not_deleted(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/listed", "/listed/child", "/reloading", "/reloading/child"):
            history.write("created", path, version=0)
        history.flush()
        reconcile(history, {"/listed": make_znode(1), "/reloading": make_znode(3)}, 20, unlisted=["/reloading"])
        assert set(read_values(history, 21)) == {"/listed", "/reloading", "/reloading/child"}


@pytest.mark.parametrize(
    "mirrored",
    [Znode(is_unreadable=True), Znode(1, 1, aversion=2, is_unreadable=True), Znode(1, 1, aversion=1)],
    ids=["without-stat", "unconfirmed", "stale"],
)
def test_acl_from_the_stream_takes_precedence_over_the_snapshot(tmp_path: Path, mirrored: Znode) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        if mirrored.czxid:
            history.write("created", "/a", version=0, readable=True, acl="[]")
        history.write("created", "/other")
        history.flush()
        history.store.writer.append([Row(8, 0, START_MS, "acl", "/", "a", version=2, readable=True, acl="[]")], 0)
        reconcile(history, {"/a": mirrored}, 20, gap_end_zxid=5)
        last = history.store.reader.read(ReadChanges("/a", kind="acl", latest=True, limit=1)).rows[0]
        assert (last.zxid, last.readable) == (8, True)


def test_overwritten_value_from_a_gap_ends_with_the_gap(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a", b"1", version=0)
        history.flush()
        history.store.writer.append([Row(9, 0, START_MS, "data", "/", "a", version=2, data=b"9")], 0)
        reconcile(history, {"/a": make_znode(1, 9, version=2)}, 20, gap_end_zxid=5)
        assert [read_values(history, zxid) for zxid in (7, 21)] == [{"/a": None}, {"/a": b"9"}]


def test_znode_does_not_get_the_acl_of_its_successor_from_a_fuzzy_snapshot(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a")
        history.write("deleted", "/a")
        history.write("created", "/a", acl='["new"]')
        history.flush()
        history.store.reconciler.fill_metadata(FillMetadata(1, START_MS, {"/a": ZnodeMetadata('["new"]', 0, "", 0)}))
        assert [znode.acl for znode in history.store.reader.read_subtree(ReadSubtree("/a", (2, 0))).znodes] == [""]


@pytest.mark.parametrize("later_kind", ["data", "acl"])
def test_write_in_a_gap_does_not_reveal_a_child_that_was_deleted_while_private(tmp_path: Path, later_kind: Any) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a", version=0, readable=False)
        history.write("created", "/a/secret", b"secret", version=0, readable=True)
        history.flush()
        rows = [
            Row(7, 0, START_MS, "deleted", "/a", "secret"),
            Row(8, 0, START_MS, "acl", "/", "a", version=1, readable=True, acl="[]"),
            Row(9, 0, START_MS, later_kind, "/", "a", version=2),
        ]
        history.store.writer.append(rows, 0)
        znode = make_znode(1, 9, version=2) if later_kind == "data" else make_znode(1, 4, version=1)
        reconcile(history, {"/a": znode}, 20, gap_end_zxid=5)
        (access,) = read_access(history.store.retention._database, ReadAccess([("/a/secret", (2, 0))])).rows
        assert (access.shows_name, access.shows_value) == (False, False)


@pytest.mark.parametrize("is_opened", [False, True])
def test_written_child_is_listed_with_its_parent_although_its_replacement_was_concealed(
    tmp_path: Path, is_opened: bool
) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a", readable=False)
        history.write("created", "/a/child", readable=True)
        history.write("deleted", "/a")
        history.write("created", "/a", readable=False)
        history.write("data", "/a/child", b"new")
        history.write("acl", "/a", readable=is_opened)
        history.flush()
        request = ReadAccess([("/a/child", (2, 0)), ("/a/child", (5, 0))])
        decisions = history.store.reader.read_access(request).rows
        assert [access.shows_name for access in decisions] == [False, is_opened]


def test_only_the_descendants_of_unreadable_znodes_are_spared(tmp_path: Path) -> None:
    parents = ["/a", "/a/b", "/a/c", "/a-b", "/a0"]
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in (*parents, *(f"{parent}/child" for parent in parents)):
            history.write("created", path, version=0)
        history.flush()
        znodes = {path: make_znode(czxid) for czxid, path in enumerate(parents, 1)}
        reconcile(history, znodes, 20, unlisted=["/a", "/a/b"])
        assert set(read_values(history, 21)) - set(parents) == {"/a/child", "/a/b/child", "/a/c/child"}


def test_deletion_is_not_inserted_before_rows_that_were_complete(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/gone", version=0)
        history.zxid = 8
        history.write("created", "/a", version=0)
        history.flush()
        reconcile(history, {"/a": make_znode(9)}, 9, gap_end_zxid=5)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, after=(9, 0))).rows
        assert [(row.kind, row.name) for row in rows][-1:] == [("deleted", "gone")]


def test_deletions_in_a_gap_precede_the_recorded_deletion_of_their_parent(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        for path in ("/a", "/a/b", "/a/b/c"):
            history.write("created", path, version=0)
        history.flush()
        history.store.writer.append([Row(7, 0, START_MS, "deleted", "/a", "b")], 0)
        reconcile(history, {"/a": make_znode(12)}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, kind="deleted")).rows
        assert [(row.name, row.zxid) for row in rows] == [("c", 6), ("b", 7), ("a", 12)]


def test_znode_whose_only_trace_in_a_gap_is_an_acl_change_is_deleted_before_its_parent(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a", version=0)
        history.flush()
        history.store.writer.append([Row(7, 0, START_MS, "acl", "/a", "b", is_exact=False, readable=True)], 0)
        reconcile(history, {"/a": make_znode(12)}, 20)
        rows = history.store.reader.read(ReadChanges("/", recursive=True, kind="deleted")).rows
        assert [row.name for row in rows] == ["b", "a"]


def test_znode_that_becomes_private_after_its_only_trace_in_a_gap_is_not_deleted(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        history.write("created", "/a", version=0)
        history.flush()
        history.store.writer.append([Row(7, 0, START_MS, "acl", "/a", "b", is_exact=False, readable=True)], 0)
        reconcile(history, {"/a": make_znode(1), "/a/b": Znode(0, 0, is_unreadable=True)}, 20)
        assert history.store.reader.read(ReadChanges("/", recursive=True, kind="deleted")).rows == []


def test_concealed_restriction_is_recorded_once_and_does_not_count_as_a_missing_acl(tmp_path: Path) -> None:
    with closing(SimulatedHistory(tmp_path)) as history:
        metadata = {"/a/b": ZnodeMetadata('["private"]', 0, "", 0)}
        for zxid in (1, 2):
            history.store.reconciler.fill_metadata(FillMetadata(zxid, START_MS, metadata, ["/a/b"]))
        rows = history.store.reader.read(ReadChanges("/a/b")).rows
        assert [(row.zxid, row.kind, row.readable) for row in rows] == [(1, "acl", False)]
        assert missing_acls.read_by_path(history.store.retention._database, ["/a/b"]) == []
