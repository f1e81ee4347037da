"""Topic ``workload`` from a tree of plain values."""

from __future__ import annotations

from typing import Any

import msgspec

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.workload import CompletedTasks, Reassignments, Task, TaskResult, WorkloadSpec, encode_json
from zkbridge.model.znode import Znode
from zkbridge.protocol.topics import parse_topic
from zkbridge.protocol.workload import Workload


def name(number: int) -> str:
    return f"task-{number:010d}"


class Working(SimulatedCluster):
    """A world with a leader, two workers, and a workload of ten tasks of which six are made."""

    def __init__(self, **more: Any) -> None:
        super().__init__(**more)
        self.start_nodes(3)
        self.advance(5_000)
        self.put("/assign", encode_json(Reassignments(3)))
        self.put("/status", encode_json(CompletedTasks(2, 0, [(0, 1)])))
        self.order(WorkloadSpec("run", 0, 10, 0, 20, "creating"))
        entry = self.entry(2)
        self.put(f"/assign/{entry}/{name(3)}")
        self.put(f"/tasks/{name(4)}", encode_json(Task(20)))
        self.put(f"/tasks/{name(5)}", encode_json(Task(20)))

    def entry(self, number: int) -> str:
        return self.registry_entries[f"node-{number}"].rpartition("/")[2]

    def order(self, order: WorkloadSpec, made: int = 6) -> None:
        """/tasks as it is after ``made`` creates: what its Stat counts."""
        self.put("/tasks", encode_json(order))
        self.made(made)

    def made(self, made: int) -> None:
        znode = self.tree.get("/tasks")
        assert znode is not None
        self.tree.apply({"/tasks": msgspec.structs.replace(znode, cversion=2 * made, num_children=0)})

    @property
    def value_(self) -> Workload:
        value = self.value("workload")
        assert isinstance(value, Workload)
        return value


def test_there_is_none_until_it_is_ordered() -> None:
    world = SimulatedCluster()
    world.start_nodes(2)
    assert world.value("workload") == Workload("")
    world.put("/tasks", b"somebody else's")
    assert world.advance(1_000).value("workload") == Workload("")
    foreign = SimulatedCluster(lab=False)
    foreign.put("/tasks", encode_json(WorkloadSpec("run", 0, 10, 0, 20, "creating")))
    assert foreign.advance(1_000).value("workload") == Workload("")


def test_places_are_counted() -> None:
    world = Working()
    world.put(f"/status/{name(2)}", encode_json(TaskResult("node-2", world.entry(2))))
    value = world.advance(1_200).value_
    assert (value.state, value.tasks, value.created, value.waiting, value.assigned) == ("creating", 10, 6, 2, 1)
    assert (value.done, value.reassigned, value.work, value.checked, value.violation_count) == (3, 3, 20, 6, 0)
    assert value.oldest is not None
    worker = value.workers[world.entry(2)]
    assert (worker.node, worker.queue, worker.done, worker.gone) == ("node-2", 1, 1, False)
    assert world.advance(1_000).value_.rate == 0.2 and sum(world.value_.rates) == 1


def test_the_dead_keep_what_is_to_be_handed_out_again() -> None:
    world = Working()
    world.advance(600)
    entry = world.entry(2)
    world.delete(world.registry_entries["node-2"])
    worker = world.advance(600).value_.workers[entry]
    assert (worker.node, worker.queue, worker.gone) == ("node-2", 1, True)


def test_a_task_that_is_nowhere_is_found_and_one_in_two_places() -> None:
    world = Working()
    world.put(f"/status/{name(2)}", encode_json(TaskResult()))
    world.advance(3_000)
    world.delete(f"/tasks/{name(4)}")
    world.put(f"/status/{name(3)}", encode_json(TaskResult()))
    assert world.advance(3_000).value_.violation_count == 0, "the other half may be on its way"
    value = world.advance(5_000).value_
    assert {(one.task, one.kind) for one in value.violations} == {(3, "double"), (4, "lost")}
    assert value.violation_count == 2


def test_a_result_that_is_written_again_is_found_at_once() -> None:
    world = Working()
    world.put(f"/status/{name(2)}", encode_json(TaskResult()))
    world.put(f"/status/{name(2)}", encode_json(TaskResult()))
    assert [(one.task, one.kind) for one in world.advance(600).value_.violations] == [(2, "twice")]


def test_its_end() -> None:
    world = Working()
    for number in (2, 3, 4, 5):
        world.put(f"/status/{name(number)}", encode_json(TaskResult()))
    world.delete(f"/tasks/{name(4)}", f"/tasks/{name(5)}", f"/assign/{world.entry(2)}/{name(3)}")
    world.made(6)
    assert world.advance(600).value_.state == "creating"
    world.order(WorkloadSpec("run", 0, 10, 0, 20, "stopped"))
    value = world.advance(600).value_
    assert (value.state, value.stopped, value.done) == ("done", True, 6)
    world.order(WorkloadSpec())
    assert world.advance(600).value_ == Workload("")


