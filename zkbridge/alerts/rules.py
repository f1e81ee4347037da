"""What each kind of alert rule looks at, and how its alerts are worded. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable
from typing import NamedTuple

import msgspec

from zkbridge.alerts.state import IDLE, UNKNOWN, Finding
from zkbridge.ensemble.status_topic import describe_foreign_addresses
from zkbridge.model.observations import SessionStatus
from zkbridge.model.text import format_count, format_duration, format_list, sanitize_name
from zkbridge.protocol.alert_rules import Rule
from zkbridge.protocol.base import Ms
from zkbridge.protocol.ensemble import NOT_SERVING_ROLES, SERVING_ROLES, Ensemble, Server
from zkbridge.protocol.groups import Group
from zkbridge.protocol.sessions import SessionChurn

LEADS = frozenset({"leading", "standalone"})


class Figures(msgspec.Struct, frozen=True):
    """All that rules look at. ``ensemble`` is None until servers were asked; ``no_quorum`` says that it is known to be
    lost; ``members(path)`` counts a group, or is None if Zooscope cannot list it; ``churn`` is None if no
    source counts sessions."""

    session: SessionStatus
    ensemble: Ensemble | None
    no_quorum: bool
    members: Callable[[str], int | None]
    groups: Iterable[Group]
    churn: SessionChurn | None
    untold: Container[str] = ()
    """Servers that tell no more of latency than the average since they began."""
    passing: Container[str] = ()
    """Servers that have only a temporary name, because the configuration is not read yet. No alert names them."""
    restarting: Collection[str] = ()
    """Servers that are away because somebody restarts them. Nobody needs an alert of that."""


Findings = dict[str, Finding]
"""By what they are about: a server's id, a path, or '' for the ensemble."""


def _no_quorum(rule: Rule, figures: Figures) -> Findings | None:
    ensemble = figures.ensemble
    if ensemble is None or not ensemble.answered:
        return None
    held = ensemble.quorum.has_quorum
    if not held and not figures.no_quorum:
        return {"": UNKNOWN}
    words = f"The ensemble has no quorum: it {ensemble.quorum.message}."
    if ensemble.quorum.up >= ensemble.quorum.required:
        words = "The ensemble has no leader: enough servers are up, but writes fail until one is elected."
    return {"": Finding(not held, held, words=words, since=ensemble.lost_since)}


def _no_spare(rule: Rule, figures: Figures) -> Findings | None:
    ensemble = figures.ensemble
    if ensemble is None or not ensemble.answered:
        return None
    quorum = ensemble.quorum
    if quorum.uncertain or (quorum.lower_bound and not quorum.fault_tolerance) or figures.restarting:
        return {"": UNKNOWN}
    words = f"The ensemble has no fault tolerance left: it {quorum.message}."
    return {"": Finding(not quorum.fault_tolerance, quorum.fault_tolerance > 0, words=words)}


def _server_down(rule: Rule, figures: Figures) -> Findings | None:
    def one(server: Server) -> Finding:
        if server.role == "unknown" or server.id in figures.restarting:
            return UNKNOWN
        why = f": {sanitize_name(server.reason.rstrip('.'), 120)}" if server.reason else ""
        down = server.role == "down"
        return Finding(
            down, not down and server.role != "looking", words=f"Server {sanitize_name(server.id)} is down{why}."
        )

    return _each(figures, one)


