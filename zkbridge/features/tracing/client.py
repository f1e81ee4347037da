"""Trace what one ZooKeeper client does by parsing the traffic on its connections.

A `SessionTracker` follows a session, which can span several connections, and a `ConnectionTracer` parses one
connection. If the input cannot be parsed, the client is marked as untraceable, so that no incorrect state is shown.

In this module, an "election" is any parent znode under which the client has tried to create a sequential child. This
includes locks.
"""

from collections.abc import Callable

from zkbridge.features.tracing import parser
from zkbridge.features.tracing.parser import EncryptedConnectionError, Request, UntraceableError
from zkbridge.model.seen_clients import ClientTrace, QueueActivity
from zkbridge.model.znode import parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.protocol.tracing import ClientStep
from zkbridge.protocol.znodes import get_sequence_number
from zkbridge.zookeeper.errors import ERRORS

# The maximum total length of the paths in one connection's pending requests.
MAX_PENDING_PATH_CHARS = 1_000_000
# The maximum total length of one client's watched paths. The proxy and the bridge store them for up to 1,000 clients.
MAX_WATCHED_PATH_CHARS = 100_000
# The maximum number of elections tracked per client. The same limit applies to the client's znodes in each election.
MAX_ELECTIONS = 50
# How many requests may precede the connect response. A reconnecting client sends some to restore its watches.
MAX_EARLY_REQUESTS = 100
MAX_STEPS = 40
# More than are shown, so that a burst of watches that are about to be renewed does not push out the others.
MAX_FIRED_WATCHES = 200
# Path lengths are limited so that a client's state fits into one message to the bridge. The state includes the paths of
# failed requests, so the server's own limits are not enough.
MAX_PATH_CHARS = 1_000
MAX_STEP_PATH_CHARS = 300
# In addition to its paths, each pending request counts as this many characters toward `MAX_PENDING_PATH_CHARS`.
_REQUEST_OVERHEAD_CHARS = 50

NO_NODE = -101
NO_NODE_NAME = "NoNode"

# The xid of a watch event. The other negative xids belong to pings, auth and setWatches, whose replies are ignored.
_WATCH_EVENT_XID = -1

# The watcher types of removeWatches. Any other type removes all watches.
_CHILD_WATCHER = 1
_DATA_WATCHER = 2

_CREATED = 1
_DELETED = 2
_CHANGED = 3
_CHILDREN = 4
_EVENT_NAMES = {
    _CREATED: "NodeCreated",
    _DELETED: "NodeDeleted",
    _CHANGED: "NodeDataChanged",
    _CHILDREN: "NodeChildrenChanged",
}

_OPERATION_NAMES = {
    **dict.fromkeys(parser.CREATE_OPCODES, "create"),
    **dict.fromkeys(parser.DELETE_OPCODES, "delete"),
    **dict.fromkeys(parser.GET_CHILDREN_OPCODES, "getChildren"),
    parser.EXISTS: "exists",
    parser.GET_DATA: "getData",
    parser.ADD_WATCH: "addWatch",
    parser.REMOVE_WATCHES: "removeWatches",
    parser.CLOSE_SESSION: "closeSession",
    parser.MULTI: "multi",
}


