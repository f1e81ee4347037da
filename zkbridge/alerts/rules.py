"""Define how each kind of alert rule is evaluated, and the messages that it produces."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable
from typing import NamedTuple

import msgspec

from zkbridge.alerts.state import IDLE, INPUT_MISSING, NO_DATA, SILENCED, SUBJECT_GONE, Evaluation
from zkbridge.ensemble.status_topic import describe_foreign_addresses
from zkbridge.health.check import CheckResult, format_measurement
from zkbridge.health.quorum import QUORUM_LOST
from zkbridge.model.observations import SessionStatus
from zkbridge.model.text import format_count, format_duration, format_list, sanitize_name
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import NOT_SERVING_ROLES, SERVING_ROLES, Ensemble, Server
from zkbridge.protocol.groups import Group
from zkbridge.protocol.health import SEVERITIES, Finding
from zkbridge.protocol.sessions import SessionChurn

LEADER_ROLES = frozenset({"leading", "standalone"})


class RuleInputs(msgspec.Struct, frozen=True):
    """The cluster state that rules are evaluated against.

    Attributes:
        ensemble: The state of the servers, or None until they have been probed.
        no_quorum: Whether the quorum is known to be lost.
        count_members: Returns the size of the group at a path, or None if Zooscope cannot list it.
        churn: How many sessions started and ended recently, or None if that is not measured.
        findings: The findings of the health checks, except those that viewers may not see.
        check_results: The results of the health checks. They show whether a finding that has disappeared was
            resolved, or merely could not be checked.
    """

    session: SessionStatus
    ensemble: Ensemble | None
    no_quorum: bool
    count_members: Callable[[str], int | None]
    groups: Iterable[Group]
    churn: SessionChurn | None
    # Servers that report latency only as an average since they started.
    lifetime_latency_servers: Container[str] = ()
    # Servers that have a temporary ID because the ensemble configuration has not been read yet. They get no alerts.
    unidentified_servers: Container[str] = ()
    # Servers that a rolling restart has stopped. Their alerts are suppressed.
    restarting_servers: Collection[str] = ()
    findings: Collection[Finding] = ()
    check_results: Collection[CheckResult] = ()


# Maps each subject to its evaluation. A subject is a server ID, a path, the ID of a finding, or '' for the ensemble.
Evaluations = dict[str, Evaluation]

_HEALTHY = Evaluation(is_breached=False, is_cleared=True)


def _breach(message: str) -> Evaluation:
    return Evaluation(is_breached=True, is_cleared=False, message=message)


def _check_quorum(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    ensemble = inputs.ensemble
    if ensemble is None or not ensemble.answered:
        return None
    has_quorum = ensemble.quorum.has_quorum
    if not has_quorum and not inputs.no_quorum:
        return {"": NO_DATA}
    message = f"The ensemble has no quorum: it {ensemble.quorum.message}."
    if ensemble.quorum.up >= ensemble.quorum.required:
        message = "The ensemble has no leader: enough servers are up, but writes fail until one is elected."
    evaluation = Evaluation(
        is_breached=not has_quorum, is_cleared=has_quorum, message=message, since_ms=ensemble.lost_since
    )
    return {"": evaluation}


def _check_fault_tolerance(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    ensemble = inputs.ensemble
    if ensemble is None or not ensemble.answered:
        return None
    quorum = ensemble.quorum
    if quorum.uncertain or (quorum.lower_bound and not quorum.fault_tolerance) or inputs.restarting_servers:
        return {"": NO_DATA}
    message = f"The ensemble has no fault tolerance left: it {quorum.message}."
    has_tolerance = quorum.fault_tolerance > 0
    return {"": Evaluation(is_breached=not has_tolerance, is_cleared=has_tolerance, message=message)}


def _check_server_down(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    def evaluate(server: Server) -> Evaluation:
        if server.role == "unknown" or server.id in inputs.restarting_servers:
            return NO_DATA
        reason = f": {sanitize_name(server.reason.rstrip('.'), 120)}" if server.reason else ""
        is_down = server.role == "down"
        return Evaluation(
            is_breached=is_down,
            is_cleared=not is_down and server.role != "looking",
            message=f"Server {sanitize_name(server.id)} is down{reason}.",
        )

    return _evaluate_servers(inputs, evaluate)


def _check_outside_quorum(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    """Find voters that are outside the quorum. Skip the cases that the server-down and no-quorum rules report."""
    ensemble = inputs.ensemble
    if ensemble is None:
        return None

    def evaluate(server: Server) -> Evaluation:
        name = f"Server {sanitize_name(server.id)}"
        if server.role in SERVING_ROLES or not server.voter:
            return _HEALTHY
        if inputs.no_quorum or server.id in inputs.restarting_servers:
            return NO_DATA
        if server.role in NOT_SERVING_ROLES:
            return _breach(f"{name} is running but has not joined the quorum. Check its log.")
        if server.role == "unknown" and server.contact == "lost" and ensemble.quorum.has_quorum:
            reason = sanitize_name(server.reason, 160)
            return _breach(f"{name} stopped responding and may be outside the quorum: {reason}.")
        return NO_DATA

    evaluations = _evaluate_servers(inputs, evaluate)
    if evaluations is None:
        return None
    evaluations[""] = NO_DATA if ensemble.quorum.unknown or inputs.no_quorum else _HEALTHY
    if (missing := ensemble.unidentified_outside) and not inputs.restarting_servers:
        suspects = [
            sanitize_name(server.id)
            for server in ensemble.servers.values()
            if server.voter and server.role == "unknown"
        ]
        message = f"{missing} of servers {format_list(suspects)} {'is' if missing == 1 else 'are'} outside the quorum."
        evaluations[""] = _breach(f"{message} Zooscope cannot determine which. Check their logs.")
    return evaluations


def _check_separate_installations(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    ensemble = inputs.ensemble
    if ensemble is not None and ensemble.foreign:
        return {"": _breach(describe_foreign_addresses(ensemble.foreign))}
    return {"": _HEALTHY} if inputs.session.is_serving else None


def _check_lag(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    def evaluate(server: Server) -> Evaluation:
        lag = 0 if server.role in LEADER_ROLES else server.lag
        message = (
            f"is {format_count(lag or 0, 'transaction')} behind the leader, more than {_format_number(rule.above)}"
        )
        return _check_threshold(rule, lag, f"Server {sanitize_name(server.id)} {message}.")

    return _evaluate_servers(inputs, evaluate)


def _check_latency(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    def evaluate(server: Server) -> Evaluation:
        if server.requests == 0 and server.outstanding == 0:
            return IDLE
        value = server.recent_latency
        qualifier = "on average"
        if server.id in inputs.lifetime_latency_servers and server.role not in ("down", "unknown"):
            value = server.latency
            qualifier = "on average since its role last changed"
        message = f"has a latency of {_format_number(value)} ms {qualifier}, more than {_format_number(rule.above)} ms"
        return _check_threshold(rule, value, f"Server {sanitize_name(server.id)} {message}.")

    return _evaluate_servers(inputs, evaluate)


def _evaluate_servers(inputs: RuleInputs, evaluate: Callable[[Server], Evaluation]) -> Evaluations | None:
    if inputs.ensemble is None or not inputs.ensemble.answered:
        return None
    servers = {
        server_id: server
        for server_id, server in inputs.ensemble.servers.items()
        if server_id not in inputs.unidentified_servers
    }
    return {server_id: evaluate(server) for server_id, server in servers.items()} if servers else None


def _check_members(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    if not inputs.session.is_serving:
        return None
    count = inputs.count_members(rule.path)
    minimum = rule.below or 0
    if count is None:
        return {rule.path: NO_DATA}
    message = f"{sanitize_name(rule.path)} has {format_count(count, 'member')}, fewer than {minimum:,}."
    evaluation = Evaluation(
        is_breached=count < minimum, is_cleared=count >= rule.clear_threshold, value=float(count), message=message
    )
    return {rule.path: evaluation}


def _check_applications(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    if not inputs.session.is_serving:
        return None
    evaluations = {}
    for group in inputs.groups:
        if group.critical:
            message = f"{group.layout} at {sanitize_name(group.path)}: {' '.join(group.critical)}"
            evaluations[group.path] = _breach(message)
        elif group.incomplete:
            evaluations[group.path] = NO_DATA
    return evaluations


def _check_findings(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    evaluations = {}
    # Skip the finding about a lost quorum. The no-quorum rule already reports it, and one alert is enough.
    findings = [finding for finding in inputs.findings if finding.check != QUORUM_LOST.id]
    # The number of alerts per rule is limited, so the most severe findings come first.
    for finding in sorted(findings, key=lambda finding: SEVERITIES.index(finding.severity), reverse=True):
        if finding.silence is not None:
            evaluations[finding.id] = SILENCED
        elif SEVERITIES.index(finding.severity) >= SEVERITIES.index(rule.severity):
            evaluations[finding.id] = Evaluation(
                is_breached=True,
                is_cleared=False,
                value=finding.measurement.value if finding.measurement is not None else None,
                message=_describe_finding(finding),
                sources=finding.sources,
            )
        elif inputs.session.is_serving:
            evaluations[finding.id] = _HEALTHY
    has_data = inputs.session.is_serving and any(result.is_current for result in inputs.check_results)
    return evaluations if evaluations or has_data else None


def _check_missing_finding(finding_id: str, inputs: RuleInputs) -> Evaluation:
    """Evaluate a finding that is no longer reported.

    The finding counts as resolved only if its health check had the data that it needs to detect the problem.
    """
    if not inputs.session.is_serving:
        return NO_DATA
    check, _, subject = finding_id.partition(":")
    is_resolved = any(result.check.id == check and result.would_report(subject) for result in inputs.check_results)
    return SUBJECT_GONE if is_resolved else INPUT_MISSING


def _describe_finding(finding: Finding) -> str:
    subject = (
        "" if finding.subject_kind == "ensemble" else f" ({finding.subject_kind} {sanitize_name(finding.subject)})"
    )
    parts = [f"{finding.title}{subject}:", finding.message]
    if finding.measurement is not None and finding.measurement.limit is not None:
        parts.append(format_measurement(finding.measurement))
    parts += [finding.impact, finding.remedy, *finding.snippet.splitlines()]
    return " ".join(parts).replace("`", "")


def _check_session_churn(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    churn = inputs.churn
    if churn is None:
        return None
    qualifier = ""
    if churn.estimated:
        qualifier = "About "
    elif not churn.complete:
        qualifier = "At least "
    message = (
        f"{qualifier}{format_count(churn.ended, 'session')} ended within a minute, "
        f"more than {_format_number(rule.above)}."
    )
    evaluation = _check_threshold(rule, churn.ended, message)
    # An incomplete count is only a lower bound, so it can trigger an alert but cannot resolve one.
    return {"": evaluation if evaluation.is_breached or churn.complete else NO_DATA}


def _check_connection(rule: Rule, inputs: RuleInputs) -> Evaluations | None:
    state = inputs.session.state
    is_serving = inputs.session.is_serving
    problem = inputs.session.problem
    if state == "connecting" and problem is None:
        return None
    message = "Zooscope has lost its connection to the ensemble, so its data is stale."
    if state == "connecting":
        message = "Zooscope has not connected to the ensemble yet."
    return {"": Evaluation(is_breached=not is_serving, is_cleared=is_serving, message=message)}


def _check_threshold(rule: Rule, value: float | None, message: str) -> Evaluation:
    if value is None:
        return NO_DATA
    return Evaluation(
        is_breached=value > (rule.above or 0),
        is_cleared=value <= rule.clear_threshold,
        value=float(value),
        message=message,
    )


def _format_number(value: float | None) -> str:
    if value is None:
        return "?"
    return f"{value:,.0f}" if value >= 100 or value == int(value) else f"{value:.3g}"


class RuleKind(NamedTuple):
    """The behavior of one kind of rule."""

    # Evaluates the rule for each subject. It returns None if there is no data at all.
    evaluate: Callable[[Rule, RuleInputs], Evaluations | None]
    describe_condition: Callable[[Rule], str]
    # Builds the message for a resolved alert from the subject and its last measured value.
    describe_recovery: Callable[[str, float], str]
    is_per_server: bool = False
    # Evaluates a subject that has an alert, but is missing from the result of `evaluate`.
    evaluate_missing: Callable[[str, RuleInputs], Evaluation] = lambda subject, inputs: SUBJECT_GONE


RULE_KINDS: dict[str, RuleKind] = {
    "no-quorum": RuleKind(
        _check_quorum,
        lambda rule: "there is no quorum",
        lambda subject, value: "The ensemble has a quorum and a leader again",
    ),
    "no-fault-tolerance": RuleKind(
        _check_fault_tolerance,
        lambda rule: "one more failure would break the quorum",
        lambda subject, value: "The ensemble can tolerate a server failure again",
    ),
    "server-down": RuleKind(
        _check_server_down,
        lambda rule: "a server is down",
        lambda subject, value: f"Server {subject} is up again",
        is_per_server=True,
    ),
    "outside-quorum": RuleKind(
        _check_outside_quorum,
        lambda rule: "a voter is outside the quorum",
        lambda subject, value: (
            f"Server {subject} is in the quorum again" if subject else "All voters are accounted for"
        ),
        is_per_server=True,
    ),
    "separate-installations": RuleKind(
        _check_separate_installations,
        lambda rule: "the connect string leads to separate installations",
        lambda subject, value: "The connect string leads to a single installation again",
    ),
    "lag": RuleKind(
        _check_lag,
        lambda rule: f"a server is more than {_format_number(rule.above)} transactions behind the leader",
        lambda subject, value: f"Server {subject} is {format_count(int(value), 'transaction')} behind the leader",
        is_per_server=True,
    ),
    "latency": RuleKind(
        _check_latency,
        lambda rule: f"a server's average latency exceeds {_format_number(rule.above)} ms",
        lambda subject, value: (
            f"Server {subject} is back to a latency of {value:.3g} ms"
            if value
            else f"Server {subject} is no longer slow"
        ),
        is_per_server=True,
    ),
    "members": RuleKind(
        _check_members,
        lambda rule: f"{sanitize_name(rule.path)} has fewer than {rule.below or 0:,} members",
        lambda subject, value: f"{subject} has {format_count(int(value), 'member')} again",
    ),
    "sessions": RuleKind(
        _check_session_churn,
        lambda rule: f"more than {_format_number(rule.above)} sessions end within a minute",
        lambda subject, value: f"No more than {format_count(int(value), 'session')} ended within a minute",
    ),
    "application": RuleKind(
        _check_applications,
        lambda rule: "an application has a critical problem, such as shards without a leader",
        lambda subject, value: f"The application at {subject} no longer has a critical problem",
    ),
    "health": RuleKind(
        _check_findings,
        lambda rule: (
            f"a health check has a finding of severity {rule.severity}"
            + ("" if rule.severity == "critical" else " or higher")
        ),
        lambda subject, value: f"The finding {subject} is resolved or less severe",
        evaluate_missing=_check_missing_finding,
    ),
    "stale": RuleKind(
        _check_connection,
        lambda rule: "Zooscope has no connection to the ensemble",
        lambda subject, value: "Zooscope has reconnected to the ensemble",
    ),
}


def describe_rule(rule: Rule) -> str:
    """Describe the condition under which the rule fires."""
    condition = RULE_KINDS[rule.kind].describe_condition(rule)
    return f"{condition} for at least {rule.for_seconds:g} s" if rule.for_seconds else condition


def describe_resolution(
    rule: Rule | None, subject: str, value: float | None, duration_ms: Ms, is_subject_gone: bool = False
) -> str:
    """Return the message for a resolved alert.

    Args:
        rule: The alert's rule, or None if it was deleted.
        subject: What the alert was about.
        value: The measured value at the time the alert was resolved.
        duration_ms: How long the condition lasted.
        is_subject_gone: Whether the subject no longer exists.
    """
    after = f"after {format_duration(duration_ms)}"
    if rule is None:
        return f"The alert's rule was deleted {after}, so it is no longer evaluated."
    if is_subject_gone and RULE_KINDS[rule.kind].is_per_server:
        return f"Server {sanitize_name(subject)} left the ensemble {after}."
    return f"{RULE_KINDS[rule.kind].describe_recovery(sanitize_name(subject), value or 0)}, {after}."
