"""Test the alert rules against a simulated cluster.

The "clear period" (``clear_for``) is how long a condition must stay false before its alert is resolved.
"""

from __future__ import annotations

import msgspec

from tests.alerts.monitored_cluster import MonitoredCluster
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.model.observations import MetricSummary, ServerMetricsReport, SessionStatus
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alerts
from zkbridge.protocol.base import ErrorInfo
from zkbridge.protocol.topics import parse_topic


def test_no_quorum_alert_records_its_start_and_end() -> None:
    cluster = MonitoredCluster({"quorum": Rule("no-quorum", "critical", for_seconds=3, clear_for=2)}).start_nodes(0)
    cluster.probe(s1="", s3="")
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    started_at = cluster.now
    cluster.advance(2_000)
    assert cluster.messages == [] and cluster.alerts.rules["quorum"].state == "pending"
    cluster.advance(3_000)
    assert cluster.messages == ["The ensemble has no quorum: it needs 2 of 3, has 1."]
    (alert,) = cluster.alerts.firing.values()
    assert alert.severity == "critical" and alert.since == started_at and 3_000 <= alert.fired_at - started_at <= 4_000
    cluster.probe(s1="follower", s3="follower")
    cluster.advance(5_000)
    assert cluster.messages == [] and cluster.alerts.resolved["1"].message.startswith("The ensemble has no quorum")
    fired, resolved = cluster.events()
    assert (fired.state, resolved.state) == ("firing", "resolved")
    assert resolved.message == "The ensemble has a quorum and a leader again, after 6.0 s."
    assert cluster.alerts.resolved["1"].ended_at - alert.since == 6_000, "the duration must exclude the clear period"
    assert cluster.events() == []


def test_each_down_server_has_its_own_alert() -> None:
    cluster = MonitoredCluster({"down": Rule("server-down", for_seconds=2, clear_for=2)}).start_nodes(0)
    cluster.probe(s1="")
    cluster.advance(4_000)
    cluster.probe(s3="")
    cluster.advance(4_000)
    assert cluster.messages == ["Server 1 is down: connection refused.", "Server 3 is down: connection refused."]
    cluster.probe(s1="follower")
    cluster.advance(4_000)
    assert cluster.messages == ["Server 3 is down: connection refused."]


def test_alert_shows_as_recovering_during_the_clear_period() -> None:
    cluster = MonitoredCluster({"down": Rule("server-down", for_seconds=2, clear_for=20)}).start_nodes(0)
    cluster.probe(s1="")
    cluster.advance(4_000)
    cluster.probe(s1="follower")
    cluster.advance(2_000)
    (alert,) = cluster.alerts.firing.values()
    assert alert.recovering and alert.message.startswith("Server 1 is up again, after ")
    cluster.advance(20_000)
    assert cluster.messages == []
    assert [past.message for past in cluster.alerts.resolved.values()] == ["Server 1 is down: connection refused."]


def test_alert_resolves_when_its_server_leaves_the_ensemble() -> None:
    cluster = MonitoredCluster({"down": Rule("server-down", for_seconds=2, clear_for=2)}).start_nodes(0)
    cluster.probe(s1="")
    cluster.advance(4_000)
    assert len(cluster.messages) == 1
    del cluster.modes["1"]
    cluster.probe()
    cluster.advance(4_000)
    assert cluster.messages == []


def test_lag_alert_resolves_only_below_the_clear_threshold() -> None:
    cluster = MonitoredCluster({"lag": Rule("lag", for_seconds=2, clear_for=2, above=100, clear=10)})
    cluster.run_seconds(5, zxid={"1": 850})
    assert cluster.messages == ["Server 1 is 150 transactions behind the leader, more than 100."]
    cluster.run_seconds(10, zxid={"1": 950})
    assert len(cluster.messages) == 1, "the alert must keep firing while the lag is above the clear threshold"
    cluster.run_seconds(4, zxid={"1": 995})
    assert cluster.messages == []


def test_latency_is_unknown_without_metrics() -> None:
    cluster = MonitoredCluster({"slow": Rule("latency", for_seconds=0, clear_for=0, above=50)})
    cluster.run_seconds(2)
    assert cluster.alerts.rules["slow"].state == "unknown" and cluster.messages == []
    cluster.run_seconds(2, latency=80.5)
    assert cluster.messages == [], "the lifetime average must not be used before the server metrics have arrived"
    for server_id in ("1", "2", "3"):
        cluster.inputs.server_metrics.send(ServerMetricsReport(server_id, cluster.now), cluster.now)
    cluster.run_seconds(2, latency=80.5)
    assert (
        "Server 1 has a latency of 80.5 ms on average since its role last changed, more than 50 ms." in cluster.messages
    )
    cluster.run_seconds(3)
    assert len(cluster.messages) == 3 and all(alert.unknown for alert in cluster.alerts.firing.values())
    cluster.run_seconds(2, latency=3.0)
    assert cluster.messages == []


