"""Detect session churn, which is typically caused by clients that open a new session for each operation."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator

from zkbridge.health.check import ENSEMBLE, Check, CheckResult
from zkbridge.health.server_reports import NEEDS_MNTR
from zkbridge.model.text import sanitize_name
from zkbridge.protocol.base import Ms
from zkbridge.protocol.problems import Measurement, Problem
from zkbridge.sessions.churn import WINDOW_MS, ChurnTracker
from zkbridge.sessions.registry import SessionRegistry

WARNING_SESSIONS_PER_MINUTE = 120
RESOLVED_SESSIONS_PER_MINUTE = 60

# Polling the servers' session lists reveals only a sample of the short-lived sessions. A problem names a client host
# only if that host opened more than half of the sampled sessions. The host must also have opened at least this many.
MIN_SAMPLED_SESSIONS = 3

SESSION_CHURN = Check(
    "session-churn",
    "Session churn",
    "ensemble",
    impact="Opening and closing a session are both writes. They load the leader, fill the log and use up zxids.",
    remedy="Make the client reuse one session. If it only reads, `localSessionsEnabled=true` avoids the writes.",
)


class SessionChurnMonitor:
    def __init__(self, churn: ChurnTracker, registry: SessionRegistry) -> None:
        self._churn = churn
        self._registry = registry
        self._ended_hosts: deque[tuple[Ms, str]] = deque()
        self._sampled_until_ms: Ms = 0
        self._problems: list[Problem] = []

    def evaluate(self, now_ms: Ms) -> Iterator[CheckResult]:
        self._sample_hosts(now_ms)
        churn = self._churn.value
        if churn is None:
            reason = f"Needs session counters from the leader. {NEEDS_MNTR}"
            yield CheckResult(SESSION_CHURN, self._problems, reason)
        elif churn.ended >= (RESOLVED_SESSIONS_PER_MINUTE if self._problems else WARNING_SESSIONS_PER_MINUTE):
            self._problems = [self._build_problem(churn.ended, churn.estimated)]
            yield CheckResult(SESSION_CHURN, self._problems)
        elif churn.complete:
            self._problems = []
            yield CheckResult(SESSION_CHURN)
        else:
            yield CheckResult(SESSION_CHURN, self._problems, "Needs a full minute of observation.")

    def _sample_hosts(self, now_ms: Ms) -> None:
        newly_ended = [record for record in self._registry.ended.values() if record.at > self._sampled_until_ms]
        for record in newly_ended:
            self._sampled_until_ms = max(self._sampled_until_ms, record.at)
            if host := record.tracked.client.rpartition(":")[0].strip("[]"):
                self._ended_hosts.append((record.at, host))
        while self._ended_hosts and now_ms - self._ended_hosts[0][0] > WINDOW_MS:
            self._ended_hosts.popleft()

    def _build_problem(self, ended: int, is_estimate: bool) -> Problem:
        message = f"{'About ' if is_estimate else ''}{ended:,} sessions ended in the last minute."
        client = ""
        for host, count in Counter(host for _, host in self._ended_hosts).most_common(1):
            if count >= MIN_SAMPLED_SESSIONS and 2 * count > len(self._ended_hosts):
                client = sanitize_name(host)
                message += f" Most of those that Zooscope saw came from `{client}`."
        return SESSION_CHURN.build_problem(
            "warning", ENSEMBLE, message, subject_name=client, measurement=Measurement(ended, "per-minute")
        )
