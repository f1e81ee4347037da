"""`zkbridge.history.markers`: what somebody looks for in the recording, in the words of the story."""

from __future__ import annotations

from tests.overview.test_outage import lose_quorum, restore_quorum
from tests.overview.test_summary import kill
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.protocol.classroom import Classroom, Phone


def told(world: SimulatedCluster) -> list[tuple[str, str]]:
    return [(mark.kind, mark.message) for mark in world.cluster_state.marks.collect(world.now)]


def test_a_leader_is_killed_and_another_node_leads() -> None:
    world = SimulatedCluster().start_nodes(3)
    assert told(world) == [("leader", "node-1 leads /election")]
    kill(world, "node-1")
    world.advance(4_000)
    world.expire("node-1")
    world.report("node-2", "elected", path=world.candidates["node-2"])
    assert told(world) == [("fault", "node-1 was killed by ada")]
    world.advance(3_000)
    assert told(world) == [("session", "node-1's session expired"), ("leader", "node-2 leads /election")]


def test_the_quorum_is_lost_and_comes_back() -> None:
    world = restore_quorum(lose_quorum(SimulatedCluster())).advance(20_000)
    marks = told(world)
    quorum = [("quorum", "The ensemble lost its quorum"), ("quorum", "The quorum was restored after 1 min 7 s")]
    assert [mark for mark in marks if mark[0] == "quorum"] == quorum
    assert ("alert", "The ensemble has no quorum: it needs 2 of 3, has 1.") in marks
    assert ("fault", "Server 3 was killed") in marks and ("gap", "Zooscope lost its connection") in marks


def test_each_leader_of_a_class_is_found_again() -> None:
    world = SimulatedCluster()
    maple, otter = Phone("in", world.now, 0), Phone("in", world.now, 1, watches="maple")
    world.cluster_state.on_class(Classroom("open", 4_000, {"maple": maple, "otter": otter}, "maple"))
    world.cluster_state.on_class(Classroom("open", 4_000, {"otter": otter}))
    woken = Phone("in", world.now, 1, fired_at=world.now + 4_000, fired_by="maple")
    for _ in range(2):
        world.cluster_state.on_class(Classroom("open", 4_000, {"otter": woken}, "otter"))
    marks = [(mark.at - world.now, mark.message) for mark in world.cluster_state.marks.collect(world.now)]
    assert marks == [(0, "maple leads /class"), (4_000, "otter leads /class")]
