"""Track the leader terms and the missing members of each group for 24 hours.

A group is an application, election, lock or registry that was detected in the tree. Terms and missing members are
derived from events. They are stored outside the event log, because the log retains only a few hundred events.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import NamedTuple

import msgspec

from zkbridge.applications.detector import MAX_MEMBERS
from zkbridge.lab.narrative import types as ev
from zkbridge.lab.narrative.correlator import EventCorrelator, stable_name
from zkbridge.lab.narrative.failover import measure_failover
from zkbridge.lab.narrative.types import Event
from zkbridge.model.text import capitalize_name, format_count, format_list
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.groups import Group, Leadership, MissingMember

RETENTION_MS = 24 * 3_600_000

MAX_TERMS_PER_GROUP = 50


_MAX_LISTED_NAMES = 3


class LeaderHistory:
    """Record the leader terms and vacancies of each group.

    A term is a period with one leader, and a vacancy is a period without any. Nothing is recorded while the bridge is
    disconnected. A group's history is deleted with the group, because a later group at the same path is unrelated.
    """

    def __init__(self, correlator: EventCorrelator) -> None:
        self._correlator = correlator
        self._terms: dict[Path, deque[Leadership]] = {}
        # For each group, maps a term's start time to its election event. The failover timing is computed from that
        # event on demand, because later observations can make the timing more precise.
        self._elections: dict[Path, dict[Ms, ev.LeaderElected]] = {}
        # The terms that were in progress when the bridge disconnected, by group. Each value is (term, start time
        # according to the leader's znode). An entry is removed if its group is deleted or changes its leader.
        self._interrupted_terms: dict[Path, tuple[Leadership, Ms | None]] = {}
        correlator.log.listeners.append(self.on_event)

    def on_event(self, event: Event) -> None:
        if isinstance(event, ev.BridgeDisconnected):
            open_terms = {path: terms[-1] for path, terms in self._terms.items() if terms and terms[-1].until is None}
            self._interrupted_terms = {
                path: (last_term, self._reported_term_start(path)) for path, last_term in open_terms.items()
            }
            for path in self._interrupted_terms:
                self._end_term(path, event.at)
        elif isinstance(event, ev.BridgeReconnected):
            for path, (last_term, reported_since) in self._interrupted_terms.items():
                if reported_since is not None and reported_since == self._reported_term_start(path):
                    self._terms[path][-1] = last_term  # The leader's znode is unchanged, so the term continued.
                else:
                    self._begin_inferred_term(path, last_term, event.at)
            self._interrupted_terms = {}
        elif isinstance(event, ev.GroupRemoved):
            self._terms.pop(event.group, None)
            self._elections.pop(event.group, None)
            self._interrupted_terms.pop(event.group, None)
        elif isinstance(event, (ev.LeaderElected, ev.LeaderLost)):
            self._end_term(event.group, event.at)
            self._interrupted_terms.pop(event.group, None)
            term = Leadership("", event.at)
            if isinstance(event, ev.LeaderElected):
                session = self._correlator.get_process(event.subject).session
                term = Leadership(self._correlator.display_name(event.subject), event.at, session=session)
            elif not self._correlator.has_single_leader(event.group):
                return
            if event.is_inferred or self._correlator.disconnection is not None:
                self._begin_inferred_term(event.group, term, event.at)
            else:
                self._begin_term(event.group, term)
                if isinstance(event, ev.LeaderElected):
                    elections = self._elections.setdefault(event.group, {})
                    elections[event.at] = event
                    if len(elections) > MAX_TERMS_PER_GROUP:
                        del elections[next(iter(elections))]

    def value(self, now: Ms) -> dict[Path, list[Leadership]]:
        """Return the terms of each existing group, oldest first."""
        for path in list(self._terms):
            recent_terms = [term for term in self._terms[path] if term.until is None or term.until > now - RETENTION_MS]
            if recent_terms:
                self._terms[path] = deque(map(self._with_current_name, recent_terms), MAX_TERMS_PER_GROUP)
            else:
                del self._terms[path]
        return {path: [self._add_timing(path, term) for term in terms] for path, terms in sorted(self._terms.items())}

    def _add_timing(self, group: Path, term: Leadership) -> Leadership:
        election = self._elections.get(group, {}).get(term.since) if term.leader else None
        return msgspec.structs.replace(term, failover=measure_failover(election)) if election is not None else term

    def _with_current_name(self, term: Leadership) -> Leadership:
        """Return the term with its leader's current or last known name."""
        subject = self._correlator.subject_of(term.session)
        name = self._correlator.display_name(subject) if term.session else ""
        if name == term.leader and term.sources is not None:
            return term
        return msgspec.structs.replace(term, leader=name, sources=self._correlator.names.sources(subject))

    def _reported_term_start(self, group: Path) -> Ms | None:
        """Return the start of the current term according to the leader's znode."""
        group_state = self._correlator.groups.get(group)
        return group_state.since if group_state is not None else None

    def _begin_inferred_term(self, group: Path, term: Leadership, at: Ms) -> None:
        """Record a term whose start was not observed. The term is known to have begun no later than ``at``."""
        reported_since = self._reported_term_start(group) if term.leader else None
        since = at if reported_since is None else min(reported_since, at)
        self._begin_term(group, msgspec.structs.replace(term, since=since, since_or_earlier=reported_since is None))

    def _begin_term(self, group: Path, leadership: Leadership) -> None:
        self._terms.setdefault(group, deque(maxlen=MAX_TERMS_PER_GROUP)).append(leadership)

    def _end_term(self, group: Path, at: Ms) -> None:
        terms = self._terms.get(group)
        if terms and terms[-1].until is None:
            last_term = terms.pop()
            if last_term.leader or at > last_term.since:
                terms.append(msgspec.structs.replace(last_term, until=max(at, last_term.since)))


