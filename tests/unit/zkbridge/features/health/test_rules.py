"""Test the user-defined rules. tests/unit/zkbridge/features/sessions/test_churn.py covers the kind ``sessions``."""

from __future__ import annotations

import pytest

from tests.support.simulated_cluster import SimulatedCluster
from tests.unit.zkbridge.features.health.monitored_cluster import MonitoredCluster
from zkbridge.common.alert_rules import Rule
from zkbridge.common.check_ids import BUILT_IN_CHECKS
from zkbridge.model.observations import MetricSummary, ServerMetricsReport, SessionStatus
from zkbridge.model.znode import Znode


def test_configuration_knows_every_built_in_check() -> None:
    cluster = SimulatedCluster(lab=False)
    cluster.probe()
    ids = {result.check.id for result in cluster.advance(2_000).features.health.results}
    assert ids <= BUILT_IN_CHECKS, "Run: make schemas"


def test_lag_rule_applies_its_periods_and_its_clear_threshold() -> None:
    cluster = MonitoredCluster(Rule("lag", for_seconds=4, clear_for=4, above=100, clear=10))
    cluster.run_seconds(10, lag=50)
    cluster.run_seconds(2, lag=150)
    assert cluster.measured == {}
    cluster.run_seconds(5, lag=150)
    assert cluster.measured == {"1": 150}
    cluster.run_seconds(10, lag=50)
    cluster.run_seconds(2, lag=5)
    assert cluster.measured == {"1": 50}
    cluster.run_seconds(5, lag=5)
    assert cluster.measured == {}


def test_latency_rule_uses_the_lifetime_average_only_if_there_is_no_other() -> None:
    cluster = MonitoredCluster(Rule("latency", for_seconds=0, clear_for=0, above=50))
    cluster.run_seconds(2, latency=80.5)
    assert cluster.is_rule_skipped
    assert cluster.measured == {}
    cluster.inputs.server_metrics.send(ServerMetricsReport("1", cluster.now), cluster.now)
    cluster.run_seconds(2, latency=80.5)
    assert cluster.measured == {"1": 80.5}


def test_latency_rule_tells_an_idle_server_from_a_stuck_one() -> None:
    cluster = MonitoredCluster(Rule("latency", for_seconds=0, clear_for=0, above=50))

    def report_totals(count: int, total_ms: float, outstanding: int = 0) -> dict[str, float]:
        cluster.run_seconds(5, latency=0.4, outstanding=outstanding)
        report = ServerMetricsReport("1", cluster.now, "mntr", requests=MetricSummary(count, total_ms))
        cluster.inputs.server_metrics.send(report, cluster.now)
        cluster.run_seconds(1, latency=0.4, outstanding=outstanding)
        return cluster.measured

    assert report_totals(1_000, 400) == {}
    assert report_totals(1_020, 10_400) == {"1": 500}
    assert report_totals(1_020, 10_400, outstanding=3) == {"1": 500}
    assert report_totals(1_020, 10_400) == {}
    assert report_totals(10, 5_000) == {"1": 500}, "the server's counters were reset"


def test_members_rule_is_not_resolved_while_disconnected() -> None:
    cluster = MonitoredCluster(Rule("members", for_seconds=0, clear_for=0, path="/workers", below=2))
    cluster.put("/workers/a", owner=1)
    cluster.put("/workers/b", owner=2)
    cluster.advance(6_000)
    assert cluster.measured == {}
    cluster.delete("/workers/b")
    cluster.advance(1_500)
    assert cluster.measured == {"/workers": 1}
    cluster.inputs.session.send(SessionStatus("stale", cluster.now, 1), cluster.now)
    cluster.advance(2_000)
    assert [problem.unconfirmed_since is not None for problem in cluster.rule_problems] == [True]


@pytest.mark.parametrize("path", ["/app", "/app/workers"])
def test_members_rule_is_skipped_for_an_unreadable_group(path: str) -> None:
    cluster = MonitoredCluster(Rule("members", for_seconds=0, path=path, below=3))
    cluster.tree.apply({"/app": Znode(is_unreadable=True)})
    cluster.advance(2_000)
    assert cluster.is_rule_skipped
    assert cluster.measured == {}
