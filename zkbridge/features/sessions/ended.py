"""Keep a list of the sessions that have ended, to show whether a client or the ensemble was at fault."""

from collections.abc import Iterator, Mapping
from itertools import product, takewhile

from msgspec.structs import replace

from zkbridge.features.events.log import EventLog
from zkbridge.protocol.base import Hex, Ms
from zkbridge.protocol.events import ENSEMBLE_KINDS, MAX_EVENTS_PER_PAGE, ZOOSCOPE_KINDS, Event, ReadEvents
from zkbridge.protocol.sessions import EndedSession, EndedSessions, ReadEndedSessions, is_at_host
from zkbridge.protocol.topics import MAX_PATH_BYTES
from zkbridge.runtime.signals import Signal
from zkbridge.storage.records import Record

MAX_SESSIONS_PER_CATEGORY = 500
MAX_EVENTS_PER_SESSION = 10

# A session stays in the ``sessions`` topic for this long after it has ended.
RECENT_MS = 8_000.0
MAX_RECENT_SESSIONS = 100

# Without a last contact, events from this long before a session's end are listed. By default, servers limit the timeout
# to 40 s.
DEFAULT_LOOKBACK_MS = 60_000


class EndedSessionLog:
    """Hold the ended sessions of this run and of earlier runs.

    Expired sessions and members of applications have their own capacity, so that short-lived sessions evict neither.
    """

    def __init__(self, events: EventLog) -> None:
        self.changed: Signal[[]] = Signal()
        self._events = events
        # Keyed by (whether the session expired, whether it was a member). Each dict starts with its oldest session.
        self._categories: dict[tuple[bool, ...], dict[Hex, EndedSession]] = {
            category: {} for category in product((False, True), repeat=2)
        }

    def get(self, session: Hex) -> EndedSession | None:
        return next((sessions[session] for sessions in self._categories.values() if session in sessions), None)

    def add(self, ended: EndedSession) -> None:
        if len(ended.application) > MAX_PATH_BYTES:
            ended = replace(ended, application="")
        self.discard(ended.id)
        sessions = self._categories[ended.cause in ("expired", "ended"), bool(ended.application)]
        sessions[ended.id] = ended
        if len(sessions) > MAX_SESSIONS_PER_CATEGORY:
            del sessions[next(iter(sessions))]
        self.changed.send()

    def discard(self, session: Hex) -> None:
        for sessions in self._categories.values():
            if sessions.pop(session, None):
                self.changed.send()

    def list_recent(self, now_ms: Ms) -> list[EndedSession]:
        """Return the sessions that ended in the last few seconds, oldest first."""
        recent = [
            ended
            for sessions in self._categories.values()
            for ended in takewhile(lambda ended: abs(now_ms - ended.at) <= RECENT_MS, reversed(sessions.values()))
        ]
        recent.sort(key=lambda ended: ended.at)
        return recent[-MAX_RECENT_SESSIONS:]

    def read(self, query: ReadEndedSessions) -> EndedSessions:
        matching = [
            ended
            for ended in self._list_all()
            if query.session in ("", ended.id)
            and (not query.host or is_at_host(ended.client, query.host))
            and (query.since is None or ended.at >= query.since)
            and (query.until is None or (ended.earliest or ended.at) <= query.until)
        ]
        matching.sort(key=lambda ended: ended.at, reverse=True)
        page = matching[: query.limit]
        events = [event for event in self.list_events(*page) if event.kind in ENSEMBLE_KINDS] if page else []
        sessions = [replace(ended, events=_select_events(events, ended)) for ended in page]
        return EndedSessions(sessions, has_more=len(matching) > len(page))

    def list_events(self, *sessions: EndedSession) -> list[Event]:
        """Return the ensemble's and Zooscope's events from the last contact with these sessions until their end."""
        since = min(map(_get_lookback_start, sessions))
        until = max(ended.at for ended in sessions)
        return self._events.read(
            ReadEvents(since, until, ENSEMBLE_KINDS + ZOOSCOPE_KINDS, limit=MAX_EVENTS_PER_PAGE)
        ).events

    def list_records(self) -> dict[str, Record[EndedSession]]:
        return {ended.id: Record(ended.at, ended) for ended in self._list_all()}

    def restore(self, stored: Mapping[str, EndedSession], stopped_at: Ms) -> None:
        for ended in sorted((*stored.values(), *self._list_all()), key=lambda ended: ended.at):
            self.add(ended)

    def _list_all(self) -> Iterator[EndedSession]:
        return (ended for sessions in self._categories.values() for ended in sessions.values())


def _get_lookback_start(ended: EndedSession) -> Ms:
    return ended.last_seen_at or (ended.earliest or ended.at) - max(ended.timeout_ms, DEFAULT_LOOKBACK_MS)


def _select_events(events: list[Event], ended: EndedSession) -> list[Event]:
    since = _get_lookback_start(ended)
    matching = [event for event in events if event.at >= since and (event.earliest or event.at) <= ended.at]
    return matching[::-1][:MAX_EVENTS_PER_SESSION]