class _Absence(NamedTuple):
    noticed_at: Ms
    member: MissingMember
    sources: Sources


class AbsenceTracker:
    """Track members that left and have not returned. Members are matched by name, because their sessions change."""

    def __init__(self, correlator: EventCorrelator) -> None:
        self._correlator = correlator
        # The missing members of each group, keyed by the member's name without its host (see `stable_name`).
        self._absences: dict[Path, dict[str, _Absence]] = {}
        correlator.log.listeners.append(self.on_event)

    def on_event(self, event: Event) -> None:
        if isinstance(event, ev.MemberAbsent):
            missing = self._absences.setdefault(event.group, {})
            member = MissingMember(event.name, None if event.is_inferred else event.at)
            missing[stable_name(event.name)] = _Absence(event.at, member, event.sources)
            if len(missing) > MAX_MEMBERS:
                del missing[next(iter(missing))]
        elif isinstance(event, ev.GroupRemoved):
            self._absences.pop(event.group, None)

    def retain(self, is_unaffected: Callable[[Path], bool]) -> None:
        """Forget the absent members of each group for which ``is_unaffected`` returns False."""
        self._absences = {group: missing for group, missing in self._absences.items() if is_unaffected(group)}

    def annotate(self, group: Group, now: Ms) -> Group:
        """Return ``group`` annotated with its missing members.

        A member is missing if it has left and not returned, or if the application's own znodes list it as missing.
        """
        missing = self._absences.get(group.path, {})
        if group.failed or not (missing or group.missing):
            return group
        present_names = {stable_name(member.label) for member in group.members}
        departed = {
            name: absence.member
            for name, absence in missing.items()
            if absence.noticed_at > now - RETENTION_MS and name not in present_names
        }
        listed_as_missing = {stable_name(member.name): member for member in group.missing}
        absent_members = list((listed_as_missing | departed).values())
        if not absent_members:
            return group
        if len(absent_members) <= _MAX_LISTED_NAMES:
            first_name, *other_names = (member.name for member in absent_members)
            names = format_list([capitalize_name(first_name), *other_names])
        else:
            names = format_count(len(absent_members), "member")
        absent_sources = [missing[name].sources for name in departed]
        sources = (group.sources or Sources()) | Sources.of(
            (path for entry in absent_sources for path in entry.paths),
            (path for entry in absent_sources for path in entry.data),
            (session for entry in absent_sources for session in entry.sessions),
        )
        message = f"{names} {'is' if len(absent_members) == 1 else 'are'} missing."
        return msgspec.structs.replace(
            group,
            missing=absent_members,
            sources=sources,
            state="warning" if group.state in ("healthy", "unknown") else group.state,
            message=f"{group.message} {message}".strip(),
            problems=[*group.problems, message],
        )
