"""Tests for the ``recording.tree`` command, which exports the history of the tree for playback.

The export is a sequence of frames. Replaying the frames must give the same values as the ``history.topic`` command.
Only world-readable data is exported.
"""

from __future__ import annotations

import gzip
import random
from pathlib import Path
from typing import Any

import msgspec
import pytest

from tests.support.fake_session import FakeSession
from tests.unit.zkbridge.features.history.past_topics import PastTopics, row
from zkbridge.features.applications.detector import OrderedGroupDetector
from zkbridge.features.applications.names import ClientNames
from zkbridge.features.history.messages import (
    GAP_NUMBER,
    ReadTreeAndChanges,
    Reconcile,
    Row,
    SnapshotChunk,
    TreeAndChanges,
)
from zkbridge.features.history.tree_playback import CHANGES_TOPIC, TreePlaybackCommands
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.znode import Znode, join, pack
from zkbridge.protocol.editing import OPEN_ACL, AclEntry
from zkbridge.protocol.patch import apply_patch
from zkbridge.protocol.topics import format_topic
from zkbridge.protocol.tree_playback import ReadTree, RecordedTree
from zkbridge.zookeeper.command_client import Reply
from zkbridge.zookeeper.errors import NO_NODE
from zkbridge.zookeeper.session import ZooKeeperError

OPEN_ACL_JSON = msgspec.json.encode(OPEN_ACL).decode()


class Exporter(PastTopics):
    """Run ``recording.tree`` against a real `ChangeStore`.

    The command reads the current ACLs from a fake server. Each znode has the open ACL unless ``acls`` overrides it.
    The server reports the paths in ``deleted`` as missing.
    """

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        self.store.writer.append([Row(0, GAP_NUMBER, 5, "gap")], 1)
        self.acls: dict[str, list[AclEntry]] = {}
        self.deleted: set[str] = set()
        self.acl_versions: dict[str, int] = {}
        store = self.store

        def stat(path: str) -> bytes:
            rows = store.reader.read_tree_and_changes(
                ReadTreeAndChanges(
                    first_ms=6, last_ms=10**9, max_znodes=100, max_changes=100, max_value_bytes=0, max_total_bytes=0
                )
            ).rows
            created = [row.zxid for row in rows if row.kind == "created" and join(row.parent or "/", row.name) == path]
            return pack(Znode(czxid=max(created, default=0), aversion=self.acl_versions.get(path, 0)))

        class FakeRecorder:
            async def read_tree_and_changes(_, request: ReadTreeAndChanges) -> TreeAndChanges:  # noqa: N805
                return store.reader.read_tree_and_changes(request)

            def is_own_session(_, session: int) -> bool:  # noqa: N805
                return False

        class FakeClient:
            session = FakeSession()

            async def read(_, *requests: Any) -> list[Reply | ZooKeeperError]:  # noqa: N805
                return [
                    ZooKeeperError(NO_NODE)
                    if item.path in self.deleted
                    else Reply((self.acls.get(item.path, list(OPEN_ACL)), stat(item.path)), 0)
                    for item in requests
                ]

        command = TreePlaybackCommands(
            FakeRecorder(),
            FakeClient(),
            NO_FILTER,
            OrderedGroupDetector,
            ClientNames(lambda session: ()),
        )  # type: ignore[arg-type]
        self.tree = command.read

    async def export(self, since: int, until: int) -> RecordedTree:
        result = await self.tree(ReadTree(since=since, until=until))
        assert isinstance(result, RecordedTree)
        return result


def list_paths_with_data(tree: RecordedTree) -> set[str]:
    return {change.path for change in tree.log if change.kind != "gap" and change.missing_reason != "not-in-file"}


def replay_frames(frames: list[Any], time_ms: int) -> dict[str, Any]:
    """Return the value of each topic at a point in time."""
    values: dict[str, Any] = {}
    for frame in frames:
        if frame["at"] <= time_ms:
            values[frame["topic"]] = frame.get("data") or apply_patch(values[frame["topic"]], frame["patch"])
    return values


