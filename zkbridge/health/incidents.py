"""Record incidents, and list their possible causes from the preceding minutes.

An incident is a loss of quorum or a burst of session expiries.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Literal, NamedTuple

from msgspec.structs import replace

from zkbridge.ensemble.state import EnsembleState
from zkbridge.health import server_faults, server_resources
from zkbridge.health.check import ENSEMBLE, CheckResult
from zkbridge.health.quorum import FAULT_TOLERANCE, QUORUM_LOST, QuorumMonitor
from zkbridge.health.server_faults import ServerFaultsMonitor
from zkbridge.health.tree_checks import SESSION_CLOSE_SIZE
from zkbridge.model.observations import ServerMetricsReport, parse_hex
from zkbridge.model.text import format_count
from zkbridge.model.transactions import Transaction, TransactionGap
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.health import Evidence, Finding, Incident
from zkbridge.sessions.registry import SessionRegistry
from zkbridge.storage.records import Collection, Record, RecordStore

IncidentKind = Literal["quorum-lost", "sessions-expired"]

LOOKBACK_MS = 5 * 60_000
# A server reports a pause or a slow fsync only after it has ended, so an incident's causes are updated for this long
# after the incident begins. If the problem recurs within this time, it counts as the same incident.
FOLLOW_UP_MS = 2 * 60_000
# A finding or server failure counts as a cause only if it is detected no more than this long after the incident began.
DETECTION_DELAY_MS = 5_000
# A session is oversized if it owns so many ephemeral znodes that the transaction that closes it exceeds the size limit.
# When such a session ends, the servers fail one by one. In tests on ZooKeeper 3.8.0, the quorum was lost 6 to 42 s
# later.
SESSION_CLOSE_LOOKBACK_MS = 2 * 60_000

RETENTION_MS = 7 * 24 * 3_600_000
MAX_INCIDENTS_PER_KIND = 5
MAX_CAUSES = 8

# Session expiries count as a burst if at least `MIN_BURST_SESSIONS` happen within a minute, and that number is at least
# `BURST_FACTOR` times the per-minute average over the preceding `BASELINE_MINUTES`.
MIN_BURST_SESSIONS = 5
BURST_WINDOW_MS = 60_000
BURST_FACTOR = 3
BASELINE_MINUTES = 10

# The health checks that can explain each kind of incident, with the most likely cause first. Here, FAULT_TOLERANCE
# stands for a server that was down.
_CAUSES: dict[IncidentKind, tuple[str, ...]] = {
    "quorum-lost": (
        SESSION_CLOSE_SIZE.id,
        server_faults.JVM_PAUSES.id,
        server_faults.SLOW_FSYNC.id,
        server_faults.UNRECOVERABLE_ERRORS.id,
        FAULT_TOLERANCE.id,
        server_resources.FILE_DESCRIPTORS.id,
        server_resources.ZXID_ROLLOVER.id,
    ),
    "sessions-expired": (
        server_faults.JVM_PAUSES.id,
        server_faults.SLOW_FSYNC.id,
        server_faults.UNRECOVERABLE_ERRORS.id,
        QUORUM_LOST.id,
        FAULT_TOLERANCE.id,
        server_faults.REJECTED_CONNECTIONS.id,
        server_resources.FILE_DESCRIPTORS.id,
        server_resources.CERTIFICATE_EXPIRY.id,
    ),
}


class _Observation(NamedTuple):
    """A condition that lasts for some time, such as a server being down. ``evidence.at`` is when it was first seen."""

    evidence: Evidence
    subject: str
    last_seen_at_ms: Ms
    is_past_limit: bool = False


class _ExpiryCounter:
    """Count the recent session expiries reported by one source, such as the servers' metrics."""

    def __init__(self) -> None:
        self._counts_by_second: deque[tuple[int, int]] = deque()

    def add(self, count: int, now_ms: Ms) -> None:
        second = int(now_ms // 1000)
        if self._counts_by_second and self._counts_by_second[-1][0] == second:
            count += self._counts_by_second.pop()[1]
        if count > 0:
            self._counts_by_second.append((second, count))

    def count_burst(self, now_ms: Ms) -> int:
        """Return the number of expiries in the last minute if they are a burst, or else 0."""
        counts = self._counts_by_second
        while counts and now_ms - counts[0][0] * 1000 > (BASELINE_MINUTES + 1) * BURST_WINDOW_MS:
            counts.popleft()
        recent = sum(count for second, count in counts if now_ms - second * 1000 <= BURST_WINDOW_MS)
        baseline = (sum(count for _, count in counts) - recent) / BASELINE_MINUTES
        return recent if recent >= max(MIN_BURST_SESSIONS, BURST_FACTOR * baseline) else 0


class SessionExpiries:
    """Detect bursts of session expiries, using the servers' metrics, the leader's transactions and session lists."""

    def __init__(self, registry: SessionRegistry) -> None:
        self._registry = registry
        self._from_metrics = _ExpiryCounter()
        self._from_transactions = _ExpiryCounter()
        self._from_lists = _ExpiryCounter()
        self._totals_by_server: dict[str, int] = {}
        self._listed_until_ms: Ms = 0

    def add_report(self, report: ServerMetricsReport) -> None:
        total = report.faults.expired_sessions
        if total is not None:
            previous = self._totals_by_server.get(report.server, total)
            self._totals_by_server[report.server] = total
            self._from_metrics.add(total - previous if total >= previous else total, report.at)

    def add_transactions(self, transactions: Iterable[Transaction | TransactionGap], now_ms: Ms) -> None:
        # Ignore old transactions, which the leader replays after the bridge restarts.
        count = sum(
            isinstance(item, Transaction) and item.is_expiry and now_ms - item.at <= BURST_WINDOW_MS
            for item in transactions
        )
        self._from_transactions.add(count, now_ms)

    def count_burst(self, now_ms: Ms) -> int:
        """Return the number of expiries in the last minute if they are a burst, or else 0."""
        new = [record for record in self._registry.ended.values() if record.at > self._listed_until_ms]
        self._listed_until_ms = max((record.at for record in new), default=self._listed_until_ms)
        self._from_lists.add(sum(record.cause == "expired" for record in new), now_ms)
        counters = (self._from_metrics, self._from_transactions, self._from_lists)
        return max(counter.count_burst(now_ms) for counter in counters)


class IncidentLog:
    """Remember recent findings and server failures, and attach them to incidents.

    Attributes:
        incidents: The incidents, most recent first. The list is replaced on each change, never modified in place.
    """

    def __init__(
        self,
        ensemble: EnsembleState,
        registry: SessionRegistry,
        quorum: QuorumMonitor,
        faults: ServerFaultsMonitor,
        expiries: SessionExpiries,
    ) -> None:
        self.incidents: list[Incident] = []
        self._ensemble = ensemble
        self._registry = registry
        self._quorum = quorum
        self._faults = faults
        self._expiries = expiries
        self._observations: dict[str, _Observation] = {}
        # For each kind of incident, when the latest one began and when it was last observed. This is not persisted.
        self._periods: dict[IncidentKind, tuple[Ms, Ms]] = {}
        self._largest_burst = 0

    def persist(self, records: RecordStore) -> None:
        """Keep the incidents across restarts."""

        def list_records() -> dict[str, Record[Incident]]:
            return {f"{incident.kind}:{incident.at}": Record(incident.at, incident) for incident in self.incidents}

        def restore(incidents: dict[str, Incident], observed_until_ms: Ms) -> None:
            self._store([*incidents.values(), *self.incidents])

        records.register(Collection("health-incidents", Incident, list_records, restore, lambda: self.incidents))

    def retain(self, is_visible: Callable[[Sources], bool]) -> None:
        """Discard the evidence that viewers are no longer allowed to see."""
        self._observations = {
            key: seen for key, seen in self._observations.items() if is_visible(seen.evidence.sources)
        }
        self.incidents = [
            replace(item, possible_causes=[cause for cause in item.possible_causes if is_visible(cause.sources)])
            for item in self.incidents
        ]

    def update(self, results: Sequence[CheckResult], now_ms: Ms) -> None:
        """Update the incidents with the results of one round of health checks."""
        self._observe(results, now_ms)
        if self._quorum.lost_at_ms is not None:
            self._continue_period("quorum-lost", self._quorum.lost_at_ms, now_ms)
        if burst := self._expiries.count_burst(now_ms):
            is_new = self._continue_period("sessions-expired", now_ms, now_ms)
            self._largest_burst = burst if is_new else max(burst, self._largest_burst)

        incidents = {(item.kind, item.at): item for item in self.incidents if now_ms - item.at <= RETENTION_MS}
        for kind, (at_ms, _) in self._periods.items():
            if now_ms - at_ms <= FOLLOW_UP_MS or ((kind, at_ms) not in incidents and now_ms - at_ms <= LOOKBACK_MS):
                incidents[kind, at_ms] = Incident(kind, at_ms, self._describe(kind), self._list_causes(kind, at_ms))
        self._store(incidents.values())

    def _store(self, incidents: Iterable[Incident]) -> None:
        retained: list[Incident] = []
        for incident in sorted(incidents, key=lambda incident: incident.at, reverse=True):
            if sum(other.kind == incident.kind for other in retained) < MAX_INCIDENTS_PER_KIND:
                retained.append(incident)
        self.incidents = retained

    def _continue_period(self, kind: IncidentKind, started_at_ms: Ms, now_ms: Ms) -> bool:
        """Record that an incident is in progress. Return whether it is a new incident."""
        period = self._periods.get(kind)
        is_new = period is None or now_ms - period[1] > FOLLOW_UP_MS
        self._periods[kind] = (started_at_ms if period is None or is_new else period[0], now_ms)
        return is_new

    def _describe(self, kind: IncidentKind) -> str:
        if kind == "quorum-lost":
            return "The ensemble lost its quorum."
        return f"{format_count(self._largest_burst, 'session')} expired within a minute."

    def _observe(self, results: Sequence[CheckResult], now_ms: Ms) -> None:
        for observation in self._list_conditions(results, now_ms):
            evidence = observation.evidence
            key = f"{evidence.check}:{observation.subject}"
            previous = self._observations.get(key)
            if previous is not None and now_ms - previous.last_seen_at_ms <= DETECTION_DELAY_MS:
                evidence = replace(evidence, at=previous.evidence.at)
            elif previous is not None:
                # The condition has recurred. Keep its earlier occurrence too, which may be the cause of an incident.
                self._observations[f"{key}@{previous.evidence.at}"] = previous
            self._observations[key] = observation._replace(evidence=evidence)
        self._observations = {
            key: seen
            for key, seen in self._observations.items()
            if now_ms - seen.last_seen_at_ms <= LOOKBACK_MS + FOLLOW_UP_MS
        }

    def _list_conditions(self, results: Sequence[CheckResult], now_ms: Ms) -> Iterator[_Observation]:
        """Yield the current findings and server failures."""
        for result in results:
            for finding in result.findings:
                if _is_possible_cause(finding, now_ms):
                    evidence = Evidence(now_ms, finding.check, _describe_finding(finding), finding.sources)
                    yield _Observation(evidence, finding.subject, now_ms, is_past_limit=_is_past_limit(finding))
        for probe in self._ensemble.probes:
            server_id = probe.member.id
            if self._ensemble.role(server_id) == "down":
                message = f"Server {server_id} was down{f' ({probe.reason})' if probe.reason else ''}."
                yield _Observation(Evidence(now_ms, FAULT_TOLERANCE.id, message), server_id, now_ms)
        if self._ensemble.quorum_lost_at is not None:
            yield _Observation(Evidence(now_ms, QUORUM_LOST.id, "The ensemble had no leader."), ENSEMBLE, now_ms)

    def _list_causes(self, kind: IncidentKind, at_ms: Ms) -> list[Evidence]:
        causes = [
            seen.evidence
            for seen in self._observations.values()
            if seen.last_seen_at_ms >= at_ms - LOOKBACK_MS
            and seen.evidence.at <= at_ms + DETECTION_DELAY_MS
            and (seen.evidence.check != SESSION_CLOSE_SIZE.id or self._may_have_ended_oversized(seen, at_ms))
        ]
        causes += self._faults.list_evidence(at_ms - LOOKBACK_MS)
        causes.sort(key=lambda cause: cause.at)
        checks = _CAUSES[kind]
        latest_by_message = {cause.message: cause for cause in causes if cause.check in checks}
        return sorted(latest_by_message.values(), key=lambda cause: (checks.index(cause.check), -cause.at))[:MAX_CAUSES]

    def _may_have_ended_oversized(self, session: _Observation, at_ms: Ms) -> bool:
        """Return whether the session might have ended shortly before ``at_ms`` while it was oversized."""
        tracked = self._registry.sessions.get(parse_hex(session.subject))
        if tracked is not None and tracked.connected:
            return False
        recent_ms = at_ms - SESSION_CLOSE_LOOKBACK_MS
        if session.is_past_limit:
            return session.last_seen_at_ms >= recent_ms
        # The session was last seen below the limit. If it became large only recently, it may have exceeded the limit
        # before the mirror had read its newest znodes.
        return session.evidence.at >= recent_ms


def _is_past_limit(finding: Finding) -> bool:
    size = finding.measurement
    return size is not None and size.limit is not None and size.value > size.limit


def _is_possible_cause(finding: Finding, now_ms: Ms) -> bool:
    """Return whether a finding can explain an incident.

    Findings about server faults and about servers that are down are excluded, because `ServerFaultsMonitor` and the
    server probes provide more precise evidence.
    """
    if finding.check == SESSION_CLOSE_SIZE.id:
        return True
    if finding.check == server_resources.CERTIFICATE_EXPIRY.id:
        return finding.limit_reached_at is not None and finding.limit_reached_at <= now_ms
    # These counters are only sampled, so Zooscope might miss the moment when one reaches its limit. A critical finding
    # therefore counts as a possible cause.
    is_counter = finding.check in (server_resources.FILE_DESCRIPTORS.id, server_resources.ZXID_ROLLOVER.id)
    return is_counter and finding.severity == "critical"


def _describe_finding(finding: Finding) -> str:
    if finding.check != SESSION_CLOSE_SIZE.id:
        return f"{finding.title}: {finding.message}"
    # Zooscope usually does not see the session end, because the followers reject the transaction that closes it.
    name = f" ({finding.subject_name})" if finding.subject_name else ""
    if not _is_past_limit(finding):
        return f"Session {finding.subject}{name} grew quickly, and may have ended past its limit. {finding.message}"
    return f"Likely cause: the end of session {finding.subject}{name}, which was too large to close. {finding.message}"
