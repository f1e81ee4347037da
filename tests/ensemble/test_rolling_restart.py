"""Which server can be restarted next, read off the answers of all servers."""

from __future__ import annotations

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.ensemble import RollingRestart


def begun(world: SimulatedCluster, *, force: bool = False) -> SimulatedCluster:
    world.probe()
    world.cluster_state.restart_plan.start(world.ensemble, "ann", world.now, force=force)
    return world


def told(world: SimulatedCluster) -> RollingRestart:
    found: RollingRestart = world.value("servers").restart
    return found


def test_followers_come_first_and_the_leader_last_each_once_it_is_safe() -> None:
    world = begun(SimulatedCluster(lab=False))
    assert (told(world).next, told(world).safe, told(world).message) == ("1", True, "Restart server 1 now.")
    world.advance(2_000).probe(s1="")
    assert (told(world).safe, told(world).message) == (False, "Waiting for server 1 to rejoin.")
    world.advance(2_000).probe(s1="follower")
    assert (told(world).servers["1"].state, told(world).next, told(world).safe) == ("restarted", "3", True)
    world.advance(2_000).probe(s3="")
    world.advance(2_000).probe(s3="follower")
    assert told(world).next == "2" and "It is the leader, so this triggers an election" in told(world).message
    world.advance(2_000).probe(s2="", s1="looking", s3="looking")
    world.advance(2_000).probe(s2="follower", s1="leader", s3="follower", epoch=6)
    assert (told(world).message, told(world).ended_at) == ("Servers 1, 2 and 3 were restarted.", world.now)
    assert world.headline == "Servers 1, 2 and 3 were restarted by ann (1)."
    assert world.advance(20_000).headline == "Servers 1, 2 and 3 were restarted by ann (1)."


def test_it_waits_while_another_server_is_missing_or_behind() -> None:
    world = begun(SimulatedCluster(lab=False))
    world.cluster_state.restart_plan.skip("1", world.ensemble, world.now)
    assert told(world).next == "3"
    world.advance(2_000).probe(s1="mute")
    assert told(world).message == "Server 1 is not serving. Restarting server 3 now would lose the quorum."
    world.advance(2_000).probe(s1="follower")
    assert told(world).safe
    with pytest.raises(CommandError, match="is not pending"):
        world.cluster_state.restart_plan.skip("1", world.ensemble, world.now)
    world.cluster_state.restart_plan.end(world.now)
    assert told(world).ended_at == world.now


def test_nobody_gets_an_alert_of_a_server_that_is_restarted_unless_it_stays_away() -> None:
    world = begun(SimulatedCluster(lab=False))
    world.advance(2_000).probe(s1="")
    world.advance(60_000)
    assert not world.value("alerts").firing
    world.advance(80_000)
    assert [alert.rule for alert in world.value("alerts").firing.values()] == ["server-down"]


def test_a_quorum_that_needs_every_server_is_given_up_only_on_purpose() -> None:
    world = SimulatedCluster(lab=False)
    world.modes = {"1": "standalone"}
    with pytest.raises(CommandError, match="only one voter"):
        begun(world)
    assert told(begun(world, force=True)).message == "Restart server 1 now."
    world = SimulatedCluster(lab=False)
    world.modes["3"] = ""
    with pytest.raises(CommandError, match="Server 3 is not serving"):
        begun(world, force=True)
