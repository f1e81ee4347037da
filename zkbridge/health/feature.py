"""Set up the health checks, their topics, and the commands that silence findings and start scans."""

from __future__ import annotations

import asyncio

from msgspec.structs import replace

from zkbridge.ensemble.feature import EnsembleFeature
from zkbridge.health.check import CheckResult, Monitor
from zkbridge.health.oversized_sessions import OversizedSessionMonitor
from zkbridge.health.report import FindingHistory, GuardedMonitor, build_report, filter_findings
from zkbridge.health.scan_commands import ScanCommands, create_scanners
from zkbridge.health.scans import ScanMonitor
from zkbridge.health.servers import ServerChecks
from zkbridge.health.silences import Silences
from zkbridge.health.tree_monitor import TreeMonitor
from zkbridge.health.visibility import FindingVisibility
from zkbridge.mirror.unlisted import Revocation
from zkbridge.narrative.feature import EventsFeature
from zkbridge.protocol import calls
from zkbridge.protocol.base import CommandError, Message, Ms, Path
from zkbridge.protocol.health import Health, Scan, Silence, SilenceFinding, UnsilenceFinding
from zkbridge.runtime.context import Context
from zkbridge.runtime.services import Services
from zkbridge.runtime.signals import Phase, Signal
from zkbridge.sessions.feature import SessionsFeature
from zkbridge.storage.records import RecordStore


