"""The timeline, read off the log: moments and spans on a lane for each node, the ensemble, and other znodes. Pure."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Sequence

import msgspec

from zkbridge.events import types as ev
from zkbridge.events.correlator import Chronicle
from zkbridge.events.descriptions import event_sources, label, phrase, short_label, silent
from zkbridge.events.types import Event
from zkbridge.model.process_log import is_node, server_of
from zkbridge.protocol.base import Ms, Path, Sources
from zkbridge.protocol.events import Lane, Span, SpanKind, Timeline, TimelineEvent

REACH = 600_000
"""ms that the timeline goes back."""

ENSEMBLE = "ensemble"
ZNODES = "znodes"

_UNDRAWN = (ev.ExpiryRequested, ev.MemberAbsent, ev.GroupRemoved)

MOST_SPANS = 2_000
"""Spans that have ended and are kept. Where there were more, the timeline does not go back as far."""

_BURST = 50
"""Moments closer than this, ms, are one burst."""


class Spans:
    """A fold over events: what goes on, by (lane, kind, group or server), and what has ended."""

    def __init__(self) -> None:
        # A cluster can have thousands of locks, and the log is replayed for each value, so no event may scan them all.
        self._open: dict[tuple[str, SpanKind], dict[str, Span]] = {}
        self._leader_lanes: dict[Path, str] = {}
        self.ended = deque[tuple[str, Span]]()
        self.since: Ms = 0
        """Of the time before this, not all of them are kept."""
        self._reshaped: Ms = 0
        """When the ensemble last got other members."""

    def copy(self) -> Spans:
        copied = Spans()
        copied._open = {key: dict(spans) for key, spans in self._open.items()}
        copied._leader_lanes = dict(self._leader_lanes)
        copied.ended = self.ended.copy()
        copied.since = self.since
        copied._reshaped = self._reshaped
        return copied

    def forget(self, before: Ms) -> None:
        """Those that ended ``before`` this."""
        while self.ended and (self.ended[0][1].end or 0) <= before:
            self.ended.popleft()

    def leave(self, servers: Collection[str]) -> None:
        """The ensemble lacks none but these. A server can also end after it has left."""
        for who in list(self._open.get((ENSEMBLE, "down"), ())):
            if server_of(who) not in servers:
                self._end(Event(self._reshaped), ENSEMBLE, "down", more=who)

    def of(self, group: Path) -> list[Span]:
        """All but those of members of other groups."""
        every = [*(entry for spans in self._open.values() for entry in spans.items()), *self.ended]
        return [span for more, span in every if more == group or not more.startswith("/")]

    def take(self, event: Event) -> None:
        who, group = event.who, event.group
        if isinstance(event, ev.EnsembleReached):
            self._begin(event, ENSEMBLE, "alive")
        elif isinstance(event, ev.EnsembleReconfigured):
            self._reshaped = event.at
        elif who in ("zooscope", "bridge"):
            if isinstance(event, (ev.BridgeDisconnected, ev.ProcessKilled, ev.ProcessExited)):
                self._begin(event, ENSEMBLE, "gap")
            elif isinstance(event, ev.BridgeReconnected):
                self._end(event, ENSEMBLE, "gap")
        elif who.startswith("server-"):
            if isinstance(event, (ev.ServerDown, ev.ProcessKilled, ev.ProcessExited)):
                self._begin(event, ENSEMBLE, "down", who)
            elif isinstance(event, (ev.ServerLeading, ev.ServerFollowing, ev.ServerServing, ev.ServerLooking)):
                self._end(event, ENSEMBLE, "down", more=who)
        elif isinstance(event, (ev.ProcessKilled, ev.ProcessExited)):
            alive = (who, "alive") in self._open
            self._end(event, who, "alive", "paused", "leading")
            if alive and not (isinstance(event.cause, ev.ProcessStopping)):
                self._begin(event, who, "silent")
        elif isinstance(event, ev.ProcessPaused):
            self._begin(event, who, "paused")
        elif isinstance(event, (ev.ProcessResumed, ev.SessionEnded)):
            self._end(event, who, "paused", "silent")
        elif isinstance(event, (ev.MemberJoined, ev.JoinReported)):
            self._begin(event, who, "alive", group)
        elif isinstance(event, ev.EphemeralDeleted):
            self._end(event, who, "alive", "leading", more=group)
        elif isinstance(event, (ev.LeaderElected, ev.LeaderLost, ev.GroupRemoved)):
            leads = who if isinstance(event, ev.LeaderElected) else ""
            if (previous := self._leader_lanes.get(group, leads)) != leads:
                self._end(event, previous, "leading", more=group)
            if leads:
                self._begin(event, who, "leading", group)
                self._leader_lanes[group] = who

    def _begin(self, event: Event, lane: str, kind: SpanKind, more: str = "") -> None:
        self._open.setdefault((lane, kind), {}).setdefault(more, Span(f"s{event.id}{kind}", lane, event.at, kind))

    def _end(self, event: Event, lane: str, *kinds: SpanKind, more: str = "") -> None:
        for kind in kinds:
            spans = self._open.get((lane, kind), {})
            for key in spans.keys() & {more} if more else list(spans):
                span = spans.pop(key)
                if kind == "leading":
                    self._leader_lanes.pop(key, None)
                self.ended.append((key, msgspec.structs.replace(span, end=max(event.at, span.start))))
                if len(self.ended) > MOST_SPANS:
                    self.since = self.ended.popleft()[1].end or 0
            if not spans:
                self._open.pop((lane, kind), None)


class Lanes:
    """``value`` reads the whole log anew: it is short. What made room there is kept as spans."""

    def __init__(self, chronicle: Chronicle) -> None:
        self._chronicle = chronicle
        self._before, self._cut = Spans(), deque[Ms](maxlen=10_000)
        self._made: dict[int, tuple[object, TimelineEvent]] = {}
        chronicle.log.dropped = self._dropped

    def value(self, lanes: Sequence[Lane], group: Path, servers: Collection[str], now: Ms) -> Timeline:
        """``lanes``: the members of ``group`` in the order of their slots. ``servers``: those of the
        ensemble, by their ids."""
        chronicle = self._chronicle
        events = chronicle.log.events()
        began = events[0].at if events and chronicle.ended is not None else chronicle.start
        spans = self._before.copy()
        for event in events:
            spans.take(event)
        spans.leave(servers)
        start = max(min(began, chronicle.start), (now - REACH) // 10_000 * 10_000, spans.since)
        moments, named = {}, {lane.id for lane in lanes}
        first = last = 0.0
        for event in events:
            lane = self._lane(event, named, group)
            if event.at < start or not lane:
                continue
            first, last = (first if event.at - last <= _BURST else event.at), event.at
            delta = event.since if event.cause is not None else event.at - first if event.at > first else None
            moments[f"m{event.id}"] = self._moment(event, lane, None if delta is None else round(delta, 1))
        self._made = {ident: made for ident, made in self._made.items() if f"m{ident}" in moments}
        drawn = [*lanes, Lane(ENSEMBLE, "ensemble", Sources())]
        if any(moment.lane == ZNODES for moment in moments.values()):
            drawn.append(Lane(ZNODES, "znodes", Sources()))
        cut = sum(at >= start for at in self._cut)
        shown = {
            span.id: span
            for span in spans.of(group)
            if (span.lane in named or span.lane == ENSEMBLE) and (span.end is None or span.end >= start)
        }
        return Timeline(drawn, moments, shown, start, cut)

    def _moment(self, event: Event, lane: str, delta: float | None) -> TimelineEvent:
        """Made anew only where more is known of the event than before: most moments stay as they are."""
        known = (lane, delta, msgspec.structs.astuple(event), self._chronicle.names.changes)
        if event.id not in self._made or self._made[event.id][0] != known:
            moment, words = phrase(event, self._chronicle).moment, label(event, self._chronicle)
            cause = f"m{event.cause.id}" if event.cause is not None else ""
            made = TimelineEvent(
                f"m{event.id}",
                lane,
                event.at,
                moment,
                words,
                event.zxid,
                delta,
                cause,
                event.path,
                short_label(event),
                event_sources(event, self._chronicle),
            )
            self._made[event.id] = (known, made)
        return self._made[event.id][1]

    def _lane(self, event: Event, named: set[str], group: Path) -> str:
        """'' for what is not drawn: how things were at first look, and what concerns members of other groups."""
        if isinstance(event, _UNDRAWN) or (
            isinstance(event, (ev.LeaderElected, ev.LeaderLost)) and silent(event, self._chronicle)
        ):
            return ""
        if event.found and not isinstance(event, ev.ServerLeading):
            return ""
        if isinstance(event, ev.BULK_EVENTS):
            return ZNODES
        if isinstance(event, ev.EphemeralDeleted):
            return ENSEMBLE if event.group == group else ZNODES if not is_node(event.who) else ""
        if isinstance(event, (ev.MemberJoined, ev.LeaderElected, ev.LeaderLost)) and event.group != group:
            return ""
        if event.who in ("", "bridge", "zooscope") or event.who.startswith("server-"):
            return ENSEMBLE
        return event.who if event.who in named else ""

    def _dropped(self, event: Event) -> None:
        self._before.take(event)
        self._before.forget(event.at - REACH)
        self._cut.append(event.at)
