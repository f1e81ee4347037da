"""Tests for restore jobs. tests/integration/zkbridge/features/history tests them with a real history."""

from __future__ import annotations

from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from dashboard.jobs.context import BridgeClient
from dashboard.jobs.sources import HistorySource
from dashboard.jobs.transfer import Transfer, TransferRules
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.jobs.support import READ_ONLY, PlannedJob, failure_code
from zkbridge.protocol.editing import OPEN_ACL, SubtreeEntry
from zkbridge.protocol.history import PastSubtreePage

ENTRY = SubtreeEntry("/a", "persistent", 0, -1, "", "0x5", data=b"old", acl=list(OPEN_ACL))


class TreeWithHistory(FakeTree):
    past = PastSubtreePage([ENTRY], "", "")

    async def respond(self, method: str, params: dict[str, Any], username: str) -> dict[str, Any]:
        if method == "history.subtree":
            return dict(msgspec.to_builtins(self.past))
        return await super().respond(method, params, username)


def make_restore(tree: FakeTree) -> PlannedJob:
    source = HistorySource(BridgeClient(tree), "/a", "0xffff", acl=True)
    return PlannedJob(tree, Transfer, source, "/a", TransferRules(), "Restored")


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
