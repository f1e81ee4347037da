"""Servers join and leave: told with what it means for the quorum."""

from __future__ import annotations

import msgspec
import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.members import diff_membership
from zkbridge.model.observations import Member, Probe


def probe(world: SimulatedCluster, epoch: int = 5, **modes: str) -> None:
    """A round of the members that ``modes`` names: s4='follower'; an observer has no vote."""
    world.last_probe_ms, world.epoch = world.now, epoch
    world.modes = {server.removeprefix("s"): mode for server, mode in modes.items()}
    world.cluster_state.on_probes(
        tuple(
            Probe(
                Member(ident, "127.0.0.1", 2180 + int(ident), voter=mode != "observer"),
                world.now,
                mode,  # type: ignore[arg-type]
                zxid=(epoch << 32) + 7,
            )
            for ident, mode in world.modes.items()
        ),
        world.now,
    )


THREE = {"s1": "follower", "s2": "leader", "s3": "follower"}


def test_members_that_come_and_go_are_told_with_what_it_means_for_the_quorum() -> None:
    world = SimulatedCluster(lab=False).start_nodes(1)
    told = []
    for modes in (
        {**THREE, "s4": "follower"},
        THREE,
        {"s1": "follower", "s2": "leader", "s3": "observer"},
        THREE,
        {**THREE, "s4": "observer"},
    ):
        probe(world, **modes)
        told.append(world.headline.partition(" (1).")[0])
        world.now += 9_000
    assert told == [
        "Server 4 joined: 4 voters, quorum of 3, fault tolerance stays at 1",
        "Server 4 left the ensemble: 3 voters, quorum of 2, fault tolerance stays at 1",
        "Server 3 became an observer: 2 voters, quorum of 2, fault tolerance drops from 1 to 0",
        "Server 3 became a voter: 3 voters, quorum of 2, fault tolerance rises from 0 to 1",
        "Server 4 joined without a vote; 3 servers still vote",
    ]
    assert told[0].replace("S", "s", 1) in {moment.label for moment in world.timeline.events.values()}


def test_a_server_of_a_lab_that_is_started_and_joins_is_one_chapter() -> None:
    world = SimulatedCluster().start_nodes(1)
    before = len(world.summary)
    world.report("lab", "asked", action="server.add", by="operator")
    world.report("server-4", "spawned", pid=9)
    world.report("server-4", "shaped", action="started")
    world.now += 2_000
    world.report("server-4", "shaped", action="joined")
    probe(world, **THREE, s4="follower")
    assert world.headline.startswith("Server 4 was started (1). Server 4 joined: 4 voters, quorum of 3")
    assert len(world.summary) == before + 1
    world.now += 10_000
    world.report("server-4", "asked", action="server.remove", by="operator")
    world.report("server-4", "shaped", action="left")
    world.report("server-4", "exited", code=143)
    probe(world, **THREE)
    assert world.headline.startswith("Server 4 was stopped (1). Server 4 left the ensemble: 3 voters")
    assert world.ensemble.processes == {} and world.value("lab").faults == {}


def test_one_that_could_not_join() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.report("server-4", "spawned", pid=9)
    world.report("server-4", "shaped", action="started")
    assert world.ensemble.processes == {"4": "running"}
    world.now += 2_000
    world.report("server-4", "shaped", action="undone")
    assert world.headline.startswith(
        "Server 4 was started (1) and failed to join the ensemble, so the change was rolled back (2)."
    )
    world.report("server-4", "exited", code=143)
    assert world.ensemble.processes == {}


def test_the_leader_that_leaves() -> None:
    world = SimulatedCluster(lab=False).start_nodes(1)
    probe(world, s1="follower", s3="looking")
    world.now += 1_000
    probe(world, 6, s1="leader", s3="follower")
    assert world.headline == (
        "Server 2 left the ensemble: 2 voters, quorum of 2, fault tolerance drops from 1 to 0 (1). Server 1 was seen "
        "leading the ensemble 1.0 s later, in epoch 6 (2)."
    )


def test_a_server_that_is_wiped() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.report("server-3", "asked", action="server.wipe", by="operator")
    world.report("server-3", "exited", code=143)
    world.probe(s3="")
    assert world.headline.startswith("Server 3 was stopped and wiped by operator (1).")
    world.report("server-3", "spawned", pid=11)
    world.report("server-3", "shaped", action="wiped")
    world.now += 900
    world.probe(s3="follower")
    assert world.headline.startswith("Server 3 was started, without data (1) and was seen following 900 ms later (2).")


def test_a_connect_string_that_becomes_a_configuration_is_no_change() -> None:
    assert diff_membership({"127.0.0.1:2181": True}, {"1": True, "2": True}) is None
    assert diff_membership({}, {"1": True}) is None
    assert diff_membership({"1": True}, {"1": True}) is None


@pytest.mark.parametrize("who", ["4", "5"])
def test_what_joins_and_leaves_at_once(who: str) -> None:
    found = diff_membership({"1": True, "2": True, "3": True}, {"1": True, "2": False, who: True})
    assert found is not None
    assert (found.joined, found.left, found.demoted) == ((who,), ("3",), ("2",))
    assert msgspec.structs.asdict(found)["after"] == 2
