"""The call ``watches.read``: who watches what."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from zkbridge.model.observations import hexadecimal
from zkbridge.model.visibility import Visibility
from zkbridge.protocol.base import Hex, Message, Path
from zkbridge.protocol.sessions import ReadWatches, Session, SessionWatches, Watchers, Watches, WatchSource
from zkbridge.sessions.commands import session_of
from zkbridge.sessions.registry import SessionTopics, WatchCounts
from zkbridge.znodes.commands import Params, check, read_params
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.watches import Round, WatchReader

MOST = 1_000
"""How many znodes and sessions are listed."""

EACH = 200
"""How many sessions of one znode, and znodes of one session, are listed."""

SLICE = 100
"""Znodes to look at before other work has its turn. Servers may list hundreds of thousands."""

BUDGET = 300_000
"""Characters of all listed paths, so that the answer fits into a frame."""

CHILDREN = "Only data watches (exists and getData) are listed. ZooKeeper does not list child watches (getChildren)."
RECURSIVE = (
    "A persistent recursive watch is listed at the znode where it was set, but also covers all descendants. Zooscope "
    "has one such watch, on {}."
)


class WatchCommands:
    def __init__(self, asker: CommandClient, lists: WatchReader, shown: SessionTopics, visibility: Visibility) -> None:
        self._lists, self._shown, self._visibility = lists, shown, visibility
        self._hosts = asker.session.hosts
        self.calls: dict[str, Callable[[Params], Awaitable[Message]]] = {"watches.read": self.read}

    async def read(self, params: Params) -> Watches:
        wanted = read_params(params, ReadWatches)
        if wanted.path:
            check(wanted.path)
        only = session_of(wanted.session) if wanted.session else 0
        told = await self._lists.ask()
        by_path = await self._united(told, wanted.path, only)
        return await self._answer(told, by_path, whole=not (wanted.path or only))

    async def _united(self, told: Round, wanted: Path, only: int) -> dict[Path, set[int]]:
        """Who watches each znode: on any, or that one; anybody, or that session."""
        found: dict[Path, set[int]] = {}
        for server in told.told:
            for number, (absolute, sessions) in enumerate((server.watchers or {}).items()):
                if number % SLICE == 0:
                    await asyncio.sleep(0)
                path = self._hosts.relative(absolute)
                if path is None or not self._counts(absolute) or (wanted and path != wanted):
                    continue
                watching = {only}.intersection(sessions) if only else sessions
                if watching:
                    found.setdefault(path, set()).update(watching)
        return found

    async def _answer(self, told: Round, by_path: dict[Path, set[int]], *, whole: bool) -> Watches:
        """``whole``: all watches are in it, so the list of sessions can have their numbers."""
        by_session: dict[int, list[Path]] = {}
        for number, path in enumerate(sorted(by_path)):
            if number % SLICE == 0:
                await asyncio.sleep(0)
            for session in by_path[path]:
                by_session.setdefault(session, []).append(path)
        if whole:
            telling = frozenset(one.member.id for one in told.told if one.watchers is not None)
            counts = {session: len(watched) for session, watched in by_session.items()}
            self._shown.on_watches(WatchCounts(told.at, telling, counts))
        known = self._shown.known_sessions(set(by_session))
        paths, left = {}, BUDGET
        for path in sorted(by_path)[:MOST]:
            sessions = sorted(by_path[path])
            left -= len(path) + 20 * min(len(sessions), EACH)
            if left < 0:
                break
            paths[path] = Watchers(len(sessions), [hexadecimal(session) for session in sessions[:EACH]])
        return Watches(
            told.at,
            told.took,
            self._asked(told),
            paths,
            self._sessions(by_session, known),
            len(by_path),
            len(by_session),
            sum(map(len, by_path.values())),
            [CHILDREN, RECURSIVE.format("/")],
        )

    def _sessions(self, by_session: dict[int, list[Path]], known: dict[int, Session]) -> dict[Hex, SessionWatches]:
        found, left = {}, BUDGET
        for session in sorted(by_session, key=lambda one: (not (one in known and known[one].name), one))[:MOST]:
            paths, who = by_session[session], known.get(session)
            listed = paths[:EACH]
            left -= sum(map(len, listed)) + 80
            if left < 0:
                break
            found[hexadecimal(session)] = SessionWatches(
                len(paths),
                listed,
                who.name if who else "",
                who.node if who else "",
                who.server if who else "",
                who.own if who else False,
            )
        return found

    def _asked(self, told: Round) -> list[WatchSource]:
        return [
            WatchSource(
                one.member.id,
                one.how,
                sum(len(sessions) for path, sessions in (one.watchers or {}).items() if self._counts(path)),
                one.problem,
            )
            for one in told.told
        ]

    def _counts(self, absolute: str) -> bool:
        path = self._hosts.relative(absolute)
        return path is not None and self._visibility.shows_observed(path)
