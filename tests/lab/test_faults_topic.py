"""Topic ``lab``: nodes that have ended, and what a cut between servers would cost."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.lab import faults_topic

COST = (
    "At most 1 of 3 servers could still reach each other, and a quorum needs 2. "
    "Writes would fail until the partition heals."
)


def test_nodes_that_have_ended_are_told_of_until_they_are_started_or_dismissed() -> None:
    world = SimulatedCluster().start_nodes(4)
    world.report("node-1", "asked", action="node.stop", by="ann")
    world.report("node-1", "exited", pid=1000, code=0)
    world.report("node-2", "exited", pid=1001, signal=9)
    world.report("node-3", "exited", pid=1002, code=1)
    ended = world.value("lab").ended
    assert {name: one.reason for name, one in ended.items()} == {
        "node-1": "stopped",
        "node-2": "kill -9",
        "node-3": "exit code 1",
    }
    assert all(one.at == world.now for one in ended.values()) and world.value("lab").nodes == 1
    world.report("node-1", "spawned", pid=2000)
    world.report("node-2", "asked", action="node.dismiss", by="ann")
    assert list(world.value("lab").ended) == ["node-3"] and world.value("lab").nodes == 2


def test_of_many_nodes_that_have_ended_the_newest_are_told_of() -> None:
    world = SimulatedCluster().start_nodes(1)
    for number in range(2, faults_topic.MAX_EXITED_NODES + 12):
        world.report(f"node-{number}", "spawned", pid=number)
        world.report(f"node-{number}", "exited", pid=number, signal=9)
    assert len(world.value("lab").ended) == faults_topic.MAX_EXITED_NODES and "node-2" not in world.value("lab").ended


def test_a_dead_node_can_be_started_once_its_znodes_are_gone() -> None:
    world = SimulatedCluster().start_nodes(2)
    old = world.candidates["node-2"]
    world.report("node-2", "exited", pid=1001, signal=9)
    assert world.diagram.nodes["node-2"].state == "silent" and world.diagram.nodes["node-2"].actions == []
    slot = world.diagram.nodes["node-2"].slot
    world.advance(3_000)
    world.expire("node-2")
    assert world.diagram.nodes["node-2"].actions == ["start", "dismiss"]
    world.advance(1_000)
    world.report("node-2", "spawned", pid=3000)
    assert world.diagram.nodes["node-2"].state == "starting" and world.diagram.nodes["node-2"].cause == ""
    world.connect("node-2", is_new_session=True)
    new = world.join("node-2")
    world.advance(2_000)
    found = world.diagram.nodes["node-2"]
    assert (found.state, found.slot, found.znode, found.pid) == ("alive", slot, new, 3000) and new != old


def test_a_cut_costs_nothing_while_the_others_are_a_quorum() -> None:
    world = SimulatedCluster().start_nodes(1)
    assert world.value("lab").quorum_warnings == {}


def test_each_cut_that_would_lose_the_quorum_is_named() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.probe(s3="")
    pairs = ["server-1>ensemble", "server-1>server-2", "server-2>ensemble", "server-2>server-1"]
    assert world.value("lab").quorum_warnings == dict.fromkeys(pairs, COST)
    world.probe(s1="", s2="", s3="")
    assert world.value("lab").quorum_warnings == {}, "there is none to lose"


def test_what_is_cut_already_counts() -> None:
    world = SimulatedCluster().start_nodes(1)
    fault = {"fault": "f1", "action": "link.cut", "by": "ann", "to": "server-2", "until": world.now + 60_000}
    world.report("server-3", "fault", **fault)
    # Server 2 leads. Without it servers 1 and 3 would elect another; without server 1 nobody hears anybody.
    assert list(world.value("lab").quorum_warnings) == ["server-1>ensemble"]