def generate_changes(seed: int) -> list[Row]:
    """Return up to one random change per second, affecting both election candidates and ordinary znodes."""
    rng = random.Random(seed)
    versions = {"/": 0, "/e": 0}
    rows = [row(10, "created", "/", acl=OPEN_ACL_JSON), row(11, "created", "/e", acl=OPEN_ACL_JSON)]
    for ms in range(1_000, 60_000, 1_000):
        path = rng.choice(["/a", "/a/b", "/c", *(f"/e/n_{number:010d}" for number in range(4))])
        attributes = (
            {"acl": OPEN_ACL_JSON, "znode_kind": "ephemeral", "session": 7}
            if path.startswith("/e/")
            else {"acl": OPEN_ACL_JSON}
        )
        if path not in versions and (path != "/a/b" or "/a" in versions):
            versions[path] = 0
            rows.append(row(ms, "created", path, b"x" * rng.randrange(9), version=0, **attributes))
        elif path in versions and not (path == "/a" and "/a/b" in versions):
            if rng.random() < 0.4:
                del versions[path]
                rows.append(row(ms, "deleted", path, session=7))
            else:
                versions[path] += 1
                rows.append(row(ms, "data", path, b"y" * rng.randrange(9), version=versions[path]))
    return rows


@pytest.mark.parametrize("seed", [0, pytest.param(1, marks=pytest.mark.thorough)])
async def test_exported_frames_match_past_topics(tmp_path: Path, seed: int) -> None:
    exporter = Exporter(tmp_path)
    rows = generate_changes(seed)
    exporter.store.writer.append(rows, 60_000)
    result = await exporter.export(20_500, 55_000)
    assert not result.scope.excluded_roots
    frames = msgspec.json.decode(gzip.decompress(result.body))["frames"]
    for time_ms in (20_500, 31_000, 54_500):
        values = replay_frames(frames, time_ms)
        for path in ("/", "/a", "/a/b", "/e", "/e/n_0000000001"):
            expected = msgspec.to_builtins(await exporter.read_topic("children", time_ms, path=path))
            exported = values.get(format_topic("children", path=path), {"exists": False})
            assert expected["exists"] == exported["exists"]
            if exported["exists"]:
                assert expected == {**exported, "order": sorted(exported["rows"])}, time_ms
                exported_znode = values[format_topic("znode", path=path)]
                assert msgspec.to_builtins(await exporter.read_topic("znode", time_ms, path=path)) == exported_znode, (
                    time_ms
                )
        change_times = [item["at"] for item in values[CHANGES_TOPIC]["changes"].values()]
        assert change_times == [item.time_ms for item in rows if 20_500 < item.time_ms <= time_ms]


async def test_export_omits_znodes_that_are_not_world_readable(tmp_path: Path) -> None:
    """The data of a znode with an unknown ACL is omitted. Its name is exported only if the parent is world-readable."""
    exporter = Exporter(tmp_path)
    private_acl = [AclEntry("ip", "10.0.0.1", "r")]
    private = msgspec.json.encode(private_acl).decode()
    exporter.acls = {"/now": private_acl}
    exporter.deleted = {"/then", "/open/unknown", "/beside/unknown", "/earlier"}
    public_paths = ("/", "/open", "/now", "/beside", "/group")
    rows = [row(10 + index, "created", path, b"1", acl=OPEN_ACL_JSON) for index, path in enumerate(public_paths)]
    rows += [row(20, "created", "/earlier", acl=private), row(21, "deleted", "/earlier")]
    rows += [row(30 + index, "created", path, b"2") for index, path in enumerate(("/open/unknown", "/beside/unknown"))]
    rows += [row(33, "created", "/then", b"2", acl=private), row(34, "created", "/beside/closed", b"2", acl=private)]
    ephemeral = {"znode_kind": "ephemeral", "version": 0}
    rows += [
        row(
            40 + index,
            "created",
            f"/group/n_{index:010d}",
            b"2",
            session=index + 1,
            acl=(OPEN_ACL_JSON, private)[index],
            **ephemeral,
        )
        for index in range(2)
    ]
    exporter.store.writer.append(
        [*rows, *(row(50 + index, "deleted", path) for index, path in enumerate(("/open/unknown", "/then")))], 60
    )
    result = await exporter.export(25, 60)
    assert sorted(result.scope.excluded_roots) == [
        "/beside/closed",
        "/beside/unknown",
        "/earlier",
        "/group",
        "/now",
        "/then",
    ]
    assert not result.scope.public_subtrees, "each included znode has a descendant that is not known to be public"
    reasons = {change.path: change.missing_reason for change in result.log if change.kind == "created"}
    assert reasons == {"/": "", "/open": "", "/beside": "", "/open/unknown": "not-in-file"}


