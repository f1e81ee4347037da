"""Check the servers' counters: slow fsync, JVM pauses, digest mismatches, errors, rejections and throttling."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from functools import partial

from zkbridge.features.health.check import Check, CheckResult
from zkbridge.features.health.server_reports import ServerReports, explain_missing_mntr, skip_servers
from zkbridge.model.observations import FaultCounters, MetricSummary, ServerMetricsReport
from zkbridge.model.text import format_count, format_duration
from zkbridge.protocol.base import Ms
from zkbridge.protocol.problems import Measurement, Problem, Severity

# Faults are counted over this period. Their problem is resolved once there has been none for `RECOVERY_MS` more.
WINDOW_MS = 60_000
RECOVERY_MS = 15 * 60_000

# The defaults of fsync.warningthresholdms and jvm.pause.info-threshold.ms, above which ZooKeeper logs a message.
SLOW_FSYNC_MS = 1_000
LONG_PAUSE_MS = 1_000

# A disk also counts as slow if the average fsync time between two polls reaches this value.
SLOW_AVERAGE_FSYNC_MS = 100
MIN_FSYNCS_FOR_AVERAGE = 10

# ZooKeeper's pause monitor sleeps in a loop and reports how late it wakes up. It is always slightly late, so this much
# delay per iteration is not counted as a pause.
SLEEP_JITTER_MS = 10

SLOW_FSYNC = Check(
    "slow-fsync",
    "Slow fsync",
    "server",
    impact="Writes wait for the disk. A long wait drops the server from the quorum or expires sessions.",
    remedy="Put `dataLogDir` on a dedicated disk, and look for other I/O or throttling on the current one.",
    recovery_ms=RECOVERY_MS,
)
JVM_PAUSES = Check(
    "jvm-pauses",
    "JVM pauses",
    "server",
    impact="A paused server answers no heartbeats. Its clients disconnect, and their sessions can expire.",
    remedy="Check the garbage collection log and the heap size. Make sure that the host neither swaps nor throttles "
    "the CPU.",
    recovery_ms=RECOVERY_MS,
)
DIGEST_MISMATCHES = Check(
    "digest-mismatches",
    "Digest mismatches",
    "server",
    impact="The server's tree may differ from the leader's, so its clients may read wrong data.",
    remedy="Run the replica comparison. If only this server differs, stop it, move its `version-2` directories aside, "
    "and start it, so that it copies the leader's tree.",
    # A restart resets the counter. If the server is still diverged, the following writes raise it again.
    recovery_ms=60_000,
)
UNRECOVERABLE_ERRORS = Check(
    "unrecoverable-errors",
    "Unrecoverable errors",
    "server",
    impact="A critical thread failed, so the server stopped serving and had to rejoin. This can happen again.",
    remedy="Search the server's log for `Severe unrecoverable error`. Common causes are a full disk and a full heap.",
    recovery_ms=RECOVERY_MS,
)
REJECTED_CONNECTIONS = Check(
    "rejected-connections",
    "Rejected connections",
    "server",
    impact="Clients cannot connect or reconnect, and their sessions can expire.",
    remedy="Search the server's log for `Too many connections from`. Fix that client if it leaks connections. If many "
    "clients share its address, raise `maxClientCnxns` (60 by default).",
    recovery_ms=RECOVERY_MS,
)
THROTTLED_REQUESTS = Check(
    "throttled-requests",
    "Throttled requests",
    "server",
    impact="The server is overloaded, and clients' reads and writes fail with ThrottledOp.",
    remedy="Reduce the load, or raise `zookeeper.request_throttle_max_requests` or `zookeeper.throttled_op_wait_time`.",
    recovery_ms=RECOVERY_MS,
)

CHECKS = (SLOW_FSYNC, JVM_PAUSES, DIGEST_MISMATCHES, UNRECOVERABLE_ERRORS, REJECTED_CONNECTIONS, THROTTLED_REQUESTS)

# The checks that measure the longest duration. The others count occurrences.
_DURATION_CHECKS = (SLOW_FSYNC, JVM_PAUSES)

_METRICS = {
    SLOW_FSYNC: "fsynctime",
    JVM_PAUSES: "jvm_pause_time_ms",
    DIGEST_MISMATCHES: "digest_mismatches_count",
    UNRECOVERABLE_ERRORS: "unrecoverable_error_count",
    REJECTED_CONNECTIONS: "connection_rejected",
    THROTTLED_REQUESTS: "throttled_ops",
}

_NOT_REPORTED = "The metric is not reported."
_HINTS = {
    SLOW_FSYNC: "No fsync was recorded: there were no writes, or `forceSync=no` is set.",
    JVM_PAUSES: "Set `jvm.pause.monitor=true` in zoo.cfg.",
}
_NO_MAXIMUM = "The metrics provider reports no maximum, so this check needs a minute of observation."
_MIN_OBSERVATION_MS = 60_000


class _ServerFaults:
    """The faults of one server.

    Attributes:
        recent: The time of each poll in the last `WINDOW_MS`, and what happened since the poll before it. That is a
            duration in ms for `_DURATION_CHECKS`, and a count for the others.
    """

    def __init__(self, first: ServerMetricsReport) -> None:
        self.first = first
        self.last = first
        self.has_reset = False
        self.recent: deque[tuple[Ms, dict[Check, float]]] = deque()
        self._uncounted_probes = 0

    def add(self, report: ServerMetricsReport) -> None:
        before = self.last.faults
        after = report.faults
        if _has_reset(self.last, report):
            before = FaultCounters()
            self.has_reset = True
        amounts = {
            SLOW_FSYNC: _measure_slow_fsync(before, after),
            JVM_PAUSES: _measure_long_pause(before, after),
            UNRECOVERABLE_ERRORS: (after.unrecoverable_errors or 0) - (before.unrecoverable_errors or 0),
            THROTTLED_REQUESTS: (after.throttled_requests or 0) - (before.throttled_requests or 0),
            REJECTED_CONNECTIONS: self._exclude_probes(
                (after.rejected_connections or 0) - (before.rejected_connections or 0),
                report.rejected_probes - self.last.rejected_probes,
            ),
        }
        if self.last.session_counters is not None and not self.last.session_counters.is_leader:
            # The threads of a follower often fail on the closed socket when it loses its leader, which is harmless.
            amounts[UNRECOVERABLE_ERRORS] = 0
        self.last = report
        self.recent.append((report.at, amounts))
        while report.at - self.recent[0][0] > WINDOW_MS:
            self.recent.popleft()

    def _exclude_probes(self, rejected: int, probes: int) -> int:
        """Return the number of rejected connections that were not Zooscope's own probes.

        A rejected probe may appear in the server's counter one poll after Zooscope counted it. Probes that have not
        appeared yet are subtracted at the next poll.
        """
        rejected = max(0, rejected - self._uncounted_probes)
        self._uncounted_probes = max(0, probes - rejected)
        return rejected - probes


class ServerFaultsMonitor:
    def __init__(self, reports: ServerReports) -> None:
        self._reports = reports
        self._servers: dict[str, _ServerFaults] = {}
        self._results: list[CheckResult] = []
        self._fingerprint: object = None

    def add_report(self, report: ServerMetricsReport) -> None:
        """Process a server's report. The caller must add the report to `ServerReports` first."""
        if report.source and report.server in self._servers:
            self._servers[report.server].add(report)
        elif report.source:
            self._servers[report.server] = _ServerFaults(report)
        for server_id in self._servers.keys() - self._reports.metrics.keys():
            del self._servers[server_id]

    def evaluate(self, now_ms: Ms) -> Iterator[CheckResult]:
        if (fingerprint := self._reports.get_fingerprint(now_ms)) != self._fingerprint:
            self._results = [self._evaluate_check(check, now_ms) for check in CHECKS]
            self._fingerprint = fingerprint
        return iter(self._results)

    def _evaluate_check(self, check: Check, now_ms: Ms) -> CheckResult:
        problems = [problem for faults in self._servers.values() if (problem := _build_problem(check, faults))]
        result = self._reports.build_result(check, problems, partial(_explain_missing_counter, check), now_ms)
        too_early = [
            server_id
            for server_id, faults in self._servers.items()
            if faults.last.at - faults.first.at < _MIN_OBSERVATION_MS and _get_total(check, faults.last) is None
        ]
        return skip_servers(result, too_early, _NO_MAXIMUM)


