"""Tests for how the overview shows the herd effect.

The "herd" is a second election in which every candidate watches the leader. The candidates are lab nodes.
"""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import format_hex
from zkbridge.protocol.groups import Diagram
from zkbridge.protocol.topics import format_topic, parse_topic

HERD = "/election_herd"


def start_herd(cluster: SimulatedCluster, *names: str) -> None:
    """Add the nodes to the herd in order. The first node becomes the leader, and the others watch it."""
    first = ""
    for name in names:
        cluster.report(name, "spawned", pid=50, group=HERD)
        cluster.connect(name)
        path = cluster.create_sequential(HERD, "c_", b"", cluster.sessions[name])
        cluster.report(name, "joined", path=path)
        if first:
            cluster.report(name, "watching", path=first)
        else:
            cluster.report(name, "elected", path=path)
        first = first or path
    cluster.advance(250)


def herd_diagram(cluster: SimulatedCluster) -> Diagram:
    value = cluster.topics.value(parse_topic(format_topic("diagram", group=HERD)), cluster.now)
    assert isinstance(value, Diagram)
    return value


def test_herd_is_separate_from_the_main_election() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    before = cluster.diagram
    start_herd(cluster, "node-4", "node-5", "node-6")
    assert cluster.diagram.nodes.keys() == before.nodes.keys() and cluster.diagram.slot_count == before.slot_count
    assert [lane.id for lane in cluster.timeline.lanes if lane.id.startswith("node-")] == list(before.nodes)
    assert all(event.lane not in ("node-4", "node-5") for event in cluster.timeline.events.values())
    nodes = herd_diagram(cluster).nodes
    assert [node.watches for node in nodes.values()] == [[], ["node-4"], ["node-4"]]
    assert [node.position for node in nodes.values()] == [1, 2, 3] and all(
        node.lab.is_managed for node in nodes.values()
    )
    assert [cluster.lab.narrative.diagram.get_group_of(node_id) for node_id in ("node-1", "node-5", "node-9")] == [
        "/election",
        HERD,
        "/election",
    ]


def test_unregistered_node_leaves_the_registry_diagram() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    cluster.set_scenario_state("running", group="/service_registry")
    before = set(cluster.diagram.nodes)
    cluster.report("node-2", "unregistered", path=cluster.registry_entries["node-2"])
    cluster.delete(cluster.registry_entries["node-2"])
    cluster.advance(250)
    assert set(cluster.diagram.nodes) == before - {"node-2"} != before


def test_diagram_shows_the_scenarios_election_until_the_lab_is_reset() -> None:
    cluster = SimulatedCluster().start_nodes(3)
    cluster.set_scenario_state("running", group=HERD)
    assert cluster.diagram.group == "/election", "the main election must be shown until the herd exists"
    start_herd(cluster, "node-4", "node-5", "node-6")
    for state in ("running", "holding"):
        cluster.set_scenario_state(state, group=HERD)
        assert (cluster.diagram.group, cluster.diagram.default_group, cluster.diagram.leader) == (HERD, HERD, "node-4")
        assert [lane.id for lane in cluster.timeline.lanes[:3]] == ["node-4", "node-5", "node-6"]
    cluster.set_scenario_state("resetting", group=HERD)
    assert (cluster.diagram.group, cluster.diagram.default_group, cluster.diagram.leader) == (
        "/election",
        "/election",
        "node-1",
    )


def test_dismissed_herd_node_is_removed() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    start_herd(cluster, "node-2", "node-3")
    herd_diagram(cluster)
    cluster.report("node-3", "exited", pid=50, signal=9)
    cluster.delete(f"{HERD}/c_0000000001")
    cluster.advance(250)
    assert herd_diagram(cluster).nodes["node-3"].state == "dead"
    assert format_hex(cluster.sessions["node-3"]) == herd_diagram(cluster).nodes["node-3"].session
    cluster.report("node-3", "requested", action="node.dismiss", actor="ann")
    assert list(herd_diagram(cluster).nodes) == ["node-2"]


def test_second_herd_acknowledges_its_own_leader() -> None:
    """Recreating the parent resets the sequence numbers, so the old and the new leader's znodes have the same path."""
    cluster = SimulatedCluster().start_nodes(1)
    start_herd(cluster, "node-2", "node-3")
    herd_diagram(cluster)
    for name in ("node-2", "node-3"):
        cluster.report(name, "exited", pid=50, signal=9)
    cluster.delete(f"{HERD}/c_0000000000", f"{HERD}/c_0000000001")
    cluster.delete(HERD)
    cluster.sequence_numbers[HERD] = 0
    start_herd(cluster, "node-4", "node-5")
    for name in ("node-4", "node-5"):
        cluster.report(name, "acknowledged", path=f"{HERD}/c_0000000000")
    nodes = herd_diagram(cluster).nodes
    assert nodes["node-2"].state == "dead"
    assert [nodes[name].lab.known_leader for name in ("node-4", "node-5")] == ["node-4", "node-4"]
    cluster.report("node-5", "fired", path=f"{HERD}/c_0000000000")
    fired = herd_diagram(cluster).nodes["node-5"].lab.fired_watch
    assert fired is not None and fired.owner == "node-4"


def test_summary_reports_the_herd_effect() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    start_herd(cluster, "node-2", "node-3", "node-4", "node-5")
    cluster.report("node-2", "exited", pid=50, signal=9)
    cluster.advance(4_000)
    for name in ("node-4", "node-3", "node-5"):
        cluster.report(name, "fired", path=f"{HERD}/c_0000000000", at=cluster.now + int(name[-1]))
    cluster.expire("node-2")
    cluster.report("node-3", "elected", path=f"{HERD}/c_0000000001", at=cluster.now + 9)
    cluster.advance(250)
    assert cluster.headline == (
        "node-2 was killed from outside Zooscope (1), its session expired 4.0 s later (2), the watches of node-3, "
        "node-4 and node-5 fired (3), and node-3 leads /election_herd (4). 3 nodes woke up where one was enough (herd "
        "effect)."
    )
    assert [mark.at for mark in cluster.summary_entries[-1].markers] == sorted(
        mark.at for mark in cluster.summary_entries[-1].markers
    )
