"""Who led each group in the last 24 hours, and which members went away, read off the log. Pure.

Both have a memory of their own, for the log has room for few events.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

import msgspec

from zkbridge.applications.detector import MOST_MEMBERS
from zkbridge.events import types as ev
from zkbridge.events.correlator import Chronicle, lasting
from zkbridge.events.types import Event
from zkbridge.model.text import begins, count, listing
from zkbridge.overview.failover import measure_failover
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.groups import Group, Leadership, MissingMember

REACH = 24 * 3_600_000
"""How many ms of the past are shown: a day."""

MOST = 50
"""Leaderships of one group that are kept. Older ones are forgotten."""


_NAMED = 4
"""If at least this many members are away, the text has their number instead of their names."""


class Leaderships:
    """A fold over events. While Zooscope sees nothing, nobody is said to lead, and nobody is said not to.

    The history of a group ends with it: what is made at its path later is another group."""

    def __init__(self, chronicle: Chronicle) -> None:
        self._chronicle = chronicle
        self._of: dict[Path, deque[Leadership]] = {}
        self._elections: dict[Path, dict[Ms, ev.LeaderElected]] = {}
        """By the start of the term. Evidence about a failover can arrive after its election."""
        self._unseen: dict[Path, tuple[Leadership, Ms | None]] = {}
        """How it was when Zooscope lost its connection, of groups of which nothing was heard since; and since when, as
        the leader's znode told."""
        chronicle.log.readers.append(self.take)

    def take(self, event: Event) -> None:
        if isinstance(event, ev.BridgeDisconnected):
            lasts = {path: known[-1] for path, known in self._of.items() if known and known[-1].until is None}
            self._unseen = {path: (last, self._told(path)) for path, last in lasts.items()}
            for path in self._unseen:
                self._end(path, event.at)
        elif isinstance(event, ev.BridgeReconnected):
            for path, (last, told) in self._unseen.items():
                if told is not None and told == self._told(path):
                    self._of[path][-1] = last  # by the same znode, so it led all the time
                else:
                    self._find(path, last, event.at)
            self._unseen = {}
        elif isinstance(event, ev.GroupRemoved):
            self._of.pop(event.group, None)
            self._elections.pop(event.group, None)
            self._unseen.pop(event.group, None)
        elif isinstance(event, (ev.LeaderElected, ev.LeaderLost)):
            self._end(event.group, event.at)
            self._unseen.pop(event.group, None)
            one = Leadership("", event.at)
            if isinstance(event, ev.LeaderElected):
                session = self._chronicle.process(event.who).session
                one = Leadership(self._chronicle.called(event.who), event.at, session=session)
            elif not self._chronicle.led_by_one(event.group):
                return
            if event.found or self._chronicle.gap is not None:
                self._find(event.group, one, event.at)
            else:
                self._begin(event.group, one)
                if isinstance(event, ev.LeaderElected):
                    elections = self._elections.setdefault(event.group, {})
                    elections[event.at] = event
                    if len(elections) > MOST:
                        del elections[next(iter(elections))]

    def value(self, now: Ms) -> dict[Path, list[Leadership]]:
        """By path, of groups that are there; the first first."""
        for path in list(self._of):
            fresh = [one for one in self._of[path] if one.until is None or one.until > now - REACH]
            if fresh:
                self._of[path] = deque(map(self._named, fresh), MOST)
            else:
                del self._of[path]
        return {path: [self._add_timing(path, term) for term in terms] for path, terms in sorted(self._of.items())}

    def _add_timing(self, group: Path, term: Leadership) -> Leadership:
        election = self._elections.get(group, {}).get(term.since) if term.leader else None
        return msgspec.structs.replace(term, failover=measure_failover(election)) if election is not None else term

    def _named(self, one: Leadership) -> Leadership:
        """By the name that its leader has now, or had last."""
        who = self._chronicle.who(one.session)
        name = self._chronicle.called(who) if one.session else ""
        if name == one.leader and one.sources is not None:
            return one
        return msgspec.structs.replace(one, leader=name, sources=self._chronicle.names.sources(who))

    def _told(self, group: Path) -> Ms | None:
        """Since when its leader leads, as a znode tells."""
        known = self._chronicle.groups.get(group)
        return known.since if known is not None else None

    def _find(self, group: Path, one: Leadership, at: Ms) -> None:
        """It is so at ``at``, and nobody saw it begin."""
        told = self._told(group) if one.leader else None
        since = at if told is None else min(told, at)
        self._begin(group, msgspec.structs.replace(one, since=since, since_or_earlier=told is None))

    def _begin(self, group: Path, leadership: Leadership) -> None:
        self._of.setdefault(group, deque(maxlen=MOST)).append(leadership)

    def _end(self, group: Path, at: Ms) -> None:
        known = self._of.get(group)
        if known and known[-1].until is None:
            last = known.pop()
            if last.leader or at > last.since:
                known.append(msgspec.structs.replace(last, until=max(at, last.since)))


class Absences:
    """Members that went away and did not come back. Who comes back has the name that it had, and another session."""

    def __init__(self, chronicle: Chronicle) -> None:
        self._chronicle = chronicle
        self._of: dict[Path, dict[str, tuple[Ms, MissingMember, Sources]]] = {}
        """By what lasts of their names, with when that was seen."""
        chronicle.log.readers.append(self.take)

    def take(self, event: Event) -> None:
        if isinstance(event, ev.MemberAbsent):
            missing = self._of.setdefault(event.group, {})
            missing[lasting(event.name)] = (
                event.at,
                MissingMember(event.name, None if event.found else event.at),
                event.sources,
            )
            if len(missing) > MOST_MEMBERS:
                del missing[next(iter(missing))]
        elif isinstance(event, ev.GroupRemoved):
            self._of.pop(event.group, None)

    def retain(self, is_unaffected: Callable[[Path], bool]) -> None:
        """Forget the absent members of the other groups."""
        self._of = {group: missing for group, missing in self._of.items() if is_unaffected(group)}

    def told(self, group: Group, now: Ms) -> Group:
        """The group, with its members that are away: those that went, and those that its znodes name."""
        missing = self._of.get(group.path, {})
        if group.failed or not (missing or group.missing):
            return group
        here = {lasting(member.label) for member in group.members}
        gone = {name: one for name, (at, one, _) in missing.items() if at > now - REACH and name not in here}
        away = list(({lasting(one.name): one for one in group.missing} | gone).values())
        if not away:
            return group
        names = (
            listing([begins(away[0].name), *(one.name for one in away[1:])])
            if len(away) < _NAMED
            else count(len(away), "member")
        )
        absent = [missing[name][2] for name in gone]
        sources = (group.sources or Sources()) | Sources.of(
            (path for entry in absent for path in entry.paths),
            (path for entry in absent for path in entry.data),
            (session for entry in absent for session in entry.sessions),
        )
        words = f"{names} {'is' if len(away) == 1 else 'are'} missing."
        return msgspec.structs.replace(
            group,
            missing=away,
            sources=sources,
            state="attention" if group.state in ("ok", "unknown") else group.state,
            message=f"{group.message} {words}".strip(),
            problems=[*group.problems, words],
        )
