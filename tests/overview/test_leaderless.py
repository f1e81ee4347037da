"""What is said of sessions while nobody leads the ensemble, and of those that did not outlive that."""

from __future__ import annotations

from tests.overview.test_outage import lose
from tests.overview.test_summary import ask, kill
from tests.support.simulated_cluster import SESSION_TIMEOUT_MS, SimulatedCluster, make_session_seen
from zkbridge.model.observations import Member, Probe, SessionStatus, format_hex


def stop(world: SimulatedCluster, who: str) -> None:
    """It wants to close its session, cannot, and ends."""
    ask(world, who, "stop")
    world.report(who, "stopping")
    world.advance(200)
    world.report(who, "exited", code=0)


def without_leader() -> SimulatedCluster:
    world = SimulatedCluster().start_nodes(3)
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    world.probe(0, s1="looking", s2="", s3="")
    return world.advance(250)


def test_no_session_is_counted_down_while_nobody_leads() -> None:
    world = without_leader()
    kill(world, "node-2")
    world.advance(10_000)
    stage = world.diagram
    assert stage.leaderless
    assert stage.nodes["node-2"].state == "silent"
    assert (stage.nodes["node-2"].expires_at, stage.nodes["node-2"].expiry) == (None, "")


def test_a_new_leader_gives_each_session_its_whole_timeout() -> None:
    world = without_leader()
    kill(world, "node-2")
    world.advance(10_000)
    world.probe(6, s1="leader", s2="follower")
    stage = world.diagram
    assert not stage.leaderless
    due = stage.nodes["node-2"].expires_at
    assert due is not None and world.now + SESSION_TIMEOUT_MS <= due <= world.now + SESSION_TIMEOUT_MS + 1_000
    listed = world.value("sessions").sessions[format_hex(world.sessions["node-2"])]
    assert (listed.expires_at, listed.expiry) == (due, "estimated"), (
        "the list of sessions counts down to the same moment"
    )


def test_a_node_is_no_silent_one_while_nobody_leads() -> None:
    world = without_leader()
    probe = Probe(
        Member("1", "127.0.0.1", 2181),
        world.now,
        "looking",
        sessions=(make_session_seen(world.sessions["node-2"], world.now - 5_000),),
    )
    world.cluster_state.on_probes((probe,), world.now)
    assert world.diagram.nodes["node-2"].state == "alive"


def test_a_word_that_is_old_makes_nobody_silent() -> None:
    """One server that does not answer keeps a round of probes waiting: of the others it tells what was then."""
    world = SimulatedCluster().start_nodes(2)
    said = world.now
    sessions = (make_session_seen(world.sessions["node-2"], said - 1_200),)
    probe = Probe(Member("2", "127.0.0.1", 2182), said, "leader", zxid=5 << 32, sessions=sessions)
    world.now += 2_000
    world.cluster_state.on_probes((probe,), world.now)
    assert world.diagram.nodes["node-2"].state == "alive"


def test_of_two_servers_the_one_that_heard_a_session_last_is_believed() -> None:
    world = SimulatedCluster().start_nodes(2)
    session = world.sessions["node-2"]
    heard, earlier = (make_session_seen(session, world.now),), (make_session_seen(session, world.now - 9_000),)
    told = (
        Probe(Member("1", "127.0.0.1", 2181), world.now, "leader", zxid=5 << 32, sessions=heard),
        Probe(Member("2", "127.0.0.1", 2182), world.now, "follower", zxid=5 << 32, sessions=earlier),
    )
    world.cluster_state.on_probes(told, world.now)
    assert world.diagram.nodes["node-2"].state == "alive"


def test_of_a_node_that_ends_without_a_quorum_it_is_told_that_its_session_stands() -> None:
    world = lose(SimulatedCluster())
    stop(world, "node-3")
    told = "node-3 was stopped by ada (1). Its session cannot expire without a quorum."
    assert world.advance(20_000).summary[-2] == told
    assert world.headline.endswith("There is no quorum (2): 1 of 3 servers responds, and 2 are needed.")


def test_a_session_that_could_not_be_closed_has_expired() -> None:
    world = SimulatedCluster().start_nodes(3)
    stop(world, "node-3")
    world.advance(51_000)
    world.expire("node-3")
    world.advance(1_000)
    assert world.headline.startswith("node-3 was stopped by ada (1), its session expired 51.2 s later (2), ")
    labels = [moment.label for moment in world.timeline.events.values() if moment.lane == "node-3"]
    assert "session expired" in labels
    assert "closed its session" not in labels
