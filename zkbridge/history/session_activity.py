"""The calls ``session.lives`` and ``session.life``: what sessions wrote, also those that have ended."""

from __future__ import annotations

from zkbridge.history.messages import END, AddUp, PastSession, Read, ReadSessions
from zkbridge.history.visible_history import VisibleHistory
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import format_hex
from zkbridge.model.znode import join
from zkbridge.protocol.base import CommandError
from zkbridge.protocol.history import MAX_CHANGES_PER_PAGE
from zkbridge.protocol.sessions import Session
from zkbridge.protocol.usage import (
    ListSessionActivity,
    ReadSessionActivity,
    SessionActivity,
    SessionActivityDetail,
    SessionActivityList,
    SubtreeUsage,
)
from zkbridge.sessions.commands import parse_session_id
from zkbridge.sessions.registry import SessionTopics
from zkbridge.znodes.commands import Handler, Params, read_params, validate_path

WENT = 200
"""Znodes that are listed of those that went with a session."""


class LifeCommands:
    def __init__(self, recorder: VisibleHistory, shown: SessionTopics, hidden: PathFilter) -> None:
        self._recorder, self._shown, self._hidden = recorder, shown, hidden
        self.calls: dict[str, Handler] = {"session.lives": self.lives, "session.life": self.life}

    async def lives(self, params: Params) -> SessionActivityList:
        wanted = read_params(params, ListSessionActivity)
        validate_path(wanted.path)
        if not 1 <= wanted.limit <= MAX_CHANGES_PER_PAGE:
            raise CommandError("bad-request", f"The limit must be from 1 to {MAX_CHANGES_PER_PAGE:,}.")
        first, last = (int(min(max(ms, 0.0), 1e15)) for ms in (wanted.since, wanted.until))
        session, text = 0, wanted.text.strip()
        if text.startswith("0x"):
            session, text = parse_session_id(text), ""
        found = await self._recorder.read_sessions(
            ReadSessions(first, last, wanted.path, session, text, limit=wanted.limit)
        )
        known = self._shown.known_sessions({one.session for one in found.sessions})
        lives = [self._life(one, known.get(one.session)) for one in found.sessions]
        return SessionActivityList(float(found.since), found.writes, found.unknown, lives)

    async def life(self, params: Params) -> SessionActivityDetail:
        session = parse_session_id(read_params(params, ReadSessionActivity).id)
        found = await self._recorder.read_sessions(ReadSessions(session=session))
        known = self._shown.known_sessions({session}).get(session)
        if not found.sessions and known is None:
            words = "The history has no record of this session."
            raise CommandError("no-such-session", words, "It may have ended before Zooscope started recording.")
        past = found.sessions[0] if found.sessions else PastSession(session, "", 0, 0, 0, 0, 0)
        added = await self._recorder.add_up(AddUp(session=session))
        places = [
            SubtreeUsage(place.path, writes=place.writes, created=place.created, deleted=place.deleted)
            for place in sorted(added.places, key=lambda place: -place.writes)
            if not self._hidden.hides(place.path)
        ]
        went = []
        if past.zxid:
            its_end = Read("/", True, "deleted", after=(past.zxid - 1, END), before=(past.zxid + 1, 0), limit=WENT + 1)
            rows = (await self._recorder.read(its_end)).rows
            went = [path for row in rows if not self._hidden.hides(path := join(row.parent, row.name))]
        return SessionActivityDetail(float(found.since), self._life(past, known), places, went[:WENT], len(went) > WENT)

    def _life(self, past: PastSession, known: Session | None) -> SessionActivity:
        exists = True if known is not None else False if past.closed or self._shown.coverage == "all" else None
        cause = "ended" if past.by else "expired" if past.expired else "closed"
        return SessionActivity(
            format_hex(past.session),
            (known.name if known is not None else "") or past.name,
            (known.client if known is not None else "") or past.client,
            past.writes,
            past.created,
            past.deleted,
            past.first or None,
            past.last or None,
            past.opened or None,
            past.timeout or (known.timeout if known is not None else 0),
            past.closed or None,
            cause if past.closed else "",  # type: ignore[arg-type]
            past.by,
            exists,
        )