def test_the_story_is_not_flooded() -> None:
    world = Working()
    before = world.headline
    for number in range(2, 400):
        world.put(f"/status/{name(number)}", encode_json(TaskResult()))
    assert world.advance(600).headline == before
    assert isinstance(world.tree.get("/status"), Znode)


def test_values_change_twice_a_second_at_the_most() -> None:
    world = Working()
    world.advance(600)
    stamps = set()
    for number in range(2, 102):
        world.put(f"/status/{name(number)}", encode_json(TaskResult()))
        world.advance(50)
        stamps.add(world.cluster_state.stamp(parse_topic("workload")))
    assert len(stamps) <= 11


# What the story tells of it.


def ordered(world: SimulatedCluster, **more: Any) -> SimulatedCluster:
    """A workload of ten tasks, as the bridge orders it."""
    world.put("/assign", encode_json(Reassignments()))
    world.put("/status", encode_json(CompletedTasks()))
    world.put("/tasks", encode_json(WorkloadSpec("run", 0, 10, 0, 20, "creating")))
    return world.advance(1_000)


def done(world: Working, count: int) -> None:
    world.made(count)
    for number in range(count):
        world.put(f"/status/{name(number)}", encode_json(TaskResult("node-2", "n_0000000000")))
        world.advance(10)


def plain_world() -> SimulatedCluster:
    world = SimulatedCluster()
    world.start_nodes(3)
    return world


def test_that_it_was_ordered_and_how_it_ended_is_told() -> None:
    world = plain_world()
    before = world.summary
    ordered(world)
    assert world.summary == [
        *before,
        "A workload of 10 tasks of 20 ms each was requested: node-1 assigns them to 2 workers (1).",
    ]
    Working.made(world, 10)  # type: ignore[arg-type]
    for number in range(10):
        world.put(f"/status/{name(number)}", encode_json(TaskResult("node-2", "n_0000000000")))
    world.put("/assign", encode_json(Reassignments(3)))
    last = world.now
    world.advance(3_000)
    assert world.summary[len(before) + 1 :] == [
        "All 10 tasks of the workload are done, 1.0 s after the workload was requested; 3 "
        "were reassigned after a worker failed; each has one result (1)."
    ]
    assert world.summary_entries[-1].at == last, "when its last result came, and not when that was seen"
    world.advance(20_000)
    assert len(world.summary) == len(before) + 2, "once"


def test_that_it_was_stopped_and_cleared_away_is_told() -> None:
    world = plain_world()
    ordered(world)
    Working.made(world, 6)  # type: ignore[arg-type]
    world.advance(1_000)
    entry = world.put("/tasks", encode_json(WorkloadSpec("run", 0, 10, 0, 20, "stopped")), notify=False)
    Working.made(world, 6)  # type: ignore[arg-type]
    world.notify_changes([entry])
    assert world.advance(1_000).headline == (
        "The workload was stopped: no new tasks are created, and the 6 of 10 tasks that exist will still be done (1)."
    )
    world.put("/tasks", encode_json(WorkloadSpec()))
    assert world.advance(1_000).headline == (
        "The workload was cleared. At the last count, 0 of its 6 tasks were done (1)."
    )


def test_one_that_was_under_way_already_is_told_as_such() -> None:
    world = Working()
    world.cluster_state._workload._reported_run = ""
    world.put(f"/tasks/{name(6)}", encode_json(Task(20)))
    world.advance(1_000)
    assert world.headline == (
        "A workload of 10 tasks of 20 ms each is running: 6 tasks were created so far, and "
        "2 of them done; node-1 assigns them to 2 workers (1)."
    )


def test_what_somebody_writes_there_by_hand_is_told_as_any_write() -> None:
    world = plain_world()
    world.put("/tasks", b"somebody else's")
    world.advance(4_000)
    assert world.headline == "/tasks was created (1)."
    world.put("/tasks", b"again")
    assert world.advance(4_000).headline == "/tasks was changed (1)."


def test_what_stays_wrong_is_told_at_the_end() -> None:
    world = plain_world()
    ordered(world)
    Working.made(world, 10)  # type: ignore[arg-type]
    for number in range(10):
        world.put(f"/status/{name(number)}", encode_json(TaskResult("node-2", "n_0000000000")))
    world.put(f"/status/{name(4)}", encode_json(TaskResult("node-3", "n_0000000001")))
    assert world.advance(8_000).headline.endswith(
        "after the workload was requested; 1 task was lost, duplicated or run twice (1)."
    )
