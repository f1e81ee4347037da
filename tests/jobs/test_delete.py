"""Test the recursive delete job, including concurrent changes, cancellation and batches whose reply is lost."""

from __future__ import annotations

import pytest

from dashboard.jobs.context import JobCanceledError, Outcome, ResultLostError
from dashboard.jobs.delete import Deletion
from tests.jobs.fake_tree import FakeTree
from tests.jobs.support import SMALL_TREE, failure_code, make_context
from tests.support.results import numbers_in


async def test_recursive_delete_proceeds_bottom_up_and_keeps_other_subtrees() -> None:
    tree = FakeTree(*SMALL_TREE)
    outcome = await Deletion(make_context(tree), "/a", 8).run()
    assert outcome == Outcome("done", "Deleted all 8 znodes.")
    assert tree.list_subtree("/") == ["/", "/other", "/zookeeper"]
    deleted_paths = [op.path for ops, _ in tree.batches for op in ops]
    assert all(deleted_paths.index(path) < deleted_paths.index("/a") for path in deleted_paths[:-1])
    assert len(deleted_paths) == 8
    assert all(atomic for _, atomic in tree.batches)


async def test_concurrently_deleted_znode_is_not_counted() -> None:
    tree = FakeTree(*SMALL_TREE)
    tree.before_batch = lambda ops: tree.nodes.pop("/a/b/c", None)  # type: ignore[assignment, return-value]
    outcome = await Deletion(make_context(tree), "/a", 8).run()
    assert (outcome.state, numbers_in(outcome.message)) == ("done", [7, 8])


async def test_concurrently_created_znodes_are_deleted() -> None:
    tree = FakeTree(*SMALL_TREE)
    new_paths = ["/a/b/new", "/a/b/new2", "/a/zz"]
    tree.before_batch = lambda ops: tree.add(new_paths.pop()) if new_paths and len(tree.batches) % 2 else None
    outcome = await Deletion(make_context(tree), "/a", 100).run()
    assert (outcome.state, numbers_in(outcome.message)) == ("done", [11, 3])
    assert "/a" not in tree.nodes


async def test_recursive_delete_aborts_if_children_keep_appearing() -> None:
    tree = FakeTree(*SMALL_TREE)
    numbers = iter(range(10_000))
    tree.before_batch = lambda ops: tree.add(f"/a/b/n{next(numbers)}")
    job = Deletion(make_context(tree), "/a", 10_000)
    assert await failure_code(job.run()) == "not-empty"
    assert tree.batches and "/a" in tree.nodes
    assert job.deleted_count > 0
    assert job.format_progress().startswith(f"Deleted {job.deleted_count:,} of ")


async def test_limit_is_enforced_before_and_during_delete() -> None:
    tree = FakeTree(*SMALL_TREE)
    numbers = iter(range(10_000))
    assert await failure_code(Deletion(make_context(tree), "/a", 7).run()) == "too-many" and tree.batches == []
    tree.before_batch = lambda ops: tree.add(f"/a/b/n{next(numbers)}")
    job = Deletion(make_context(tree), "/a", 8)
    assert await failure_code(job.run()) == "too-many"
    assert job.deleted_count == 8 and job.format_progress() == "Deleted 8 of 8 znodes"


async def test_canceled_delete_reports_progress() -> None:
    tree = FakeTree(*SMALL_TREE)
    context = make_context(tree)
    tree.before_batch = lambda ops: setattr(context, "canceling", len(tree.batches) == 2)
    job = Deletion(context, "/a", 8)
    with pytest.raises(JobCanceledError):
        await job.run()
    assert job.format_progress() == "Deleted 4 of 8 znodes" and len(tree.list_subtree("/a")) == 4


async def test_lost_batch_result_stops_the_delete_and_reports_confirmed_progress() -> None:
    tree = FakeTree(*SMALL_TREE)
    tree.loses_result = lambda ops: len(tree.batches) == 3
    job = Deletion(make_context(tree), "/a", 8)
    with pytest.raises(ResultLostError) as error:
        await job.run()
    assert (error.value.size, numbers_in(job.format_progress())) == (2, [4, 8])
    assert numbers_in(await job.describe_current_state()) == [2]


async def test_znode_that_cannot_be_deleted_is_retained_with_its_ancestors() -> None:
    tree = FakeTree(*SMALL_TREE)
    tree.is_denied = lambda op: op.path == "/a/b/d"
    job = Deletion(make_context(tree), "/a", 8)
    assert await failure_code(job.run()) == "acl-denied"
    assert tree.list_subtree("/a") == ["/a", "/a/b", "/a/b/d"] and job.deleted_count == 5


async def test_delete_of_missing_znode_fails() -> None:
    assert await failure_code(Deletion(make_context(FakeTree()), "/a", 8).run()) == "no-znode"
