"""One outage of the ensemble, from the fall that it follows from to the return of the quorum, is told once."""

from __future__ import annotations

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import SessionStatus, format_hex


def lose(world: SimulatedCluster) -> SimulatedCluster:
    """Server 2, which leads, was killed long ago; now server 3, the leader since, is."""
    world.start_nodes(3)
    for server, modes in (("2", {"s2": "", "s3": "leader"}), ("3", {"s3": "", "s1": "looking"})):
        world.report(f"server-{server}", "asked", action="server.kill")
        world.report(f"server-{server}", "exited", signal=9)
        world.advance(300)
        world.probe(6 if server == "2" else 0, **modes)
        world.advance(20_000 if server == "2" else 0)
    for node in world.sessions:
        world.report(node, "suspended")
    world.cluster_state.on_session(SessionStatus("stale", world.now, 1), world.now)
    return world.advance(500)


def regain(world: SimulatedCluster, *, lost: str = "", ended: str = "") -> SimulatedCluster:
    """Server 2 is started again 67 s after the loss; ``lost`` is a node whose session did not outlive it, ``ended`` one
    whose process ended."""
    world.advance(65_700)
    world.report("server-2", "asked", action="server.start")
    world.report("server-2", "spawned", pid=7)
    world.advance(800)
    world.probe(7, s1="leader", s2="follower")
    for node in list(world.sessions):
        if node == ended:
            continue
        if node == lost:
            world.report(node, "lost")
            world.connect(node, is_new_session=True)
        else:
            session = format_hex(world.sessions[node])
            world.report(node, "connected", session=session, server="127.0.0.1:2182")
    world.cluster_state.on_session(SessionStatus("live", world.now, 2), world.now)
    return world


BACK = (
    "Server 2 was started again (1), server 1 was seen leading the ensemble 800 ms later, in epoch 7 (2), the quorum "
    "was restored after 1 min 7 s (3), and "
)


def test_the_loss_of_the_quorum_belongs_to_the_fall_that_it_follows_from() -> None:
    world = lose(SimulatedCluster())
    assert world.summary[-2:] == [
        "Server 2 was killed (1) and server 3 was seen leading the ensemble 300 ms later, in epoch 6 (2).",
        "Server 3 was killed (1). There is no quorum (2): 1 of 3 servers responds, and 2 are needed.",
    ]
    assert world.summary_entries[-1].open


def test_the_return_of_the_quorum_belongs_to_the_server_that_was_started() -> None:
    world = regain(lose(SimulatedCluster())).advance(30_000)
    assert world.headline == f"{BACK}node-1, node-2 and node-3 reconnected with the same sessions (4)."
    assert world.summary[-2].endswith("There was no quorum for 1 min 7 s."), "what is over is told in the past"
    assert not any("There is no quorum" in sentence for sentence in world.summary)


def test_that_a_session_was_kept_is_said_only_of_those_that_kept_it() -> None:
    world = regain(lose(SimulatedCluster()), lost="node-3")
    assert f"{BACK}node-1 and node-2 reconnected with the same sessions (4)." in world.advance(30_000).headline
    assert any("node-3 learned that its session had expired" in sentence for sentence in world.summary)


def test_a_third_server_that_falls_without_a_quorum_claims_none() -> None:
    world = lose(SimulatedCluster())
    world.report("server-1", "exited", signal=9)
    world.advance(300)
    world.probe(s1="")
    assert world.advance(1_000).headline == (
        "Server 1 was killed from outside Zooscope (1). There is no quorum: none of 3 servers responds, and 2 are "
        "needed."
    )


def test_two_servers_that_are_killed_at_once_are_one_clause_with_one_numeral() -> None:
    """Also if the quorum seems to be back for a moment, and clients come and go meanwhile."""
    world = SimulatedCluster().start_nodes(5)
    for server in ("1", "2"):
        world.report(f"server-{server}", "exited", signal=9)
    for modes in ({"s1": "", "s2": ""}, {"s1": "follower", "s3": "leader"}, {"s1": "", "s3": "looking"}):
        for node in world.sessions:
            world.report(node, "suspended")
        world.probe(**modes)
        world.cluster_state.on_session(SessionStatus("stale" if modes["s1"] == "" else "live", world.now, 1), world.now)
        world.advance(90)
    assert world.advance(500).headline == (
        "Server 1 and server 2 were killed from outside Zooscope (1). There is no quorum (2): 1 of 3 servers responds, "
        "and 2 are needed."
    )
    assert [(mark.ref, mark.also) for mark in world.summary_entries[-1].marks] == [("1", ["2"]), ("", [])]
