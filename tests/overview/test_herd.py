"""Nodes of another election than the lab's usual one."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import format_hex
from zkbridge.protocol.groups import Diagram
from zkbridge.protocol.topics import format_topic, parse_topic

HERD = "/election_herd"


def herd(world: SimulatedCluster, *names: str) -> None:
    """They join one after the other, and all watch the first."""
    first = ""
    for name in names:
        world.report(name, "spawned", pid=50, group=HERD)
        world.connect(name)
        path = world.create_sequential(HERD, "c_", b"", world.sessions[name])
        world.report(name, "joined", path=path)
        if first:
            world.report(name, "watching", path=first)
        else:
            world.report(name, "elected", path=path)
        first = first or path
    world.advance(250)


def stage_of(world: SimulatedCluster) -> Diagram:
    value = world.cluster_state.value(parse_topic(format_topic("diagram", group=HERD)), world.now)
    assert isinstance(value, Diagram)
    return value


def test_a_herd_stands_beside_the_chain_and_not_in_it() -> None:
    world = SimulatedCluster().start_nodes(3)
    before = world.diagram
    herd(world, "node-4", "node-5", "node-6")
    assert world.diagram.nodes.keys() == before.nodes.keys() and world.diagram.slots == before.slots
    assert [lane.id for lane in world.timeline.lanes if lane.id.startswith("node-")] == list(before.nodes)
    assert all(moment.lane not in ("node-4", "node-5") for moment in world.timeline.events.values())
    nodes = stage_of(world).nodes
    assert [node.watches for node in nodes.values()] == [[], ["node-4"], ["node-4"]], "each says whom it watches"
    assert [node.place for node in nodes.values()] == [1, 2, 3] and all(node.lab for node in nodes.values())
    assert [world.cluster_state.group_of(ident) for ident in ("node-1", "node-5", "node-9")] == [
        "/election",
        HERD,
        "/election",
    ]


def test_a_node_that_leads_now_is_no_worker_any_more() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.set_scenario_state("running", group="/service_registry")
    before = set(world.diagram.nodes)
    world.report("node-2", "unregistered", path=world.registry_entries["node-2"])
    world.delete(world.registry_entries["node-2"])
    world.advance(250)
    assert set(world.diagram.nodes) == before - {"node-2"} != before


def test_a_scenario_shows_the_group_that_it_is_about_until_it_is_over() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.set_scenario_state("running", group=HERD)
    assert world.diagram.group == "/election", "the herd does not exist yet"
    herd(world, "node-4", "node-5", "node-6")
    for state in ("running", "holding"):
        world.set_scenario_state(state, group=HERD)
        assert (world.diagram.group, world.diagram.followed, world.diagram.leader) == (HERD, HERD, "node-4")
        assert [lane.id for lane in world.timeline.lanes[:3]] == ["node-4", "node-5", "node-6"]
    world.set_scenario_state("resetting", group=HERD)
    assert (world.diagram.group, world.diagram.followed, world.diagram.leader) == ("/election", "/election", "node-1")


def test_a_node_of_a_herd_that_was_dismissed_is_gone() -> None:
    world = SimulatedCluster().start_nodes(1)
    herd(world, "node-2", "node-3")
    stage_of(world)
    world.report("node-3", "exited", pid=50, signal=9)
    world.delete(f"{HERD}/c_0000000001")
    world.advance(250)
    assert stage_of(world).nodes["node-3"].state == "dead"
    assert format_hex(world.sessions["node-3"]) == stage_of(world).nodes["node-3"].session
    world.report("node-3", "asked", action="node.dismiss", by="ann")
    assert list(stage_of(world).nodes) == ["node-2"]


def test_a_herd_that_comes_after_another_acknowledges_its_own_leader() -> None:
    """Its parent was made anew, so its leader's candidate has the path that the dead one's had."""
    world = SimulatedCluster().start_nodes(1)
    herd(world, "node-2", "node-3")
    stage_of(world)
    for name in ("node-2", "node-3"):
        world.report(name, "exited", pid=50, signal=9)
    world.delete(f"{HERD}/c_0000000000", f"{HERD}/c_0000000001")
    world.delete(HERD)
    world.sequence_numbers[HERD] = 0
    herd(world, "node-4", "node-5")
    for name in ("node-4", "node-5"):
        world.report(name, "acknowledged", path=f"{HERD}/c_0000000000")
    nodes = stage_of(world).nodes
    assert nodes["node-2"].state == "dead"
    assert [nodes[name].acknowledges for name in ("node-4", "node-5")] == ["node-4", "node-4"]
    world.report("node-5", "fired", path=f"{HERD}/c_0000000000")
    fired = stage_of(world).nodes["node-5"].fired
    assert fired is not None and fired.on == "node-4"


def test_a_herds_rush_is_told() -> None:
    world = SimulatedCluster().start_nodes(1)
    herd(world, "node-2", "node-3", "node-4", "node-5")
    world.report("node-2", "exited", pid=50, signal=9)
    world.advance(4_000)
    for name in ("node-4", "node-3", "node-5"):
        world.report(name, "fired", path=f"{HERD}/c_0000000000", at=world.now + int(name[-1]))
    world.expire("node-2")
    world.report("node-3", "elected", path=f"{HERD}/c_0000000001", at=world.now + 9)
    world.advance(250)
    assert world.headline == (
        "node-2 was killed from outside Zooscope (1), its session expired 4.0 s later (2), the watches of node-3, "
        "node-4 and node-5 fired (3), and node-3 leads /election_herd (4). 3 nodes woke up where one was enough (herd "
        "effect)."
    )
    assert [mark.at for mark in world.summary_entries[-1].marks] == sorted(
        mark.at for mark in world.summary_entries[-1].marks
    )
