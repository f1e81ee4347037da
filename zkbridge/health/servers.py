"""Create the health monitors for the ZooKeeper servers, and feed them server metrics and the bridge's other inputs."""

from __future__ import annotations

from zkbridge.ensemble.state import EnsembleState
from zkbridge.health.check import Monitor
from zkbridge.health.server_configuration import ServerConfigurationMonitor
from zkbridge.health.server_faults import ServerFaultsMonitor
from zkbridge.health.server_reports import ServerReports
from zkbridge.health.server_resources import ServerResourcesMonitor, ZxidMonitor
from zkbridge.health.session_churn import SessionChurnMonitor
from zkbridge.model.observations import ServerMetricsReport
from zkbridge.protocol.base import Ms
from zkbridge.runtime.context import Context
from zkbridge.sessions.feature import SessionsFeature


class ServerChecks:
    def __init__(self, context: Context, ensemble: EnsembleState, sessions: SessionsFeature) -> None:
        reports = ServerReports(ensemble)
        faults = ServerFaultsMonitor(reports)
        resources = ServerResourcesMonitor(reports)
        churn = SessionChurnMonitor(sessions.churn, sessions.registry, reports)
        self.reports = reports
        self.monitors: list[Monitor] = [
            ZxidMonitor(ensemble),
            resources,
            faults,
            churn,
            ServerConfigurationMonitor(ensemble, reports),
        ]

        def on_report(report: ServerMetricsReport, now_ms: Ms) -> None:
            reports.add(report)
            faults.add_report(report)
            resources.add_report(report)
            churn.add_report(report)

        inputs = context.inputs
        inputs.server_metrics.connect(on_report)
        inputs.commit_test.connect(churn.add_commit_test)
        inputs.client_certificate.connect(resources.set_client_certificate)
        inputs.transactions.connect(lambda transactions, chroot, now_ms: churn.add_transactions(transactions, now_ms))
