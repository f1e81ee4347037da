"""Evaluate the rules that users define. Each rule is a check, whose ID is the rule's name.

The two built-in checks of the servers' load are default rules, so that users can replace their thresholds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import NamedTuple
from urllib.parse import urlencode

from msgspec.structs import replace

from zkbridge.common.alert_rules import Rule
from zkbridge.features.applications.feature import ApplicationsFeature
from zkbridge.features.ensemble.feature import EnsembleFeature
from zkbridge.features.health.check import DOCS_PAGE, ENSEMBLE, MAX_PROBLEM_MEMBERS, Check, CheckResult, format_path
from zkbridge.features.health.load_source import LoadSources
from zkbridge.features.health.occurrences import ChangeWatcher, FailoverWatcher
from zkbridge.features.health.server_reports import ServerReports, explain_missing_mntr
from zkbridge.features.health.tracker import ProblemTracker
from zkbridge.features.health.tree_monitor import NO_ROOT_REASON, explain_unusable_tree
from zkbridge.features.sessions.feature import SessionsFeature
from zkbridge.model.text import format_bytes, format_count, sanitize_name
from zkbridge.model.visibility import ancestors
from zkbridge.protocol.alerts import RuleKind
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.ensemble import SERVING_ROLES, Server
from zkbridge.protocol.problems import Measurement, Problem, SubjectKind, Unit
from zkbridge.runtime.context import Context

CATCHING_UP_REASON = "Zooscope's copy of the tree is catching up."
UNREADABLE_PATH_REASON = "Zooscope may not read the rule's znode, or one of its ancestors."
UNREADABLE_DESCENDANT_REASON = "Zooscope may not read some of the znodes under the rule's path."
NO_ENSEMBLE_LEADER_REASON = "Zooscope sees no leader of the ensemble."
NO_ZNODE_REASON = "The rule's znode does not exist."
ONE_SHOT_REASON = "Only a running Zooscope notices changes."

# Even with ``clear_for = 0``, a problem must last until the next evaluation, and long enough to be sent.
MIN_OCCURRENCE_MS = 3_000

# A change that is found after a reconnect is older than its problem.
LINK_MARGIN_MS = 3_600_000
# The end of a link's period is rounded up, so that its problem does not change every second.
LINK_STEP_MS = 60_000


class _Kind(NamedTuple):
    """What the rules of one kind have in common. ``missing_data`` is the reason for skipping such a rule."""

    subject_kind: SubjectKind
    unit: Unit
    impact: str
    remedy: str
    missing_data: str = ""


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
    "requests": _Kind(
        "server",
        "per-second",
        "A flood of requests delays the server's other clients, even if the average latency falls.",
        "Look for a client that polls or retries in a loop. The charts on the Servers page rank the clients and paths.",
        "No server has reported its request count twice yet.",
    ),
    "response_bytes": _Kind(
        "server",
        "bytes-per-second",
        "Large responses use up the server's network and heap, which delays its other clients and its heartbeats.",
        "Look for a client that rereads a large znode or child list, and make it use a watch and a cache. The charts "
        "on the Servers page rank the clients and paths.",
        "No server has reported its response bytes twice yet. This requires `mntr`, and ZooKeeper 3.7 or newer.",
    ),
    "missing": _Kind(
        "znode",
        "count",
        "Clients that need the znode may fail.",
        "If the znode was ephemeral, check the process that owned it. Otherwise, look for its deletion in the history.",
    ),
    "children": _Kind(
        "znode",
        "count",
        "Work may be piling up, and listing the children becomes slower.",
        "Check the clients that should consume or delete the children.",
    ),
    "changed": _Kind(
        "znode",
        "count",
        "Clients that read the znode may behave differently.",
        "Check in the history whether this and any further changes were intended.",
    ),
    "failover": _Kind(
        "application",
        "count",
        "Clients may have been interrupted while there was no leader.",
        "If this was not planned, read the log of the previous leader.",
        "Zooscope does not recognize an application with a leader at the rule's path, or cannot read its leader.",
    ),
}

# The title and the rule of each built-in check. It applies unless a user has defined a rule of the same kind.
DEFAULT_RULES = {
    "request-rate": ("Request rate", Rule("requests", for_seconds=30, clear_for=30, above=10_000)),
    "response-rate": ("Response bytes", Rule("response_bytes", for_seconds=30, clear_for=30, above=20 * 2**20)),
}


class _Reading(NamedTuple):
    """A measured value, and a sentence without a period that states it. ``explain`` returns more sentences."""

    value: float
    text: str
    explain: Callable[[], str] = str


class RuleMonitor:
    """Compare measurements with the thresholds of `rules`, which can be replaced at any time."""

    def __init__(
        self,
        context: Context,
        applications: ApplicationsFeature,
        ensemble: EnsembleFeature,
        sessions: SessionsFeature,
        reports: ServerReports,
        tracker: ProblemTracker,
        *,
        changes: ChangeWatcher,
        is_one_shot: bool,
    ) -> None:
        self._changes = changes
        self._failovers = FailoverWatcher(context, applications, ensemble.leader_history)
        self._is_one_shot = is_one_shot
        self._rules: Mapping[str, Rule] = {}
        self._context = context
        self._detector = applications.detector
        self._ensemble = ensemble.state
        self._load = ensemble.load
        self._sources = LoadSources(ensemble.load, sessions.registry, applications.names)
        self._reports = reports
        self._sessions = sessions
        self._tracker = tracker

    @property
    def rules(self) -> Mapping[str, Rule]:
        return self._rules

    @rules.setter
    def rules(self, rules: Mapping[str, Rule]) -> None:
        self._rules = rules
        self._changes.watch([rule for rule in rules.values() if rule.kind == "changed"])
        self._failovers.watch([rule for rule in rules.values() if rule.kind == "failover"])
        self._detector.set_monitored_paths({rule.path for rule in rules.values() if rule.path})

    def evaluate(self, now_ms: Ms) -> Iterator[CheckResult]:
        for name, rule in self.rules.items():
            yield self.evaluate_rule(name, rule, now_ms)
        for name, (title, rule) in DEFAULT_RULES.items():
            if all(other.kind != rule.kind for other in self.rules.values()):
                yield self.evaluate_rule(name, rule, now_ms, title)

    def evaluate_rule(self, name: str, rule: Rule, now_ms: Ms, title: str = "") -> CheckResult:
        kind = _KINDS[rule.kind]
        check = Check(
            name,
            title or name,
            "ensemble" if rule.kind == "failover" and not rule.path else kind.subject_kind,
            kind.impact,
            kind.remedy,
            pending_ms=0 if rule.is_about_occurrences else rule.for_seconds * 1000,
            # Nothing is sent during a recovery period, so an occurrence is reported for that long instead.
            recovery_ms=0 if rule.is_about_occurrences else rule.clear_for * 1000,
            trusts_ephemerals=rule.kind in ("members", "missing"),
        )
        if rule.is_about_occurrences:
            return self._report_occurrence(check, rule, now_ms)
        if rule.kind in ("missing", "children") and (reason := self._explain_unknown_znode(rule.path)):
            return CheckResult(check, skip_reason=reason)
        if rule.kind == "missing":
            if rule.path in self._context.tree:
                return CheckResult(check)
            return CheckResult(
                check, [_build_problem(check, rule, rule.path, f"{format_path(rule.path)} does not exist.")]
            )
        if rule.kind == "children" and rule.path not in self._context.tree:  # A backlog is over, but a typo must show.
            return CheckResult(check, skip_reason=NO_ZNODE_REASON, is_partial=True)
        return self._compare_with_threshold(check, rule, now_ms)

    def _explain_unknown_znode(self, path: Path) -> str:
        if (reason := explain_unusable_tree(self._context)) not in ("", NO_ROOT_REASON):
            return reason
        if self._context.session.state == "catching-up":
            return CATCHING_UP_REASON
        tree = self._context.tree
        is_denied = tree.is_unreadable_at_or_above(path) or any(parent in tree.unreadable for parent in ancestors(path))
        return UNREADABLE_PATH_REASON if is_denied else ""

    def _report_occurrence(self, check: Check, rule: Rule, now_ms: Ms) -> CheckResult:
        if self._is_one_shot:
            return CheckResult(check, skip_reason=ONE_SHOT_REASON)
        reason = self._explain_unknown_znode(rule.path) if rule.path else ""
        if rule.kind == "changed":
            latest = self._changes.find_latest(rule, now_ms)
        else:
            if not (reason or self._failovers.update(rule.path, now_ms)):
                reason = _KINDS[rule.kind].missing_data if rule.path else NO_ENSEMBLE_LEADER_REASON
            latest = self._failovers.get_latest(rule.path)
        problems = []
        duration_ms = max(rule.clear_for * 1000, MIN_OCCURRENCE_MS)
        if latest is not None and self._context.to_monotonic(now_ms) - latest.monotonic_ms < duration_ms:
            problem = _build_problem(check, rule, rule.path or ENSEMBLE, latest.message)
            problems.append(
                replace(
                    problem, link=_build_history_link(problem, self._tracker.get_start(problem.id) or now_ms, now_ms)
                )
            )
        if not reason and rule.recursive and self._changes.has_unreadable_descendant(rule.path):
            return CheckResult(check, problems, UNREADABLE_DESCENDANT_REASON, is_partial=True)
        # Even a skipped rule lets its problem end, or that would swallow the notification of the next occurrence.
        is_active = self._tracker.get_active(check.get_problem_id(rule.path or ENSEMBLE)) is not None
        return CheckResult(check, problems, reason, is_partial=is_active)

    def _compare_with_threshold(self, check: Check, rule: Rule, now_ms: Ms) -> CheckResult:
        kind = _KINDS[rule.kind]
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
                limit = format_bytes(threshold) if rule.kind == "response_bytes" else _format_number(threshold)
                source = reading.explain()
                problem = _build_problem(check, rule, subject, f"{reading.text}, {comparison} than {limit}.{source}")
                problem = replace(problem, measurement=Measurement(reading.value, kind.unit))
                if rule.kind == "members":  # The rule only counts, so a missing member is known by its position.
                    positions = range(int(reading.value) + 1, int(rule.clear_threshold) + 1)[:MAX_PROBLEM_MEMBERS]
                    problem = replace(problem, members=tuple(f"#{position}" for position in positions))
                problems.append(problem)
            elif rule.kind == "sessions" and (churn := self._sessions.churn.value) and not churn.complete:
                unchecked.append(subject)  # The count is a lower bound, so it can raise a problem but not clear one.
        skip_reason = kind.missing_data if len(unchecked) == len(readings) else ""
        if skip_reason and rule.kind == "response_bytes":
            skip_reason = next(filter(None, map(explain_missing_mntr, self._reports.latest.values())), skip_reason)
        return CheckResult(check, problems, skip_reason, unchecked_subjects=unchecked)

    def _measure(self, rule: Rule, now_ms: Ms) -> dict[str, _Reading | None]:
        """Return the reading for each subject, or None where there is no data."""
        if rule.kind == "members":
            return {rule.path: self._count_members(rule.path)}
        if rule.kind == "children":
            count = self._context.tree.count_children(rule.path)
            return {
                rule.path: _Reading(count, f"{format_path(rule.path)} has {format_count(count, 'child', 'children')}")
            }
        if rule.kind == "sessions":
            return {ENSEMBLE: self._count_ended_sessions()}
        # Without all final IDs, it is not known whether the server that a problem is about has left the ensemble.
        if not self._ensemble.has_probes or self._ensemble.provisional_ids:
            return {}
        measures: dict[RuleKind, Callable[[Server], _Reading | None]] = {
            "lag": self._measure_lag,
            "latency": self._measure_latency,
            "requests": partial(self._measure_requests, now_ms=now_ms),
            "response_bytes": partial(self._measure_responses, now_ms=now_ms),
        }
        measure = measures[rule.kind]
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

    def _measure_requests(self, server: Server, now_ms: Ms) -> _Reading | None:
        rate = self._load.get_request_rate(server.id, now_ms)
        if rate is None:
            return None
        text = f"Server {sanitize_name(server.id)} receives {_format_number(rate)} requests per second"
        return _Reading(rate, text, partial(self._sources.explain_requests, server.id, rate, now_ms))

    def _measure_responses(self, server: Server, now_ms: Ms) -> _Reading | None:
        rate = self._load.get_traffic(server.id, now_ms).response_bytes
        if rate is None:
            return None
        text = f"Server {sanitize_name(server.id)} sends {format_bytes(rate)} of responses per second"
        return _Reading(rate, text, partial(self._sources.explain_responses, server.id, rate, now_ms))

    def _count_members(self, path: Path) -> _Reading | None:
        if not self._context.session.is_serving or self._context.hidden.hides(path):
            return None
        if self._context.tree.is_unreadable_at_or_above(path):
            return None
        count = self._detector.count_members(path)
        return _Reading(count, f"{format_path(path)} has {format_count(count, 'member')}")

    def _count_ended_sessions(self) -> _Reading | None:
        churn = self._sessions.churn.value
        if churn is None:
            return None
        qualifier = "About " if churn.estimated else "" if churn.complete else "At least "
        return _Reading(churn.ended, f"{qualifier}{format_count(churn.ended, 'session')} ended within a minute")


def _build_problem(check: Check, rule: Rule, subject: str, message: str) -> Problem:
    problem = check.build_problem(
        rule.severity, subject, message, evidence=f"The rule applies when {describe_rule(rule)}."
    )
    return problem if check.id in DEFAULT_RULES else replace(problem, docs=f"{DOCS_PAGE}#rules")


def _build_history_link(problem: Problem, since_ms: Ms, now_ms: Ms) -> str:
    query = {"from": f"{since_ms - LINK_MARGIN_MS:.0f}", "to": f"{(now_ms // LINK_STEP_MS + 2) * LINK_STEP_MS:.0f}"}
    if problem.subject != ENSEMBLE:
        query["path"] = problem.subject
    return f"/activity?{urlencode(query)}"


def describe_rule(rule: Rule) -> str:
    """Describe the condition under which the rule reports a problem."""
    threshold = _format_number(rule.threshold)
    path = sanitize_name(rule.path)
    condition = {
        "lag": f"a server is more than {threshold} transactions behind the leader",
        "latency": f"a server's average latency exceeds {threshold} ms",
        "members": f"{path} has fewer than {threshold} members",
        "missing": f"{path} does not exist",
        "children": f"{path} has more than {threshold} children",
        "changed": f"a persistent znode {'at or under' if rule.recursive else 'at'} {path} changes",
        "failover": f"{f'the application at {path}' if path else 'the ensemble'} has a new leader",
        "sessions": f"more than {threshold} sessions end within a minute",
        "requests": f"a server receives more than {threshold} requests per second",
        "response_bytes": f"a server sends more than {format_bytes(rule.threshold)} of responses per second",
    }[rule.kind]
    is_immediate = rule.is_about_occurrences or not rule.for_seconds
    return condition if is_immediate else f"{condition} for at least {rule.for_seconds:g} s"


def _is_beyond(rule: Rule, value: float, threshold: float) -> bool:
    return value < threshold if rule.kind == "members" else value > threshold


def _format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 or value == int(value) else f"{value:.3g}"