def _explain_missing_counter(check: Check, report: ServerMetricsReport) -> str:
    if _get_count(check, report.faults) is not None:
        return explain_missing_mntr(report)
    summary = {SLOW_FSYNC: report.faults.fsyncs, JVM_PAUSES: report.faults.pauses}.get(check)
    return explain_missing_mntr(report) or (_NOT_REPORTED if summary is None else _HINTS[check])


def _build_problem(check: Check, faults: _ServerFaults) -> Problem | None:
    server_id = faults.last.server
    is_duration = check in _DURATION_CHECKS
    severity: Severity
    if check is DIGEST_MISMATCHES:
        # The damage is permanent, so it does not matter when it happened or whether Zooscope saw it happen.
        amount: float = faults.last.faults.digest_mismatches or 0
        severity, period = "critical", " since it started"
    elif amounts := [by_check[check] for _, by_check in faults.recent if by_check[check] > 0]:
        amount = max(amounts) if is_duration else sum(amounts)
        severity, period = "warning", "" if is_duration else " within a minute"
    else:
        # Faults from before Zooscope started may be months old. Mention them only until it has its own observations.
        is_observed = faults.has_reset or faults.last.at - faults.first.at >= RECOVERY_MS
        total = 0 if is_observed else _get_total(check, faults.first) or 0
        amount = total if total >= {SLOW_FSYNC: SLOW_FSYNC_MS, JVM_PAUSES: LONG_PAUSE_MS}.get(check, 1) else 0
        severity, period = "advice", " at some time since it started"
    if not amount:
        return None
    return check.build_problem(
        severity,
        server_id,
        f"{_describe(check, server_id, amount)}{period}.",
        evidence=f"The server's `{_METRICS[check]}` metric.",
        measurement=Measurement(round(amount), "ms" if is_duration else "count"),
    )