def _outside_quorum(rule: Rule, figures: Figures) -> Findings | None:
    """Find voters that are missing from the quorum in a way that ``server-down`` and ``no-quorum`` do not report."""
    ensemble = figures.ensemble
    if ensemble is None:
        return None

    def evaluate(server: Server) -> Finding:
        name = f"Server {sanitize_name(server.id)}"
        if server.role in SERVING_ROLES or not server.voter:
            return Finding(False, True)
        if figures.no_quorum or server.id in figures.restarting:
            return UNKNOWN
        if server.role in NOT_SERVING_ROLES:
            return Finding(True, False, words=f"{name} is running but has not joined the quorum. Check its log.")
        if server.role == "unknown" and server.contact == "lost" and ensemble.quorum.has_quorum:
            reason = sanitize_name(server.reason, 160)
            return Finding(True, False, words=f"{name} stopped responding and may be outside the quorum: {reason}.")
        return UNKNOWN

    findings = _each(figures, evaluate)
    if findings is None:
        return None
    findings[""] = UNKNOWN if ensemble.quorum.unknown or figures.no_quorum else Finding(False, True)
    if (missing := ensemble.unidentified_outside) and not figures.restarting:
        suspects = [
            sanitize_name(server.id)
            for server in ensemble.servers.values()
            if server.voter and server.role == "unknown"
        ]
        message = f"{missing} of servers {format_list(suspects)} {'is' if missing == 1 else 'are'} outside the quorum."
        findings[""] = Finding(True, False, words=f"{message} Zooscope cannot determine which. Check their logs.")
    return findings


def _separate_installations(rule: Rule, figures: Figures) -> Findings | None:
    ensemble = figures.ensemble
    if ensemble is not None and ensemble.foreign:
        return {"": Finding(True, False, words=describe_foreign_addresses(ensemble.foreign))}
    return {"": Finding(False, True)} if figures.session.is_serving else None


def _lag(rule: Rule, figures: Figures) -> Findings | None:
    def one(server: Server) -> Finding:
        behind = 0 if server.role in LEADS else server.behind
        words = f"is {format_count(behind or 0, 'transaction')} behind the leader, more than {_number(rule.above)}"
        return _above(rule, behind, f"Server {sanitize_name(server.id)} {words}.")

    return _each(figures, one)


def _latency(rule: Rule, figures: Figures) -> Findings | None:
    def one(server: Server) -> Finding:
        if server.requests == 0 and server.outstanding == 0:
            return IDLE
        value, over = server.recent, "on average"
        if server.id in figures.untold and server.role not in ("down", "unknown"):
            value, over = server.latency, "on average since its role last changed"
        words = f"has a latency of {_number(value)} ms {over}, more than {_number(rule.above)} ms"
        return _above(rule, value, f"Server {sanitize_name(server.id)} {words}.")

    return _each(figures, one)


def _each(figures: Figures, one: Callable[[Server], Finding]) -> Findings | None:
    if figures.ensemble is None or not figures.ensemble.answered:
        return None
    named = {ident: server for ident, server in figures.ensemble.servers.items() if ident not in figures.passing}
    return {ident: one(server) for ident, server in named.items()} if named else None


def _members(rule: Rule, figures: Figures) -> Findings | None:
    if not figures.session.is_serving:
        return None
    found, wanted = figures.members(rule.path), rule.below or 0
    if found is None:
        return {rule.path: UNKNOWN}
    words = f"{sanitize_name(rule.path)} has {format_count(found, 'member')}, fewer than {wanted:,}."
    return {rule.path: Finding(found < wanted, found >= rule.clear_threshold, float(found), words)}


def _application(rule: Rule, figures: Figures) -> Findings | None:
    if not figures.session.is_serving:
        return None
    findings = {}
    for group in figures.groups:
        if group.critical:
            words = f"{group.layout} at {sanitize_name(group.path)}: {' '.join(group.critical)}"
            findings[group.path] = Finding(True, False, words=words)
        elif group.incomplete:
            findings[group.path] = UNKNOWN
    return findings


def _sessions(rule: Rule, figures: Figures) -> Findings | None:
    churn = figures.churn
    if churn is None:
        return None
    qualifier = "About " if churn.estimated else "" if churn.complete else "At least "
    message = (
        f"{qualifier}{format_count(churn.ended, 'session')} ended within a minute, more than {_number(rule.above)}."
    )
    finding = _above(rule, churn.ended, message)
    # A lower bound can show that the threshold is exceeded, but not that it is met.
    return {"": finding if finding.wrong or churn.complete else UNKNOWN}


def _stale(rule: Rule, figures: Figures) -> Findings | None:
    state, served, problem = figures.session.state, figures.session.is_serving, figures.session.problem
    if state == "connecting" and problem is None:
        return None
    words = "Zooscope has lost its connection to the ensemble, so its data is stale."
    if state == "connecting":
        words = "Zooscope has not connected to the ensemble yet."
    return {"": Finding(not served, served, words=words)}


