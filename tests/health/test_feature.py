"""Test `HealthFeature`: the topics that it publishes, which findings it hides, and how findings are silenced."""

from __future__ import annotations

from pathlib import Path

import pytest
from zkbridge.protocol.health import FindingTrend, Measurement, Silence, SilenceFinding, UnsilenceFinding

from tests.health.fake_monitor import OPEN_ACL, SIZE, FakeMonitor, make_finding, make_session_finding
from tests.support.simulated_cluster import SimulatedCluster
from zkbridge.health.check import CheckResult
from zkbridge.health.report import INTERNAL_ERROR_REASON, MAX_TREND_SAMPLES, TREND_INTERVAL_MS, FindingHistory
from zkbridge.launcher.serve import StatusFilter
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.observations import SessionStatus
from zkbridge.model.znode import Znode
from zkbridge.protocol.base import CommandError, Sources
from zkbridge.protocol.topics import format_topic, parse_topic
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.database import Database
from zkbridge.storage.records import RecordStore

FINDING = make_finding()


@pytest.fixture
def cluster() -> SimulatedCluster:
    return SimulatedCluster(lab=False)


def silence(cluster: SimulatedCluster, duration_seconds: int = 60) -> Silence:
    return cluster.features.health.silence(SilenceFinding(FINDING.id, "Planned", duration_seconds, "ada"), cluster.now)


def test_check_is_not_listed_as_passed_if_it_has_findings_or_was_skipped(cluster: SimulatedCluster) -> None:
    monitor = FakeMonitor(cluster.features, FINDING)
    health = cluster.advance(1_000).value("health")
    assert list(health.findings) == [FINDING.id]
    assert [entry.check for entry in health.passed] == ["owner"]
    monitor.results = [CheckResult(SIZE, skip_reason="Allow `mntr`.")]
    health = cluster.advance(1_000).value("health")
    assert (health.findings, health.passed, health.skipped[0].reason) == ({}, [], "Allow `mntr`.")


def test_report_is_current_only_after_an_evaluation_of_the_live_tree() -> None:
    cluster = SimulatedCluster(lab=False, live=False).advance(1_000)
    cluster.inputs.session.send(SessionStatus("live", cluster.now, 1), cluster.now)
    assert not cluster.value("health").current
    assert cluster.advance(1_000).value("health").current


def test_start_time_is_retained_until_the_finding_resolves(cluster: SimulatedCluster) -> None:
    monitor = FakeMonitor(cluster.features, make_finding(severity="warning"))
    since = cluster.advance(1_000).value("health").findings[FINDING.id].since
    monitor.report(FINDING)
    assert cluster.advance(1_000).value("health").findings[FINDING.id].since == since
    monitor.report()
    cluster.advance(1_000)
    monitor.report(FINDING)
    assert cluster.advance(1_000).value("health").findings[FINDING.id].since > since


def test_unchanged_results_do_not_invalidate_the_topics(cluster: SimulatedCluster) -> None:
    FakeMonitor(cluster.features, FINDING, OPEN_ACL.build_finding("warning", "/app", "It is open."))
    cluster.advance(1_000)
    topics = [parse_topic(key) for key in ("health", "security", "finding?id=x")]
    # A topic's revision is a counter that increases whenever the topic's value may have changed.
    revisions = list(map(cluster.topics.revision, topics))
    cluster.advance(5_000)
    assert list(map(cluster.topics.revision, topics)) == revisions


