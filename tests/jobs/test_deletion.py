"""Recursive deletion: what it removes, what it leaves alone, and what it says when it is interfered with."""

from __future__ import annotations

import pytest

from dashboard.jobs.context import JobCancelledError, Outcome, ResultLostError
from dashboard.jobs.delete import Deletion
from tests.jobs.forest import Forest
from tests.jobs.support import SMALL, stopped, working


async def test_a_subtree_is_removed_leaves_first_and_nothing_else() -> None:
    forest = Forest(*SMALL)
    outcome = await Deletion(working(forest), "/a", 8).run()
    assert outcome == Outcome("done", "Deleted all 8 znodes.")
    assert forest.below("/") == ["/", "/other", "/zookeeper"]
    removed = [op.path for ops, _ in forest.steps for op in ops]
    assert all(removed.index(path) < removed.index("/a") for path in removed[:-1]) and len(removed) == 8
    assert all(atomic for _, atomic in forest.steps)


async def test_what_goes_meanwhile_is_no_failure_and_not_counted() -> None:
    forest = Forest(*SMALL)
    forest.before = lambda ops: forest.nodes.pop("/a/b/c", None)  # type: ignore[assignment, return-value]
    outcome = await Deletion(working(forest), "/a", 8).run()
    assert outcome.message == "Deleted 7 of 8 znodes. The rest were already deleted."


async def test_what_comes_meanwhile_is_removed_too() -> None:
    forest = Forest(*SMALL)
    left = ["/a/b/new", "/a/b/new2", "/a/zz"]
    forest.before = lambda ops: forest.plant(left.pop()) if left and len(forest.steps) % 2 else None
    outcome = await Deletion(working(forest), "/a", 100).run()
    assert outcome.message == "Deleted 11 znodes, including 3 created during the job."
    assert "/a" not in forest.nodes


async def test_it_is_given_up_where_znodes_come_as_fast_as_they_go() -> None:
    forest, numbers = Forest(*SMALL), iter(range(10_000))
    forest.before = lambda ops: forest.plant(f"/a/b/n{next(numbers)}")
    task = Deletion(working(forest), "/a", 10_000)
    assert await stopped(task.run()) == "not-empty"
    gone = forest.steps and "/a" in forest.nodes
    assert gone and task.deleted_count > 0 and task.format_progress().startswith(f"Deleted {task.deleted_count:,} of ")


async def test_the_cap_holds_from_the_start_and_while_more_comes() -> None:
    forest, numbers = Forest(*SMALL), iter(range(10_000))
    assert await stopped(Deletion(working(forest), "/a", 7).run()) == "too-many" and forest.steps == []
    forest.before = lambda ops: forest.plant(f"/a/b/n{next(numbers)}")
    task = Deletion(working(forest), "/a", 8)
    assert await stopped(task.run()) == "too-many"
    assert task.deleted_count == 8 and task.format_progress() == "Deleted 8 of 8 znodes"


async def test_a_deletion_that_is_cancelled_says_how_far_it_came() -> None:
    forest = Forest(*SMALL)
    context = working(forest)
    forest.before = lambda ops: setattr(context, "cancelling", len(forest.steps) == 2)
    task = Deletion(context, "/a", 8)
    with pytest.raises(JobCancelledError):
        await task.run()
    assert task.format_progress() == "Deleted 4 of 8 znodes" and len(forest.below("/a")) == 4


async def test_a_step_that_is_lost_ends_it_with_what_is_known() -> None:
    forest = Forest(*SMALL)
    forest.losing = lambda ops: len(forest.steps) == 3
    task = Deletion(working(forest), "/a", 8)
    with pytest.raises(ResultLostError) as lost:
        await task.run()
    assert (lost.value.size, task.format_progress()) == (2, "Deleted 4 of 8 znodes")
    assert await task.describe_current_state() == "/a now has 2 znodes, including itself."


async def test_what_is_denied_stays_with_what_is_above_it() -> None:
    forest = Forest(*SMALL)
    forest.denied = lambda op: op.path == "/a/b/d"
    task = Deletion(working(forest), "/a", 8)
    assert await stopped(task.run()) == "acl-denied"
    assert forest.below("/a") == ["/a", "/a/b", "/a/b/d"] and task.deleted_count == 5


async def test_there_is_nothing_to_remove() -> None:
    assert await stopped(Deletion(working(Forest()), "/a", 8).run()) == "no-znode"
