"""Lanes, moments, causes and spans."""

from __future__ import annotations

import time

from tests.overview.test_summary import kill, kill_leader
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.events import types as ev
from zkbridge.model.observations import SessionStatus
from zkbridge.overview.timeline import ENSEMBLE_LANE, SpanTracker
from zkbridge.protocol.events import TimelineEvent


def of(world: SimulatedCluster, lane: str) -> list[TimelineEvent]:
    return sorted((m for m in world.timeline.events.values() if m.lane == lane), key=lambda m: m.at)


def test_a_lane_for_each_node_in_the_order_of_slots_and_one_for_the_ensemble() -> None:
    world = SimulatedCluster().start_nodes(3)
    assert [(lane.id, lane.name) for lane in world.timeline.lanes] == [
        ("node-1", "node-1"),
        ("node-2", "node-2"),
        ("node-3", "node-3"),
        ("ensemble", "ensemble"),
    ]
    world.put("/config")
    assert [lane.id for lane in world.timeline.lanes][-2:] == ["ensemble", "znodes"]


def test_a_failover_is_one_chain_of_causes() -> None:
    world = SimulatedCluster()
    kill_leader(world)
    moments = world.timeline.events
    leads = of(world, "node-2")[-1]
    chain = [leads]
    while chain[-1].cause:
        chain.append(moments[chain[-1].cause])
    assert [moment.kind for moment in chain] == ["leads", "watch", "deleted", "expired", "killed"]
    assert [moment.lane for moment in chain] == ["node-2", "node-2", "ensemble", "node-1", "node-1"]
    assert chain[3].delta == 4200.0
    assert chain[2].zxid.startswith("0x5")


def test_the_lane_names_who_killed_or_stopped_a_node() -> None:
    world = SimulatedCluster().start_nodes(3)
    world.report("node-1", "asked", action="node.kill", by="ann")
    world.report("node-1", "exited", pid=1000, signal=9)
    world.report("node-2", "asked", action="node.stop", by="ann")
    world.report("node-2", "exited", pid=1001, code=0)
    world.report("node-3", "asked", action="node.pause", by="ann")
    world.report("node-3", "exited", pid=1002, signal=9)
    assert [of(world, f"node-{number}")[-1].label for number in (1, 2, 3)] == [
        "killed by ann",
        "stopped by ann",
        "killed from outside Zooscope",
    ]


def test_spans_follow_a_nodes_life() -> None:
    world = SimulatedCluster().start_nodes(2)
    kill(world, "node-1")
    ended = world.now
    world.advance(4200)
    world.expire("node-1")
    spans = {(span.lane, span.kind): span for span in world.timeline.spans.values()}
    assert spans["node-1", "alive"].end == spans["node-1", "leading"].end == ended
    assert (spans["node-1", "silent"].start, spans["node-1", "silent"].end) == (ended, world.now)
    assert spans["node-2", "leading"].start == world.now
    assert spans["node-2", "leading"].end is None


def test_a_gap_is_a_span_on_the_ensembles_lane() -> None:
    world = SimulatedCluster().start_nodes(1)
    began = world.now
    world.cluster_state.on_session(SessionStatus("stale", began, 1), world.now)
    world.advance(2000)
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    gap = next(span for span in world.timeline.spans.values() if span.kind == "gap")
    assert (gap.lane, gap.start, gap.end) == (ENSEMBLE_LANE, began, world.now)
    assert [moment.kind for moment in of(world, ENSEMBLE_LANE)[-2:]] == ["gap", "reconnected"]


def test_silence_ends_when_the_session_is_known_to_have_expired() -> None:
    world = SimulatedCluster().start_nodes(3)
    kill(world, "node-1")
    world.advance(4200)
    # The next in line hears of it before the bridge does.
    world.report("node-2", "fired", at=world.now - 8, path=world.candidates["node-1"])
    world.expire("node-1")
    expired = next(moment for moment in of(world, "node-1") if moment.kind == "expired")
    silent = next(span for span in world.timeline.spans.values() if (span.lane, span.kind) == ("node-1", "silent"))
    assert expired.at == silent.end == world.now - 8