class SessionTracker:
    """Maintain the traced state of one session. ``state`` is consistent after each call."""

    def __init__(self, session: int, address: str, now: Ms) -> None:
        self.state = ClientTrace(session, address, now, now)

    @property
    def watched_path_chars(self) -> int:
        return sum(len(path) for paths in self._watch_sets() for path in paths)

    def on_connected(self, address: str, timeout_ms: int, now: Ms) -> None:
        """Record a new connection. This clears the watches, because a client must set them again on each connection."""
        state = self.state
        state.address = address
        state.timeout_ms = timeout_ms
        state.connected_at = now
        state.last_seen = now
        state.disconnected_at = 0
        self._clear_watches()
        for election in state.queues.values():
            election.pending_requests = 0
            election.reads_since = now
            election.read_count = 0
            _record_activity(election, now, is_direct=True)
        self._add_step(ClientStep(now, "connected"))

    def on_disconnected(self, address: str, now: Ms) -> None:
        """Record that a connection closed, unless the client has already reconnected from another address."""
        if self.state.address != address or self.state.disconnected_at:
            return
        self.state.disconnected_at = now
        self._clear_watches()
        self._add_step(ClientStep(now, "connection lost" if not self.state.is_closed else "disconnected"))

    def mark_untraceable(self, reason: str) -> None:
        """Discard the client's elections and watches, which can no longer be kept up to date."""
        self.state.untraceable_reason = reason
        self.state.queues = {}
        self.state.fired_data_watches = {}
        self.state.fired_child_watches = {}
        self._clear_watches()

    def on_request(self, request: Request, now: Ms) -> None:
        state = self.state
        state.last_seen = now
        for operation in (request, *request.operations):
            if operation.sequential:
                self._on_sequential_create(parent_of(operation.path), now)
            for parent, election in self._elections_for(operation.path):
                election.pending_requests += 1
                _record_activity(election, now, is_direct=operation.path != parent)
        if request.opcode in parser.SET_WATCHES_OPCODES:
            data_paths, exists_paths, child_paths, *setwatches2_lists = request.watch_lists
            state.data_watches.update(data_paths)
            state.exists_watches.update(exists_paths)
            state.child_watches.update(child_paths)
            if setwatches2_lists:
                persistent_paths, recursive_paths = setwatches2_lists
                state.persistent_watches.update(persistent_paths)
                state.recursive_watches.update(recursive_paths)
        elif request.opcode == parser.CLOSE_SESSION:
            state.is_closed = True

    def on_reply(self, request: Request, error: int, body: bytes, now: Ms) -> None:
        """Apply the server's reply to a request.

        Raises:
            UntraceableError: If the reply cannot be parsed.
        """
        state = self.state
        for operation in (request, *request.operations):
            for parent, election in self._elections_for(operation.path):
                election.pending_requests = max(0, election.pending_requests - 1)
                _record_activity(election, now, is_direct=operation.path != parent)
                _record_check(parent, election, operation, error, body, now)
        if not error:
            for operation, path in parser.parse_affected_paths(request, body):
                self._on_create_or_delete(operation, path, now)
            if request.opcode == parser.ADD_WATCH:
                is_recursive = bool(request.watch_mode)
                watches = state.recursive_watches if is_recursive else state.persistent_watches
                watches.add(request.path)
            elif request.opcode == parser.REMOVE_WATCHES:
                self._remove_watches(request)
        if request.watch:
            if request.opcode in parser.GET_CHILDREN_OPCODES and not error:
                state.child_watches.add(request.path)
                state.fired_child_watches.pop(request.path, None)
            elif request.opcode in (parser.GET_DATA, parser.EXISTS) and not error:
                state.data_watches.add(request.path)
                state.fired_data_watches.pop(request.path, None)
            elif request.opcode == parser.EXISTS and error == NO_NODE:
                state.exists_watches.add(request.path)
                state.fired_data_watches.pop(request.path, None)
        if request.opcode in _OPERATION_NAMES:
            path = request.path
            if request.opcode in parser.CREATE_OPCODES and not error:
                # The reply has the actual path, which includes the sequence number.
                [(_, path)] = parser.parse_affected_paths(request, body)
            error_name = ERRORS.get(error, (f"unknown error {error}",))[0] if error else ""
            self._add_step(
                ClientStep(now, _OPERATION_NAMES[request.opcode], path[:MAX_STEP_PATH_CHARS], request.watch, error_name)
            )

    def on_watch_event(self, event_type: int, path: Path, now: Ms) -> None:
        state = self.state
        if event_type not in _EVENT_NAMES:
            return
        self._note_fired_watch(event_type, path, now)
        if event_type != _CHILDREN:
            state.data_watches.discard(path)
            state.exists_watches.discard(path)
        if event_type in (_DELETED, _CHILDREN):
            state.child_watches.discard(path)
        for parent, election in self._elections_for(path):
            _record_activity(election, now, is_direct=path != parent)
            election.reads_since = now
            election.read_count = 0
            if event_type == _DELETED and path != parent:
                _record_deletion(election, path)
        self._add_step(ClientStep(now, f"event: {_EVENT_NAMES[event_type]}", path[:MAX_STEP_PATH_CHARS]))

    def _note_fired_watch(self, event_type: int, path: Path, now: Ms) -> None:
        state = self.state
        if event_type == _DELETED:
            state.fired_data_watches.pop(path, None)
            state.fired_child_watches.pop(path, None)
            return
        if event_type == _CHILDREN:
            fired, was_set = state.fired_child_watches, path in state.child_watches
        else:
            fired, was_set = state.fired_data_watches, path in state.data_watches or path in state.exists_watches
        if was_set and len(path) <= MAX_STEP_PATH_CHARS:
            fired[path] = now
            if len(fired) > MAX_FIRED_WATCHES:
                del fired[next(iter(fired))]
                state.has_dropped_fired_watches = True
        elif was_set:
            state.has_dropped_fired_watches = True

    def _on_sequential_create(self, parent: Path, now: Ms) -> None:
        """Start tracking an election when the client tries to create a sequential znode under ``parent``."""
        elections = self.state.queues
        election = elections.get(parent)
        if election is None:
            if len(elections) >= MAX_ELECTIONS:
                del elections[next(iter(elections))]
            election = elections[parent] = QueueActivity(reads_since=now)
        elif self.state.connected_at > election.last_create_at:
            election.created_after_reconnect = True
        election.last_create_at = now

    def _elections_for(self, path: Path) -> list[tuple[Path, QueueActivity]]:
        """Return the tracked elections at ``path`` and at its parent."""
        elections = self.state.queues
        if not elections or not path:
            return []
        return [(parent, elections[parent]) for parent in {path, parent_of(path)} if parent in elections]

    def _on_create_or_delete(self, request: Request, path: Path, now: Ms) -> None:
        election = self.state.queues.get(parent_of(path))
        if election is None:
            return
        if request.opcode in parser.DELETE_OPCODES:
            election.own_znodes.pop(path, None)
        elif request.sequential:
            if election.own_znodes and not election.created_after_reconnect:
                election.has_multiple_znodes = True
            if not election.own_znodes:
                election.last_read_at = 0
                election.predecessor_count = -1
                election.listed_without_watch = False
            election.reads_since = now
            election.read_count = 0
            election.deleted_sibling = ""
            election.watches_sibling = False
            election.own_znodes[path] = request.znode_kind
            if len(election.own_znodes) > MAX_ELECTIONS:
                del election.own_znodes[next(iter(election.own_znodes))]

    def _remove_watches(self, request: Request) -> None:
        state = self.state
        if request.watch_mode != _DATA_WATCHER:
            state.child_watches.discard(request.path)
        if request.watch_mode != _CHILD_WATCHER:
            state.data_watches.discard(request.path)
            state.exists_watches.discard(request.path)
        if request.watch_mode not in (_CHILD_WATCHER, _DATA_WATCHER):
            state.persistent_watches.discard(request.path)
            state.recursive_watches.discard(request.path)

    def _watch_sets(self) -> tuple[set[Path], ...]:
        state = self.state
        return (
            state.data_watches,
            state.exists_watches,
            state.child_watches,
            state.persistent_watches,
            state.recursive_watches,
        )

    def _clear_watches(self) -> None:
        for paths in self._watch_sets():
            paths.clear()

    def _add_step(self, step: ClientStep) -> None:
        self.state.steps.append(step)
        del self.state.steps[:-MAX_STEPS]


