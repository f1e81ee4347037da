"""Set up alerting: rule evaluation, notifications, the rule commands, and the ``alerts`` and ``charts`` topics."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from zkbridge.alerts.commands import AlertCommands
from zkbridge.alerts.evaluator import AlertMonitor, parse_span
from zkbridge.alerts.notifier import MonitoringConfig, MonitoringService
from zkbridge.alerts.sender_election import SenderElection
from zkbridge.alerts.store import AlertStore
from zkbridge.ensemble.feature import EnsembleFeature
from zkbridge.health.feature import HealthFeature
from zkbridge.mirror.unlisted import Revocation
from zkbridge.model.znode import parent_of
from zkbridge.narrative.feature import EventsFeature, RevocationFilter
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import Alert
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.ensemble import Ensemble
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.sessions.feature import SessionsFeature
from zkbridge.storage.database import Database
from zkbridge.storage.records import RecordStore


class AlertsFeature:
    """Connect the `AlertMonitor` to the other features, which supply the measurements for the alert rules."""

    def __init__(
        self,
        context: Context,
        events: EventsFeature,
        ensemble: EnsembleFeature,
        sessions: SessionsFeature,
        health: HealthFeature,
        rules: Mapping[str, Rule],
    ) -> None:
        self._context = context
        self._detector = events.detector
        self._ensemble = ensemble
        self._health = health
        self._sessions = sessions
        # Set after a disconnection or a restart, during which ACLs may have changed without Zooscope noticing.
        self._needs_acl_recheck = False
        self.monitor = AlertMonitor(
            rules,
            self._count_members,
            events.detector.groups,
            ensemble.state.latencies.without_totals,
            ensemble.state.provisional_ids,
            ensemble.restart_plan.restarting,
        )

        context.inputs.server_metrics.connect(lambda report, now_ms: self.monitor.reports.add_report(report))
        ensemble.probed.connect(self.monitor.on_probe_round)
        ensemble.sampled.connect(self._evaluate)
        context.inputs.revocation.connect(self._drop_unreadable_alerts)
        self.monitor.restored.connect(self._on_alerts_restored)
        self.monitor.charts_changed.connect(context.topics.changed.send)

        context.topics.register(
            "alerts",
            lambda topic, now_ms: self.monitor.alerts.value(),
            depends_on=[self.monitor.alerts_changed, context.inputs.revocation],
        )
        context.topics.register(
            "charts",
            lambda topic, now_ms: self.monitor.charts.value(parse_span(topic)),
            version=self.monitor.get_chart_version,
        )

    def attach(self, services: Services, config: MonitoringConfig, database: Database, records: RecordStore) -> None:
        """Start saving chart data and sending notifications, and register the commands for alert rules."""
        self.monitor.charts.persist(records, services.clock)
        records.problem_changed.connect(self.monitor.set_storage_problem)
        connection = services.connection
        election = None
        if config.election:
            election = SenderElection(
                config.election, connection.session, connection.mirror, self._context.tree, services.clock
            )
        store = AlertStore(database) if database.config.directory else None
        service = MonitoringService(config, self.monitor, self._context.hidden, services.clock, election, store)
        AlertCommands(service, self.monitor.alerts, self._context.hidden).register(services.dispatcher)
        services.on_startup.append(service.open)
        services.tasks.append(service.run)
        services.on_cleanup.connect(service.close)

    def _count_members(self, path: Path) -> int | None:
        """Return the size of the group at ``path``, or None if an ACL prevents Zooscope from listing it."""
        tree = self._context.tree
        # If the path is not in the tree, an unreadable ancestor may be the reason, so find the closest known znode.
        existing_path = path
        while existing_path != "/" and tree.get(existing_path) is None:
            existing_path = parent_of(existing_path)
        znode = tree.get(existing_path)
        if znode is not None and znode.is_unreadable:
            return None
        return self._detector.count_members(path)

    def _evaluate(self, ensemble: Ensemble | None, now_ms: Ms) -> None:
        """Pass the current measurements to the charts and the alert rules. This is called once a second."""
        self._recheck_acls_after_reconnect(now_ms)
        is_quorum_lost = self._ensemble.state.quorum_lost_at is not None
        rate = self._ensemble.change_rates.last_second(now_ms)
        self.monitor.on_tick(
            self._context.session,
            ensemble,
            is_quorum_lost,
            rate,
            len(self._sessions.registry.sessions) if self._sessions.topics.coverage else None,
            self._sessions.churn.value,
            (),
            self._health.results,
            now_ms,
        )

    def _recheck_acls_after_reconnect(self, now_ms: Ms) -> None:
        """Drop the alerts about znodes that became unreadable while Zooscope was stopped or disconnected."""
        if not self._context.session.is_serving:
            self._needs_acl_recheck = True
        elif self._needs_acl_recheck:
            self._needs_acl_recheck = False
            # No particular ACL change is known, so the alerts are checked against the current tree only.
            self._drop_unreadable_alerts(Revocation(protected=(), pruned=()), now_ms)
            self.monitor.alerts_changed.send()

    def _drop_unreadable_alerts(self, revocation: Revocation, now_ms: Ms) -> None:
        """Drop the alerts about znodes that Zooscope is no longer allowed to read.

        Args:
            revocation: The znodes to which Zooscope has just lost read access because an ACL changed.
            now_ms: The current time.
        """
        self.monitor.alerts.retain(RevocationFilter(self._context.tree, revocation).allows, now_ms)

    def _on_alerts_restored(self, alerts: Sequence[Alert]) -> None:
        """Handle the alerts that were firing before the bridge restarted.

        The znodes that these alerts refer to may have become unreadable in the meantime, so their ACLs must be checked
        again. If an alert reports a lost quorum, its start time is restored as the start time of the outage.
        """
        self._needs_acl_recheck = True
        rules = self.monitor.alerts.rules
        for alert in alerts:
            if alert.rule in rules and rules[alert.rule].kind == "no-quorum":
                self._ensemble.state.restore_quorum_loss(alert.since)
