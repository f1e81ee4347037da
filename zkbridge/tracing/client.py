"""What one client does, from the bytes of its connections. Pure.

A `Session` lasts as long as the client's session, which may go through several connections. `Reader` reads one of
these. Whatever it cannot read makes the client's facts unknown, and never wrong.
"""

from __future__ import annotations

from collections.abc import Callable

from zkbridge.model.seen_clients import ClientTrace, QueueActivity
from zkbridge.model.znode import parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.tracing import ClientStep
from zkbridge.protocol.znodes import get_sequence_number
from zkbridge.tracing import parser
from zkbridge.tracing.parser import Asked, Encrypted, Unreadable

MOST_ASKED = 1_000_000
"""Characters of paths that are kept of a connection's requests until they are answered."""
MOST_WATCHED = 100_000
"""Characters of paths that one client watches. They are kept of 1,000 clients, and the bridge keeps them too."""
MOST_LINES = 50
"""Znodes below which a client takes part in something, and znodes that it has there."""
MOST_EARLY = 100
"""Requests before the session is granted. A client that comes back sets its watches then."""
MOST_STEPS = 40
LONGEST_PATH = 1_000
"""Characters. They are kept even of requests that fail, and the bridge must be able to read all of a client."""
LONGEST = 300
"""Characters of a path in a `ClientStep`."""

NO_NODE = -101
NO_SUCH_ZNODE = "NoNode"
_ERRORS = {
    NO_NODE: NO_SUCH_ZNODE,
    -102: "NoAuth",
    -103: "BadVersion",
    -108: "NoChildrenForEphemerals",
    -110: "NodeExists",
    -111: "NotEmpty",
    -112: "SessionExpired",
    -115: "AuthFailed",
}

_EVENT = -1
"""The number of an event. Pings, logins and lists of watches have negative numbers too. Their answers tell nothing."""

_CREATED, _DELETED, _CHANGED, _CHILDREN = 1, 2, 3, 4
_EVENTS = {
    _CREATED: "NodeCreated",
    _DELETED: "NodeDeleted",
    _CHANGED: "NodeDataChanged",
    _CHILDREN: "NodeChildrenChanged",
}

_NAMES = {
    **dict.fromkeys(parser.CREATED, "create"),
    **dict.fromkeys(parser.DELETED, "delete"),
    **dict.fromkeys(parser.LISTED, "getChildren"),
    parser.EXISTS: "exists",
    parser.GET: "getData",
    parser.ADD_WATCH: "addWatch",
    parser.REMOVE_WATCHES: "removeWatches",
    parser.CLOSE: "closeSession",
    parser.MULTI: "multi",
}


