"""Test that jobs warn when they write the znodes of an application."""

from typing import Any

import pytest

from dashboard.jobs.operations.acls import AclChange
from dashboard.jobs.operations.delete import Deletion
from dashboard.jobs.operations.filtered_delete import DeleteFilter, FilteredDeletion
from dashboard.jobs.transfers.decisions import TransferRules
from tests.unit.dashboard.jobs.fake_tree import FakeTree
from tests.unit.dashboard.jobs.support import (
    READ_ONLY,
    PlannedJob,
    create_move,
    export_subtree,
    failure_code,
    list_open_questions,
    make_copy,
    make_import,
)
from zkbridge.protocol.groups import CLICKHOUSE_WRITE_WARNING, Group, WriteWarning


@pytest.mark.parametrize(("subtree", "expected"), [("/copy/b", ["Reload it."]), ("/copy/other", [])])
async def test_job_warns_only_about_subtrees_that_it_writes(subtree: str, expected: list[str]) -> None:
    tree = FakeTree("/a/b/c")
    warnings = [WriteWarning(subtree, "follow-up", "Reload it.")]
    tree.groups["/copy"] = Group("/copy", "election", "App", [], write_warnings=warnings)
    outcome = await make_copy(tree).run()
    assert outcome.report.get("warnings", []) == expected


async def test_dry_run_warns_about_clickhouse_whose_znodes_are_all_gone() -> None:
    backup = await export_subtree(FakeTree("/ch/tables/01/hits/replicas/a/log_pointer"), "/ch")
    outcome = await make_import(FakeTree(), backup, "/ch").plan()
    assert outcome.report["warnings"] == [CLICKHOUSE_WRITE_WARNING]


async def test_transfer_writes_znodes_of_clickhouse_only_if_its_servers_are_stopped() -> None:
    tree = FakeTree("/a/tables/01/hits/replicas/a/log_pointer")
    assert (await failure_code(make_copy(tree).run()), tree.batches) == ("needs-choice", [])
    assert list_open_questions(await make_copy(tree, clients_stopped=True).plan()) == ["clickhouse_stopped"]
    await make_copy(tree, answers={"clickhouse_stopped": True}).run()
    assert "/copy/tables/01/hits/replicas/a/log_pointer" in tree.nodes


async def test_running_clickhouse_can_be_copied_elsewhere_but_not_moved() -> None:
    replica = "/a/tables/01/hits/replicas/a"
    tree = FakeTree(f"{replica}/log_pointer", f"{replica}/is_active", f"{replica}/parts")
    tree.nodes[f"{replica}/is_active"].kind = "ephemeral"
    warnings = [WriteWarning("/a/tables", "unsafe", CLICKHOUSE_WRITE_WARNING)]
    tree.groups["/a"] = Group("/a", "election", "ClickHouse", [], write_warnings=warnings)
    assert list_open_questions(await make_copy(tree).plan()) == []
    move = PlannedJob(tree, create_move, f"{replica}/parts", "/parts", TransferRules())
    assert list_open_questions(await move.plan()) == ["clickhouse_stopped"]


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ((create_move, "/a", "/moved", TransferRules()), ["/moved/b", "/a/b"]),
        ((Deletion, "/a"), ["/a/b"]),
        ((FilteredDeletion, "/a", DeleteFilter()), ["/a/b"]),
        ((AclChange, "/a", READ_ONLY, "replace"), ["/a/b"]),
    ],
)
async def test_every_plan_has_the_warnings_of_the_znodes_that_it_changes(arguments: Any, expected: list[str]) -> None:
    tree = FakeTree("/a/b")
    warnings = [WriteWarning(path, "follow-up", path) for path in ("/a/b", "/moved/b")]
    tree.groups["/"] = Group("/", "election", "App", [], write_warnings=warnings)
    assert (await PlannedJob(tree, *arguments).plan()).report["warnings"] == expected