class HealthFeature:
    """Evaluate the monitors once a second, and publish their results.

    Attributes:
        scans: The latest run of each scan, by name. Changes are published at the next evaluation.
        results: The results of the last evaluation, without the findings that users are not allowed to see.
        report: The value of the ``health`` topic.
        security_report: The value of the ``security`` topic.
    """

    def __init__(
        self, context: Context, events: EventsFeature, ensemble: EnsembleFeature, sessions: SessionsFeature
    ) -> None:
        self._context = context
        self._ensemble = ensemble
        self._visibility = FindingVisibility(context.hidden, context.tree)
        self._history = FindingHistory()
        self._silences = Silences()
        self._indexing_lock = asyncio.Lock()
        self._trends_changed: Signal[[]] = Signal()
        self._security_changed: Signal[[]] = Signal()
        self.report_changed: Signal[[]] = Signal()
        self.scans: dict[str, Scan] = {}
        self.results: list[CheckResult] = []
        self.report = Health()
        self.security_report = Health()

        self.tree_monitor = TreeMonitor(context, events.get_session_name, events.get_name_sources)
        servers = ServerChecks(context, ensemble.state, sessions)
        self.incident_log = servers.incident_log
        self.scan_monitor = ScanMonitor(context)
        self._oversized = OversizedSessionMonitor(context, self.tree_monitor, sessions.registry, servers.reports)
        monitors: list[Monitor] = [self._oversized, *servers.monitors, self.scan_monitor]
        self.monitors = [GuardedMonitor(monitor) for monitor in monitors]

        # `ensemble.sampled` also triggers the alert rules. Call `evaluate` through `send_robust`, so that an exception
        # in a health check does not prevent the alert rules from running.
        second_passed: Signal[[Ms]] = Signal()
        second_passed.connect(self.evaluate)
        ensemble.sampled.connect(lambda _, now_ms: second_passed.send_robust(now_ms))
        # When Zooscope loses read access to znodes, the monitors must be updated before the findings are filtered.
        context.inputs.revocation.connect(self._on_read_access_lost, Phase.LATE)

        topics = context.topics
        topics.register(
            "health",
            lambda topic, now_ms: self.report,
            depends_on=[self.report_changed],
            reveals=lambda topic: _list_data_sources(self.report),
        )
        topics.register("security", lambda topic, now_ms: self.security_report, depends_on=[self._security_changed])
        topics.register(
            "finding",
            lambda topic, now_ms: self._history.get_trend(topic.parameters["id"]),
            depends_on=[self._trends_changed],
        )

    def attach(self, services: Services, records: RecordStore) -> None:
        async def silence(request: SilenceFinding) -> Silence:
            return self.silence(request, services.clock())

        async def unsilence(request: UnsilenceFinding) -> Message:
            self.unsilence(request, services.clock())
            return Message()

        def start_indexing(now_ms: Ms) -> None:
            if not self._indexing_lock.locked() and self.tree_monitor.run_step():
                services.spawn(self.finish_indexing())

        self._context.inputs.tick.connect(start_indexing)
        self.persist(records)
        self.incident_log.persist(records)
        services.dispatcher.register(calls.HEALTH_SILENCE, silence)
        services.dispatcher.register(calls.HEALTH_UNSILENCE, unsilence)
        scanners = create_scanners(self._context, services.connection, self.scan_monitor)
        scan_commands = ScanCommands(
            self._context, scanners, self.scans, services.clock, lambda: self.evaluate(services.clock())
        )
        scan_commands.register(services.dispatcher)

    async def finish_indexing(self) -> None:
        """Index a newly loaded tree or a burst of changes in small steps, so that the event loop is not blocked."""
        async with self._indexing_lock:
            while self.tree_monitor.run_step():  # noqa: ASYNC110 - This yields between steps of work.
                await asyncio.sleep(0)

    def persist(self, records: RecordStore) -> None:
        """Store the silences and the list of oversized sessions in ``records``, so that they survive a restart."""
        self._oversized.persist(records)
        self._silences.persist(records)

    def silence(self, request: SilenceFinding, now_ms: Ms) -> Silence:
        """Silence a current finding, or raise `CommandError`."""
        finding = self.report.findings.get(request.finding) or self.security_report.findings.get(request.finding)
        if finding is None:
            raise CommandError("no-such-finding", "The finding does not exist.", "It may have been resolved.")
        silence = self._silences.add(request, finding.severity, now_ms)
        self.evaluate(now_ms)
        return silence

    def unsilence(self, request: UnsilenceFinding, now_ms: Ms) -> None:
        self._silences.remove(request.finding)
        self.evaluate(now_ms)

    def _on_read_access_lost(self, revocation: Revocation, now_ms: Ms) -> None:
        self._visibility.revoke(revocation.protected)
        # ACLs can change many times per second, so evaluate right away only if a published result must be hidden.
        sources = [finding.sources for result in self.results for finding in result.findings]
        sources += [cause.sources for incident in self.report.incidents for cause in incident.possible_causes]
        if not all(map(self._visibility.allows, sources)):
            self.evaluate(now_ms)

    def evaluate(self, now_ms: Ms) -> None:
        """Evaluate all monitors, and publish what has changed."""
        self._visibility.forget_readable()
        is_visible = self._visibility.allows
        self.results = [
            filter_findings(result, is_visible) for monitor in self.monitors for result in monitor.evaluate(now_ms)
        ]
        self._silences.expire(now_ms)
        trend_version = self._history.version
        self._history.update(self.results, now_ms)
        if self._history.version != trend_version:
            self._trends_changed.send()

        self.incident_log.update(self.results, now_ms)
        self.incident_log.retain(is_visible)
        report = replace(
            self._build_report(is_security=False),
            incidents=self.incident_log.incidents,
            current=self.tree_monitor.is_current,
        )
        if report != self.report:
            self.report = report
            self._ensemble.set_critical_finding_count(len(report.critical_findings))
            self.report_changed.send()
        security_report = self._build_report(is_security=True)
        if security_report != self.security_report:
            self.security_report = security_report
            self._security_changed.send()

    def _build_report(self, *, is_security: bool) -> Health:
        results = (result for result in self.results if result.check.is_security == is_security)
        return replace(build_report(results, self._history.since, self._silences.active), scans=dict(self.scans))


def _list_data_sources(report: Health) -> set[Path]:
    """Return the paths of the znodes whose data appears in the findings, for example as a session name."""
    return {path for finding in report.findings.values() for path in finding.sources.data}