class Session:
    """The facts of one session. ``seen`` is complete after each call."""

    def __init__(self, session: int, address: str, now: Ms) -> None:
        self.seen = ClientTrace(session, address, now, now)

    @property
    def weight(self) -> int:
        """Characters of all paths that it watches."""
        return sum(len(path) for paths in self._watches() for path in paths)

    def connected(self, address: str, timeout: int, now: Ms) -> None:
        """Watches belong to a connection: after a new one, a client sets them again."""
        seen = self.seen
        seen.address, seen.timeout_ms, seen.connected_at, seen.last_seen, seen.disconnected_at = (
            address,
            timeout,
            now,
            now,
            0,
        )
        self._forget()
        for line in seen.queues.values():
            line.pending_requests, line.reads_since, line.read_count = 0, now, 0
            _move(line, now, single=True)
        self._tell(ClientStep(now, "connected"))

    def disconnected(self, address: str, now: Ms) -> None:
        """The connection from this address has ended. The client may have come back through another one before."""
        if self.seen.address != address or self.seen.disconnected_at:
            return
        self.seen.disconnected_at = now
        self._forget()
        self._tell(ClientStep(now, "connection lost" if not self.seen.is_closed else "disconnected"))

    def unreadable(self, why: str) -> None:
        """From now on nothing is known of it."""
        self.seen.untraceable_reason, self.seen.queues = why, {}
        self._forget()

    def asks(self, asked: Asked, now: Ms) -> None:
        seen = self.seen
        seen.last_seen = now
        for one in (asked, *asked.parts):
            if one.sequential and not one.path.endswith("/"):
                self._enter(parent_of(one.path), now)
            for parent, line in self._lines(one.path):
                line.pending_requests += 1
                _move(line, now, single=one.path != parent)
        if asked.kind in parser.SET_WATCHES:
            data, missing, children, *others = map(set, asked.lists)
            seen.data_watches |= data
            seen.exists_watches |= missing
            seen.child_watches |= children
            if others:
                persistent, below = others
                seen.persistent_watches |= persistent
                seen.recursive_watches |= below
        elif asked.kind == parser.CLOSE:
            seen.is_closed = True

    def answered(self, asked: Asked, error: int, body: bytes, now: Ms) -> None:
        """The server's answer to what it asked. Raise `Unreadable`."""
        seen = self.seen
        for one in (asked, *asked.parts):
            for parent, line in self._lines(one.path):
                line.pending_requests = max(0, line.pending_requests - 1)
                _move(line, now, single=one.path != parent)
                _look(parent, line, one, error, body, now)
        if not error:
            for one, path in parser.made(asked, body):
                self._made(one, path, now)
            if asked.kind == parser.ADD_WATCH:
                (seen.recursive_watches if asked.number else seen.persistent_watches).add(asked.path)
            elif asked.kind == parser.REMOVE_WATCHES:
                self._unwatch(asked)
        if asked.watch:
            if asked.kind in parser.LISTED and not error:
                seen.child_watches.add(asked.path)
            elif asked.kind in (parser.GET, parser.EXISTS) and not error:
                seen.data_watches.add(asked.path)
            elif asked.kind == parser.EXISTS and error == NO_NODE:
                seen.exists_watches.add(asked.path)
        if asked.kind in _NAMES:
            path = parser.made(asked, body)[0][1] if asked.kind in parser.CREATED and not error else asked.path
            failed = _ERRORS.get(error, f"error {error}") if error else ""
            self._tell(ClientStep(now, _NAMES[asked.kind], path[:LONGEST], asked.watch, failed))

    def woken(self, kind: int, path: Path, now: Ms) -> None:
        """A watch event."""
        seen = self.seen
        if kind not in _EVENTS:
            return
        if kind != _CHILDREN:
            seen.data_watches.discard(path)
            seen.exists_watches.discard(path)
        if kind in (_DELETED, _CHILDREN):
            seen.child_watches.discard(path)
        for parent, line in self._lines(path):
            _move(line, now, single=path != parent)
            line.reads_since, line.read_count = now, 0
            if kind == _DELETED and path != parent:
                _learn(line, path)
        self._tell(ClientStep(now, f"event: {_EVENTS[kind]}", path[:LONGEST]))

    def _enter(self, parent: Path, now: Ms) -> None:
        """It tries to create a sequential znode there."""
        lines = self.seen.queues
        line = lines.get(parent)
        if line is None:
            if len(lines) >= MOST_LINES:
                del lines[next(iter(lines))]
            line = lines[parent] = QueueActivity(reads_since=now)
        elif self.seen.connected_at > line.last_create_at:
            line.created_after_reconnect = True
        line.last_create_at = now

    def _lines(self, path: Path) -> list[tuple[Path, QueueActivity]]:
        """Where a request or an event for this path belongs: below its parent, and below itself."""
        lines = self.seen.queues
        return [(one, lines[one]) for one in {path, parent_of(path)} if one in lines] if lines and path else []

    def _made(self, asked: Asked, path: Path, now: Ms) -> None:
        line = self.seen.queues.get(parent_of(path))
        if line is None:
            return
        if asked.kind in parser.DELETED:
            line.own_znodes.pop(path, None)
        elif asked.sequential:
            line.has_multiple_znodes |= bool(line.own_znodes) and not line.created_after_reconnect
            if not line.own_znodes:
                line.last_read_at, line.predecessor_count, line.listed_without_watch = 0, -1, False
            line.reads_since, line.read_count, line.deleted_sibling, line.watches_sibling = now, 0, "", False
            line.own_znodes[path] = asked.made
            if len(line.own_znodes) > MOST_LINES:
                del line.own_znodes[next(iter(line.own_znodes))]

    def _unwatch(self, asked: Asked) -> None:
        """``number`` is 1 for watches of children, 2 for those of data, 3 for all."""
        seen = self.seen
        if asked.number != 2:
            seen.child_watches.discard(asked.path)
        if asked.number != 1:
            seen.data_watches.discard(asked.path)
            seen.exists_watches.discard(asked.path)
        if asked.number not in (1, 2):
            seen.persistent_watches.discard(asked.path)
            seen.recursive_watches.discard(asked.path)

    def _watches(self) -> tuple[set[Path], ...]:
        seen = self.seen
        return (
            seen.data_watches,
            seen.exists_watches,
            seen.child_watches,
            seen.persistent_watches,
            seen.recursive_watches,
        )

    def _forget(self) -> None:
        for paths in self._watches():
            paths.clear()

    def _tell(self, step: ClientStep) -> None:
        self.seen.steps.append(step)
        del self.seen.steps[:-MOST_STEPS]


def _move(line: QueueActivity, now: Ms, *, single: bool) -> None:
    line.last_activity_at = now
    if single:
        line.last_direct_activity_at = now


def _look(parent: Path, line: QueueActivity, asked: Asked, error: int, body: bytes, now: Ms) -> None:
    """Whoever lists the line looks who is left. So does who asks for one that is neither its own nor the one that
    went."""
    if asked.path == parent:
        if asked.kind not in parser.LISTED or error:
            return
        line.watches_sibling = False
        if not asked.watch:
            line.listed_without_watch, line.last_direct_activity_at = True, now
        own = get_sequence_number(next(iter(line.own_znodes), "")) if len(line.own_znodes) == 1 else None
        line.predecessor_count = parser.count_before(own, body) if own is not None else -1
    elif asked.kind not in (parser.EXISTS, parser.GET, parser.ADD_WATCH, *parser.LISTED):
        return
    elif error == NO_NODE:
        _learn(line, asked.path)
        return
    elif asked.path in (line.deleted_sibling, *line.own_znodes):
        return
    else:
        line.watches_sibling |= asked.watch or asked.kind == parser.ADD_WATCH
    line.deleted_sibling = ""
    line.read_count += 1
    line.max_read_interval_ms = max(line.max_read_interval_ms, now - max(line.reads_since, line.last_read_at))
    line.last_read_at = now


