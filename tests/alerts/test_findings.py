"""Test the alerts that are raised for findings, which are the problems that health checks report."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from tests.alerts.monitored_cluster import MonitoredCluster
from tests.health.fake_monitor import OPEN_ACL, OWNER, SIZE, FakeMonitor, make_finding, make_session_finding
from zkbridge.alerts.deduplication import AlertSnapshot, Deduplicator, build_message, without_hidden
from zkbridge.health.check import CheckResult
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.protocol.alert_rules import DEFAULT_RULES, Rule
from zkbridge.protocol.health import SilenceFinding

FINDING = make_finding()
RULES = {"health": Rule("health", "critical", for_seconds=0, clear_for=0)}


@pytest.fixture
def cluster() -> MonitoredCluster:
    return MonitoredCluster(RULES, lab=False)


@pytest.fixture
def monitor(cluster: MonitoredCluster) -> FakeMonitor:
    """Report a finding, and wait until its alert fires."""
    monitor = FakeMonitor(cluster.features, FINDING)
    cluster.advance(1_000)
    assert [event.state for event in cluster.events()] == ["firing"]
    return monitor


def test_only_critical_findings_alert_by_default() -> None:
    cluster = MonitoredCluster(DEFAULT_RULES, lab=False)
    FakeMonitor(cluster.features, FINDING, make_finding("/other", "warning"))
    cluster.advance(5_000)
    (event,) = cluster.events()
    assert (event.rule, event.severity, event.subject, event.value) == ("health", "critical", "size:/app/big", 900)
    assert event.message == (
        "Size (znode /app/big): It is large. Measured: 900 bytes. Limit: 1,000 bytes. Writes fail. Split the data."
    )


def test_message_includes_the_suggested_configuration(cluster: MonitoredCluster) -> None:
    FakeMonitor(cluster.features, replace(FINDING, remedy="Set this:", snippet="-Dsize=2000"))
    cluster.advance(1_000)
    (event,) = cluster.events()
    assert event.message.endswith("Set this: -Dsize=2000")


def test_lost_quorum_raises_one_critical_alert() -> None:
    cluster = MonitoredCluster(DEFAULT_RULES)
    cluster.start_nodes(0)
    cluster.probe(s1="", s2="", s3="looking")
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    cluster.advance(15_000)
    assert [event.rule for event in cluster.events() if event.severity == "critical"] == ["no-quorum"]


def test_warning_rule_includes_critical_findings_but_no_security_findings() -> None:
    cluster = MonitoredCluster({"health": Rule("health", for_seconds=0)}, lab=False)
    open_acl = OPEN_ACL.build_finding("warning", "/app", "It is open.")
    FakeMonitor(cluster.features, FINDING, make_finding("/a", "warning"), make_finding("/b", "info"), open_acl)
    cluster.advance(1_000)
    assert {event.subject for event in cluster.events()} == {FINDING.id, "size:/a"}


@pytest.mark.parametrize(
    "result",
    [
        CheckResult(SIZE),
        CheckResult(SIZE, [make_finding(severity="warning")]),
        CheckResult(SIZE, skip_reason="Some paths are hidden.", is_partial=True),
    ],
)
def test_alert_resolves_if_check_no_longer_reports_a_critical_finding(
    cluster: MonitoredCluster, monitor: FakeMonitor, result: CheckResult
) -> None:
    monitor.results = [result]
    cluster.advance(1_000)
    assert [event.state for event in cluster.events()] == ["resolved"]


@pytest.mark.parametrize("cause", ["skipped", "outage", "bug"])
def test_alert_does_not_resolve_without_data(cluster: MonitoredCluster, monitor: FakeMonitor, cause: str) -> None:
    if cause == "skipped":
        monitor.results = [CheckResult(SIZE, skip_reason="The tree is loading."), CheckResult(OWNER)]
    elif cause == "outage":
        cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
        monitor.report()
    else:
        monitor.results = None
    cluster.advance(5_000)
    assert not cluster.events() and list(cluster.alerts.firing) == [f"health:{FINDING.id}"]


def test_alert_ends_silently_if_its_check_stays_skipped_while_connected(
    cluster: MonitoredCluster, monitor: FakeMonitor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("zkbridge.alerts.topic.MAX_INPUT_MISSING_MS", 5_000)
    monitor.results = [CheckResult(SIZE, skip_reason="Needs TLS."), CheckResult(OWNER)]
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    cluster.advance(10_000)
    cluster.inputs.session.send(SessionStatus("live", cluster.now, 1), cluster.now)
    cluster.advance(3_000)
    assert cluster.alerts.firing
    cluster.advance(3_000)
    (event,) = cluster.events()
    assert event.is_silenced and "may remain" in event.message
    assert not cluster.alerts.firing and not cluster.alerts.resolved


def test_silenced_alert_ends_without_notification_and_fires_again_after_the_silence(cluster: MonitoredCluster) -> None:
    deduplicator = Deduplicator()

    def advance_and_send(duration_ms: float) -> list[str]:
        cluster.advance(duration_ms)
        for event in cluster.events():
            deduplicator.observe(event)
        messages = deduplicator.build_messages("zoo")
        deduplicator.commit(deduplicator.run_id)
        return [message["state"] for message in messages]

    FakeMonitor(cluster.features, FINDING)
    assert advance_and_send(1_000) == ["firing"]
    cluster.features.health.silence(SilenceFinding(FINDING.id, "Planned", 5), cluster.now)
    assert advance_and_send(3_000) == []
    assert not cluster.alerts.firing and not cluster.alerts.resolved
    assert advance_and_send(3_000) == ["firing"]


@pytest.mark.usefixtures("monitor")
def test_restored_alert_is_dropped_if_its_znode_has_become_unlistable(cluster: MonitoredCluster) -> None:
    restarted = MonitoredCluster(RULES, lab=False)
    restarted.tree.apply({"/app": Znode(is_unreadable=True)})
    restarted.features.alerts.monitor.restore(cluster.features.alerts.monitor.alerts.list_firing(), restarted.now)
    restarted.advance(2_000)
    assert "/app/big" not in repr(restarted.alerts)
    assert "lost read access" in restarted.events()[0].message


def test_saved_alerts_that_name_a_newly_hidden_path_are_dropped(cluster: MonitoredCluster) -> None:
    FakeMonitor(cluster.features, FINDING, make_finding("/secret/a"), make_session_finding("/secret/b"))
    cluster.advance(1_000)
    messages = [build_message(event, "zoo", "id") for event in cluster.events()]
    snapshot = AlertSnapshot(cluster.features.alerts.monitor.alerts.list_firing(), messages)
    filtered = without_hidden(snapshot, PathFilter(["/secret"]))
    assert len(filtered.firing) == len(filtered.undelivered) == 1 and "secret" not in repr(filtered)