def test_recent_latency_is_preferred_to_the_lifetime_average() -> None:
    cluster = MonitoredCluster({"slow": Rule("latency", for_seconds=0, clear_for=0, above=50)})
    count = 1_000_000
    total = 400_000.0

    def serve_requests(requests: int, latency_ms: float, outstanding: int = 0) -> None:
        """Run for five seconds, then report server 1's request metrics."""
        nonlocal count, total
        count = count + requests
        total = total + requests * latency_ms
        cluster.run_seconds(5, latency=0.4, outstanding=outstanding)
        cluster.inputs.server_metrics.send(
            ServerMetricsReport("1", cluster.now, "mntr", requests=MetricSummary(count, total)), cluster.now
        )
        cluster.run_seconds(1, latency=0.4, outstanding=outstanding)

    serve_requests(100, 0.4)
    serve_requests(20, 500)
    assert cluster.messages == ["Server 1 has a latency of 500 ms on average, more than 50 ms."]
    assert cluster.ensemble.servers["1"].recent_latency == 500 and cluster.ensemble.servers["1"].requests == 20
    serve_requests(0, 0, outstanding=3)
    assert len(cluster.messages) == 1, "outstanding requests must keep the alert firing"
    serve_requests(0, 0)
    assert cluster.messages == [], "an idle server must not be reported as slow"
    assert cluster.events()[-1].message.startswith("Server 1 is no longer slow")
    serve_requests(50, 500)
    serve_requests(50, 1)
    assert cluster.messages == []
    serve_requests(50, 500)
    count = 0
    total = 0.0
    serve_requests(10, 2)
    assert cluster.messages == [] and cluster.ensemble.servers["1"].recent_latency == 2, (
        "the latency must be correct after the server's counters are reset"
    )
    cluster.run_seconds(15, latency=0.4)
    assert (cluster.ensemble.servers["1"].recent_latency, cluster.ensemble.servers["1"].requests) == (None, None), (
        "stale metrics must be discarded"
    )


def test_members_rule_fires_below_the_minimum() -> None:
    cluster = MonitoredCluster({"workers": Rule("members", for_seconds=0, clear_for=0, path="/workers", below=2)})
    cluster.advance(1_000)
    assert cluster.messages == ["/workers has 0 members, fewer than 2."]
    cluster.put("/workers/a", owner=1)
    cluster.put("/workers/b", owner=2)
    cluster.advance(6_000)
    assert cluster.messages == []
    cluster.delete("/workers/b")
    cluster.advance(1_500)
    assert cluster.messages == ["/workers has 1 member, fewer than 2."]
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    cluster.advance(2_000)
    (alert,) = cluster.alerts.firing.values()
    assert alert.unknown and cluster.alerts.rules["workers"].state == "firing"


def test_stale_rule_fires_while_the_bridge_is_disconnected() -> None:
    cluster = MonitoredCluster({"stale": Rule("stale", for_seconds=2, clear_for=0)})
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    cluster.advance(4_000)
    assert cluster.messages == ["Zooscope has lost its connection to the ensemble, so its data is stale."]
    cluster.inputs.session.send(SessionStatus("live", cluster.now, 2), cluster.now)
    cluster.advance(1_500)
    assert cluster.messages == []
    unconnected = MonitoredCluster({"stale": Rule("stale", for_seconds=2, clear_for=0)}, live=False)
    unconnected.advance(5_000)
    assert unconnected.messages == [] and unconnected.alerts.rules["stale"].state == "unknown"
    unconnected.inputs.session.send(
        SessionStatus("connecting", unconnected.now, problem=ErrorInfo("x", "No such host.")), unconnected.now
    )
    unconnected.advance(4_000)
    assert unconnected.messages == ["Zooscope has not connected to the ensemble yet."]


def test_no_rules_means_no_alerts() -> None:
    cluster = MonitoredCluster({}).start_nodes(0)
    cluster.probe(s1="", s2="", s3="")
    cluster.advance(60_000)
    assert cluster.alerts == Alerts()


def test_idle_cluster_does_not_update_the_alerts_topic() -> None:
    cluster = SimulatedCluster().start_nodes(2)
    cluster.advance(10_000)
    assert set(cluster.value("alerts").rules) == {
        "no-quorum",
        "server-down",
        "lag",
        "stale",
        "application",
        "outside-quorum",
        "separate-installations",
        "health",
    }
    before = cluster.topics.revision(parse_topic("alerts"))
    cluster.advance(20_000)
    assert cluster.topics.revision(parse_topic("alerts")) == before


def test_restored_alert_fires_until_an_evaluation_resolves_it() -> None:
    rules = {"down": Rule("server-down", for_seconds=2, clear_for=2)}
    before = MonitoredCluster(rules).start_nodes(0)
    before.probe(s1="")
    before.advance(4_000)
    firing = before.features.alerts.monitor.alerts.list_firing()
    orphaned = msgspec.structs.replace(firing[0], rule="removed")
    after = MonitoredCluster(rules, live=False)
    after.features.alerts.monitor.restore([*firing, orphaned], after.now)
    assert after.messages == ["Server 1 is down: connection refused."]
    after.advance(5_000)
    (alert,) = after.alerts.firing.values()
    assert alert.unknown and alert.since == firing[0].since
    assert [(event.state, event.rule) for event in after.events()] == [("resolved", "removed")]
    after.probe()
    after.advance(5_000)
    (resolved,) = after.events()
    assert after.messages == [] and resolved.state == "resolved"
    assert resolved.message.startswith("Server 1 is up again, after ")
