"""The state of each server, and the alerts that follow from it."""

from __future__ import annotations

from tests.ensemble.test_inferred_quorum import UP, Foreign
from zkbridge.model.observations import Member, Probe, ServerMetricsReport
from zkbridge.protocol.alerts import Alert


def roles(world: Foreign) -> list[str]:
    return [server.role for server in world.ensemble.servers.values()]


def run_with_leader_report(world: Foreign, seconds: int, synced_followers: int, **modes: str) -> None:
    for _ in range(seconds):
        world.seconds(1, **modes)
        world.cluster_state.on_details(
            ServerMetricsReport("2", world.now, "mntr", followers=synced_followers), world.now
        )


def test_server_that_was_never_reached_is_unknown_and_raises_no_alert() -> None:
    world = Foreign()
    world.seconds(40, s1="follower", s2="leader")
    assert roles(world) == ["following", "leading", "unknown"]
    assert world.ensemble.servers["3"].contact == "never"
    assert world.value("servers").quorum.headline == "Quorum holds: state of 1 of 3 voters unknown"
    assert world.alarms == []
    assert "can lose none" not in world.told()


def test_failure_of_the_only_tunnel_does_not_mark_its_server_down() -> None:
    world = Foreign()
    world.seconds(3, s1="follower")
    world.session("stale")
    world.seconds(40)
    assert roles(world) == ["unknown"] * 3
    assert list(world.value("alerts").firing) == ["stale:"]


def test_voter_that_never_rejoins_alerts_after_30_seconds() -> None:
    world = Foreign()
    world.seconds(29, **UP | {"s3": "looking"})
    assert world.alarms == []
    world.seconds(3, **UP | {"s3": "looking"})
    assert world.alarms == ["Server 3 is running but has not joined the quorum. Check its log."]
    world.seconds(7, **UP)
    assert world.alarms == []


def test_server_that_resets_connections_is_not_down_but_alerts_if_it_lasts() -> None:
    world = Foreign()
    world.seconds(2, **UP)
    for second in range(32):
        assert second > 29 or world.alarms == []
        world.now += 1_000
        others = [Probe(world.members["1"], world.now, "follower"), Probe(world.members["2"], world.now, "leader")]
        limited = Probe(world.members["3"], world.now, reason="it resets connections", at_connection_limit=True)
        world.cluster_state.on_probes((*others, limited), world.now)
        world.cluster_state.tick(world.now)
    assert roles(world)[2] == "unknown"
    assert world.alarms == ["Server 3 stopped responding and may be outside the quorum: it resets connections."]


def test_leader_report_decides_the_state_of_unreachable_voters() -> None:
    world = Foreign()
    run_with_leader_report(world, 3, 2, s2="leader")
    assert roles(world) == ["following", "leading", "following"]
    run_with_leader_report(world, 35, 1, s2="leader")
    assert roles(world) == ["unknown", "leading", "unknown"]
    assert world.alarms == [
        "1 of servers 1 and 3 is outside the quorum. Zooscope cannot determine which. Check their logs."
    ]
    run_with_leader_report(world, 3, 1, s1="follower", s2="leader")
    assert roles(world) == ["following", "leading", "down"]


def test_outdated_leader_report_does_not_hide_a_failure() -> None:
    world = Foreign()
    run_with_leader_report(world, 3, 2, **UP)
    world.seconds(2, s1="follower", s2="leader")
    assert roles(world)[2] == "down"


def test_leader_that_serves_no_clients_is_recognized_across_a_failover() -> None:
    world = Foreign()
    world.seconds(40, **UP | {"s2": "looking"})
    assert roles(world) == ["following", "leading", "following"]
    assert (world.ensemble.epoch, world.alarms) == (10, [])
    world.seconds(1, s1="looking", s3="looking")
    world.seconds(2, s1="follower", s3="looking")
    assert roles(world) == ["following", "down", "leading"]
    assert world.ensemble.epoch is None
    world.seconds(2, 11, s1="follower", s3="looking")
    terms = [(term.leader, term.epoch) for term in world.value("servers").terms.values()]
    assert terms == [("2", 10), ("3", 11)]


def test_leader_that_stepped_down_is_not_mistaken_for_one_that_serves_no_clients() -> None:
    world = Foreign()
    world.seconds(2, **UP)
    world.seconds(10, **UP | {"s2": "looking"})
    assert roles(world) == ["following", "looking", "following"]


def test_two_servers_that_serve_no_clients_cannot_both_lead() -> None:
    world = Foreign()
    world.seconds(35, s1="follower", s2="looking", s3="looking")
    assert roles(world) == ["following", "unknown", "unknown"]
    assert world.alarms[0].startswith("1 of servers 2 and 3 is outside the quorum.")


def test_unreachable_leader_is_not_assumed_to_lead_a_later_epoch() -> None:
    world = Foreign()
    world.seconds(2, s1="follower", s2="leader")
    world.seconds(1, 11, s1="follower")
    world.cluster_state.on_pulse(True, world.now)
    assert world.ensemble.leader == ""
    assert world.value("servers").leaderless_since is None


def test_standalone_servers_are_not_counted_as_a_quorum_before_the_configuration_is_read() -> None:
    world = Foreign()
    world.members = {server: Member(f"h{server}:2181", f"h{server}", 2181, has_final_id=False) for server in "123"}
    world.seconds(1, s1="standalone", s2="standalone", s3="standalone")
    assert world.ensemble.quorum.uncertain
    assert "can lose" not in world.told()


def test_separate_installations_raise_a_critical_alert_and_a_status_problem() -> None:
    world = Foreign()
    world.cluster_state.on_foreign_addresses([("other", 2181)])
    world.seconds(5, **UP)
    assert world.value("alerts").firing["separate-installations:"].severity == "critical"
    assert "other:2181" in world.value("status").problem.message


def test_start_of_a_role_is_exact_only_if_the_change_was_seen() -> None:
    world = Foreign()
    world.seconds(2, **UP)
    world.seconds(1, 11, s1="leader", s2="follower", s3="follower")
    assert [server.since_or_earlier for server in world.ensemble.servers.values()] == [False, False, True]


def loss_start_times(world: Foreign) -> set[float]:
    alert = world.value("alerts").firing["no-quorum:"]
    return {world.value("status").since, world.value("servers").leaderless_since, alert.since}


def test_loss_of_quorum_has_one_start_time() -> None:
    world = Foreign()
    world.seconds(3, **UP)
    world.seconds(1, s1="follower", s3="follower")
    world.cluster_state.on_pulse(False, world.now)
    started = world.now
    world.seconds(2, s1="follower", s3="follower")
    world.session("stale")
    world.seconds(8, s1="looking")
    assert loss_start_times(world) == {started}


def test_loss_of_quorum_keeps_its_start_time_across_a_restart() -> None:
    world = Foreign(live=False)
    started = world.now - 60_000
    world.cluster_state.restore([Alert("no-quorum", "critical", started, started + 3_000, "No quorum.")], world.now)
    world.session("stale")
    world.seconds(8, s1="looking")
    assert loss_start_times(world) == {started}
