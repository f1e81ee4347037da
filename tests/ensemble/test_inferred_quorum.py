"""Tests for how Zooscope infers the state of the quorum when it cannot poll some of the servers.

When the leader does not respond, a "commit test" checks whether the followers can still commit a transaction. Until
Zooscope has read the ensemble's configuration, it uses each server's address as a "provisional ID".
"""

from __future__ import annotations

import pytest

from tests.ensemble.external_cluster import PORTS, UP, ExternalCluster
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import Member, Probe, SessionStatus
from zkbridge.protocol.charts import Charts
from zkbridge.protocol.topics import parse_topic


def test_servers_without_an_address_are_unknown_and_raise_no_alert() -> None:
    cluster = ExternalCluster()
    cluster.members = {server_id: Member(server_id, "127.0.0.1", 0, address_certainty="nowhere") for server_id in PORTS}
    cluster.poll_for(20)
    assert {server.role for server in cluster.ensemble.servers.values()} == {"unknown"}
    assert {server.address for server in cluster.ensemble.servers.values()} == {""}
    assert cluster.alert_messages == [] and cluster.value("status").state == "live"
    assert cluster.ensemble.quorum.has_quorum
    assert cluster.ensemble.quorum.message == "needs 2 of 3, confirmed by Zooscope's session"
    assert "no quorum" not in cluster.displayed_text() and "lost its quorum" not in cluster.displayed_text()


def test_unreachable_guessed_address_is_unknown_rather_than_down() -> None:
    cluster = ExternalCluster()
    cluster.members["3"] = Member("3", "zoo3", 2181, address_certainty="guess")
    cluster.poll_for(20, s1="follower", s2="leader")
    third = cluster.ensemble.servers["3"]
    assert (third.role, third.address, third.guessed) == ("unknown", "zoo3:2181", True)
    assert third.reason == "Zooscope has never reached it at this address: connection refused"
    assert cluster.alert_messages == []
    cluster.poll_for(1, **UP)
    assert cluster.ensemble.servers["3"].role == "following"


def test_writable_session_proves_a_quorum_even_if_all_probes_fail() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(2, **UP)
    cluster.poll_for(20)
    assert {server.role for server in cluster.ensemble.servers.values()} == {"down"}
    assert cluster.ensemble.quorum.has_quorum and cluster.value("status").state == "live"
    assert "no quorum" not in cluster.displayed_text() and "lost its quorum" not in cluster.displayed_text()
    assert not any("quorum" in message for message in cluster.alert_messages)
    cluster.set_session_state("stale")
    cluster.poll_for(10)
    assert cluster.value("status").state == "no-quorum"
    assert any("no quorum" in message for message in cluster.alert_messages)


def test_unreachable_servers_are_counted_when_there_is_no_session() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(2, **UP)
    cluster.set_session_state("stale")
    cluster.members |= {server_id: Member(server_id, "127.0.0.1", 0, address_certainty="nowhere") for server_id in "12"}
    cluster.poll_for(10, s3="looking")
    assert cluster.ensemble.quorum.message == "needs 2 of 3, has 1 confirmed and 2 servers unreachable"
    assert cluster.value("status").state == "stale"
    assert not any("quorum" in message for message in cluster.alert_messages)


def poll_with_provisional_ids(cluster: ExternalCluster) -> None:
    final_members = cluster.members
    cluster.members = {
        server_id: Member(f"127.0.0.1:{port}", "127.0.0.1", port, has_final_id=False)
        for server_id, port in PORTS.items()
    }
    cluster.poll_for(1, **UP)
    cluster.members = final_members


def test_replacing_provisional_ids_is_not_reported_as_an_election() -> None:
    cluster = ExternalCluster()
    poll_with_provisional_ids(cluster)
    assert "is led by server 127.0.0.1:23182" in cluster.summary[0]
    cluster.poll_for(3, **UP)
    assert len(cluster.summary) == 1 and "is led by server 2" in cluster.summary[0]
    terms = cluster.value("servers").terms
    assert [(term.leader, term.epoch) for term in terms.values()] == [("2", 10)]
    cluster.poll_for(3, 11, s1="leader", s2="follower", s3="follower")
    assert cluster.headline.startswith("Server 1 became the ensemble leader, in epoch 11 (1).")


def test_replacing_provisional_addresses_is_not_reported_as_an_election() -> None:
    cluster = ExternalCluster()
    poll_with_provisional_ids(cluster)
    cluster.members = {server_id: Member(server_id, f"zoo{server_id}", 2181) for server_id in PORTS}
    cluster.poll_for(3, **UP)
    assert len(cluster.summary) == 1
    assert [term.leader for term in cluster.value("servers").terms.values()] == ["2"]