def _above(rule: Rule, value: float | None, words: str) -> Finding:
    if value is None:
        return UNKNOWN
    return Finding(value > (rule.above or 0), value <= rule.clear_threshold, float(value), words)


def _number(value: float | None) -> str:
    return "?" if value is None else f"{value:,.0f}" if value >= 100 or value == int(value) else f"{value:.3g}"


class Kind(NamedTuple):
    """Of the rules of one kind."""

    read: Callable[[Rule, Figures], Findings | None]
    """What is seen now; None where nothing at all is known."""
    condition: Callable[[Rule], str]
    """When an alert fires, in words."""
    over: Callable[[str, float], str]
    """That this is over, of a subject for which a value was measured."""
    of_servers: bool = False
    """Whether each alert is about one server."""


KINDS: dict[str, Kind] = {
    "no-quorum": Kind(
        _no_quorum,
        lambda rule: "there is no quorum",
        lambda subject, value: "The ensemble has a quorum and a leader again",
    ),
    "no-fault-tolerance": Kind(
        _no_spare,
        lambda rule: "one more failure would break the quorum",
        lambda subject, value: "The ensemble can tolerate a server failure again",
    ),
    "server-down": Kind(
        _server_down,
        lambda rule: "a server is down",
        lambda subject, value: f"Server {subject} is up again",
        True,
    ),
    "outside-quorum": Kind(
        _outside_quorum,
        lambda rule: "a voter is outside the quorum",
        lambda subject, value: (
            f"Server {subject} is in the quorum again" if subject else "All voters are accounted for"
        ),
        of_servers=True,
    ),
    "separate-installations": Kind(
        _separate_installations,
        lambda rule: "the connect string leads to separate installations",
        lambda subject, value: "The connect string leads to a single installation again",
    ),
    "lag": Kind(
        _lag,
        lambda rule: f"a server is more than {_number(rule.above)} transactions behind the leader",
        lambda subject, value: f"Server {subject} is {format_count(int(value), 'transaction')} behind the leader",
        of_servers=True,
    ),
    "latency": Kind(
        _latency,
        lambda rule: f"a server's average latency exceeds {_number(rule.above)} ms",
        lambda subject, value: (
            f"Server {subject} is back to a latency of {value:.3g} ms"
            if value
            else f"Server {subject} is no longer slow"
        ),
        of_servers=True,
    ),
    "members": Kind(
        _members,
        lambda rule: f"{sanitize_name(rule.path)} has fewer than {rule.below or 0:,} members",
        lambda subject, value: f"{subject} has {format_count(int(value), 'member')} again",
    ),
    "sessions": Kind(
        _sessions,
        lambda rule: f"more than {_number(rule.above)} sessions end within a minute",
        lambda subject, value: f"No more than {format_count(int(value), 'session')} ended within a minute",
    ),
    "application": Kind(
        _application,
        lambda rule: "an application has a critical problem, such as shards without a leader",
        lambda subject, value: f"The application at {subject} no longer has a critical problem",
    ),
    "stale": Kind(
        _stale,
        lambda rule: "Zooscope has no connection to the ensemble",
        lambda subject, value: "Zooscope has reconnected to the ensemble",
    ),
}


def describe(rule: Rule) -> str:
    """What a rule watches for, in words."""
    words = KINDS[rule.kind].condition(rule)
    return f"{words} for at least {rule.for_seconds:g} s" if rule.for_seconds else words


def ended(rule: Rule | None, subject: str, value: float | None, lasted: Ms, gone: bool = False) -> str:
    """That an alert is over, in a sentence, with how long it was. ``value``: what was measured as it ended.

    ``gone``: what it was about is there no more. ``rule`` is None where there is no such rule any more.
    """
    after = f"after {format_duration(lasted)}"
    if rule is None:
        return f"The alert's rule was deleted {after}, so it is no longer evaluated."
    if gone and KINDS[rule.kind].of_servers:
        return f"Server {sanitize_name(subject)} left the ensemble {after}."
    return f"{KINDS[rule.kind].over(sanitize_name(subject), value or 0)}, {after}."
