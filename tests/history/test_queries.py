"""The calls on the history: old data are shown only where today's rights allow it."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

import pytest

from zkbridge.history.messages import GAP_NUMBER, ChangePage, PastSubtree, PastZnode, ReadChanges, ReadSubtree, Row
from zkbridge.history.queries import HistoryCommands, ValueAccess
from zkbridge.mirror.tree import FreshTree, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import Znode, join, pack
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.editing import UNKNOWN_ACL, AclEntry, SubtreeEntry
from zkbridge.protocol.history import PastChange, ReadHistory, ReadPastSubtree
from zkbridge.runtime.command_helpers import parse_params


def row(zxid: int, name: str, **more: Any) -> Row:
    return Row(zxid, 0, zxid, "data", "/", name, **{"version": zxid, "data": b"old", **more})


class History:
    """``rows`` are recorded. ``live``: whether the rights can be checked."""

    def __init__(self, *rows: Row, closed: dict[str, int] | None = None, live: bool = True) -> None:
        tree = Tree()
        children = {name: pack(Znode()) for name in ("open", "locked", "secret")}
        tree.adopt(FreshTree(pack(Znode()), {"/": children}, {"/locked"}), 1, 1)
        self.asked: list[ReadChanges] = []
        self.looked: list[set[str]] = []

        async def look(paths: Collection[str]) -> bool:
            self.looked.append(set(paths))
            return live

        class Recorder:
            async def read(_, wanted: ReadChanges) -> ChangePage:  # noqa: N805
                self.asked.append(wanted)
                return ChangePage(list(rows), closed or {})

            async def read_subtree(_, wanted: ReadSubtree) -> PastSubtree:  # noqa: N805
                znodes = [
                    PastZnode(
                        join(one.parent, one.name), one.znode_kind, 7, one.acl, 0, one.zxid, 0, one.data, one.missing
                    )
                    for one in rows
                ]
                return PastSubtree(znodes, wanted.before, False, closed or {})

        hidden = PathFilter(["/hidden"], ["/secret"])
        self._command = HistoryCommands(Recorder(), ValueAccess(tree, hidden, look))  # type: ignore[arg-type]

    async def subtree(self) -> dict[str, SubtreeEntry]:
        page = await self._command.subtree(ReadPastSubtree(path="/", before="0x9"))
        return {entry.path: entry for entry in page.entries}

    async def read(self, **params: Any) -> list[PastChange]:
        return (await self._command.read(parse_params({"path": "/", "recursive": True, **params}, ReadHistory))).changes  # type: ignore[attr-defined,no-any-return]


async def test_old_data_are_shown_only_where_they_may_be_read_today() -> None:
    names = ("open", "locked", "secret", "gone", "closed")
    history = History(
        *(row(1, name) for name in names), row(2, "long", data=None, missing="over-budget"), closed={"/closed": 1}
    )
    found = {change.path: (change.data, change.missing_reason) for change in await history.read()}
    assert found == {
        "/open": (b"old", ""),
        "/locked": (None, "acl-denied"),
        "/secret": (None, "redacted"),
        "/gone": (b"old", ""),
        "/closed": (None, "acl-denied"),
        "/long": (None, "over-budget"),
    }
    assert history.looked == [{f"/{name}" for name in names}]
    (change,) = await History(row(1, "open"), live=False).read()
    assert (change.data, change.missing_reason) == (None, "not-live")


async def test_what_is_hidden_has_no_history() -> None:
    history = History(row(1, "hidden"))
    assert await history.read(path="/hidden/a") == []


async def test_read_continues_from_a_change_id() -> None:
    history = History(row(2, "open"), row(0x30, "open"), Row(0x30, GAP_NUMBER, 9, "gap", since_ms=4))
    changes = await history.read(latest=True, after="1f-ffffffff")
    assert [change.id for change in changes] == ["2-0", "30-0", "30-ffffffff"]
    assert history.asked[0].after == (0x1F, GAP_NUMBER)
    for wrong in ({"after": "x"}, {"before": "1"}, {"limit": 0}, {"path": "a"}, {"unknown": 1}):
        with pytest.raises(CommandError):
            await history.read(**wrong)


async def test_a_past_subtree_has_only_what_may_be_read_today_and_no_acl_that_is_not_known() -> None:
    names = ("open", "locked", "secret", "closed", "hidden")
    acl = '[{"scheme": "world", "id": "anyone", "perms": "r"}]'
    told = row(1, "told", acl=acl, znode_kind="ephemeral"), row(1, "long", data=None, missing="over-budget")
    history = History(*(row(1, name) for name in names), *told, closed={"/closed": 1})
    found = await history.subtree()
    assert {path: entry.data for path, entry in found.items() if not entry.locked} == {"/open": b"old", "/told": b"old"}
    assert {path for path, entry in found.items() if entry.locked} == {"/locked", "/secret", "/closed", "/long"}
    assert [found[path].unseen for path in ("/locked", "/secret", "/long")] == ["acl-denied", "redacted", "over-budget"]
    assert found["/open"].acl == list(UNKNOWN_ACL) and found["/told"].acl == [AclEntry("world", "anyone", "r")]
    assert (found["/told"].kind, found["/told"].owner, found["/open"].kind) == ("ephemeral", "0x7", "persistent")
    with pytest.raises(CommandError):
        await History(row(1, "open"), live=False).subtree()