def test_charts_have_no_series_for_provisional_ids() -> None:
    cluster = ExternalCluster()
    poll_with_provisional_ids(cluster)
    cluster.poll_for(3, **UP)
    charts = cluster.topics.value(parse_topic("charts?span=10m"), cluster.now)
    assert isinstance(charts, Charts)
    assert {line.server for line in charts.lines} == {"", "1", "2", "3"}


def stop_leader(cluster: ExternalCluster) -> None:
    """Make the leader stop responding while the other servers still report that they are followers."""
    cluster.poll_for(3, **UP)
    cluster.poll_for(1, s1="follower", s3="follower")


def test_stopped_leader_is_reported_as_lost_if_the_commit_test_fails() -> None:
    cluster = ExternalCluster()
    stop_leader(cluster)
    stopped_at = cluster.now
    assert [server.id for server in cluster.features.ensemble.state.followers_of_unresponsive_leader()] == ["1", "3"]
    assert cluster.headline == "Server 2 stopped responding: connection refused (1)."
    assert cluster.value("status").state == "live"
    cluster.inputs.commit_test.send(False, cluster.now)
    status = cluster.value("status")
    assert (status.state, status.since) == ("no-quorum", stopped_at)
    assert status.problem.message == "Enough servers are up, but there is no leader. Writes fail until one is elected."
    assert cluster.headline.endswith("Writes are blocked until the ensemble elects a new leader.")
    for _ in range(7):
        cluster.poll_for(1, s1="follower", s3="follower")
        cluster.inputs.commit_test.send(False, cluster.now)
    assert cluster.alert_messages[0] == (
        "The ensemble has no leader: enough servers are up, but writes fail until one is elected."
    )
    assert cluster.headline.endswith("There is no quorum (2): 2 of 3 servers respond, but there is no leader.")
    cluster.set_session_state("stale")
    cluster.poll_for(1, s1="looking", s3="looking")
    assert cluster.value("status").state == "no-quorum"
    cluster.poll_for(1, 11, s1="leader", s3="follower")
    cluster.set_session_state("live")
    cluster.poll_for(1, 11, s1="leader", s3="follower")
    assert cluster.value("status").state == "live"
    summary = " ".join(cluster.summary)
    assert "server 1 became the ensemble leader" in summary
    assert "the quorum was restored after 9.0 s" in summary


def test_unreachable_leader_is_still_reported_as_leader_if_commit_tests_pass() -> None:
    cluster = ExternalCluster()
    stop_leader(cluster)
    cluster.inputs.commit_test.send(True, cluster.now)
    for _ in range(10):
        cluster.poll_for(1, s1="follower", s3="follower")
        cluster.inputs.commit_test.send(True, cluster.now)
    assert cluster.value("status").state == "live" and cluster.ensemble.quorum.has_quorum
    second = cluster.ensemble.servers["2"]
    assert cluster.ensemble.leader == "2" and second.role == "leading" and cluster.ensemble.epoch == 10
    assert second.reason == "the other servers follow it, but it does not respond to Zooscope: connection refused"
    assert cluster.alert_messages == [] and [term.leader for term in cluster.value("servers").terms.values()] == ["2"]
    cluster.inputs.commit_test.send(False, cluster.now)
    assert cluster.ensemble.leader == "" and cluster.ensemble.servers["2"].role == "down"
    cluster.poll_for(3, 11, s1="leader", s3="follower")
    assert cluster.ensemble.leader == "1"


def test_quorum_loss_names_all_unresponsive_servers() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(3, **UP)
    cluster.set_session_state("stale")
    cluster.poll_for(2, s1="looking")
    assert cluster.headline == (
        "Server 2 stopped responding: connection refused (1) and server 3 stopped responding: connection refused (2). "
        "There is no quorum (3): 1 of 3 servers responds, and 2 are needed."
    )


@pytest.mark.parametrize("up", [("s1",), ("s1", "s2", "s3")])
def test_serving_observer_proves_that_a_leader_exists(up: tuple[str, ...]) -> None:
    """The connect string lists only observers. Without the configuration, Zooscope assumes that they are voters."""
    cluster = ExternalCluster()
    cluster.members = {
        server_id: Member(server_id, "127.0.0.1", port, has_final_id=False) for server_id, port in PORTS.items()
    }
    cluster.set_session_state("stale")
    cluster.poll_for(20, **dict.fromkeys(up, "observer"))
    assert cluster.ensemble.quorum.has_quorum
    assert cluster.ensemble.quorum.message == "follows a leader that Zooscope does not know"
    assert cluster.value("status").state == "stale" and "no quorum" not in cluster.displayed_text()