def _learn(line: QueueActivity, path: Path) -> None:
    """It learns that this znode is gone."""
    if path in line.own_znodes or path == line.deleted_sibling:
        return
    line.deleted_sibling = path
    own, number = get_sequence_number(next(iter(line.own_znodes), "")), get_sequence_number(path)
    if own is not None and number is not None and number < own:
        line.predecessor_count = max(-1, line.predecessor_count - 1)


class Reader:
    """Reads one connection, in both directions. Nothing that comes through can make it fail.

    ``session`` finds or makes the `Session` with this id, for a client at ``address``. ``clock`` returns ms.
    """

    def __init__(self, address: str, session: Callable[[int, str], Session], clock: Callable[[], Ms]) -> None:
        self.address, self._session, self._clock = address, session, clock
        self.client: Session | None = None
        """None until the server has granted a session."""
        self.unread = ""
        """Why it is not read any more."""
        self._there, self._back = parser.Cutter(), parser.Cutter()
        self._greeted = False
        self._early: list[Asked] = []
        """What it asked before the server had granted a session."""
        self._open: dict[int, Asked] = {}
        self._weight = 0
        """Characters of all paths in ``_open``."""
        self._watched = 0
        """Characters of the paths that it has watched since all of them were last counted."""

    def asked(self, data: bytes) -> None:
        """Bytes from the client."""
        if self.unread:
            return
        try:
            for frame in self._there.feed(data):
                if self._greeted:
                    self._request(*parser.request(frame))
                else:
                    parser.greeting(frame)
                    self._greeted = True
        except Unreadable as error:
            self._give_up(error)

    def answered(self, data: bytes) -> None:
        """Bytes from the server."""
        if self.unread:
            return
        try:
            for frame in self._back.feed(data):
                if self.client is None:
                    self._grant(parser.granted(frame))
                else:
                    self._reply(self.client, parser.reply(frame))
        except Unreadable as error:
            self._give_up(error)

    def ended(self) -> None:
        """The connection has ended."""
        if self.client is not None:
            self.client.disconnected(self.address, self._clock())

    def _give_up(self, error: Unreadable) -> None:
        self.unread = str(error)
        self._open = {}
        self._there, self._back = parser.Cutter(), parser.Cutter()
        if self.client is None and isinstance(error, Encrypted):
            self.client = self._session(0, self.address)
        if self.client is not None:
            self.client.unreadable(self.unread)

    def _grant(self, found: parser.Greeting) -> None:
        if not found.session:
            raise Unreadable("had an expired session")
        now = self._clock()
        self.client = self._session(found.session, self.address)
        self.client.connected(self.address, found.timeout, now)
        if self.client.seen.untraceable_reason:
            raise Unreadable(self.client.seen.untraceable_reason)
        for asked in self._early:
            self.client.asks(asked, now)
        self._early = []
        self._watch(0)

    def _request(self, xid: int, asked: Asked) -> None:
        if any(len(one.path) > LONGEST_PATH for one in (asked, *asked.parts)):
            raise Unreadable("uses paths that are too long to trace")
        if xid >= 0:
            if xid in self._open:
                raise Unreadable("sent two requests with the same xid")
            self._open[xid] = asked
            self._weight += _weight(asked)
            self._limit(self._weight, MOST_ASKED)
        if self.client is not None:
            self.client.asks(asked, self._clock())
        elif len(self._early) < MOST_EARLY:
            self._early.append(asked)
        else:
            raise Unreadable("sent requests before its session was established")
        self._watch(sum(len(path) for paths in asked.lists for path in paths))

    def _reply(self, client: Session, reply: parser.Reply) -> None:
        if reply.xid == _EVENT:
            client.woken(*parser.event(reply.body), self._clock())
        elif reply.xid >= 0:
            asked = self._open.pop(reply.xid, None)
            if asked is None:
                raise Unreadable("received a response without a matching request")
            self._weight -= _weight(asked)
            client.answered(asked, reply.error, reply.body, self._clock())
            if asked.watch or asked.kind == parser.ADD_WATCH:
                self._watch(len(asked.path))

    def _watch(self, characters: int) -> None:
        self._watched += characters
        if self._watched > MOST_WATCHED and self.client is not None:
            self._watched = self.client.weight
            self._limit(self._watched, MOST_WATCHED)

    def _limit(self, characters: int, most: int) -> None:
        if characters > most:
            raise Unreadable("has too many watches or pending requests to trace")


def _weight(asked: Asked) -> int:
    """Characters; each request counts for some."""
    return (
        50
        + len(asked.path)
        + sum(map(_weight, asked.parts))
        + sum(len(path) for paths in asked.lists for path in paths)
    )
