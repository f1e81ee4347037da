"""Test how each server's state is inferred from probes and leader reports, and which alerts fire as a result."""

from __future__ import annotations

from tests.ensemble.external_cluster import UP, ExternalCluster
from zkbridge.model.observations import Member, Probe, ServerMetricsReport
from zkbridge.protocol.alerts import Alert


def roles(cluster: ExternalCluster) -> list[str]:
    return [server.role for server in cluster.ensemble.servers.values()]


def run_with_leader_report(cluster: ExternalCluster, seconds: int, synced_followers: int, **modes: str) -> None:
    for _ in range(seconds):
        cluster.poll_for(1, **modes)
        cluster.inputs.server_metrics.send(
            ServerMetricsReport("2", cluster.now, "mntr", followers=synced_followers), cluster.now
        )


def test_server_that_was_never_reached_is_unknown_and_raises_no_alert() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(40, s1="follower", s2="leader")
    assert roles(cluster) == ["following", "leading", "unknown"]
    assert cluster.ensemble.servers["3"].contact == "never"
    summary = cluster.value("servers").quorum
    assert (summary.status, summary.verdict) == ("Quorum holds", "state of 1 of 3 voters unknown")
    assert cluster.alert_messages == []
    assert "can lose none" not in cluster.displayed_text()


def test_losing_contact_with_the_only_reachable_server_does_not_mark_it_down() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(3, s1="follower")
    cluster.set_session_state("stale")
    cluster.poll_for(40)
    assert roles(cluster) == ["unknown"] * 3
    assert list(cluster.value("alerts").firing) == ["stale:"]


def test_alert_fires_when_a_voter_stays_outside_the_quorum_for_30_seconds() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(29, **UP | {"s3": "looking"})
    assert cluster.alert_messages == []
    cluster.poll_for(3, **UP | {"s3": "looking"})
    assert cluster.alert_messages == ["Server 3 is running but has not joined the quorum. Check its log."]
    cluster.poll_for(7, **UP)
    assert cluster.alert_messages == []


def test_persistent_connection_resets_raise_an_alert_without_marking_the_server_down() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(2, **UP)
    for second in range(32):
        assert second > 29 or cluster.alert_messages == []
        cluster.now += 1_000
        others = [
            Probe(cluster.members["1"], cluster.now, "follower"),
            Probe(cluster.members["2"], cluster.now, "leader"),
        ]
        limited = Probe(cluster.members["3"], cluster.now, reason="it resets connections", at_connection_limit=True)
        cluster.inputs.probes.send((*others, limited), cluster.now)
        cluster.inputs.tick.send(cluster.now)
    assert roles(cluster)[2] == "unknown"
    assert cluster.alert_messages == [
        "Server 3 stopped responding and may be outside the quorum: it resets connections."
    ]


def test_leader_report_decides_the_state_of_unreachable_voters() -> None:
    cluster = ExternalCluster()
    run_with_leader_report(cluster, 3, 2, s2="leader")
    assert roles(cluster) == ["following", "leading", "following"]
    run_with_leader_report(cluster, 35, 1, s2="leader")
    assert roles(cluster) == ["unknown", "leading", "unknown"]
    assert cluster.alert_messages == [
        "1 of servers 1 and 3 is outside the quorum. Zooscope cannot determine which. Check their logs."
    ]
    run_with_leader_report(cluster, 3, 1, s1="follower", s2="leader")
    assert roles(cluster) == ["following", "leading", "down"]


def test_outdated_leader_report_does_not_hide_a_failure() -> None:
    cluster = ExternalCluster()
    run_with_leader_report(cluster, 3, 2, **UP)
    cluster.poll_for(2, s1="follower", s2="leader")
    assert roles(cluster)[2] == "down"


def test_leader_that_serves_no_clients_is_recognized_across_a_failover() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(40, **UP | {"s2": "looking"})
    assert roles(cluster) == ["following", "leading", "following"]
    assert (cluster.ensemble.epoch, cluster.alert_messages) == (10, [])
    cluster.poll_for(1, s1="looking", s3="looking")
    cluster.poll_for(2, s1="follower", s3="looking")
    assert roles(cluster) == ["following", "down", "leading"]
    assert cluster.ensemble.epoch is None
    cluster.poll_for(2, 11, s1="follower", s3="looking")
    terms = [(term.leader, term.epoch) for term in cluster.value("servers").terms.values()]
    assert terms == [("2", 10), ("3", 11)]


def test_former_leader_is_not_mistaken_for_a_leader_that_serves_no_clients() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(2, **UP)
    cluster.poll_for(10, **UP | {"s2": "looking"})
    assert roles(cluster) == ["following", "looking", "following"]


def test_two_servers_that_serve_no_clients_cannot_both_lead() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(35, s1="follower", s2="looking", s3="looking")
    assert roles(cluster) == ["following", "unknown", "unknown"]
    assert cluster.alert_messages[0].startswith("1 of servers 2 and 3 is outside the quorum.")


def test_unreachable_leader_is_not_assumed_to_lead_a_later_epoch() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(2, s1="follower", s2="leader")
    cluster.poll_for(1, 11, s1="follower")
    cluster.inputs.commit_test.send(True, cluster.now)
    assert cluster.ensemble.leader == ""
    assert cluster.value("servers").leaderless_since is None


def test_standalone_servers_are_not_counted_as_a_quorum_before_the_configuration_is_read() -> None:
    cluster = ExternalCluster()
    cluster.members = {server: Member(f"h{server}:2181", f"h{server}", 2181, has_final_id=False) for server in "123"}
    cluster.poll_for(1, s1="standalone", s2="standalone", s3="standalone")
    assert cluster.ensemble.quorum.uncertain
    assert "can lose" not in cluster.displayed_text()


def test_separate_installations_raise_a_critical_alert_and_a_status_problem() -> None:
    cluster = ExternalCluster()
    cluster.inputs.foreign_addresses.send([("other", 2181)])
    cluster.poll_for(5, **UP)
    assert cluster.value("alerts").firing["separate-installations:"].severity == "critical"
    assert "other:2181" in cluster.value("status").problem.message


def test_role_start_time_is_exact_only_if_the_role_change_was_observed() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(2, **UP)
    cluster.poll_for(1, 11, s1="leader", s2="follower", s3="follower")
    assert [server.since_or_earlier for server in cluster.ensemble.servers.values()] == [False, False, True]


def loss_start_times(cluster: ExternalCluster) -> set[float]:
    alert = cluster.value("alerts").firing["no-quorum:"]
    return {cluster.value("status").since, cluster.value("servers").leaderless_since, alert.since}


def test_all_topics_agree_on_when_the_quorum_was_lost() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(3, **UP)
    cluster.poll_for(1, s1="follower", s3="follower")
    cluster.inputs.commit_test.send(False, cluster.now)
    started = cluster.now
    cluster.poll_for(2, s1="follower", s3="follower")
    cluster.set_session_state("stale")
    cluster.poll_for(8, s1="looking")
    assert loss_start_times(cluster) == {started}


def test_loss_of_quorum_keeps_its_start_time_across_a_restart() -> None:
    cluster = ExternalCluster(live=False)
    started = cluster.now - 60_000
    cluster.features.alerts.monitor.restore(
        [Alert("no-quorum", "critical", started, started + 3_000, "No quorum.")], cluster.now
    )
    cluster.set_session_state("stale")
    cluster.poll_for(8, s1="looking")
    assert loss_start_times(cluster) == {started}