def _record_activity(election: QueueActivity, now: Ms, *, is_direct: bool) -> None:
    """Record activity in an election. ``is_direct`` is false for activity on the election's parent znode."""
    election.last_activity_at = now
    if is_direct:
        election.last_direct_activity_at = now


def _record_check(parent: Path, election: QueueActivity, request: Request, error: int, body: bytes, now: Ms) -> None:
    """Record that the client checked the remaining candidates, if the request counts as such a check.

    A request counts as a check if it lists the candidates or reads one of them. Reads of the client's own candidates
    and of the candidate that was just deleted do not count.
    """
    if request.path == parent:
        if request.opcode not in parser.GET_CHILDREN_OPCODES or error:
            return
        election.watches_sibling = False
        if not request.watch:
            election.listed_without_watch = True
            election.last_direct_activity_at = now
        own_number = _first_own_sequence_number(election) if len(election.own_znodes) == 1 else None
        election.predecessor_count = parser.count_predecessors(own_number, body) if own_number is not None else -1
    elif request.opcode not in (parser.EXISTS, parser.GET_DATA, parser.ADD_WATCH, *parser.GET_CHILDREN_OPCODES):
        return
    elif error == NO_NODE:
        _record_deletion(election, request.path)
        return
    elif request.path in (election.deleted_sibling, *election.own_znodes):
        return
    else:
        election.watches_sibling |= request.watch or request.opcode == parser.ADD_WATCH
    election.deleted_sibling = ""
    election.read_count += 1
    read_interval_ms = now - max(election.reads_since, election.last_read_at)
    election.max_read_interval_ms = max(election.max_read_interval_ms, read_interval_ms)
    election.last_read_at = now


def _first_own_sequence_number(election: QueueActivity) -> int | None:
    return get_sequence_number(next(iter(election.own_znodes), ""))


def _record_deletion(election: QueueActivity, path: Path) -> None:
    """Record that the client learned of a candidate's deletion."""
    if path in election.own_znodes or path == election.deleted_sibling:
        return
    election.deleted_sibling = path
    own_number = _first_own_sequence_number(election)
    number = get_sequence_number(path)
    if own_number is not None and number is not None and number < own_number:
        election.predecessor_count = max(-1, election.predecessor_count - 1)


