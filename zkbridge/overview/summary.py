"""The story, read off the log: a chapter is a chain of events that caused each other. Pure.

What happened is told in the order of time, and after it how things stand since: who leads, and what is still to come.
A chapter that is over keeps what it said.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable

import msgspec

from zkbridge.applications.zooscope import ZOOSCOPE
from zkbridge.events import types as ev
from zkbridge.events.correlator import AT_ONCE, Chronicle
from zkbridge.events.descriptions import (
    Teller,
    event_sources,
    format_detail,
    format_failover,
    has_role,
    label,
    leads,
    part_sources,
    phrase,
    silent,
)
from zkbridge.events.log import causes, when
from zkbridge.events.sentence import Sentence
from zkbridge.events.types import Event
from zkbridge.model.process_log import is_node
from zkbridge.model.text import begins, clean, count, timeout
from zkbridge.model.znode import parent_of
from zkbridge.overview.failover import measure_failover
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.ensemble import Quorum
from zkbridge.protocol.events import MarkerTarget, Part, Summary, SummaryEntry
from zkbridge.protocol.groups import Group
from zkbridge.protocol.scenarios import ResultSpan, ScenarioRun, Step

MOST = 50
"""Chapters."""

TOLD = 4
"""Events of one chapter that are told, each with its numeral; further ones are counted."""

_GROUPS = 3
"""Groups that one chapter tells the state of."""

_ONE_BY_ONE = 3
"""Changes of znodes, and of those who join a system, that are told one by one, at the most."""

KEPT = 100
"""Events that a chapter keeps: of a burst of writes only numbers are told."""

SETTLE = 3_000
"""ms without a further event after which a chapter is over, if nothing is awaited."""

INCIDENT = 15_000
"""ms within which what happens to the ensemble belongs to the server that fell."""

WAIT = 1_000
"""ms for which the cause of an event is waited for."""

BROKEN = 3_600_000
"""ms for which it stays the headline that a system lost its leader, while nobody leads it."""

RETURNS = (ev.QuorumRestored, ev.ClientReconnected)
"""Events that belong to the server that was started, and not to the one that failed."""

ACTS = (
    ev.ProcessStarted,
    ev.ProcessStopping,
    ev.ProcessKilled,
    ev.ProcessExited,
    ev.ProcessPaused,
    ev.ProcessResumed,
    ev.LinkCut,
    ev.LinkSlowed,
    ev.LinkHealed,
)
"""What somebody does to processes and links. It begins a new chapter, unless its own chapter is the newest one."""

_REPEATED = (
    ev.ServerDown,
    ev.ServerLeading,
    ev.ServerFollowing,
    ev.ServerServing,
    ev.BridgeDisconnected,
    ev.BridgeReconnected,
)
"""What can happen again and again while the servers have too much to do. Many of one kind are told as a number."""

_OF_ENSEMBLE = (
    ev.ServerDown,
    ev.ServerLooking,
    ev.ServerLeading,
    ev.ServerFollowing,
    ev.ServerServing,
    ev.QuorumLost,
    ev.QuorumRestored,
    ev.BridgeDisconnected,
    ev.BridgeReconnected,
)

ARRIVALS = (
    ev.ProcessStarted,
    ev.SessionOpened,
    ev.MemberJoined,
    ev.WatchSet,
    ev.LeaderElected,
    ev.LeaderAcknowledged,
    ev.ClientReconnected,
    *(kind for kind in _OF_ENSEMBLE if kind not in (ev.ServerDown, ev.QuorumLost)),
)
"""What belongs to how things stood, as long as the first chapter is open."""

_ASIDE = (
    ev.EphemeralDeleted,
    ev.SessionLossNoticed,
    ev.BridgeReconnected,
    ev.BridgeDisconnected,
    ev.ServerFollowing,
    ev.ServerServing,
    ev.ClientSuspended,
    ev.ClientReconnected,
    ev.WatchSet,
    ev.MemberJoined,
    ev.WatchFired,
    ev.ServerLeading,
    ev.SessionEnded,
)
"""What the timeline shows, and the headline leaves out where there is more to tell: the first of these first."""

_OF_LOSS = (ev.BridgeDisconnected, ev.BridgeReconnected, ev.ClientSuspended, ev.ClientReconnected, ev.ServerFollowing)
"""What goes without saying when the quorum is lost, and when it is back."""

_TOGETHER = (ev.ProcessStarted, ev.ProcessKilled, ev.ProcessPaused, ev.ProcessResumed)
"""What is told in one clause of several servers."""

_ALONE = (ev.EnsembleReconfigured, ev.WriteRefused, ev.WorkloadUpdated)
"""What has a sentence of its own."""


class Draft(msgspec.Struct, eq=False):
    """A chapter that is being written. ``about``: a process, 'ensemble', 'znodes', 'opening' or 'scenario'."""

    id: str
    about: str
    at: Ms
    latest: Ms
    step: Step | None = None
    """The step of a scenario whose result it tells. Before the first result, this is the title."""
    events: list[Event] = []
    counts: Counter[type[Event]] = msgspec.field(default_factory=Counter)
    """Of events, by kind: not all of them are kept."""
    made: Counter[ev.CreateMode] = msgspec.field(default_factory=Counter)
    """Of znodes that were created, by what kind of znode they are."""
    under: Path = ""
    """The deepest path at or above all changes of znodes."""
    tops: dict[type[Event], Path] = {}
    """The shortest path of these, by kind."""
    told: SummaryEntry | None = None
    since: Sentence = msgspec.field(default_factory=Sentence)
    """How the ensemble stood once it had come to rest."""
    over: bool = False
    """Nothing more is expected, and it keeps what it said."""

    def add(self, event: Event) -> bool:
        """Whether it is kept."""
        self.over = False
        self.at, self.latest = min(self.at, event.at), max(self.latest, event.at)
        self.counts[type(event)] += event.count
        if isinstance(event, ev.BULK_EVENTS):
            self.under = _shared(self.under, event.path) if self.under else event.path
            self.tops[type(event)] = min(self.tops.get(type(event), event.path), event.path, key=len)
        if isinstance(event, ev.ZnodeCreated):
            self.made.update(event.modes)
        kept = len(self.events) < KEPT or self.counts[type(event)] == event.count
        if kept:
            self.events.append(event)
        return kept

    def all_like(self, event: Event) -> Event:
        """One event for all of this kind."""
        aggregate = msgspec.structs.replace(event, count=self.counts[type(event)])
        if isinstance(aggregate, ev.ZnodeEvent) and aggregate.count > 1:
            aggregate.path = self.under
            aggregate.includes_path = self.tops[type(event)] == self.under
            if isinstance(aggregate, ev.ZnodeCreated):
                aggregate.modes = dict(self.made)
        return aggregate


class Opening(msgspec.Struct):
    """What the first chapter tells beside what is in the log."""

    cluster: str
    problem: str = ""
    """Why nothing is known yet."""
    live: Ms | None = None
    """Since when the tree is."""
    znodes: int = 0


class Storyteller:
    """Events are told when somebody reads the story, and as time passes, but not one by one: there may be a thousand a
    second. ``stamp`` rises when a chapter differs."""

    def __init__(self, chronicle: Chronicle, opening: Opening) -> None:
        self._chronicle, self._opening = chronicle, opening
        self._first = Draft("c0", "opening", chronicle.start, chronicle.start)
        self._drafts = [self._first]
        self._of: dict[int, Draft] = {}
        self._settled = False
        self._has_applications = False
        self._skipped_range: tuple[Ms, Ms] = (0.0, 0.0)
        self._played: deque[tuple[Ms, str]] = deque([(0, "")], maxlen=20)
        """The states of scenarios, and since when. While one is running or putting everything back, events begin no
        chapter: the results of its steps are the chapters."""
        self._renamed = 0
        """How many names had changed when those in chapters were looked at last."""
        self.stamp = 0

    def value(self, now: Ms) -> Summary:
        self.refresh(now)
        chapters = {draft.id: draft.told for draft in self._drafts if draft.told is not None}
        newest = max((draft.latest for draft in self._drafts), default=0)
        order = sorted(self._drafts, key=lambda draft: self._gravity(draft, newest))
        return Summary(chapters, [draft.id for draft in order if draft.id in chapters])

    def retain(self, is_allowed: Callable[[Sources], bool], is_visible: Callable[[Event], bool]) -> None:
        """Drop the chapters that may no longer be shown. The opening chapter is written again instead."""

        def is_shown(draft: Draft) -> bool:
            sources = Sources.of([draft.under, *draft.tops.values()]) | draft.since.sources
            if draft.told is not None and draft.told.sources is not None:
                sources |= draft.told.sources
            return is_allowed(sources) and all(map(is_visible, draft.events))

        opening = self._first
        if not is_shown(opening):
            opening.events = list(filter(is_visible, opening.events))
            opening.told = None
            opening.over = False
        self._drafts = [draft for draft in self._drafts if draft is opening or is_shown(draft)]
        self._of = {event_id: draft for event_id, draft in self._of.items() if draft in self._drafts}
        self.stamp += 1

    def _gravity(self, draft: Draft, newest: Ms) -> int:
        """Of what happens at the same time the worst is the headline."""
        if draft is self._outage():
            return 4
        if draft is self._first:
            return 0
        past, groups = newest - draft.latest, {event.group for event in draft.events}
        systems = [system for group in groups if (system := self._chronicle.system(group)) is not None]
        if past <= BROKEN and any(system.state == "broken" for system in systems):
            return 3
        if self._chronicle.lab or past > SETTLE:
            return 0
        if draft.counts[ev.ServerDown] + draft.counts[ev.RollingRestartFinished]:
            return 2
        return 1 if draft.counts[ev.LeaderElected] + draft.counts[ev.LeaderLost] else 0

    def play(self, play: ScenarioRun | None, now: Ms) -> None:
        """The run of a scenario, after each change."""
        state = play.state if play is not None else ""
        if state != self._played[-1][1]:
            self.refresh(now)  # what came in the same millisecond came before
            self._played.append((now, state))
        if play is None or state != "running":
            return
        results = [step for step in play.steps if step.result]
        step = results[-1] if results else Step("", play.started_at, spans=[ResultSpan(f"{play.title}.")])
        ident = f"{play.run}-{len(results)}"
        if self._drafts[-1].id != ident:
            self._drafts.append(Draft(ident, "scenario", play.started_at, now, step))

    def note_skipped_changes(self, since: Ms, until: Ms) -> None:
        """Record that the mirror reread the tree instead of reporting each change in this time range."""
        self._skipped_range = since, until
        for draft in filter(self._has_skipped_changes, self._drafts):
            draft.over = False

    def _has_skipped_changes(self, draft: Draft) -> bool:
        since, until = self._skipped_range
        return draft.about == "znodes" and draft.latest >= since - SETTLE and draft.at <= until + SETTLE

    def refresh(self, now: Ms) -> None:
        """Take in what is new, and tell again what is not over. To be called a few times a second."""
        log, waiting = self._chronicle.log, []
        if log.new:  # Once per batch, because there can be thousands of both events and groups.
            applications = filter(None, map(self._chronicle.system, self._chronicle.groups))
            self._has_applications = any(application.layout != ZOOSCOPE.title for application in applications)
        for event in sorted(log.new, key=when):
            if log.is_aside(event):
                continue
            if now - event.at < WAIT and any(one.waits for one in (event, *causes(event))):
                waiting.append(event)
            elif not event.found or isinstance(event, (ev.EphemeralDeleted, ev.SessionEnded)):
                self._place(event)
                # A burst can start thousands of chapters. Each would be searched for every later event, and rendered.
                del self._drafts[: -MOST - 1]
        log.new = waiting
        self._settle(now)
        if self._renamed != self._chronicle.names.changes:
            self._renamed = self._chronicle.names.changes
            self._rename()
        for draft in self._drafts:
            if not draft.over:
                self._tell(draft, now)
        if len(self._drafts) > MOST:
            del self._drafts[:-MOST]
            self._of = {ident: draft for ident, draft in self._of.items() if draft in self._drafts}
            self.stamp += 1

    # ---- which chapter ----

    def _place(self, event: Event) -> None:
        if event.at < self._chronicle.start and event.who != "bridge":
            return
        cause = next((self._of[one.id] for one in causes(event) if one.id in self._of), None)
        draft = None if cause is None and silent(event, self._chronicle) else self._chapter(event, cause)
        if draft is None:
            if not isinstance(event, ev.BULK_EVENTS) and self._is_left_out(event):
                # How things stand since the newest chapter may differ now, and is told anew until that has settled.
                newest = self._drafts[-1]
                newest.latest, newest.over = max(newest.latest, event.at), False
            return
        if draft.add(event):
            self._of[event.id] = draft
        for one in causes(event):
            # What was silent and began no chapter belongs to this one, and so does all that follows from it.
            self._of.setdefault(one.id, draft)

    def _chapter(self, event: Event, cause: Draft | None) -> Draft | None:
        """None where it is not told."""
        opening, newest = self._first, self._drafts[-1]
        arrives = isinstance(event, ARRIVALS) and (cause is opening or (cause is None and not self._settled))
        if arrives or any(one.who == "bridge" for one in (event, *causes(event))):
            return opening
        if not isinstance(event, ev.BULK_EVENTS):
            self._settled = True
        if cause is not None and cause is not opening:
            returns = isinstance(event, RETURNS) and cause.about.startswith("ensemble")
            if cause is newest or silent(event, self._chronicle) or not (isinstance(event, ACTS) or returns):
                return cause
        # What is written while the first chapter is open is part of how things stood.
        if (isinstance(event, ev.ZnodeEvent) and not self._settled) or any(
            map(self._is_left_out, (event, *causes(event)))
        ):
            return None if cause is opening else cause
        about = self._about(event)
        for draft in reversed(self._drafts):
            if self._takes(draft, event, about):
                return draft
        place = next((n for n in range(len(self._drafts), 1, -1) if self._drafts[n - 1].at <= event.at), 1)
        self._drafts.insert(place, Draft(f"c{event.id}", about, event.at, event.at))
        return self._drafts[place]

    def _is_left_out(self, event: Event) -> bool:
        if isinstance(event, ev.ZnodeEvent) and self._has_applications:
            return True  # where systems run, what is written is for the change table
        state = next((state for since, state in reversed(self._played) if since <= event.at), "")
        return state == "running" or (state == "resetting" and not isinstance(event, ev.QuorumLost))

    @staticmethod
    def _takes(draft: Draft, event: Event, about: str) -> bool:
        """Whether an event that follows from none in a chapter belongs to ``draft`` all the same."""
        if about == "ensemble":
            # An election, and clients that come back, belong to the server that fell or was started.
            again = isinstance(event, ev.EnsembleReconfigured) and draft.counts[ev.EnsembleReconfigured]
            return draft.about.startswith(about) and event.at - draft.latest <= INCIDENT and not again
        if isinstance(event, ACTS):
            # Clients may say before the supervisor does that a server fell.
            return about.startswith(draft.about) and about != event.who and event.at - draft.at <= AT_ONCE
        return draft.about == about and event.at - draft.latest <= SETTLE

    def _about(self, event: Event) -> str:
        """A process, a group, 'znodes', or the ensemble: that servers fall is one thing, and that they come another."""
        if isinstance(event, (ev.WorkloadUpdated, ev.RollingRestartFinished)):
            return f"{event.tag} {event.id}"
        if isinstance(event, ev.BULK_EVENTS):
            return "znodes"
        if is_node(event.who) and not isinstance(event, (ev.ClientSuspended, ev.ClientReconnected)):
            return event.who
        if isinstance(event, ACTS):
            return (
                "ensemble up"
                if isinstance(event, (ev.ProcessStarted, ev.ProcessResumed, ev.LinkHealed))
                else "ensemble down"
            )
        return "ensemble" if event.who.startswith("server-") or not event.group else event.group

    def _settle(self, now: Ms) -> None:
        """Nodes that join while the first chapter is open are part of how things stood."""
        live, latest = self._opening.live, self._first.latest
        if self._settled or live is None:
            return
        starting = any(one.node and one.runs and not one.candidate for one in self._chronicle.processes.values())
        self._settled = now - max(live, latest) > (10 * SETTLE if starting else SETTLE)

    def _outage(self) -> Draft | None:
        """While there is no quorum, the newest chapter about the ensemble: it is told last, so it is the headline. None
        if a scenario has caused it and tells of it."""
        if self._chronicle.lost is None or self._drafts[-1].step is not None:
            return None
        return next((draft for draft in reversed(self._drafts) if draft.about.startswith("ensemble")), None)

    # ---- in words ----

    def _tell(self, draft: Draft, now: Ms) -> None:
        told = Sentence()
        if draft.about == "opening" and self._settled and draft.told is not None:
            draft.told, draft.over = msgspec.structs.replace(draft.told, open=False, end=draft.latest), True
            self.stamp += 1
            return
        if draft.step is not None:
            self._tell_step(draft, draft.step, now)
            return
        if draft.about == "opening":
            awaited = self._tell_opening(told, draft)
        else:
            self._tell_events(told, draft)
            if self._has_skipped_changes(draft):
                told.text(" These counts are incomplete: too many znodes changed at once.")
            self._add_failover_timing(told, draft)
            if draft is self._outage():
                self._tell_outage(told, draft)
            awaited = self._tell_since(told, draft)
        is_open = awaited or (draft.about != "opening" and now - draft.latest <= SETTLE)
        end = None if is_open else max((mark.at for mark in told.marks), default=draft.latest)
        if draft.about == "opening" and not self._settled:
            end = None
        chapter = SummaryEntry(draft.id, draft.at, told.parts, told.marks, is_open, end, self._sources(told))
        draft.over = not is_open and (draft.about != "opening" or self._settled)
        if chapter != draft.told:
            draft.told = chapter
            self.stamp += 1

    def _tell_step(self, draft: Draft, step: Step, now: Ms) -> None:
        """The result of a scenario's step, with numerals at the events that the log has."""
        told = Sentence()
        events = [event for event in reversed(self._chronicle.log.events()) if event.at >= draft.at]
        for span in step.spans:
            match span.kind:
                case "text":
                    told.text(span.text)
                case "node":
                    told.node(span.ref, span.text)
                case "server":
                    told.server(span.ref)
                case "znode":
                    told.znode(span.ref, whole=True)
                case "event":
                    matches = [
                        event
                        for event in events
                        if event.tag == span.event and span.ref in ("*", event.who, event.path)
                    ]
                    if matches:
                        self._mark(told, matches[:1] if matches[0].who == span.ref else matches)
        marks = [mark.at for mark in told.marks]
        # It happened when its last event did, and not when the scenario began to wait for that.
        end = max(marks, default=step.at + (step.duration_ms or 0))
        chapter = SummaryEntry(
            draft.id, min(step.at, *marks, end), told.parts, told.marks, end=end, sources=self._sources(told)
        )
        draft.over = now - draft.latest > SETTLE  # until then the log may get more of the events
        if chapter != draft.told:
            draft.told = chapter
            self.stamp += 1

    def _sources(self, text: Sentence) -> Sources:
        mark_paths = Sources.of(mark.path for mark in text.marks)
        return text.sources | mark_paths | part_sources(text.parts, self._chronicle)

    def _rename(self) -> None:
        """Call clients in chapters that are over by the names that they have now."""
        for draft in self._drafts:
            if not draft.over or draft.told is None:
                continue
            parts, events = list[Part](), {f"m{event.id}": event for event in draft.events}
            for part in draft.told.parts:
                if part.kind == "node":
                    name = clean(self._chronicle.called(part.ref))
                    fresh = not parts or parts[-1].text.endswith(". ")
                    part = msgspec.structs.replace(part, text=begins(name) if fresh else name)
                parts.append(part)
            marks = [
                msgspec.structs.replace(mark, label=label(events[mark.event], self._chronicle))
                if mark.event in events
                else mark
                for mark in draft.told.marks
            ]
            sources = (draft.told.sources or Sources()) | part_sources(parts, self._chronicle)
            for mark in marks:
                if mark.event in events:
                    sources |= event_sources(events[mark.event], self._chronicle)
            draft.told = msgspec.structs.replace(draft.told, parts=parts, marks=marks, sources=sources)
            self.stamp += 1

    def _tell_events(self, told: Sentence, draft: Draft) -> None:
        """In the order of time, in one sentence."""
        teller, runs = Teller(told, self._chronicle), self._runs(draft)
        most = TOLD - (draft is self._outage())
        for kind in _ASIDE:
            if len(runs) > most:
                runs = [run for run in runs if not isinstance(run[0], kind)] or runs
        more, runs = len(runs) - most, runs[:most]
        for index, run in enumerate(runs):
            last = index == len(runs) - 1 and more <= 0
            if index and (isinstance(run[0], _ALONE) or isinstance(runs[index - 1][0], _ALONE)):
                told.text(". ")
                teller.begin()
            else:
                told.text("" if not index else ", " if not last else " and " if index == 1 else ", and ")
            found = phrase(run[0], self._chronicle)
            several = run[0].count > 1 or len({event.who for event in run}) > 1
            teller.say(found.many if several and found.many else found.told, run)
            self._mark(told, run)
        told.text(f", and {more} more." if more > 0 else "." if runs else "")

    def _runs(self, draft: Draft) -> list[list[Event]]:
        """Events as they are told: several of one kind that have one cause are one."""
        events = self._worth_telling(draft)
        times = Counter[type[Event]](type(event) for event in events if isinstance(event, _REPEATED))
        changes = sum(total for kind, total in draft.counts.items() if issubclass(kind, ev.BULK_EVENTS))
        crowd = draft.about.startswith("/") and sum(draft.counts.values()) > TOLD
        runs: dict[object, list[Event]] = {}
        act: ev.Action | None = None
        for event in events:
            if times[type(event)] > _ONE_BY_ONE:
                if not isinstance(event, ev.BridgeReconnected):  # which goes without saying
                    runs.setdefault(type(event), [msgspec.structs.replace(event, count=times[type(event)])])
            elif crowd or (isinstance(event, ev.BULK_EVENTS) and changes > _ONE_BY_ONE):
                runs.setdefault(type(event), [draft.all_like(event)])
            elif isinstance(event, _TOGETHER):
                if act is None or _action_key(act) != _action_key(event):
                    act = event
                runs.setdefault(act.id, []).append(event)
            else:
                runs.setdefault(self._in_common(event, draft), []).append(event)
        return list(runs.values())

    def _worth_telling(self, draft: Draft) -> list[Event]:
        """In the order of time, without what goes without saying."""
        fallen = {
            event.who
            for event in draft.events
            if isinstance(event, (ev.ProcessKilled, ev.ProcessExited, ev.ProcessPaused))
        }
        events = [
            event
            for event in sorted(draft.events, key=when)
            if not silent(event, self._chronicle) and not (isinstance(event, ev.ServerDown) and event.who in fallen)
        ]
        turns: dict[type[Event], Event] = {
            type(event): event for event in events if isinstance(event, (ev.QuorumLost, ev.QuorumRestored))
        }
        if ev.QuorumLost not in turns:
            return events
        alone = self._chronicle.quorum is not None and self._chronicle.quorum.size == 1
        if alone or draft is self._outage():  # `_tell_outage` tells the loss, and nobody leads
            left_out = (*_OF_LOSS, ev.QuorumLost, ev.QuorumRestored, ev.ServerLeading)
            return [event for event in events if not isinstance(event, left_out)]
        # It may be lost, back, and lost again within moments: that is one loss.
        return [event for event in events if not isinstance(event, _OF_LOSS) and turns.get(type(event), event) is event]

    def _in_common(self, event: Event, draft: Draft) -> object:
        """What events have in common that are told as one."""
        if isinstance(event, (ev.ClientSuspended, ev.ClientReconnected)):
            return type(event)
        if (
            isinstance(event, ev.MemberJoined)
            and self._chronicle.system(event.group)
            and draft.counts[ev.MemberJoined] > _ONE_BY_ONE
        ):
            return type(event), event.group
        if isinstance(event, ev.MemberJoined) or (
            isinstance(event, ev.EphemeralDeleted) and (event.cause is not None or event.found)
        ):
            return type(event), event.who
        if isinstance(event, (ev.WatchFired, ev.WatchSet)):
            return type(event), event.path
        return (type(event), event.cause) if isinstance(event, ev.TasksReassigned) else event.id

    def _mark(self, told: Sentence, run: list[Event]) -> None:
        """A numeral for events of one kind, at each node to which it happened."""
        event = run[0]
        on: MarkerTarget = "node"
        ref, path = event.who, event.path
        if isinstance(event, ev.WriteRefused):
            on, path = "storage", ""
        elif isinstance(event, (ev.WatchFired, ev.WatchSet)):
            path = ""  # of another znode than the node's own, or of one that is gone
        elif isinstance(event, (ev.SessionEnded, ev.SessionLossNoticed)):
            on, path = "session", ""
        elif isinstance(event, (ev.EphemeralDeleted, ev.MemberJoined, ev.ZnodeEvent)) and path:
            on, ref = "znode", path
        elif event.who.startswith("server-") or event.who in ("", "bridge", "zooscope"):
            on, ref = "server", event.who.removeprefix("server-") if event.who.startswith("server-") else ""
        also = dict.fromkeys(one.who.removeprefix("server-") for one in run if one.who != event.who)
        told.mark(on, ref, event.at, f"m{event.id}", path, label(event, self._chronicle), list(also))
        told.sources |= event_sources(event, self._chronicle)

    # ---- how things stand since ----

    def _add_failover_timing(self, text: Sentence, draft: Draft) -> None:
        """Qualify an application's failover. In the lab, the events themselves show the detection time."""
        elections = [
            event
            for event in draft.events
            if isinstance(event, ev.LeaderElected)
            and (system := self._chronicle.system(event.group)) is not None
            and system.kind != "lock"
        ]
        # One crash can cause elections in several groups. The slowest one ends the outage.
        timings = [timing for timing in map(measure_failover, elections) if timing is not None]
        if timings and (sentences := format_failover(max(timings, key=lambda timing: timing.election_ms))):
            text.go_on().text(sentences)

    def _tell_since(self, told: Sentence, draft: Draft) -> bool:
        """Whether more is to come."""
        events, awaited = [event for event in draft.events if not silent(event, self._chronicle)], False
        outage = any(event.who.startswith("server-") or isinstance(event, _OF_ENSEMBLE) for event in events)
        for who in dict.fromkeys(event.who for event in events if is_node(event.who) and not outage):
            awaited |= self._tell_session(told, events, who)
        left = [event for event in draft.events if isinstance(event, ev.EphemeralDeleted)]
        left = [event for event in left if event in events or self._chronicle.system(event.group)]
        for group in list(dict.fromkeys(event.group for event in left))[:_GROUPS]:
            woken = len({event.who for event in events if isinstance(event, ev.WatchFired) and event.group == group})
            if woken > 1:
                told.text(f" {woken} nodes woke up where one was enough (herd effect).")
            awaited |= self._tell_leader(told, draft, group)
        return (outage and self._tell_ensemble(told, draft)) or awaited

    def _tell_session(self, told: Sentence, events: list[Event], who: str) -> bool:
        chronicle, process = self._chronicle, self._chronicle.process(who)
        owned = sorted(
            chronicle.owned(process.session), key=lambda path: parent_of(path) != parent_of(process.candidate)
        )
        trouble = process.trouble
        if not owned:
            return False
        if trouble is None:
            kinds = {type(event) for event in events if event.who == who}
            if kinds & {ev.ProcessResumed, ev.LinkHealed, ev.EphemeralDeleted} and not kinds & {
                ev.SessionEnded,
                ev.SessionLossNoticed,
            }:
                told.text(" ").node(who, who).text("'s session is still alive.")
            return False
        if not any(one in events for one in (trouble, *causes(trouble))):
            return False
        if isinstance(trouble, ev.ProcessStopping):
            return True
        if chronicle.lost is not None:
            told.text(" Its session cannot expire without a quorum.")
        elif chronicle.gap is not None:
            told.text(" Zooscope is disconnected, so the state of its session is unknown.")
        else:
            after = f"after {timeout(process.timeout)} without a heartbeat" if process.timeout else "when it expires"
            told.text(f" Its session is still alive: {after}, ZooKeeper deletes ").znode(owned[0])
            told.text(f" and {count(len(owned) - 1, 'more znode')}." if len(owned) > 1 else ".")
        return True

    def _tell_leader(self, told: Sentence, draft: Draft, group: Path) -> bool:
        chronicle = self._chronicle
        known = chronicle.groups.get(group)
        if known is None or known.kind not in ("election", "lock"):
            return False
        who, teller = chronicle.leads(group), Teller(told, chronicle)
        if not who:
            if not chronicle.led_by_one(group):
                return False
            self._add_vacancy(told.text(" "), known)
            return False
        trouble = chronicle.process(who).trouble
        since = chronicle.log.get(("leads", known.leader))
        if trouble is not None and not isinstance(trouble, ev.ClientSuspended) and known.line:
            told.text(" First in line at ").znode(group, whole=True).text(" is ")
            teller.name(who)
            told.text(f", which {_FAULT_STATES.get(type(trouble), 'has exited')}.")
            return True
        if since is None or since not in draft.events or silent(since, chronicle):
            told.text(" ")
            teller.name(who)
            still = since is None or since.at < draft.at
            told.text(f" {leads(known, 'still' if still else 'now')} ")
            teller.group(group)
            told.text(".")
        return False

    def _tell_ensemble(self, told: Sentence, draft: Draft) -> bool:
        chronicle, quorum, events = self._chronicle, self._chronicle.quorum, draft.events
        blind = chronicle.gap is not None and chronicle.gap in events
        back = next((event for event in reversed(events) if isinstance(event, ev.BridgeReconnected)), None)
        lost = next((event for event in events if isinstance(event, ev.QuorumLost)), None)
        # Without a quorum, it goes without saying that nothing new was seen.
        if blind and lost is None:
            told.text(" The data shown may be stale.")
        elif back is not None and lost is None:
            verb = "was" if back.count == 1 else "were"
            changes = f"{count(back.count, 'change')} {verb} found" if back.count else "No changes were found"
            told.text(f" {changes} after reconnecting.")
        if quorum is None or {type(event) for event in events} <= {ev.BridgeDisconnected, ev.BridgeReconnected}:
            return blind
        if lost is not None and lost.duration_ms is not None:
            told.text(
                "" if any(isinstance(event, ev.QuorumRestored) for event in events) else f" {format_detail(lost)}"
            )
            return blind
        if draft is self._outage():
            return True
        since = Sentence()
        awaited = self._tell_election(since, draft, quorum)
        if any(other.about.startswith("ensemble") and other.at > draft.at for other in self._drafts):
            # How things stand now is told there.
            told.also(draft.since)
            return blind or lost is not None
        told.also(since)
        if not awaited:
            draft.since = since
        return awaited or blind

    def _tell_outage(self, told: Sentence, draft: Draft) -> None:
        """That there is no quorum, after what led to it or was done about it."""
        if (quorum := self._chronicle.quorum) is None:
            return
        told.go_on().text("Nothing can be read or written" if quorum.size == 1 else "There is no quorum")
        if lost := next((event for event in draft.events if isinstance(event, ev.QuorumLost)), None):
            self._mark(told, [lost])
        if quorum.size == 1:
            told.text(".")
            return
        answer = f"{quorum.up or 'none'} of {quorum.size} {quorum.unit} {'responds' if quorum.up < 2 else 'respond'}"
        why = "but there is no leader" if quorum.up >= quorum.required else f"and {quorum.required} are needed"
        told.text(f": {answer}, {why}.")

    def _tell_election(self, told: Sentence, draft: Draft, quorum: Quorum) -> bool:
        """Who leads the ensemble. What the quorum can lose is shown beside the story, where it is always current."""
        chronicle, events = self._chronicle, draft.events
        if quorum.size == 1:
            return False
        fallen = {
            event.who for event in events if isinstance(event, (ev.ProcessKilled, ev.ProcessExited, ev.ProcessPaused))
        }
        unseen = fallen - {
            event.who for event in events if isinstance(event, (ev.ServerDown, ev.ServerFollowing, ev.ServerLeading))
        }
        fell = f"server-{chronicle.led}" in fallen and (not chronicle.leader or f"server-{chronicle.leader}" in unseen)
        if fell or not (chronicle.leader or quorum.has_quorum):
            told.text(" Writes are blocked until the ensemble elects a new leader.")
            return True
        elected = any(
            isinstance(event, ev.ServerLeading) and event.who == f"server-{chronicle.leader}" for event in events
        )
        if chronicle.leader and not elected:
            still = "still" if chronicle.led_since < draft.at else "now"
            told.text(" ").server(chronicle.leader).text(f" {still} leads the ensemble.")
        return False

    def _tell_opening(self, told: Sentence, draft: Draft) -> bool:
        """How things stood when Zooscope came."""
        chronicle, opening, quorum = self._chronicle, self._opening, self._chronicle.quorum
        if chronicle.ended is not None:
            restart = [event for event in draft.events if event.who == "bridge"]
            self._tell_events(told, msgspec.structs.replace(draft, events=restart))
        if opening.live is None:
            told.go_on().text(f"Zooscope is connecting to {clean(opening.cluster)}.")
            told.text(f" {opening.problem}" if opening.problem else "")
            return True
        groups = sorted(
            chronicle.groups.values(),
            key=lambda one: (not self._leaderless(one), not one.leader, not one.kind, one.kind, one.path),
        )
        for group in groups[:_GROUPS]:
            self._tell_group(told, group, draft.latest)
        if not groups:
            told.go_on().text(
                f"The tree has {count(opening.znodes, 'znode')}; no election, lock or other group was detected."
            )
        elif more := sum(bool(group.kind) for group in groups[_GROUPS:]):
            what = "more group" if chronicle.lab else "more application"
            told.text(f" There {'is' if more == 1 else 'are'} {count(more, what)}.")
        if quorum is None or quorum.size < 2:
            told.text(" The ensemble is a single server." if quorum is not None and quorum.size else "")
            return False
        if not chronicle.leader:
            told.text(f" The ensemble has {quorum.size} {quorum.unit}.")
            return False
        told.text(f" The ensemble of {quorum.size} {quorum.unit} is led by ").server(chronicle.leader)
        told.mark("server", chronicle.leader, draft.latest, label="leads the ensemble").text(".")
        return False

    def _leaderless(self, group: Group) -> bool:
        """Whether it is a system that must have a leader, and has none."""
        return group.state == "broken" and not group.leader and self._chronicle.system(group.path) is not None

    def _add_vacancy(self, text: Sentence, group: Group) -> None:
        """State that a group has no leader, using the application's own term for the role."""
        role = group.role if has_role(group) else "holder" if group.kind == "lock" else "leader"
        Teller(text, self._chronicle).group(group.path)
        text.text(f" has no {role}.")

    def _tell_group(self, told: Sentence, group: Group, at: Ms) -> None:
        members = len(group.members)
        told.go_on()
        if self._leaderless(group):
            self._add_vacancy(told, group)
            return
        if not group.leader:
            if group.kind:
                told.text(
                    f"{count(members, 'member') if members else 'No members'} {'is' if members == 1 else 'are'} in "
                )
            else:
                sessions = len({member.session for member in group.members} - {""})
                told.text(f"{count(sessions, 'session')} {'owns' if sessions == 1 else 'own'} ephemeral znodes in ")
            told.znode(group.path, whole=True).text(".")
            return
        who, teller = self._chronicle.leads(group.path), Teller(told, self._chronicle)
        teller.name(who)
        told.text(f" {leads(group)} ")
        teller.group(group.path)
        told.mark("node", who, at, path=group.leader, label="leads")
        more = f"; {members - 1:,} more {'is' if members == 2 else 'are'} {'in line' if group.line else 'registered'}."
        # Others may stand by without a znode, where nobody stands in line.
        told.text(more if members > 1 else "; it is the only candidate." if group.line else ".")


_FAULT_STATES: dict[type[Event], str] = {
    ev.ProcessKilled: "was killed",
    ev.ProcessPaused: "is paused",
    ev.LinkCut: "is partitioned",
    ev.ProcessStopping: "is shutting down",
}


def _action_key(action: ev.Action) -> object:
    """Return a value that is equal for actions that can share one clause."""
    return type(action), action.user, action.is_automatic, format_detail(action)


def _shared(one: Path, other: Path) -> Path:
    """The deepest path above both."""
    both: list[str] = []
    for mine, theirs in zip(one.split("/"), other.split("/"), strict=False):
        if mine != theirs:
            break
        both.append(mine)
    return "/".join(both) or "/"