def test_trend_covers_the_last_hour_and_is_discarded_when_the_finding_resolves() -> None:
    history = FindingHistory()
    for now_ms in range(0, 7_200_001, TREND_INTERVAL_MS // 2):
        history.update([CheckResult(SIZE, [make_finding(value=now_ms)])], now_ms)
    trend = history.get_trend(FINDING.id)
    assert (trend.times[0], trend.values[-1], len(trend.times)) == (3_600_000, 7_200_000, MAX_TREND_SAMPLES)
    history.update([CheckResult(SIZE)], 7_201_000)
    assert history.get_trend(FINDING.id) == FindingTrend()


def test_failing_monitor_is_skipped_and_keeps_its_findings(
    cluster: SimulatedCluster, caplog: pytest.LogCaptureFixture
) -> None:
    monitor = FakeMonitor(cluster.features)
    monitor.results = None
    assert [entry.check for entry in cluster.advance(1_000).value("health").skipped] == ["internal-error"]
    monitor.report(FINDING)
    assert not cluster.advance(1_000).value("health").skipped
    monitor.results = None
    health = cluster.advance(2_000).value("health")
    assert list(health.findings) == [FINDING.id] and not health.passed
    assert {entry.check: entry.reason for entry in health.skipped} == dict.fromkeys(
        ("size", "owner"), INTERNAL_ERROR_REASON
    )
    assert caplog.text.count("The health checks of FakeMonitor failed") == 1


def test_security_finding_is_at_most_a_warning_and_appears_only_in_the_security_topic(
    cluster: SimulatedCluster,
) -> None:
    finding = OPEN_ACL.build_finding("critical", "/app", "It is open.", measurement=Measurement(7, "count"))
    FakeMonitor(cluster.features, finding)
    cluster.advance(10_000)
    assert cluster.value("security").findings[finding.id].severity == "warning"
    assert cluster.value(format_topic("finding", id=finding.id)) == FindingTrend()
    assert not any(OPEN_ACL.id in repr(cluster.value(topic)) for topic in ("health", "alerts", "summary"))


def test_finding_and_alert_about_unreadable_znode_stay_hidden_after_its_deletion(cluster: SimulatedCluster) -> None:
    cluster.put("/app/secret")
    FakeMonitor(cluster.features, make_finding("/app/secret"), make_session_finding("/app/secret"))
    assert len(cluster.advance(5_000).value("alerts").firing) == 2

    def is_revealed() -> bool:
        return any("secret" in repr(cluster.value(topic)) for topic in ("health", "alerts"))

    cluster.tree.apply({"/app/secret": None})
    cluster.tree.apply({"/app": Znode(is_unreadable=True)})
    cluster.inputs.revocation.send(Revocation(["/app"], ["/app/secret"]), cluster.now)
    assert not is_revealed() and not cluster.value("health").passed
    assert all(mark.sources == Sources() for mark in cluster.features.history.markers.collect(cluster.now))
    cluster.tree.apply({"/app": None})
    cluster.advance(5_000)
    assert not is_revealed()
    cluster.tree.apply({"/app": Znode(), "/app/secret": Znode()})
    assert len(cluster.advance(1_000).value("health").findings) == 2


def test_critical_finding_appears_in_the_terminal_status_but_not_in_the_headline(cluster: SimulatedCluster) -> None:
    terminal = StatusFilter()
    monitor = FakeMonitor(cluster.features, make_finding(severity="warning"))
    healthy_line = terminal.update(cluster.advance(1_000).value("status"), 0)
    monitor.report(FINDING)
    line = terminal.update(cluster.advance(1_000).value("status"), 1)
    assert line == f"{healthy_line}, 1 critical finding (see the Health page)"
    assert "critical" not in cluster.headline
    silence(cluster)
    assert terminal.update(cluster.value("status"), 2) == healthy_line


def test_silence_requires_an_existing_finding_and_lasts_until_expiry_or_removal(cluster: SimulatedCluster) -> None:
    with pytest.raises(CommandError, match="does not exist"):
        silence(cluster)
    FakeMonitor(cluster.features, FINDING)
    cluster.advance(1_000)
    silence(cluster, duration_seconds=2)
    assert cluster.value("health").findings[FINDING.id].silence == Silence("Planned", "ada", cluster.now + 2_000)
    assert cluster.advance(2_000).value("health").critical_findings
    silence(cluster)
    cluster.features.health.unsilence(UnsilenceFinding(FINDING.id), cluster.now)
    assert cluster.value("health").critical_findings


def test_silence_stops_applying_when_a_warning_becomes_critical(cluster: SimulatedCluster) -> None:
    monitor = FakeMonitor(cluster.features, make_finding(severity="warning"))
    silence(cluster.advance(1_000))
    assert cluster.value("health").findings[FINDING.id].silence
    monitor.report(FINDING)
    assert cluster.advance(5_000).value("health").critical_findings and cluster.value("alerts").firing
    silence(cluster)
    monitor.report(make_finding(severity="warning"))
    assert cluster.advance(1_000).value("health").findings[FINDING.id].silence


async def test_silence_survives_a_restart(tmp_path: Path) -> None:
    async def start() -> tuple[SimulatedCluster, RecordStore, Database]:
        cluster = SimulatedCluster(lab=False)
        FakeMonitor(cluster.features, FINDING)
        database = Database(HistoryConfig(str(tmp_path), 1 << 30), cluster.features.context.hidden)
        records = RecordStore(database, lambda: cluster.now)
        cluster.features.health.persist(records)
        await records.synchronize()
        return cluster.advance(1_000), records, database

    first, records, database = await start()
    await records.synchronize()
    saved = silence(first)
    await records.synchronize()
    database.close().result()
    second, _, database = await start()
    database.close().result()
    assert second.value("health").findings[FINDING.id].silence == saved