def test_a_node_joins_before_it_watches_whoever_is_heard_first() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.start_node("node-2")
    world.advance(50)
    ahead = world.election_queue()[-1]
    path = world.create_sequential("/election", "c_", b"", world.sessions["node-2"])
    world.report("node-2", "joined", at=world.now - 7, path=path)
    world.report("node-2", "watching", at=world.now - 5, path=ahead)
    made = next(moment for moment in of(world, "node-2") if moment.kind == "created")
    watches = next(moment for moment in of(world, "node-2") if moment.label.startswith("now watches"))
    assert (watches.cause, made.at, watches.delta) == (made.id, watches.at, 0.0)


def test_a_server_found_leading_is_said_to_be_seen() -> None:
    world = SimulatedCluster()
    world.probe()
    assert "server 2 was seen leading the ensemble, in epoch 5" in [moment.label for moment in of(world, ENSEMBLE_LANE)]


def test_a_node_that_joined_while_the_tree_was_first_read_has_its_span() -> None:
    world = SimulatedCluster(live=False)
    world.start_node("node-1")
    world.put("/election/c_0000000000", owner=world.sessions["node-1"], notify=False)
    world.advance(100)
    world.report("node-1", "joined", path="/election/c_0000000000")
    told = len(world.summary)
    world.cluster_state.on_session(SessionStatus("live", world.now, 1), world.now)
    world.advance(2_000)
    spans = {(span.lane, span.kind) for span in world.timeline.spans.values()}
    assert ("node-1", "alive") in spans and len(world.summary) <= told + 1, world.summary


def test_another_group_has_lanes_of_its_own_members_by_names_that_they_know() -> None:
    world = SimulatedCluster().start_nodes(2)
    for number in range(2):
        world.put(f"/election-ann/c_{number:010d}", owner=0x70 + number)
    lanes = [lane.name for lane in world.value("timeline?group=%2Felection-ann").lanes]
    assert lanes[:3] == ["c_0000000000", "c_0000000001", "ensemble"]
    names = {node.name for node in world.value("diagram?group=%2Felection-ann").nodes.values()}
    assert names == {"c_0000000000", "c_0000000001"}
    assert [lane.name for lane in world.timeline.lanes][:2] == ["node-1", "node-2"]


def test_a_server_that_left_the_ensemble_is_not_missed_there() -> None:
    def down() -> list[float | None]:
        return [span.end for span in world.timeline.spans.values() if (span.lane, span.kind) == (ENSEMBLE_LANE, "down")]

    world = SimulatedCluster().start_nodes(1)
    world.probe(s4="follower")
    world.advance(2_000)
    world.report("server-4", "exited", pid=44, signal=9)
    world.advance(1_000)
    assert down() == [None]
    del world.modes["4"]
    world.probe()
    left = world.now
    assert down() == [left]
    world.advance(1_000)
    world.report("server-4", "spawned", pid=45)
    world.report("server-4", "exited", pid=45, signal=9)
    assert None not in down(), "its process ended after it had left"


def test_cost_of_an_event_does_not_grow_with_the_number_of_held_locks() -> None:
    spans = SpanTracker()
    started = time.thread_time()
    for number in range(5_000):
        spans.on_event(ev.MemberJoined(1.0, subject="0x1", group=f"/locks/{number}"))
        spans.on_event(ev.LeaderElected(1.0, subject="0x1", group=f"/locks/{number}"))
    for number in range(4_000):
        spans.on_event(ev.EphemeralDeleted(2.0, subject="0x1", group=f"/locks/{number}"))
    assert time.thread_time() - started < 1.0
    assert [span.end for span in spans.for_group("/locks/3999")] == [2.0, 2.0]
    assert [span.end for span in spans.for_group("/locks/4000")] == [None, None]
