"""The events that somebody looks for in the recording, in words, read off the log and the alerts. Pure."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from zkbridge.alerts.topic import AlertEvent, Alerts
from zkbridge.events import types as ev
from zkbridge.events.correlator import EventCorrelator, session_end_cause
from zkbridge.events.descriptions import event_sources, format_sentence, is_implied
from zkbridge.events.types import Event
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.classroom import CLASSROOM_PATH, Classroom
from zkbridge.protocol.recording import MarkerKind, RecordedMark

SETTLED = 2_000
"""ms after which the cause of an event is known, and the names of those in it."""

MOST = 1_000
"""Events that wait for this."""

KINDS: dict[type[Event], MarkerKind] = {
    ev.LeaderElected: "leader",
    ev.LeaderLost: "leader",
    ev.ServerLeading: "leader",
    ev.QuorumLost: "quorum",
    ev.QuorumRestored: "quorum",
    ev.ServerDown: "server",
    ev.EnsembleReconfigured: "server",
    ev.ProcessKilled: "fault",
    ev.ProcessExited: "fault",
    ev.ProcessStopping: "fault",
    ev.ProcessStarted: "fault",
    ev.ProcessPaused: "fault",
    ev.ProcessResumed: "fault",
    ev.LinkPartitioned: "fault",
    ev.LinkSlowed: "fault",
    ev.LinkHealed: "fault",
    ev.SessionEnded: "session",
    ev.BridgeDisconnected: "gap",
    ev.BridgeReconnected: "gap",
}


class Marks:
    """Call `take` now and then."""

    def __init__(self, chronicle: EventCorrelator, alerts: Alerts) -> None:
        self._chronicle = chronicle
        self._events = deque[Event](maxlen=MOST)
        self._alerts = deque[AlertEvent](maxlen=MOST)
        self._leaders = deque[RecordedMark](maxlen=MOST)
        self._leader = ""
        """Of the class."""
        chronicle.log.listeners.append(self._hear)
        alerts.readers.append(self._alerts.append)

    def _hear(self, event: Event) -> None:
        if type(event) in KINDS and event.at >= self._chronicle.started_at and not event.is_inferred:
            self._events.append(event)

    def retain(self, is_visible: Callable[[Event], bool], is_allowed: Callable[[Sources], bool]) -> None:
        """Forget the pending events and alerts that may no longer be shown."""
        self._events = deque(filter(is_visible, self._events), MOST)
        for alert in list(self._alerts):
            if alert.subject.startswith("/") and not is_allowed(Sources([alert.subject])):
                self._alerts.remove(alert)

    def on_class(self, value: Classroom) -> None:
        """Phones are not in the log of events. Of them, people look for changes of the leader."""
        phone = value.phones.get(value.leader)
        if phone is not None and value.leader != self._leader:
            at = phone.since if phone.fired_at is None else phone.fired_at
            if at >= self._chronicle.started_at:
                self._leaders.append(
                    RecordedMark(
                        at,
                        "leader",
                        f"{value.leader} leads {CLASSROOM_PATH}",
                        CLASSROOM_PATH,
                        Sources([CLASSROOM_PATH]),
                    )
                )
        self._leader = value.leader

    def take(self, now: Ms) -> list[RecordedMark]:
        """Those that are new."""
        marks = list(self._leaders)
        self._leaders.clear()
        while self._alerts:
            alert = self._alerts.popleft()
            # The text of an alert about a znode can depend on any of its descendants, so it declares no sources.
            sources = None if alert.subject.startswith("/") else Sources()
            marks.append(RecordedMark(alert.at, "alert", alert.message, "", sources))
        waiting = [event for event in self._events if 0 <= now - event.at < SETTLED]
        for event in self._events:
            if event not in waiting and self._matters(event):
                text = format_sentence(event, self._chronicle)
                sources = event_sources(event, self._chronicle)
                marks.append(RecordedMark(event.at, KINDS[type(event)], text, event.group, sources))
        self._events = deque(waiting, MOST)
        return marks

    def _matters(self, event: Event) -> bool:
        if isinstance(event, ev.SessionEnded) and session_end_cause(event) not in ("expired", "ended"):
            return False  # clients close their sessions all the time
        if isinstance(event, ev.ProcessStarted) and event.mode is ev.StartMode.FIRST:
            return False
        if isinstance(event, ev.ServerDown) and event.cause is not None:
            return False  # The cause has a mark of its own.
        return not is_implied(event, self._chronicle)
