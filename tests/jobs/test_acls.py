"""Tests for the job that changes the ACLs of a subtree recursively."""

from __future__ import annotations

from typing import Any

import pytest

from dashboard.jobs.acls import AclChange, compute_acl
from tests.jobs.fake_tree import FakeTree
from tests.jobs.support import READ_ONLY, SMALL_TREE, make_context
from tests.support.results import nonzero_counts, numbers_in
from zkbridge.protocol.editing import OPEN_ACL, AclEntry


async def test_acl_job_updates_subtree_and_reports_failures() -> None:
    tree = FakeTree(*SMALL_TREE)
    added = [AclEntry("digest", "bob:hash", "r")]
    outcome = await AclChange(make_context(tree), "/a", added, "add").run()
    assert (outcome.state, nonzero_counts(outcome.report)) == ("done", {"changed": 8})
    assert all(tree.nodes[path].acl == [*OPEN_ACL, *added] for path in tree.list_subtree("/a"))
    assert tree.nodes["/other"].acl == list(OPEN_ACL)
    outcome = await AclChange(make_context(tree), "/a", added, "add").run()
    assert (outcome.state, nonzero_counts(outcome.report)) == ("done", {"same": 8})
    tree.is_denied = lambda op: op.path == "/a/e"
    outcome = await AclChange(make_context(tree), "/a", READ_ONLY, "replace").run()
    assert outcome.state == "failed" and outcome.problem and outcome.problem.code == "acl-denied"
    assert nonzero_counts(outcome.report) == {"changed": 7, "refused": 1}
    assert "superuser" in outcome.message and numbers_in(outcome.message) == [7, 8, 1, 7]
    tree.is_denied = lambda op: False
    outcome = await AclChange(make_context(tree), "/a", [AclEntry("world", "anyone", "r")], "remove").run()
    assert outcome.problem and outcome.problem.code == "bad-acl", "an empty ACL must be rejected"


async def test_removing_last_admin_entry_requires_force() -> None:
    tree = FakeTree(*SMALL_TREE)
    admin = [AclEntry("world", "anyone", "a")]
    outcome = await AclChange(make_context(tree), "/a", admin, "remove").run()
    assert outcome.problem and outcome.problem.code == "bad-acl" and "force" in outcome.problem.hint
    assert outcome.report["counts"] == {"changed": 0, "same": 0, "refused": 8}
    assert tree.nodes["/a"].acl == list(OPEN_ACL)
    outcome = await AclChange(make_context(tree), "/a", admin, "remove", force=True).run()
    assert (outcome.state, nonzero_counts(outcome.report)) == ("done", {"changed": 8})
    assert "superuser" in outcome.message


async def test_acl_job_reports_unlistable_znodes() -> None:
    tree = FakeTree(*SMALL_TREE)
    tree.nodes["/a/b"].unlisted = 2
    outcome = await AclChange(make_context(tree), "/a", [AclEntry("digest", "bob:hash", "r")], "add").run()
    assert "cannot list" in outcome.message and numbers_in(outcome.message)[-1] == 2


async def test_acl_job_warns_if_zooscope_may_lose_admin_access() -> None:
    tree = FakeTree(*SMALL_TREE)
    tree.is_denied = lambda op: op.path == "/a/e"
    outcome = await AclChange(make_context(tree), "/a", [AclEntry("digest", "bob:hash", "ra")], "replace").run()
    assert nonzero_counts(outcome.report) == {"changed": 7, "refused": 1}
    assert "may have lost" in outcome.message and numbers_in(outcome.message)[-1] == 7


@pytest.mark.parametrize(
    ("mode", "acl", "expected"),
    [
        ("replace", "b:r", "b:r"),
        ("add", "b:r", "a:rw b:r"),
        ("add", "a:cd", "a:cdrw"),
        ("remove", "a:r", "a:w"),
        ("remove", "a:rw", ""),
        ("remove", "b:r", "a:rw"),
        ("remove", "a:a", "a:rw"),
    ],
)
def test_compute_acl_applies_mode(mode: Any, acl: str, expected: str) -> None:
    def aces(text: str) -> list[AclEntry]:
        return [AclEntry("ip", *part.split(":")) for part in text.split()]

    assert compute_acl(aces("a:rw"), aces(acl), mode) == aces(expected)
