"""Evaluate the rules that users define. Each rule is a check, whose ID is the rule's name."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from msgspec.structs import replace

from zkbridge.applications.feature import ApplicationsFeature
from zkbridge.ensemble.state import EnsembleState
from zkbridge.health.check import DOCS_PAGE, ENSEMBLE, Check, CheckResult, format_path
from zkbridge.health.tracker import ProblemTracker
from zkbridge.model.text import format_count, sanitize_name
from zkbridge.model.znode import parent_of
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.alerts import RuleKind
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.ensemble import SERVING_ROLES, Server
from zkbridge.protocol.problems import Measurement, SubjectKind, Unit
from zkbridge.runtime.context import Context
from zkbridge.sessions.feature import SessionsFeature


class _Kind(NamedTuple):
    """What the rules of one kind have in common. ``missing_data`` is the reason for skipping such a rule."""

    subject_kind: SubjectKind
    unit: Unit
    impact: str
    remedy: str
    missing_data: str


_KINDS: dict[RuleKind, _Kind] = {
    "lag": _Kind(
        "server",
        "count",
        "The server's clients read outdated data.",
        "Check the server's disk, its garbage collection pauses and its network link to the leader.",
        "No server reports how far it is behind the leader.",
    ),
    "latency": _Kind(
        "server",
        "ms",
        "The server's clients wait longer for responses.",
        "Check the request rate, the disk that holds the transaction log, and garbage collection pauses.",
        "No server reports its latency.",
    ),
    "members": _Kind(
        "znode",
        "count",
        "The application has less capacity or redundancy than it needs.",
        "Check the processes that left the group, and why their sessions ended.",
        "Zooscope cannot list the members of the group.",
    ),
    "sessions": _Kind(
        "ensemble",
        "per-minute",
        "Clients lose their ephemeral znodes and watches, and each new session costs a write.",
        "Look for clients that crash, pause or open a session per request.",
        "Zooscope has not counted the ended sessions of a full minute. This requires `mntr` or the transaction stream.",
    ),
}


class _Reading(NamedTuple):
    """A measured value, and a sentence without a period that states it."""

    value: float
    text: str


class RuleMonitor:
    """Compare measurements with the thresholds of `rules`, which can be replaced at any time."""

    def __init__(
        self,
        context: Context,
        applications: ApplicationsFeature,
        ensemble: EnsembleState,
        sessions: SessionsFeature,
        tracker: ProblemTracker,
    ) -> None:
        self.rules: Mapping[str, Rule] = {}
        self._context = context
        self._detector = applications.detector
        self._ensemble = ensemble
        self._sessions = sessions
        self._tracker = tracker

    def evaluate(self, now_ms: Ms) -> Iterator[CheckResult]:
        for name, rule in self.rules.items():
            yield self.evaluate_rule(name, rule, now_ms)

    def evaluate_rule(self, name: str, rule: Rule, now_ms: Ms) -> CheckResult:
        kind = _KINDS[rule.kind]
        check = Check(
            name,
            name,
            kind.subject_kind,
            kind.impact,
            kind.remedy,
            pending_ms=rule.for_seconds * 1000,
            recovery_ms=rule.clear_for * 1000,
        )
        readings = self._measure(rule, now_ms)
        unchecked = [subject for subject, reading in readings.items() if reading is None]
        problems = []
        for subject, reading in readings.items():
            if reading is None:
                continue
            threshold = rule.threshold
            if not _is_beyond(rule, reading.value, threshold) and self._tracker.get_active(
                check.get_problem_id(subject)
            ):
                threshold = rule.clear_threshold
            if _is_beyond(rule, reading.value, threshold):
                comparison = "fewer" if rule.kind == "members" else "more"
                problem = check.build_problem(
                    rule.severity,
                    subject,
                    f"{reading.text}, {comparison} than {_format_number(threshold)}.",
                    evidence=f"The rule applies when {describe_rule(rule)}.",
                    measurement=Measurement(reading.value, kind.unit),
                )
                problems.append(replace(problem, docs=f"{DOCS_PAGE}#rules"))
            elif rule.kind == "sessions" and (churn := self._sessions.churn.value) and not churn.complete:
                unchecked.append(subject)  # The count is a lower bound, so it can raise a problem but not clear one.
        skip_reason = kind.missing_data if len(unchecked) == len(readings) else ""
        return CheckResult(check, problems, skip_reason, unchecked_subjects=unchecked)

    def _measure(self, rule: Rule, now_ms: Ms) -> dict[str, _Reading | None]:
        """Return the reading for each subject, or None where there is no data."""
        if rule.kind == "members":
            return {rule.path: self._count_members(rule.path)}
        if rule.kind == "sessions":
            return {ENSEMBLE: self._count_ended_sessions()}
        # Without all final IDs, it is not known whether the server that a problem is about has left the ensemble.
        if not self._ensemble.has_probes or self._ensemble.provisional_ids:
            return {}
        measure = self._measure_lag if rule.kind == "lag" else self._measure_latency
        servers = self._ensemble.value(now_ms).servers.values()
        return {server.id: measure(server) if server.role in SERVING_ROLES else None for server in servers}

    def _measure_lag(self, server: Server) -> _Reading | None:
        lag = 0 if server.role in ("leading", "standalone") else server.lag
        if lag is None:
            return None
        return _Reading(
            lag, f"Server {sanitize_name(server.id)} is {format_count(lag, 'transaction')} behind the leader"
        )

    def _measure_latency(self, server: Server) -> _Reading | None:
        latency_ms, period = server.recent_latency_ms, "on average"
        if server.recent_requests == 0 and server.outstanding == 0:
            latency_ms = 0
        elif server.id in self._ensemble.latencies.without_totals:
            latency_ms, period = server.latency_ms, "on average since its role last changed"
        if latency_ms is None:
            return None
        text = f"Server {sanitize_name(server.id)} has a latency of {_format_number(latency_ms)} ms {period}"
        return _Reading(latency_ms, text)

    def _count_members(self, path: Path) -> _Reading | None:
        if not self._context.session.is_serving or self._context.hidden.hides(path):
            return None
        tree = self._context.tree
        # If the path is not in the tree, an unreadable ancestor may be the reason.
        existing_path = path
        while existing_path != "/" and tree.get(existing_path) is None:
            existing_path = parent_of(existing_path)
        if (znode := tree.get(existing_path)) is not None and znode.is_unreadable:
            return None
        count = self._detector.count_members(path)
        return _Reading(count, f"{format_path(path)} has {format_count(count, 'member')}")

    def _count_ended_sessions(self) -> _Reading | None:
        churn = self._sessions.churn.value
        if churn is None:
            return None
        qualifier = "About " if churn.estimated else "" if churn.complete else "At least "
        return _Reading(churn.ended, f"{qualifier}{format_count(churn.ended, 'session')} ended within a minute")


def describe_rule(rule: Rule) -> str:
    """Describe the condition under which the rule reports a problem."""
    threshold = _format_number(rule.threshold)
    condition = {
        "lag": f"a server is more than {threshold} transactions behind the leader",
        "latency": f"a server's average latency exceeds {threshold} ms",
        "members": f"{sanitize_name(rule.path)} has fewer than {threshold} members",
        "sessions": f"more than {threshold} sessions end within a minute",
    }[rule.kind]
    return f"{condition} for at least {rule.for_seconds:g} s" if rule.for_seconds else condition


def _is_beyond(rule: Rule, value: float, threshold: float) -> bool:
    return value < threshold if rule.kind == "members" else value > threshold


def _format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 or value == int(value) else f"{value:.3g}"
