"""Handle ``watches.read``, which lists the sessions that watch each znode."""

import asyncio
from collections.abc import Callable

from msgspec.structs import replace

from zkbridge.features.sessions.commands import parse_session_id
from zkbridge.features.sessions.topics import SessionTopics, WatchCounts
from zkbridge.features.znodes.on_demand.reader import Reader
from zkbridge.model.observations import format_hex
from zkbridge.model.visibility import Visibility, with_ancestors
from zkbridge.model.znode import parent_of
from zkbridge.protocol import calls
from zkbridge.protocol.base import Hex, Path
from zkbridge.protocol.sessions import ReadWatches, Session, SessionWatches, Watchers, Watches, WatchSource
from zkbridge.runtime.command_helpers import validate_path
from zkbridge.runtime.dispatcher import Dispatcher
from zkbridge.zookeeper.command_client import CommandClient
from zkbridge.zookeeper.watches import WatchListing, WatchReader

MAX_ENTRIES = 1_000  # The result lists at most this many znodes and this many sessions.
MAX_TOTAL_PATH_CHARACTERS = 300_000  # Keeps the result within one WebSocket frame.
YIELD_EVERY_PATHS = 100  # Yield this often, so that a long listing does not block the event loop.

# Approximate sizes in the encoded result: one session ID, and one session's entry excluding its paths.
_SESSION_ID_CHARACTERS = 20
_SESSION_ENTRY_CHARACTERS = 80

CHILD_WATCHES_NOTE = "ZooKeeper lists only data watches (exists and getData), and no child watches (getChildren)."
RECURSIVE_WATCH_NOTE = (
    "A persistent recursive watch is listed at the znode where it was set, but also covers all descendants. Zooscope "
    "has one such watch, on {}."
)

MAX_CHECKED_PARENTS = 10_000
INCOMPLETE_NOTE = f"In on-demand mode, only the watches under {MAX_CHECKED_PARENTS:,} parents are listed and counted."
UNKNOWN_PARENT_NOTE = "Watches are not listed on a znode whose parent is missing, or is unreadable to Zooscope."

IsShown = Callable[[Path], bool]


def _validate(request: ReadWatches) -> None:
    if request.path:
        validate_path(request.path)


