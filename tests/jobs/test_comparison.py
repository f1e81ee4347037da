"""Comparing two subtrees."""

from __future__ import annotations

from typing import Any

import msgspec
from msgspec.structs import replace

from dashboard.jobs.compare import HistoryDiff, SubtreeDiff, classify_change
from dashboard.jobs.context import Outcome, Report
from dashboard.jobs.sources import LiveSource
from dashboard.jobs.subtree import ZnodeItem
from tests.jobs.forest import Forest, Node
from tests.jobs.support import READ_ONLY, SESSION, SMALL, copying, stopped, working
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, SubtreeEntry
from zkbridge.protocol.history import DiffPage, ZnodeDiff


async def test_two_subtrees_are_compared() -> None:
    forest = Forest(*SMALL)
    await copying(forest).run()
    context = working(forest)

    async def compare(left: str, right: str) -> Outcome:
        sides = (LiveSource(context.client, path, acl=True) for path in (left, right))
        return await SubtreeDiff(context, *sides).run()

    assert (await compare("/a", "/copy")).message == "No differences in 8 znodes."
    forest.set("/copy/e", b"1")
    forest.nodes["/copy/f"].acl = READ_ONLY
    forest.nodes["/copy/b"] = Node(kind="ephemeral", owner=SESSION, acl=list(OPEN_ACL))
    forest.plant("/copy/more")
    forest.nodes.pop("/a/f/g/h")
    outcome = await compare("/a", "/copy")
    assert outcome.report == {
        "counts": {"same": 4, "only-left": 0, "only-right": 2, "differs": 3},
        "differences": [
            {"path": "b", "status": "differs", "differs": ["kind"]},
            {"path": "e", "status": "differs", "differs": ["data"]},
            {"path": "f", "status": "differs", "differs": ["acl"]},
            {"path": "f/g/h", "status": "only-right"},
            {"path": "more", "status": "only-right"},
        ],
        "truncated": False,
    }
    assert await stopped(compare("/a", "/nowhere")) == "no-znode"


async def test_what_may_be_there_unlisted_does_not_count_as_missing() -> None:
    forest = Forest("/a/b/c", "/a/b/d/e", "/a/f", "/copy/b/c/x")
    forest.nodes["/copy/b"].locked, forest.nodes["/copy/b"].unlisted = True, 1
    context = working(forest)
    sides = (LiveSource(context.client, path, acl=True) for path in ("/a", "/copy"))
    outcome = await SubtreeDiff(context, *sides).run()
    assert outcome.report["differences"] == [
        {"path": "b", "status": "locked", "differs": ["locked"]},
        {"path": "b/c/x", "status": "only-right"},
        {"path": "b/d", "status": "locked", "differs": ["locked"]},
        {"path": "b/d/e", "status": "locked", "differs": ["locked"]},
        {"path": "f", "status": "only-left"},
    ]


def test_a_report_has_so_many_characters_of_paths_at_the_most() -> None:
    report = Report()
    for number in range(100):
        report.add("only-left", f"{number:02}".ljust(15_000, "a"))
    plain = report.serialize()
    assert (plain["counts"], len(plain["differences"]), plain["truncated"]) == ({"only-left": 100}, 66, True)


def test_what_is_not_known_of_two_moments_is_no_difference() -> None:
    znode = ZnodeItem("a", data=b"1", acl=list(OPEN_ACL), mzxid=5)

    def became(**more: object) -> tuple[str, list[str]]:
        return classify_change(znode, replace(znode, **more))

    assert classify_change(None, znode) == ("created", []) and classify_change(znode, None) == ("deleted", [])
    assert became(mzxid=6) == ("", []), "it was written, with the same data"
    assert became(mzxid=6, data=b"2") == ("changed", ["data"])
    assert became(mzxid=6, data=None, acl=None, locked=True) == ("changed", ["written"])
    assert became(data=None, acl=None, locked=True) == ("", []), "it was not written"
    assert became(acl=list(UNKNOWN_ACL)) == ("", []) and became(acl=READ_ONLY) == ("changed", ["acl"])


async def test_two_moments_are_compared_page_by_page() -> None:
    old, new = (
        SubtreeEntry("/a/b", "persistent", 0, -1, "", "0x5", data=b"1"),
        SubtreeEntry("/a/c", "persistent", 0, -1, "", "0x6"),
    )
    pages = {
        "": DiffPage([ZnodeDiff("/a/b", old)], [(1.0, 2.0)], "/a/b"),
        "/a/b": DiffPage([ZnodeDiff("/a/c", None, new)]),
    }

    class Hub(Forest):
        async def call(self, method: str, params: dict[str, Any], by: str, before: Any = None) -> dict[str, Any]:
            plain: dict[str, Any] = msgspec.to_builtins(pages[params.get("after", "")])
            return plain

    outcome = await HistoryDiff(working(Hub()), "/a", 1, 2).run()
    assert outcome.message.startswith(
        "1 znode created, 0 changed, 1 deleted. The start or end time falls in a history gap"
    )
    assert outcome.report["differences"] == [{"path": "b", "status": "deleted"}, {"path": "c", "status": "created"}]
