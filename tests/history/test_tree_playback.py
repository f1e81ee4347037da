"""The call for a file: at each moment its topics have the values that a page gets for it from the server."""

from __future__ import annotations

import gzip
import random
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from tests.history.test_point_in_time import Past, row
from zkbridge.applications.detector import OrderedGroupDetector
from zkbridge.history.messages import GAP_NUMBER, PastSpan, ReadSpan, Row
from zkbridge.history.tree_playback import CHANGES_TOPIC, TreePlaybackCommands
from zkbridge.model.hidden import NO_FILTER
from zkbridge.model.znode import Znode, join, pack
from zkbridge.protocol.base import Sources
from zkbridge.protocol.editing import OPEN_ACL, AclEntry
from zkbridge.protocol.patch import apply_patch
from zkbridge.protocol.topics import format_topic
from zkbridge.protocol.tree_playback import ReadTree, RecordedTree
from zkbridge.zookeeper.command_client import Reply
from zkbridge.zookeeper.requests import NO_NODE
from zkbridge.zookeeper.session import ZooKeeperError

ANYONE = msgspec.json.encode(OPEN_ACL).decode()


class Shared(Past):
    """``acls``: those that an ensemble has now. Other znodes are open, except those that are ``gone``."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.store.append([Row(0, GAP_NUMBER, 5, "gap")], 1)
        self.acls: dict[str, list[AclEntry]] = {}
        self.gone: set[str] = set()
        self.acl_versions: dict[str, int] = {}
        store = self.store

        def stat(path: str) -> bytes:
            rows = store.read_span(ReadSpan(6, 10**9, 100, 100, 0, 0)).rows
            created = [row.zxid for row in rows if row.kind == "created" and join(row.parent or "/", row.name) == path]
            return pack(Znode(czxid=max(created, default=0), aversion=self.acl_versions.get(path, 0)))

        class Recorder:
            async def read_span(_, wanted: ReadSpan) -> PastSpan:  # noqa: N805
                return store.read_span(wanted)

            def is_own_session(_, session: int) -> bool:  # noqa: N805
                return False

        class Asker:
            session = SimpleNamespace(hosts=SimpleNamespace(absolute=lambda path: path))

            async def read(_, *wanted: Any) -> list[Reply | ZooKeeperError]:  # noqa: N805
                return [
                    ZooKeeperError(NO_NODE)
                    if one.path in self.gone
                    else Reply((self.acls.get(one.path, list(OPEN_ACL)), stat(one.path)), 0)
                    for one in wanted
                ]

        command = TreePlaybackCommands(
            Recorder(), Asker(), NO_FILTER, OrderedGroupDetector, lambda _: "", lambda _: Sources()
        )  # type: ignore[arg-type]
        self.tree = command.read

    async def share(self, since: int, until: int) -> RecordedTree:
        found = await self.tree(ReadTree(since=since, until=until))
        assert isinstance(found, RecordedTree)
        return found


def at(frames: list[Any], moment: int) -> dict[str, Any]:
    """The values of all topics."""
    values: dict[str, Any] = {}
    for frame in frames:
        if frame["at"] <= moment:
            values[frame["topic"]] = frame.get("data") or apply_patch(values[frame["topic"]], frame["patch"])
    return values


def happened(seed: int) -> list[Row]:
    """Random changes, one each second, of an election and of other znodes."""
    chance, there = random.Random(seed), {"/": 0, "/e": 0}
    rows = [row(10, "created", "/", acl=ANYONE), row(11, "created", "/e", acl=ANYONE)]
    for ms in range(1_000, 60_000, 1_000):
        path = chance.choice(["/a", "/a/b", "/c", *(f"/e/n_{number:010d}" for number in range(4))])
        known = {"acl": ANYONE, "znode_kind": "ephemeral", "session": 7} if path.startswith("/e/") else {"acl": ANYONE}
        if path not in there and (path != "/a/b" or "/a" in there):
            there[path] = 0
            rows.append(row(ms, "created", path, b"x" * chance.randrange(9), version=0, **known))
        elif path in there and not (path == "/a" and "/a/b" in there):
            if chance.random() < 0.4:
                del there[path]
                rows.append(row(ms, "deleted", path, session=7))
            else:
                there[path] += 1
                rows.append(row(ms, "data", path, b"y" * chance.randrange(9), version=there[path]))
    return rows


@pytest.mark.parametrize("seed", range(2))
async def test_a_file_has_the_values_of_each_moment(tmp_path: Path, seed: int) -> None:
    shared, rows = Shared(tmp_path), happened(seed)
    shared.store.append(rows, 60_000)
    found = await shared.share(20_500, 55_000)
    assert not found.scope.excluded_roots
    frames = msgspec.json.decode(gzip.decompress(found.body))["frames"]
    for moment in (20_500, 31_000, 54_500):
        values = at(frames, moment)
        for path in ("/", "/a", "/a/b", "/e", "/e/n_0000000001"):
            live = msgspec.to_builtins(await shared.ask("children", moment, path=path))
            made = values.get(format_topic("children", path=path), {"exists": False})
            assert live["exists"] == made["exists"]
            if made["exists"]:
                assert live == {**made, "order": sorted(made["rows"])}, moment
                shown = values[format_topic("znode", path=path)]
                assert msgspec.to_builtins(await shared.ask("znode", moment, path=path)) == shown, moment
        listed = [one["at"] for one in values[CHANGES_TOPIC]["changes"].values()]
        assert listed == [one.time_ms for one in rows if 20_500 < one.time_ms <= moment]


async def test_what_not_everybody_may_read_is_left_out(tmp_path: Path) -> None:
    """Also of a znode whose ACL was never known: its name is as public as its parent, but its data are not."""
    shared, mine = Shared(tmp_path), [AclEntry("ip", "10.0.0.1", "r")]
    closed = msgspec.json.encode(mine).decode()
    shared.acls, shared.gone = {"/now": mine}, {"/then", "/open/unknown", "/beside/unknown", "/earlier"}
    open_ones = ("/", "/open", "/now", "/beside", "/group")
    rows = [row(10 + at, "created", path, b"1", acl=ANYONE) for at, path in enumerate(open_ones)]
    rows += [row(20, "created", "/earlier", acl=closed), row(21, "deleted", "/earlier")]
    rows += [row(30 + at, "created", path, b"2") for at, path in enumerate(("/open/unknown", "/beside/unknown"))]
    rows += [row(33, "created", "/then", b"2", acl=closed), row(34, "created", "/beside/closed", b"2", acl=closed)]
    held = {"znode_kind": "ephemeral", "version": 0}
    rows += [
        row(40 + at, "created", f"/group/n_{at:010d}", b"2", session=at + 1, acl=(ANYONE, closed)[at], **held)
        for at in range(2)
    ]
    shared.store.append(
        [*rows, *(row(50 + at, "deleted", path) for at, path in enumerate(("/open/unknown", "/then")))], 60
    )
    found = await shared.share(25, 60)
    assert sorted(found.scope.excluded_roots) == [
        "/beside/closed",
        "/beside/unknown",
        "/earlier",
        "/group",
        "/now",
        "/then",
    ]
    told = {change.path: change.missing_reason for change in found.log if change.kind == "created"}
    assert told == {"/": "", "/open": "", "/beside": "", "/open/unknown": "not-in-file"}


async def test_data_is_excluded_if_an_acl_change_may_have_been_missed(tmp_path: Path) -> None:
    shared = Shared(tmp_path)
    private = msgspec.json.encode([AclEntry("ip", "10.0.0.1", "r")]).decode()
    shared.gone = {"/observed", "/unobserved", "/protected-later"}
    shared.acl_versions = {"/reopened": 2, "/opened": 1}
    rows = [row(10, "created", "/", acl=ANYONE)]
    for ms, path in enumerate(("/observed", "/unobserved", "/protected-later", "/reopened"), 11):
        rows.append(row(ms, "created", path, b"value", acl=ANYONE))
    rows += [
        row(20, "created", "/opened", b"value"),
        row(30, "acl", "/opened", version=1, is_exact=False),
        row(31, "deleted", "/observed", session=7),
        row(32, "deleted", "/unobserved"),
        row(70, "acl", "/protected-later", version=1, acl=private, session=7),
        row(71, "deleted", "/protected-later", session=7),
    ]
    shared.store.append(rows, 80)
    tree = await shared.share(25, 60)
    assert tree.scope.readable_paths == {"/", "/observed"}
    assert [change.path for change in tree.log if change.data] == ["/observed"]
