"""The changes that are found after a gap."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

from tests.support.simulated_history import SimulatedHistory
from zkbridge.features.history.messages import ReadChanges, Reconcile, SnapshotChunk
from zkbridge.model.znode import Znode, pack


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
