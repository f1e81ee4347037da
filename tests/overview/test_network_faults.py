"""Links that are cut, slow and healed: what is told, and what the stage shows."""

from __future__ import annotations

import pytest

from tests.overview.test_summary import relink
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import format_hex


def cut_of(w: SimulatedCluster, who: str = "node-3", to: str = "ensemble", **more: object) -> None:
    w.report(who, "fault", fault="f1", action="link.cut", by="ann", to=to, since=w.now, until=w.now + 60_000, **more)


def back(w: SimulatedCluster, who: str, server: str = "127.0.0.1:2182") -> None:
    """Connected again, in the same session."""
    w.report(who, "connected", session=format_hex(w.sessions[who]), server=server, timeout=4_000, asked=4_000)


def heal_of(w: SimulatedCluster, by: str = "ann", who: str = "node-3", to: str = "ensemble", **more: object) -> None:
    w.report(who, "healed", fault="f1", action="link.cut", by=by, to=to, **more)


def test_a_node_that_is_cut_off_for_too_long_and_healed() -> None:
    w = SimulatedCluster().start_nodes(5)
    cut_of(w)
    w.advance(500)
    assert w.headline == (
        "node-3 was partitioned from the ensemble by ann (1). Its session is still alive: after 4 s without a "
        "heartbeat, ZooKeeper deletes c_0000000002 and 1 more znode."
    )
    assert w.diagram.nodes["node-3"].link == "cut off"
    w.report("node-3", "suspended")
    w.advance(3_600)
    w.expire("node-3")
    relink(w, "node-4", "node-3", "node-2")
    expired = (
        "node-3 was partitioned from the ensemble by ann (1), its session expired 4.1 s later (2), node-4's watch "
        "fired (3), and it now watches node-2 (4)."
    )
    assert w.headline == f"{expired} node-1 still leads /election."
    assert w.diagram.nodes["node-3"].cause == "cut off too long"
    w.advance(5_000)
    heal_of(w, "its time limit")
    w.advance(100)
    w.report("node-3", "lost")
    w.connect("node-3", is_new_session=True)
    w.join("node-3")
    assert w.headline == (
        "node-3 was partitioned from the ensemble by ann (1), its session expired 4.1 s later (2), node-4's watch "
        "fired (3), and node-3's link was healed automatically 5.0 s later (4). node-1 still leads /election."
    )
    moments = {moment.kind: moment for moment in w.timeline.events.values() if moment.lane == "node-3"}
    assert moments["cut"].label == "partitioned from the ensemble by ann"
    assert moments["healed"].label == "link was healed automatically"
    assert moments["expired"].delta == 4_100


def test_a_cut_that_is_healed_in_time() -> None:
    w = SimulatedCluster().start_nodes(5)
    cut_of(w)
    w.report("node-3", "suspended")
    w.advance(2_000)
    heal_of(w)
    back(w, "node-3")
    w.advance(20_000)
    assert w.headline == (
        "node-3 was partitioned from the ensemble by ann (1), its link was healed by ann 2.0 s later (2), and it "
        "reconnected with the same session (3). node-3's session is still alive."
    )
    assert not w.summary_entries[-1].open


@pytest.mark.parametrize(("who", "to", "way"), [("node-3", "ensemble", "outbound"), ("ensemble", "node-3", "inbound")])
def test_cuts_of_one_way(who: str, to: str, way: str) -> None:
    w = SimulatedCluster().start_nodes(5)
    w.probe()
    cut_of(w, who, to, both=False)
    assert w.headline.startswith(f"node-3 was partitioned from the ensemble by ann ({way} only) (1).")
    assert w.diagram.nodes["node-3"].link == "cut one way"


def test_a_node_that_is_cut_off_from_its_own_server_goes_on_with_another() -> None:
    w = SimulatedCluster().start_nodes(5)
    w.probe()
    cut_of(w, to="server-2")
    assert w.diagram.nodes["node-3"].link == "partly cut off"
    w.report("node-3", "suspended")
    w.advance(1_500)
    back(w, "node-3", "127.0.0.1:2181")
    w.advance(100)
    assert w.headline == "node-3 was partitioned from server 2 by ann (1) and reconnected with the same session (2)."


def test_the_leader_of_the_ensemble_is_cut_off() -> None:
    w = SimulatedCluster().start_nodes(5)
    w.probe()
    w.advance(2_000)
    cut_of(w, "server-2")
    w.advance(4_000)
    w.probe(5, s1="looking", s3="looking")
    w.advance(400)
    w.probe(6, s1="follower", s2="looking", s3="leader")
    cut = (
        "Server 2 was partitioned from the other servers by ann (1), server 3 was seen leading the ensemble 4.4 s "
        "later, in epoch 6 (2), and server 2's link was healed by ann 5.0 s later (3)."
    )
    w.advance(5_000)
    heal_of(w, who="server-2")
    assert w.advance(300).headline.startswith(cut)


def test_a_slow_link() -> None:
    w = SimulatedCluster().start_nodes(5)
    w.report("node-3", "fault", fault="f2", action="link.slow", by="ann", to="ensemble", latency=200, loss=10)
    slow = "node-3's link to the ensemble was slowed down by ann: +200 ms, 10% loss (1)"
    assert w.headline == f"{slow}."
    w.advance(3_000)
    w.report("node-3", "healed", fault="f2", action="link.slow", by="its time limit", to="ensemble")
    assert (
        w.headline == f"{slow} and its link was healed automatically 3.0 s later (2). node-3's session is still alive."
    )


def test_a_server_is_paused_and_resumed() -> None:
    w = SimulatedCluster().start_nodes(5)
    w.probe()
    w.report("server-2", "asked", action="server.pause", by="ann")
    w.report("server-2", "fault", fault="f1", action="server.pause", by="ann", since=w.now)
    assert w.headline == ("Server 2 was paused by ann (1). Writes are blocked until the ensemble elects a new leader.")
    w.advance(750)
    w.modes = {"1": "follower", "2": "", "3": "leader"}
    w.epoch = 6
    w.advance(2_000)
    assert "server 3 was seen leading the ensemble 1.0 s later, in epoch 6 (2)" in w.headline
    w.advance(9_000)
    w.report("server-2", "asked", action="server.resume", by="its time limit")
    w.modes["2"] = "follower"
    w.advance(1_000)
    assert w.headline.startswith("Server 2 was resumed automatically (1) and was seen following ")
