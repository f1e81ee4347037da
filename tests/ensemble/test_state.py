"""Roles, lag and the arithmetic of a quorum."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.ensemble.state import EnsembleState
from zkbridge.model.observations import Member, Probe
from zkbridge.model.quorum import QuorumRule, compute_quorum

WORDS = [
    (1, 1, "needs 1 of 1, can lose none"),
    (2, 2, "needs 2 of 2, can lose none"),
    (3, 3, "needs 2 of 3, can lose 1"),
    (3, 2, "needs 2 of 3, can lose none"),
    (3, 1, "needs 2 of 3, has 1"),
    (3, 0, "needs 2 of 3, has none"),
    (4, 4, "needs 3 of 4, can lose 1"),
    (5, 5, "needs 3 of 5, can lose 2"),
    (5, 3, "needs 3 of 5, can lose none"),
    (6, 6, "needs 4 of 6, can lose 2"),
    (7, 7, "needs 4 of 7, can lose 3"),
    (9, 9, "needs 5 of 9, can lose 4"),
]


@pytest.mark.parametrize(("voters", "up", "words"), WORDS)
def test_the_arithmetic_in_words(voters: int, up: int, words: str) -> None:
    assert (
        compute_quorum(QuorumRule(map(str, range(voters))), list(map(str, range(up))), has_leader=True).message == words
    )


@given(st.integers(2, 9), st.integers(0, 9), st.integers(0, 3), st.booleans())
def test_a_majority_of_voters_decides_and_observers_do_not(voters: int, up: int, observers: int, led: bool) -> None:
    up = min(up, voters)
    probes = (
        [
            probe(str(i), "" if i >= up else "looking" if not led else "follower" if i else "leader")
            for i in range(voters)
        ]
        if up
        else [probe(str(i), "") for i in range(voters)]
    )
    probes += [probe(f"o{i}", "observer", voter=False) for i in range(observers)]
    ensemble_state = EnsembleState(1000)
    ensemble_state.add_probes(tuple(probes), 0.0)
    found = ensemble_state.quorum()
    assert (found.size, found.required, found.up) == (voters, voters // 2 + 1, up)
    assert found.has_quorum == (up > 0 and led and up * 2 > voters)
    if found.has_quorum:
        assert (up - found.fault_tolerance) * 2 > voters
        assert (up - found.fault_tolerance - 1) * 2 <= voters
    else:
        assert found.fault_tolerance == 0


def probe(ident: str, mode: str, zxid: int | None = 5 << 32, voter: bool = True, at: float = 0.0) -> Probe:
    return Probe(Member(ident, f"h{ident}", 2181, voter), at, mode, zxid=zxid)  # type: ignore[arg-type]


def test_of_servers_that_never_answered_nothing_is_claimed() -> None:
    world = SimulatedCluster(lab=False, live=False)
    world.modes = {"1": "", "2": ""}
    world.probe()
    world.advance(10_000)
    ensemble = world.ensemble
    assert not ensemble.answered
    assert ensemble.quorum.message == "is not known, because no server has responded yet"
    assert world.value("status").state == "connecting"
    assert (world.timeline.events, world.timeline.spans) == ({}, {})
    world.probe(s1="leader")
    assert world.ensemble.answered
    assert world.ensemble.quorum.message == "needs 2 of 2, has 1 confirmed and 1 server unreachable"
    lane = [(span.kind, span.start) for span in world.timeline.spans.values() if span.lane == "ensemble"]
    assert ("alive", world.now) in lane
    world.probe(s1="")
    assert world.ensemble.answered, "it is down now, but it is known"


def test_enough_servers_without_a_leader_hold_nothing() -> None:
    found = compute_quorum(QuorumRule("abc"), "abc", has_leader=False)
    assert (found.has_quorum, found.message) == (False, "needs 2 of 3, but has no leader")


def test_a_voter_that_follows_proves_a_leader() -> None:
    ensemble_state = EnsembleState(0)
    ensemble_state.add_probes((probe("1", "follower"),), 0.0)
    assert ensemble_state.quorum_lost_at is None
    assert ensemble_state.leader == ""
    assert (ensemble_state.quorum().has_quorum, ensemble_state.quorum().fault_tolerance) == (True, 0)
    assert ensemble_state.quorum().message == "follows a leader that Zooscope does not know"


def test_followers_of_a_listed_server_that_does_not_answer_have_a_leader_too() -> None:
    ensemble_state = EnsembleState(0)
    ensemble_state.add_probes((probe("1", "looking"), probe("2", "looking"), probe("3", "looking")), 0.0)
    ensemble_state.add_probes((probe("1", "follower"), probe("2", ""), probe("3", "follower")), 0.0)
    assert (ensemble_state.quorum().has_quorum, ensemble_state.quorum().message) == (
        True,
        "needs 2 of 3, can lose none",
    )
    ensemble_state.add_probes((probe("1", "looking"), probe("2", ""), probe("3", "looking")), 0.0)
    assert (ensemble_state.quorum().has_quorum, ensemble_state.quorum().message) == (
        False,
        "needs 2 of 3, but has no leader",
    )


def test_an_epoch_that_is_over_is_not_led_again_while_its_successor_is_not_heard() -> None:
    """A leader that was frozen wakes and says that it leads, in the very round in which the new one is late."""
    ensemble_state = EnsembleState(1000)
    ensemble_state.add_probes(
        (probe("1", "", at=0), probe("2", "leader", 6 << 32), probe("3", "follower", 6 << 32)), 0.0
    )
    assert ensemble_state.leader == "2" and ensemble_state.epoch() == 6
    old = (probe("1", "leader", 5 << 32, at=1_000), probe("2", "", at=1_000), probe("3", "follower", 6 << 32, at=1_000))
    ensemble_state.add_probes(old, 1_000.0)
    assert (
        ensemble_state.leader == ""
        and ensemble_state.role("1") == "looking"
        and ensemble_state.epoch() is None
        and ensemble_state.quorum().has_quorum
    )
    ensemble_state.add_probes((probe("1", "looking", at=2_000), *(probe(i, "", at=2_000) for i in "23")), 2_000.0)
    assert ensemble_state.leader == ""


def test_an_ensemble_that_was_restored_is_led_with_an_earlier_epoch_after_a_while() -> None:
    ensemble_state = EnsembleState(1000)
    ensemble_state.add_probes((probe("1", "leader", 6 << 32), probe("2", "follower", 6 << 32)), 0.0)
    for at in range(1_000, 12_000, 1_000):
        ensemble_state.add_probes(
            (probe("1", "leader", 2 << 32, at=at), probe("2", "follower", 2 << 32, at=at)), float(at)
        )
        assert ensemble_state.leader == ("1" if at >= 10_000 else "") and ensemble_state.quorum().has_quorum
    assert ensemble_state.epoch() == 2


def test_of_two_that_claim_to_lead_the_higher_epoch_wins() -> None:
    ensemble_state = EnsembleState(0)
    ensemble_state.add_probes(
        (probe("1", "leader", 4 << 32), probe("2", "leader", 5 << 32), probe("3", "follower")), 0.0
    )
    value = ensemble_state.value(0.0)
    assert (value.leader, value.epoch) == ("2", 5)
    assert [server.role for server in value.servers.values()] == ["looking", "leading", "following"]


def test_lag_is_counted_within_one_epoch_only() -> None:
    ensemble_state = EnsembleState(0)
    ensemble_state.add_probes(
        (probe("1", "leader", (5 << 32) + 9), probe("2", "follower", (5 << 32) + 7), probe("3", "follower", 4 << 32)),
        0.0,
    )
    assert [server.behind for server in ensemble_state.value(0.0).servers.values()] == [None, 2, None]


def after_an_election(*shown: int, leads: int = 6 << 32) -> list[int | None]:
    """How far servers are behind server 1, that leads now; ``shown``: the zxids of the others."""
    ensemble_state = EnsembleState(0)
    last = (5 << 32) + 9
    ensemble_state.add_probes(
        (probe("1", "follower", last), probe("2", "follower", last - 1), probe("3", "leader", last)), 0.0
    )
    others = (probe(str(ident), "follower", zxid) for ident, zxid in enumerate(shown, 2))
    ensemble_state.add_probes((probe("1", "leader", leads), *others), 1_000.0)
    return [server.behind for server in ensemble_state.value(1_000.0).servers.values()][1:]


def test_after_an_election_who_has_the_last_zxid_of_before_is_in_step() -> None:
    last = (5 << 32) + 9
    assert after_an_election(last, last) == [0, 0]
    assert after_an_election(last, last - 1) == [0, None], "it may follow the old leader still"
    assert after_an_election(last, leads=(6 << 32) + 4) == [4], "it lacks all that came since"
    assert after_an_election(last + 1) == [None], "nobody else showed that one: it is not known to be the last"
    assert after_an_election(last + 1, last + 1) == [0, 0]
    ensemble_state = EnsembleState(0)
    ensemble_state.add_probes(
        (probe("1", "leader", 1 << 32), probe("2", "follower", 0), probe("3", "observer", 0, voter=False)), 0.0
    )
    assert [server.behind for server in ensemble_state.value(0.0).servers.values()] == [None, 0, 0], "a fresh ensemble"


def test_an_old_answer_is_no_answer() -> None:
    world = SimulatedCluster().start_nodes(1)
    world.cluster_state.tick(world.now + 6_000)
    world.now += 6_000
    assert {server.role for server in world.ensemble.servers.values()} == {"unknown"}
    assert world.ensemble.leader == ""
    assert world.ensemble.servers["1"].reason.startswith("not polled for ")


def test_since_is_when_the_role_began() -> None:
    world = SimulatedCluster().start_nodes(1)
    began = world.now
    world.probe(s3="")
    world.advance(3000)
    assert world.ensemble.servers["3"].since == began
    assert world.ensemble.servers["1"].since < began


def test_a_labs_server_says_what_became_of_its_process() -> None:
    world = SimulatedCluster()
    world.report("server-1", "spawned", pid=7)
    world.probe()
    one = world.ensemble.servers["1"]
    assert (one.process, one.actions) == ("running", ["stop", "kill", "pause", "remove", "wipe"])
    world.report("server-1", "asked", action="server.pause", by="ann")
    one = world.ensemble.servers["1"]
    assert (one.process, one.actions) == ("paused", ["kill", "resume", "remove", "wipe"])
    world.report("server-1", "asked", action="server.resume", by="ann")
    assert world.ensemble.servers["1"].process == "running"
    world.report("server-1", "exited", pid=7, signal=9)
    world.probe(s1="")
    server = world.ensemble.servers["1"]
    assert (server.process, server.reason) == ("killed", "its process was killed")
    assert server.actions == ["start", "remove", "wipe"]
    assert world.ensemble.servers["2"].actions == []


def test_a_server_that_left_the_configuration_is_gone() -> None:
    ensemble_state = EnsembleState(0)
    ensemble_state.add_probes((probe("1", "leader"), probe("2", "follower")), 0.0)
    ensemble_state.add_probes((probe("1", "leader"),), 1.0)
    assert list(ensemble_state.value(1.0).servers) == ["1"]


def test_an_ipv6_server_is_shown_as_a_connect_string_takes_it() -> None:
    world = SimulatedCluster(lab=False)
    world.cluster_state.on_probes((Probe(Member("1", "fd00::1", 2181), world.now, "standalone"),), world.now)
    assert world.ensemble.servers["1"].address == "[fd00::1]:2181"