async def test_data_is_excluded_if_an_acl_change_may_have_been_missed(tmp_path: Path) -> None:
    exporter = Exporter(tmp_path)
    private = msgspec.json.encode([AclEntry("ip", "10.0.0.1", "r")]).decode()
    exporter.deleted = {"/observed", "/unobserved", "/protected-later"}
    exporter.acl_versions = {"/reopened": 2, "/opened": 1}
    rows = [row(10, "created", "/", acl=OPEN_ACL_JSON)]
    for ms, path in enumerate(("/observed", "/unobserved", "/protected-later", "/reopened"), 11):
        rows.append(row(ms, "created", path, b"value", acl=OPEN_ACL_JSON))
    rows += [
        row(20, "created", "/opened", b"value"),
        row(30, "acl", "/opened", version=1, is_exact=False),
        row(31, "deleted", "/observed", session=7),
        row(32, "deleted", "/unobserved"),
        row(70, "acl", "/protected-later", version=1, acl=private, session=7),
        row(71, "deleted", "/protected-later", session=7),
    ]
    exporter.store.writer.append(rows, 80)
    tree = await exporter.export(25, 60)
    assert list_paths_with_data(tree) == {"/", "/observed"}
    assert [change.path for change in tree.log if change.data] == ["/observed"]


@pytest.mark.parametrize(
    ("recorded_aversions", "current_aversion", "since_ms", "is_exported"),
    [
        pytest.param([0], 0, 300, True, id="never changed"),
        pytest.param([2], 2, 300, True, id="changed before the baseline"),
        pytest.param([2, 2], 2, 300, True, id="changed before the baseline, then restarted"),
        pytest.param([2], 2, 50, False, id="range starts before the baseline"),
        pytest.param([2], 3, 300, False, id="changed after the baseline"),
        pytest.param([2, 3], 3, 300, False, id="changed again before a restart"),
        pytest.param([0, 1], 1, 300, False, id="first changed before a restart"),
    ],
)
async def test_watch_mode_exports_subtree_only_if_acl_is_unchanged_since_baseline(
    tmp_path: Path, recorded_aversions: list[int], current_aversion: int, since_ms: int, is_exported: bool
) -> None:
    """The baseline is the copy of the tree that was recorded when the history began."""
    exporter = Exporter(tmp_path)
    for number, aversion in enumerate(recorded_aversions, 1):
        znodes = {"/": Znode(), "/app": Znode(aversion=aversion), "/app/config": Znode(data=b"public", data_length=6)}
        exporter.store.reconciler.stage_snapshot(SnapshotChunk({path: pack(znode) for path, znode in znodes.items()}))
        exporter.store.reconciler.reconcile(Reconcile(zxid=number, time_ms=100 * number))
    exporter.acl_versions = {"/app": current_aversion}
    tree = await exporter.export(since_ms, 400)
    assert list_paths_with_data(tree) == ({"/", "/app", "/app/config"} if is_exported else {"/"})
    assert [change.path for change in tree.log if change.data] == (["/app/config"] if is_exported else [])


async def test_backward_clock_step_does_not_replace_the_baseline_acl_versions(tmp_path: Path) -> None:
    exporter = Exporter(tmp_path)
    # The ACL changes between two snapshots, and the clock moves back from 200 to 100.
    for zxid, time_ms, aversion in ((1, 200, 1), (2, 100, 2)):
        znodes = {"/": Znode(), "/app": Znode(aversion=aversion), "/app/config": Znode(data=b"secret", data_length=6)}
        exporter.store.reconciler.stage_snapshot(SnapshotChunk({path: pack(znode) for path, znode in znodes.items()}))
        exporter.store.reconciler.reconcile(Reconcile(zxid=zxid, time_ms=time_ms))
    exporter.acl_versions = {"/app": 2}
    tree = await exporter.export(300, 400)
    assert list_paths_with_data(tree) == {"/"}