class WatchCommands:
    def __init__(
        self, client: CommandClient, reader: WatchReader, registry: SessionTopics, visibility: Visibility
    ) -> None:
        self._reader = reader
        self._registry = registry
        self._visibility = visibility
        self._hosts = client.session.hosts

    def register(self, dispatcher: Dispatcher) -> None:
        dispatcher.register(calls.WATCHES_READ, self.read)

    async def read(self, request: ReadWatches) -> Watches:
        _validate(request)
        return await self._read(request, self._visibility.can_list_parent, [RECURSIVE_WATCH_NOTE.format("/")])

    async def read_on_demand(self, reader: Reader, request: ReadWatches) -> Watches:
        """Without the mirror, read the ancestors of the watched znodes to find out which names may be shown."""
        _validate(request)
        wanted = {request.path} if request.path else self._list_paths(await self._reader.get_listing())
        hides = self._visibility.configured.hides
        parents = sorted((path for path in with_ancestors(map(parent_of, wanted)) if not hides(path)), key=len)
        checked = parents[:MAX_CHECKED_PARENTS]
        listable: set[Path] = set()
        for path, result in zip(checked, await reader.client.bulk.read_without_data(checked), strict=True):
            if isinstance(result, bytes) and (path == "/" or parent_of(path) in listable):
                listable.add(path)
        notes = [INCOMPLETE_NOTE] if len(checked) < len(parents) else []
        return await self._read(request, lambda path: parent_of(path) in listable, notes)

    def _list_paths(self, listing: WatchListing) -> set[Path]:
        """Return the watched paths, apart from those that are hidden or outside the chroot."""
        paths = {self._hosts.to_relative(path) for server in listing.servers for path in server.watchers or ()}
        return {path for path in paths if path and not self._visibility.configured.hides(path)}

    async def _read(self, request: ReadWatches, can_list_parent: IsShown, notes: list[str]) -> Watches:
        def is_shown(path: Path) -> bool:
            return can_list_parent(path) and not self._visibility.configured.hides(path)

        session_filter = parse_session_id(request.session) if request.session else 0
        listing = await self._reader.get_listing()
        by_path, is_incomplete = await self._merge_servers(listing, request.path, session_filter, can_list_parent)
        if request.path:
            # This must not depend on the watches, or it would confirm a guessed name. A hidden path counts as missing.
            is_incomplete = not can_list_parent(request.path)
        if is_incomplete:
            notes = [*notes, UNKNOWN_PARENT_NOTE]
        result = await self._build_result(listing, by_path, is_shown, notes, request)
        return replace(result, is_incomplete=is_incomplete)

    async def _merge_servers(
        self, listing: WatchListing, path_filter: Path, session_filter: int, can_list_parent: IsShown
    ) -> tuple[dict[Path, set[int]], bool]:
        """Return the sessions that watch each path on any server, and whether a watch was left out for its parent.

        An empty filter matches everything. Watches on hidden paths leave no trace in the result.
        """
        sessions_by_path: dict[Path, set[int]] = {}
        is_incomplete = False
        for server in listing.servers:
            for index, (absolute_path, sessions) in enumerate((server.watchers or {}).items()):
                if index % YIELD_EVERY_PATHS == 0:
                    await asyncio.sleep(0)
                path = self._hosts.to_relative(absolute_path)
                if path is None or path_filter not in ("", path) or self._visibility.configured.hides(path):
                    continue
                watchers = {session_filter}.intersection(sessions) if session_filter else sessions
                if watchers and can_list_parent(path):
                    sessions_by_path.setdefault(path, set()).update(watchers)
                elif watchers:
                    is_incomplete = True
        return sessions_by_path, is_incomplete

    async def _build_result(
        self,
        listing: WatchListing,
        by_path: dict[Path, set[int]],
        is_shown: IsShown,
        notes: list[str],
        request: ReadWatches,
    ) -> Watches:
        """Build the result. An unfiltered query also updates the watch counts in the session list."""
        by_session: dict[int, list[Path]] = {}
        for index, path in enumerate(sorted(by_path)):
            if index % YIELD_EVERY_PATHS == 0:
                await asyncio.sleep(0)
            for session in by_path[path]:
                by_session.setdefault(session, []).append(path)
        if not (request.path or request.session):
            reporting_server_ids = frozenset(
                server.member.id for server in listing.servers if server.watchers is not None
            )
            counts = {session: len(watched) for session, watched in by_session.items()}
            self._registry.on_watches(WatchCounts(listing.at, reporting_server_ids, counts))
        known_sessions = self._registry.known_sessions(set(by_session))
        paths = {}
        remaining_characters = MAX_TOTAL_PATH_CHARACTERS
        for path in sorted(by_path)[:MAX_ENTRIES]:
            sessions = sorted(by_path[path])
            remaining_characters -= len(path) + _SESSION_ID_CHARACTERS * min(len(sessions), request.limit)
            if remaining_characters < 0:
                break
            paths[path] = Watchers(len(sessions), [format_hex(session) for session in sessions[: request.limit]])
        return Watches(
            at=listing.at,
            duration_ms=listing.duration_ms,
            servers=self._list_sources(listing, is_shown),
            paths=paths,
            sessions=self._list_sessions(by_session, known_sessions, request.limit),
            znodes=len(by_path),
            watchers=len(by_session),
            watches=sum(map(len, by_path.values())),
            notes=[CHILD_WATCHES_NOTE, *notes],
        )

    def _list_sessions(
        self, by_session: dict[int, list[Path]], known_sessions: dict[int, Session], limit: int
    ) -> dict[Hex, SessionWatches]:
        entries = {}
        remaining_characters = MAX_TOTAL_PATH_CHARACTERS
        named_sessions = {session for session, details in known_sessions.items() if details.name}
        for session in sorted(by_session, key=lambda session: (session not in named_sessions, session))[:MAX_ENTRIES]:
            paths = by_session[session]
            details = known_sessions.get(session)
            listed = paths[:limit]
            remaining_characters -= sum(map(len, listed)) + _SESSION_ENTRY_CHARACTERS
            if remaining_characters < 0:
                break
            entries[format_hex(session)] = SessionWatches(
                len(paths),
                listed,
                details.name if details else "",
                details.node if details else "",
                details.server if details else "",
                details.is_zooscope if details else False,
            )
        return entries

    def _list_sources(self, listing: WatchListing, is_shown: IsShown) -> list[WatchSource]:
        def is_visible(absolute_path: str) -> bool:
            path = self._hosts.to_relative(absolute_path)
            return path is not None and is_shown(path)

        return [
            WatchSource(
                server.member.id,
                server.source,
                sum(len(sessions) for path, sessions in (server.watchers or {}).items() if is_visible(path)),
                server.problem,
            )
            for server in listing.servers
        ]
