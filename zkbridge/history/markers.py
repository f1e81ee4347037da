"""Markers for the time travel bar, derived from the event log and from alerts."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from zkbridge.lab.narrative import types as ev
from zkbridge.lab.narrative.correlator import EventCorrelator, session_end_cause
from zkbridge.lab.narrative.descriptions import event_sources, format_sentence, is_implied
from zkbridge.lab.narrative.types import Event
from zkbridge.protocol.base import Ms, Sources
from zkbridge.protocol.classroom import CLASSROOM_PATH, Classroom
from zkbridge.protocol.recording import MarkerKind, RecordedMarker

# The delay before an event becomes a marker. It allows time to learn the event's cause and the names of its sessions.
SETTLE_DELAY_MS = 2_000

MAX_PENDING_EVENTS = 1_000

MARKER_KINDS: dict[type[Event], MarkerKind] = {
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


class MarkerCollector:
    """Buffer notable events and alerts until `collect` turns them into markers."""

    def __init__(self, correlator: EventCorrelator) -> None:
        self._correlator = correlator
        self._events = deque[Event](maxlen=MAX_PENDING_EVENTS)
        self._leader_markers = deque[RecordedMarker](maxlen=MAX_PENDING_EVENTS)
        self._classroom_leader = ""
        correlator.log.listeners.append(self._on_event)

    def _on_event(self, event: Event) -> None:
        if type(event) in MARKER_KINDS and event.at >= self._correlator.started_at and not event.is_inferred:
            self._events.append(event)

    def retain(self, is_visible: Callable[[Event], bool], is_allowed: Callable[[Sources], bool]) -> None:
        """Keep only the pending events and alerts that viewers are still allowed to see."""
        self._events = deque(filter(is_visible, self._events), MAX_PENDING_EVENTS)

    def on_classroom(self, classroom: Classroom) -> None:
        """Add a marker when the classroom gets a new leader. The event log does not include these changes."""
        participant = classroom.phones.get(classroom.leader)
        if participant is not None and classroom.leader != self._classroom_leader:
            elected_at_ms = participant.since if participant.fired_at is None else participant.fired_at
            if elected_at_ms >= self._correlator.started_at:
                self._leader_markers.append(
                    RecordedMarker(
                        elected_at_ms,
                        "leader",
                        f"{classroom.leader} leads {CLASSROOM_PATH}",
                        CLASSROOM_PATH,
                        Sources([CLASSROOM_PATH]),
                    )
                )
        self._classroom_leader = classroom.leader

    def collect(self, now: Ms) -> list[RecordedMarker]:
        """Return the markers that have become ready since the last call."""
        markers = list(self._leader_markers)
        self._leader_markers.clear()
        unsettled = [event for event in self._events if 0 <= now - event.at < SETTLE_DELAY_MS]
        for event in self._events:
            if event not in unsettled and self._is_notable(event):
                text = format_sentence(event, self._correlator)
                sources = event_sources(event, self._correlator)
                markers.append(RecordedMarker(event.at, MARKER_KINDS[type(event)], text, event.group, sources))
        self._events = deque(unsettled, MAX_PENDING_EVENTS)
        return markers

    def _is_notable(self, event: Event) -> bool:
        if isinstance(event, ev.SessionEnded) and session_end_cause(event) not in ("expired", "ended"):
            return False  # Clients close their sessions routinely.
        if isinstance(event, ev.ProcessStarted) and event.mode is ev.StartMode.FIRST:
            return False
        if isinstance(event, ev.ServerDown) and event.cause is not None:
            return False  # The cause has its own marker.
        return not is_implied(event, self._correlator)
