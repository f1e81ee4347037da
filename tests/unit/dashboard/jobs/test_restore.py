"""Tests for restore jobs. tests/integration/zkbridge/features/history tests them with a real history."""

from __future__ import annotations

import re
from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from dashboard.jobs.context import BridgeClient
from dashboard.jobs.restore import Restore
from dashboard.jobs.sources import HistorySource
from dashboard.jobs.transfer import TransferRules
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.jobs.support import READ_ONLY, PlannedJob, failure_code
from zkbridge.protocol.editing import OPEN_ACL, UNKNOWN_ACL, AclEntry, Operation, SubtreeEntry
from zkbridge.protocol.history import FoundRestorePoint, PastSubtreePage, RestorePoint

ENTRY = SubtreeEntry("/a", "persistent", 0, -1, "", "0x5", data=b"old", acl=list(OPEN_ACL))


class TreeWithHistory(FakeTree):
    past = PastSubtreePage([ENTRY], "", "")

    async def respond(self, method: str, params: dict[str, Any], username: str) -> dict[str, Any]:
        if method == "history.subtree":
            return dict(msgspec.to_builtins(self.past))
        return await super().respond(method, params, username)


def make_restore(tree: FakeTree, to: str = "/a", *, acl: bool = True, **choices: Any) -> PlannedJob:
    source = HistorySource(BridgeClient(tree), "/a", "0xffff", acl=acl)
    found = FoundRestorePoint(RestorePoint("0xffff", 60_000, [(60_000, 120_000)]))
    return PlannedJob(tree, Restore, source, to, TransferRules("overwrite", acl=acl), found, **choices)


@pytest.mark.parametrize("later", [replace(ENTRY, mzxid="0x6", data=b"new"), replace(ENTRY, acl=READ_ONLY)])
async def test_change_that_is_recorded_after_the_dry_run_is_a_conflict(later: SubtreeEntry) -> None:
    tree = TreeWithHistory()
    job = make_restore(tree)
    await job.plan()
    tree.past = replace(tree.past, entries=[later])
    assert await failure_code(job.run()) == "wrong-version"
    assert (job.conflicts, tree.batches) == ({"": "changed"}, [])
    assert (await make_restore(tree).run()).state == "done"


@pytest.mark.parametrize(
    ("restricted", "is_withheld", "count"), [(["/a"], False, 2), (["/a"], True, 0), ([], False, 0)]
)
async def test_dry_run_warns_about_data_that_is_for_admins_only(
    restricted: list[str], is_withheld: bool, count: int
) -> None:
    tree = TreeWithHistory()
    tree.past = replace(tree.past, entries=[replace(ENTRY, unreadable=is_withheld)], restricted=restricted)
    report = (await make_restore(tree).plan()).report
    assert (len(report.get("warnings", ())), "exposed" in report["counts"]) == (count, count > 0)


async def test_preview_and_result_name_the_restore_point_and_its_gap() -> None:
    job = make_restore(TreeWithHistory())
    for outcome in (await job.plan(), await job.run()):
        assert outcome.report["restore_point"]["before"] == "0xffff"
        assert re.search(r"1970-01-01T00:01:00Z, \S+ days ago.* gap .*00:02:00Z", outcome.message)


async def test_excluded_znode_may_change_and_its_descendants_are_restored() -> None:
    tree = TreeWithHistory()
    await make_restore(tree).run()
    tree.past = replace(tree.past, entries=[replace(ENTRY, data=b"other"), replace(ENTRY, path="/a/b")])
    job = make_restore(tree, excluded=["/a"])
    await job.plan()
    await BridgeClient(tree).apply([Operation("set", "/a", b"beat", version=0)], atomic=True)
    assert "incomplete" not in (await job.run()).report
    assert [item.data async for item in BridgeClient(tree).iterate_items("/a")] == [b"beat", b"old"]