class ConnectionTracer:
    """Trace both directions of one connection. Invalid input stops the tracing but never raises an exception.

    Args:
        get_session: Returns the tracker for a session ID and a client address.
        clock: Returns the time in milliseconds.
    """

    def __init__(
        self, address: str, get_session: Callable[[int, str], SessionTracker], clock: Callable[[], Ms]
    ) -> None:
        self.address = address
        self._get_session = get_session
        self._clock = clock
        # None until the server has granted a session.
        self.client: SessionTracker | None = None
        # Set once tracing has stopped.
        self.untraceable_reason = ""
        self._request_splitter = parser.FrameSplitter()
        self._reply_splitter = parser.FrameSplitter()
        self._has_handshake = False
        # Requests that arrived before the connect response.
        self._early_requests: list[Request] = []
        self._pending: dict[int, Request] = {}
        self._pending_chars = 0
        # An upper bound on the total length of the watched paths. If it exceeds the limit, the true total replaces it.
        self._watched_chars = 0

    def on_client_data(self, data: bytes) -> None:
        if self.untraceable_reason:
            return
        try:
            for frame in self._request_splitter.feed(data):
                if self._has_handshake:
                    self._on_request(*parser.parse_request(frame))
                else:
                    parser.parse_connect_request(frame)
                    self._has_handshake = True
        except UntraceableError as error:
            self._stop_tracing(error)

    def on_server_data(self, data: bytes) -> None:
        if self.untraceable_reason:
            return
        try:
            for frame in self._reply_splitter.feed(data):
                if self.client is None:
                    self._on_connect_response(parser.parse_connect_response(frame))
                else:
                    self._on_reply(self.client, parser.parse_reply(frame))
        except UntraceableError as error:
            self._stop_tracing(error)

    def on_closed(self) -> None:
        if self.client is not None:
            self.client.on_disconnected(self.address, self._clock())

    def _stop_tracing(self, error: UntraceableError) -> None:
        self.untraceable_reason = str(error)
        self._pending = {}
        self._request_splitter = parser.FrameSplitter()
        self._reply_splitter = parser.FrameSplitter()
        if self.client is None and isinstance(error, EncryptedConnectionError):
            self.client = self._get_session(0, self.address)  # The session ID is encrypted, so it stays unknown.
        if self.client is not None:
            self.client.mark_untraceable(self.untraceable_reason)

    def _on_connect_response(self, handshake: parser.Handshake) -> None:
        if not handshake.session:
            raise UntraceableError("had an expired session")
        now = self._clock()
        self.client = self._get_session(handshake.session, self.address)
        self.client.on_connected(self.address, handshake.timeout_ms, now)
        if self.client.state.untraceable_reason:
            raise UntraceableError(self.client.state.untraceable_reason)
        for request in self._early_requests:
            self.client.on_request(request, now)
        self._early_requests = []
        self._count_watched_chars(0)

    def _on_request(self, xid: int, request: Request) -> None:
        if any(len(operation.path) > MAX_PATH_CHARS for operation in (request, *request.operations)):
            raise UntraceableError("uses paths that are too long to trace")
        if xid >= 0:
            if xid in self._pending:
                raise UntraceableError("sent two requests with the same xid")
            self._pending[xid] = request
            self._pending_chars += _request_size(request)
            self._check_limit(self._pending_chars, MAX_PENDING_PATH_CHARS)
        if self.client is not None:
            self.client.on_request(request, self._clock())
        elif len(self._early_requests) < MAX_EARLY_REQUESTS:
            self._early_requests.append(request)
        else:
            raise UntraceableError("sent requests before its session was established")
        self._count_watched_chars(sum(len(path) for paths in request.watch_lists for path in paths))

    def _on_reply(self, client: SessionTracker, reply: parser.Reply) -> None:
        if reply.xid == _WATCH_EVENT_XID:
            client.on_watch_event(*parser.parse_watch_event(reply.body), self._clock())
        elif reply.xid >= 0:
            request = self._pending.pop(reply.xid, None)
            if request is None:
                raise UntraceableError("received a response without a matching request")
            self._pending_chars -= _request_size(request)
            client.on_reply(request, reply.error, reply.body, self._clock())
            if request.watch or request.opcode == parser.ADD_WATCH:
                self._count_watched_chars(len(request.path))

    def _count_watched_chars(self, characters: int) -> None:
        self._watched_chars += characters
        if self._watched_chars > MAX_WATCHED_PATH_CHARS and self.client is not None:
            self._watched_chars = self.client.watched_path_chars
            self._check_limit(self._watched_chars, MAX_WATCHED_PATH_CHARS)

    def _check_limit(self, characters: int, limit: int) -> None:
        if characters > limit:
            raise UntraceableError("has too many watches or pending requests to trace")


def _request_size(request: Request) -> int:
    """Return the length of a request's paths, plus a fixed overhead."""
    return (
        _REQUEST_OVERHEAD_CHARS
        + len(request.path)
        + sum(map(_request_size, request.operations))
        + sum(len(path) for paths in request.watch_lists for path in paths)
    )