def test_writable_session_proves_that_a_leader_exists_even_if_servers_report_none() -> None:
    cluster = ExternalCluster()
    cluster.poll_for(20, s1="looking", s2="looking")
    assert cluster.ensemble.quorum.has_quorum
    assert cluster.ensemble.quorum.message == "needs 2 of 3, confirmed by Zooscope's session"
    assert cluster.value("status").state == "live"
    assert not any("quorum" in message for message in cluster.alert_messages)
    assert "no quorum" not in cluster.displayed_text() and "none leads" not in cluster.displayed_text()
    assert "there is no leader" not in cluster.displayed_text()
    cluster.set_session_state("stale")
    cluster.poll_for(10, s1="looking", s2="looking")
    assert cluster.value("status").state == "no-quorum"


@pytest.mark.parametrize("modes", [{"s2": "leader"}, {"s1": "follower"}, {"s1": "looking"}, {}])
def test_probe_timeouts_alone_are_not_a_quorum_loss(modes: dict[str, str]) -> None:
    cluster = ExternalCluster()
    cluster.poll_for(3, **UP)
    cluster.times_out = True
    cluster.set_session_state("stale")
    cluster.poll_for(4, **modes)
    assert not cluster.ensemble.quorum.has_quorum and cluster.ensemble.quorum.uncertain
    assert f"confirmed and {3 - len(modes)} servers unreachable" in cluster.ensemble.quorum.message
    assert cluster.value("status").state == "stale"
    cluster.set_session_state("live")
    cluster.poll_for(1, **UP)
    assert "stopped responding: no response within 1 s" in cluster.headline
    assert "no quorum" not in cluster.displayed_text()
    assert "lost its quorum" not in cluster.displayed_text()
    assert "is back" not in cluster.headline


def test_timeouts_become_a_quorum_loss_if_the_remaining_server_finds_no_leader() -> None:
    """The hosts are down, so connections time out instead of being refused."""
    cluster = ExternalCluster()
    cluster.poll_for(3, **UP)
    cluster.times_out = True
    cluster.set_session_state("stale")
    cluster.poll_for(7, s1="looking")
    assert cluster.value("status").state == "no-quorum" and "There is no quorum" in cluster.headline
    cluster.poll_for(1, 11, s1="follower", s2="leader")
    assert "the quorum was restored after" in cluster.headline


def test_quorum_loss_is_retracted_if_the_same_leader_reappears() -> None:
    """Zooscope and one server were partitioned from the rest of the ensemble."""
    cluster = ExternalCluster()
    cluster.poll_for(3, **UP)
    cluster.times_out = True
    cluster.set_session_state("stale")
    cluster.poll_for(7, s1="looking")
    assert "There is no quorum" in cluster.headline
    cluster.set_session_state("live")
    cluster.poll_for(1, **UP)
    assert "no quorum was seen" in cluster.headline and "the same leader was seen again after" in cluster.headline
    assert "lost its quorum" not in cluster.displayed_text() and "is back" not in cluster.headline


def test_slow_leader_is_lost_only_after_commit_tests_keep_failing() -> None:
    cluster = ExternalCluster()
    cluster.times_out = True
    stop_leader(cluster)
    cluster.inputs.commit_test.send(False, cluster.now)
    assert cluster.value("status").state == "live" and "no quorum" not in cluster.displayed_text()
    for _ in range(6):
        cluster.poll_for(1, s1="follower", s3="follower")
        cluster.inputs.commit_test.send(False, cluster.now)
    assert cluster.value("status").state == "no-quorum"


def test_paused_lab_servers_count_as_certainly_down() -> None:
    cluster = SimulatedCluster().start_nodes(1)
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    for server in "12":
        cluster.report(f"server-{server}", "spawned", pid=int(server))
        cluster.report(f"server-{server}", "requested", action="server.pause", actor="ada")
    timed_out = [Probe(Member(server_id, "127.0.0.1", 2181), cluster.now, timed_out=True) for server_id in "12"]
    cluster.inputs.probes.send(
        (*timed_out, Probe(Member("3", "127.0.0.1", 2183), cluster.now, "follower")), cluster.now
    )
    assert cluster.ensemble.quorum.message == "needs 2 of 3, has 1" and not cluster.ensemble.quorum.uncertain