@pytest.mark.parametrize(
    ("operations", "conflict"),
    [
        ([], None),
        ([Operation("acl", "/a/beat", acl=READ_ONLY, version=0)], "acl-changed"),
        ([Operation("delete", "/a/beat", version=1)], "deleted"),
        ([Operation("delete", "/a/beat", version=1), Operation("create", "/a/beat", acl=list(OPEN_ACL))], "recreated"),
    ],
)
async def test_only_new_data_in_an_identical_znode_is_no_conflict(
    operations: list[Operation], conflict: str | None
) -> None:
    tree = TreeWithHistory()
    tree.past = replace(tree.past, entries=[ENTRY, replace(ENTRY, path="/a/beat")])
    await make_restore(tree).run()
    tree.past = replace(tree.past, entries=[*tree.past.entries, replace(ENTRY, path="/a/lost")])
    job = make_restore(tree)
    await job.plan()
    for operation in (Operation("set", "/a/beat", b"new", version=0), *operations):
        await BridgeClient(tree).apply([operation], atomic=False)
    if conflict:
        assert await failure_code(job.run()) == "wrong-version"
        assert job.conflicts == {"beat": conflict}
        return
    report = (await job.run()).report
    assert [(row["path"], row["status"]) for row in report["differences"]] == [
        ("beat", "rewritten"),
        ("lost", "create"),
    ]
    assert report["counts"]["same"] == 1
    assert [item.data async for item in BridgeClient(tree).iterate_items("/a")] == [b"old", b"new", b"old"]


async def test_uncertain_acl_is_masked_counted_separately_and_applied_only_by_choice() -> None:
    tree = TreeWithHistory()
    await make_restore(tree).run()
    acl = [*READ_ONLY, AclEntry("digest", "bob:c2VjcmV0", "a")]
    tree.past = replace(tree.past, entries=[replace(ENTRY, acl=list(UNKNOWN_ACL))], uncertain_acls={"/a": acl})
    job = make_restore(tree)
    report = (await job.plan()).report
    assert {status for status, count in report["counts"].items() if count} == {"unknown-acl"}
    assert "bob" in report["uncertain_acls"][0]
    assert "c2VjcmV0" not in str(report)
    assert await failure_code(job.run()) == "bad-acl"
    for choice, expected in (("ignore", list(OPEN_ACL)), ("apply", acl)):
        await make_restore(tree, uncertain_acls=choice).run()
        assert [item.acl async for item in BridgeClient(tree).iterate_items("/a")] == [expected]


@pytest.mark.parametrize(
    ("to", "fields", "status"),
    [
        ("/a", {}, "overwrite"),
        ("/a", {"aversion": 1}, "exposed"),
        ("/a", {"czxid": 9}, "exposed"),
        ("/a", {"aversion": 1, "acl": [AclEntry("ip", "0.0.0.0/0", "cdrwa")]}, "exposed"),
        ("/other", {}, "exposed"),
    ],
)
async def test_data_with_an_unknown_acl_is_safe_only_in_the_same_znode_with_the_same_acl(
    to: str, fields: dict[str, Any], status: str
) -> None:
    tree = TreeWithHistory()
    tree.add(to, **fields)
    tree.past = replace(tree.past, entries=[replace(ENTRY, acl=list(UNKNOWN_ACL))])
    assert [row["status"] for row in (await make_restore(tree, to).plan()).report["differences"]] == [status]


@pytest.mark.parametrize("to", ["/a", "/new"])
async def test_uncertain_acl_protects_data_that_is_restored_without_acls(to: str) -> None:
    tree = TreeWithHistory()
    tree.add("/a", aversion=1)
    acls = {"/a": [AclEntry("digest", "bob:c2VjcmV0", "r")]}
    tree.past = replace(tree.past, entries=[replace(ENTRY, acl=list(UNKNOWN_ACL))], uncertain_acls=acls)
    report = (await make_restore(tree, to, acl=False).plan()).report
    assert report["counts"]["exposed"] == 1
    assert "(exclude)" in report["plan"]["obstacle"]["hint"]


@pytest.mark.parametrize(
    ("name", "czxid", "excluded", "expected"),
    [
        ("job-0000000001", 9, [], b"current"),
        ("job-0000000001", 4, [], b"old"),
        ("placeholder", 9, [], b"old"),
        ("worker-1", 4, ["/a/worker-*"], b"current"),
    ],
)
async def test_reused_sequence_number_and_excluded_prefix_stay(
    name: str, czxid: int, excluded: list[str], expected: bytes
) -> None:
    tree = TreeWithHistory()
    await make_restore(tree).run()
    tree.add(f"/a/{name}", data=b"current", czxid=czxid)
    tree.past = replace(tree.past, entries=[ENTRY, replace(ENTRY, path=f"/a/{name}")])
    await make_restore(tree, excluded=excluded).run()
    assert [item.data async for item in BridgeClient(tree).iterate_items("/a")] == [b"old", expected]