def _describe(check: Check, server_id: str, amount: float) -> str:
    if check is SLOW_FSYNC:
        return f"Server {server_id} took {format_duration(amount)} to sync its transaction log"
    if check is JVM_PAUSES:
        return f"Server {server_id} paused for {format_duration(amount)}"
    if check is DIGEST_MISMATCHES:
        return f"Server {server_id} reported {format_count(int(amount), 'digest mismatch', 'digest mismatches')}"
    if check is UNRECOVERABLE_ERRORS:
        return f"Server {server_id} had {format_count(int(amount), 'unrecoverable error')}"
    if check is THROTTLED_REQUESTS:
        return f"Server {server_id} rejected {format_count(int(amount), 'request')} because of overload"
    return f"Server {server_id} rejected {format_count(int(amount), 'connection')}"


def _get_count(check: Check, faults: FaultCounters) -> int | None:
    """Return the counter that a check depends on, or None if the server does not measure it."""
    if check in _DURATION_CHECKS:
        summary = faults.fsyncs if check is SLOW_FSYNC else faults.pauses
        return summary.count if summary is not None and summary.count else None
    if check is DIGEST_MISMATCHES:
        return faults.digest_mismatches
    if check is THROTTLED_REQUESTS:
        return faults.throttled_requests
    return faults.unrecoverable_errors if check is UNRECOVERABLE_ERRORS else faults.rejected_connections


def _get_total(check: Check, report: ServerMetricsReport) -> float | None:
    """Return the longest duration or the total count since the server started, or None if it is unknown."""
    faults = report.faults
    if check in _DURATION_CHECKS:
        return faults.longest_fsync_ms if check is SLOW_FSYNC else faults.longest_pause_ms
    count = _get_count(check, faults)
    return count - report.rejected_probes if count is not None and check is REJECTED_CONNECTIONS else count


def _has_reset(before: ServerMetricsReport, after: ServerMetricsReport) -> bool:
    """Return whether the server has restarted or its statistics were reset.

    This compares counters rather than the uptime, because the uptime also resets in a leader election.
    """
    if before.requests and after.requests and after.requests.count < before.requests.count:
        return True
    return any((_get_count(check, after.faults) or 0) < (_get_count(check, before.faults) or 0) for check in CHECKS)


def _subtract(after: MetricSummary | None, before: MetricSummary | None) -> MetricSummary:
    after = after or MetricSummary(0, 0)
    before = before or MetricSummary(0, 0)
    return MetricSummary(after.count - before.count, after.total_ms - before.total_ms)


def _get_new_maximum(after: float | None, before: float | None) -> float:
    return after if after is not None and after > (before or 0) else 0


def _measure_slow_fsync(before: FaultCounters, after: FaultCounters) -> float:
    """Return a lower bound for the longest fsync between two polls, or 0 if the disk was not slow."""
    fsyncs = _subtract(after.fsyncs, before.fsyncs)
    average_ms = fsyncs.total_ms / fsyncs.count if fsyncs.count else 0
    longest_ms = max(average_ms, _get_new_maximum(after.longest_fsync_ms, before.longest_fsync_ms))
    is_average_slow = fsyncs.count >= MIN_FSYNCS_FOR_AVERAGE and average_ms >= SLOW_AVERAGE_FSYNC_MS
    return longest_ms if is_average_slow or longest_ms >= SLOW_FSYNC_MS else 0


def _measure_long_pause(before: FaultCounters, after: FaultCounters) -> float:
    """Return how long the server paused between two polls, or 0 if it paused for less than `LONG_PAUSE_MS`."""
    sleeps = _subtract(after.pauses, before.pauses)
    paused_ms = max(
        sleeps.total_ms - sleeps.count * SLEEP_JITTER_MS,
        _get_new_maximum(after.longest_pause_ms, before.longest_pause_ms),
    )
    return paused_ms if paused_ms >= LONG_PAUSE_MS else 0
