"""The bridge's side of the change history: buffer changes, send them to the history process, and run queries there.

In this module, a *snapshot* is a copy of the mirrored tree, which reconciliation compares with the history.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import secrets
import socket
import subprocess
import sys
import time
from collections import deque
from collections.abc import Callable, Collection, Coroutine, Iterable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import islice
from typing import Any, Protocol

import msgspec

from zkbridge import ipc
from zkbridge.features.history import messages
from zkbridge.features.history.backfill import RevealedValues, ValueSource, fetch_values
from zkbridge.features.history.messages import (
    MIN_RECONCILED_NUMBER,
    Append,
    ChangePage,
    Differences,
    Failed,
    FillMetadata,
    FillValues,
    PastDirectory,
    PastLog,
    PastSubtree,
    QueryFailed,
    ReadChanges,
    ReadDifferences,
    ReadDirectory,
    ReadLog,
    ReadRowsToBackfill,
    ReadSessions,
    ReadSubtree,
    ReadTreeAndChanges,
    ReadWriteStats,
    Reconcile,
    ResumeInfo,
    Row,
    SessionEvent,
    SessionList,
    SetAside,
    Setup,
    SnapshotChunk,
    TreeAndChanges,
    WriteStats,
)
from zkbridge.features.history.rows import (
    build_change_row,
    build_metadata,
    build_transaction_rows,
    is_recordable,
    lacks_acl,
)
from zkbridge.features.history.values import MAX_INLINE_BYTES
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import OWN_SESSION_NAME, format_hex, parse_hex
from zkbridge.model.transactions import Transaction, TransactionGap, TransactionStream
from zkbridge.model.znode import PackedZnode, RecordedState, join, pack, unpack
from zkbridge.protocol.base import CommandError, ErrorInfo, Ms, Path
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import Change, MissingValue
from zkbridge.storage.config import CHANGES_BUDGET_RATIO, HistoryConfig
from zkbridge.storage.directory import ALMOST_FULL_REASON, STORAGE_HINT, StorageError, is_almost_full
from zkbridge.zookeeper.session import ZooKeeperError
from zkbridge.zookeeper.timers import aligned_delay

FLUSH_INTERVAL_SECONDS = 0.5

# An idle recorder still flushes this often, to record that nothing changed.
HEARTBEAT_INTERVAL_SECONDS = 30.0

RETRY_DELAY_SECONDS = 10.0

# How long a stopping bridge waits for the history process. What the process has not received by then is lost. The
# launcher kills the bridge after 5 s.
SHUTDOWN_TIMEOUT_SECONDS = 3.5

QUERY_TIMEOUT_SECONDS = 8.0

# The timeout for each of two waits at startup: first for the history to open, and then for the learner to replay missed
# transactions.
RESUME_TIMEOUT_SECONDS = 20.0

SLOW_QUERY_TIMEOUT_SECONDS = 60.0

# The history process is reported as stalled if it leaves a request unanswered for this long. It is not restarted,
# because it may be reconciling a large tree. Rows are buffered meanwhile, and a gap is recorded if they do not fit.
STALL_SECONDS = 30.0

# If more than this many bytes are waiting to be stored, new rows are dropped and a gap is recorded.
MAX_PENDING_BYTES = 64_000_000

# If more than this many bytes are waiting to be stored, large values are dropped, but their rows are still recorded.
MAX_PENDING_VALUE_BYTES = 48_000_000

ROW_OVERHEAD_BYTES = 300

MAX_CHUNK_ZNODES = 2_000
MAX_CHUNK_BYTES = 1_000_000

MAX_PENDING_SESSION_EVENTS = 20_000

MAX_USER_CHANGES = 10_000

MAX_REVEALED_PATHS = 100_000
MAX_PAGE_PATHS = 2_000
BACKFILL_INTERVAL_SECONDS = 0.5


HISTORY_LOADING_CODE = "history-loading"
NOT_RECORDED_CODE = "not-recorded"
PROCESS_EXITED_REASON = "the history process exited (see the Zooscope log)"
ENSEMBLE_BEHIND_REASON = "the ensemble is older than the history"
NOT_RECORDED_HINT = f"{STORAGE_HINT} Zooscope retries automatically."

# Recording resumes only with this multiple of the reserved disk space, so that it does not stop again at once.
RESUME_DISK_MARGIN = 1.5

logger = logging.getLogger(__name__)


class ProcessExitedError(Exception):
    """The history process exited. The message gives the reason."""


class ProcessClient:
    """Start the history process, match its responses to the requests, and report failures.

    Attributes:
        in_flight_bytes: The size of the rows that have been sent, but not stored yet.
        error: Why changes are not being recorded, or None.
    """

    def __init__(self, directory: str, report_error: Callable[[ErrorInfo | None], None]) -> None:
        self._directory = directory
        self._report_error = report_error
        self._writer: asyncio.StreamWriter | None = None
        # One (future, size of the rows in bytes) pair for each request that is waiting for a response.
        self._in_flight: deque[tuple[asyncio.Future[messages.Response | None], int]] = deque()
        self._in_flight_slow: deque[tuple[asyncio.Future[messages.Response | None], int]] = deque()
        # The `time.monotonic` of the last response, or of the first request after that.
        self._waiting_since = 0.0
        self.in_flight_bytes = 0
        self.error: ErrorInfo | None = None

    async def start(self) -> asyncio.StreamReader:
        """Start a process, and return the reader for `receive_responses` and `stop`."""
        reader, self._writer = await asyncio.open_connection(sock=_start_process())
        return reader

    @property
    def is_busy(self) -> bool:
        return bool(self._in_flight)

    async def report_stalls(self) -> None:
        while True:
            await asyncio.sleep(aligned_delay(STALL_SECONDS / 10))
            if self.is_stalled:
                self.report_failure("the history process is not responding")

    @property
    def is_stalled(self) -> bool:
        return self.is_busy and time.monotonic() - self._waiting_since > STALL_SECONDS

    async def request(self, request: messages.Request) -> messages.Response:
        response = await self.send(request)
        if response is None:
            raise ProcessExitedError(PROCESS_EXITED_REASON)
        return response

    def send(self, request: messages.Request, size_bytes: int = 0) -> asyncio.Future[messages.Response | None]:
        """Send a request. The future resolves to None if the process exits before it responds."""
        future: asyncio.Future[messages.Response | None] = asyncio.get_running_loop().create_future()
        if self._writer is None or self._writer.is_closing():
            future.set_result(None)
            return future
        self._writer.write(ipc.encode(request))
        if not self._in_flight:
            self._waiting_since = time.monotonic()
        in_flight = self._in_flight_slow if isinstance(request, messages.SlowRequest) else self._in_flight
        in_flight.append((future, size_bytes))
        self.in_flight_bytes += size_bytes
        return future

    async def receive_responses(self, reader: asyncio.StreamReader) -> None:
        while True:
            try:
                response = await ipc.receive(reader, messages.response_decoder, max_bytes=None)
            except ConnectionError:
                raise ProcessExitedError(PROCESS_EXITED_REASON) from None
            if isinstance(response, Failed):
                raise ProcessExitedError(response.reason)
            if isinstance(response, QueryFailed):
                is_slow = response.is_slow
            else:
                is_slow = isinstance(response, messages.SlowResponse)
            in_flight = self._in_flight_slow if is_slow else self._in_flight
            future, size_bytes = in_flight.popleft()
            self._waiting_since = time.monotonic()
            self.in_flight_bytes -= size_bytes
            if not future.done():
                future.set_result(response)

    async def stop(self, reader: asyncio.StreamReader) -> None:
        """Close the connection, then wait for the process to finish writing and exit."""
        writer, self._writer = self._writer, None
        assert writer is not None
        self.in_flight_bytes = 0
        for future, _ in (*self._in_flight, *self._in_flight_slow):
            if not future.done():
                future.set_result(None)
        self._in_flight.clear()
        self._in_flight_slow.clear()
        with contextlib.suppress(OSError, TimeoutError):
            writer.write_eof()
            async with asyncio.timeout(SHUTDOWN_TIMEOUT_SECONDS):
                await reader.read()
        writer.close()

    def report_failure(self, reason: str) -> None:
        message = f"Changes are not being recorded: {reason}."
        if self.error is None or self.error.message != message:
            logger.warning("cannot record history in %s: %s", self._directory, reason)
            self.error = ErrorInfo(NOT_RECORDED_CODE, message, NOT_RECORDED_HINT)
            self._report_error(self.error)

    def report_recovery(self) -> None:
        self.error = None
        self._report_error(None)


def _start_process() -> socket.socket:
    """Start the history process, and return a socket connected to it.

    This uses `subprocess` rather than asyncio, which would kill the process at shutdown even if it were still writing.
    Its own process group protects it from Ctrl-C and from a kill of the bridge's group. It stays in the bridge's
    session, where the supervisor finds it.
    """
    bridge_socket, child_socket = socket.socketpair()
    with child_socket:
        environment = ipc.build_child_environment()
        descriptor = child_socket.fileno()
        command = [sys.executable, "-m", "zkbridge.features.history.process"]
        subprocess.Popen(command, stdin=descriptor, stdout=descriptor, env=environment, process_group=0)
    return bridge_socket


class Authors:
    """Tell who made a change: a user of Zooscope, or another client's session.

    Args:
        session_name: Returns the name of a session, or ''.
        describe_client: Returns a session's client address and the user who ended the session. Either can be ''.
    """

    def __init__(self, session_name: Callable[[str], str], describe_client: Callable[[int], tuple[str, str]]) -> None:
        self._session_name = session_name
        self._describe_client = describe_client
        # Maps the zxid of each change made through Zooscope to the user and Zooscope's session.
        self._user_changes: dict[int, tuple[str, int]] = {}
        self._own_sessions = set[int]()

    def attribute_to_user(self, user: str, zxid: int, session: int) -> SessionEvent | None:
        """Note who requested a transaction. Return an event to record if it is the session's first."""
        self._user_changes[zxid] = user, session
        if len(self._user_changes) > MAX_USER_CHANGES:
            del self._user_changes[next(iter(self._user_changes))]
        if session in self._own_sessions:
            return None
        self._own_sessions.add(session)
        # This session's rows name the user as their author, so record the session's own name in a separate event.
        return SessionEvent(session, zxid, time_ms=0, closed=False, name=OWN_SESSION_NAME)

    def forget_user_changes(self) -> None:
        self._user_changes.clear()

    def get_address(self, session: int) -> str:
        return self._describe_client(session)[0]

    def with_author(self, row: Row) -> Row:
        """Return the row with its author and session updated from the latest available information."""
        author, session = self._user_changes.get(row.zxid, ("", row.session))
        author = author or row.author
        if not author and session:
            author = self._session_name(format_hex(session))
        if author == row.author and session == row.session:
            return row
        return msgspec.structs.replace(row, author=author, session=session)

    def build_session_event(self, transaction: Transaction) -> SessionEvent:
        client = ""
        ended_by = ""
        name = ""
        if transaction.closes_session:
            client, ended_by = self._describe_client(transaction.session)
            name = self._session_name(format_hex(transaction.session))
        return SessionEvent(
            session=transaction.session,
            zxid=transaction.zxid,
            time_ms=int(transaction.at),
            closed=transaction.closes_session,
            expired=transaction.is_expiry,
            timeout_ms=transaction.opened_timeout_ms or 0,
            name=name,
            client=client,
            ended_by=ended_by,
        )


class ChangeQueries:
    """Run queries in the history process. Each raises `CommandError` if the history is disabled or unavailable.

    Args:
        prepare: Sends the buffered rows before a query, or raises `CommandError`.
        limit_to_settled: Excludes the rows before which others can still be inserted.
    """

    def __init__(
        self,
        process: ProcessClient,
        authors: Authors,
        prepare: Callable[[], None],
        limit_to_settled: Callable[[ReadChanges], ReadChanges],
    ) -> None:
        self._process = process
        self._authors = authors
        self._prepare = prepare
        self._limit_to_settled = limit_to_settled

    async def read(self, request: ReadChanges) -> ChangePage:
        """Read a page of changes, including those that are still buffered."""
        request = self._limit_to_settled(request)
        response = await self._query(request, QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, ChangePage)
        # Look up the authors again, because an author may have become known after the row was stored.
        rows = [self._authors.with_author(row) for row in response.rows]
        # A client's address is stored only when its session closes, so look up the addresses of open sessions.
        live_clients = {
            session: self._authors.get_address(session)
            for session in {row.session for row in rows} - response.clients.keys()
        }
        clients = response.clients | {session: client for session, client in live_clients.items() if client}
        return msgspec.structs.replace(response, rows=rows, clients=clients)

    async def read_subtree(self, request: ReadSubtree) -> PastSubtree:
        """Read a page of a subtree as it was before a change."""
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, PastSubtree)
        return response

    async def read_moment(self, request: messages.ReadMoment) -> messages.PastMoment:
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.PastMoment)
        return response

    async def read_undoable(self, request: messages.ReadUndoable) -> messages.UndoableChanges:
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.UndoableChanges)
        return response

    async def read_deleted_values(self, request: messages.ReadDeletedValues) -> messages.DeletedValues:
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.DeletedValues)
        return response

    async def read_latest(self, paths: Collection[Path], value_paths: Collection[Path]) -> dict[Path, RecordedState]:
        """Read the last recorded state of znodes. Only those in ``value_paths`` include their value."""
        response = await self._query(
            messages.ReadLatestStates(list(paths), frozenset(value_paths)), QUERY_TIMEOUT_SECONDS
        )
        assert isinstance(response, messages.LatestStates)
        return response.states

    async def read_directory(self, request: ReadDirectory) -> PastDirectory:
        """Read a znode and a page of its children at a point in time."""
        response = await self._query(request, QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, PastDirectory)
        return response

    async def read_log(self, request: ReadLog) -> PastLog:
        """Read the latest changes as of a point in time."""
        response = await self._query(request, QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, PastLog)
        log = [msgspec.structs.replace(entry, row=self._authors.with_author(entry.row)) for entry in response.log]
        return msgspec.structs.replace(response, log=log)

    async def read_differences(self, request: ReadDifferences) -> Differences:
        """Read a page of the diff between two points in time."""
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, Differences)
        return response

    async def read_write_stats(self, request: ReadWriteStats) -> WriteStats:
        """Aggregate the writes in a time range by subtree."""
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, WriteStats)
        return response

    async def read_sessions(self, request: ReadSessions) -> SessionList:
        """Aggregate the writes in a time range by session."""
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, SessionList)
        return response

    async def read_reach(self, request: messages.ReadReach) -> messages.Reach:
        """Return how far back the history reaches."""
        response = await self._query(request, QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.Reach)
        return response

    async def read_access(self, request: messages.ReadAccess) -> messages.AccessList:
        """Return what may be shown of some rows."""
        response = await self._query(request, QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.AccessList)
        return response

    async def read_tree_and_changes(self, request: ReadTreeAndChanges) -> TreeAndChanges:
        """Read the whole tree at a point in time, and the changes after it."""
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, TreeAndChanges)
        tree = [self._authors.with_author(row) for row in response.tree]
        rows = [self._authors.with_author(row) for row in response.rows]
        return msgspec.structs.replace(response, tree=tree, rows=rows)

    async def read_missing_acls(self, request: messages.ReadMissingAcls) -> messages.MissingAcls:
        response = await self._query(request, SLOW_QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.MissingAcls)
        return response

    async def read_missing_acls_of(self, request: messages.ReadMissingAclsOf) -> list[messages.RowAcl]:
        response = await self._query(request, QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, messages.MissingAclsOf)
        return response.rows

    async def read_last_writes(self, paths: list[Path]) -> list[Row]:
        response = await self._query(messages.ReadLastWrites(paths), QUERY_TIMEOUT_SECONDS)
        assert isinstance(response, ChangePage)
        return response.rows

    async def fill_acls(self, rows: list[messages.RowAcl]) -> None:
        await self._query(messages.FillAcls(rows), SLOW_QUERY_TIMEOUT_SECONDS)

    async def _query(self, request: messages.Request, timeout_seconds: float) -> messages.Response:
        self._prepare()
        try:
            async with asyncio.timeout(timeout_seconds):
                response = await self._process.request(request)
        except (TimeoutError, ProcessExitedError):
            error = self._process.error or ErrorInfo(
                NOT_RECORDED_CODE, "The history is not responding.", "Try again in a few seconds."
            )
            raise CommandError(error.code, error.message, error.hint) from None
        if isinstance(response, QueryFailed):
            message = f"The history query failed: {response.reason}."
            raise CommandError("failed", message, "Try a smaller subtree or a shorter time range.")
        return response


class RecordedMirror(ValueSource, Protocol):
    """The part of `zkbridge.mirror.mirror.Mirror` that the recorder uses."""

    @property
    def is_live(self) -> bool: ...

    @property
    def current_as_of(self) -> Ms: ...

    async def wait_until_applied(self) -> None: ...


class Recording(Protocol):
    """The part of `ChangeRecorder` that `ValueRecorder` uses."""

    @property
    def is_current(self) -> bool: ...

    @property
    def has_gap(self) -> bool: ...

    def is_from_stream(self, zxid: int) -> bool: ...

    def add_missed_write(self, row: Row) -> None: ...

    def flush(self) -> None: ...


class ValueRecorder:
    """Track which values the history may lack, and fetch them in the background."""

    def __init__(
        self,
        recording: Recording,
        process: ProcessClient,
        config: HistoryConfig,
        tree: Tree,
        mirror: RecordedMirror,
        hidden: PathFilter,
    ) -> None:
        self._recording = recording
        self._process = process
        self._config = config
        self._tree = tree
        self._mirror = mirror
        self._hidden = hidden
        self._backfill_due = asyncio.Event()
        self._revealed = RevealedValues(tree, hidden, config.max_bytes * CHANGES_BUDGET_RATIO)
        # The znodes that may have become readable, and how far a check of all others has come. None means done.
        self._revealed_paths: set[Path] = set()
        self._unreadable_cursor: messages.Position | None = (-1, 0)

    def wake(self) -> None:
        self._backfill_due.set()

    def on_reconciled(self) -> None:
        self._revealed.reset_budget()
        self._unreadable_cursor = (-1, 0)
        self._backfill_due.set()

    def note_revealed(self, path: Path) -> None:
        if len(self._revealed_paths) >= MAX_REVEALED_PATHS:
            self._unreadable_cursor = (-1, 0)
        elif self._config and is_recordable(path):
            self._revealed_paths.add(path)
        self._backfill_due.set()

    async def run(self) -> None:
        """Fetch the values that are missing from stored rows. See `zkbridge.features.history.backfill`."""
        # A previous history process may have left rows whose values are still missing.
        self._backfill_due.set()
        while True:
            await self._backfill_due.wait()
            self._backfill_due.clear()
            try:
                while await self._mark_revealed_page():
                    pass
                while await self._backfill_page():
                    pass
            except ZooKeeperError:
                self._backfill_due.set()
            await asyncio.sleep(BACKFILL_INTERVAL_SECONDS)

    async def _mark_revealed_page(self) -> bool:
        """Mark a page of the values that have become readable as pending. Return whether another one is waiting."""
        cursor = self._unreadable_cursor
        if cursor is None and not self._revealed_paths:
            return False
        self._backfill_due.set()
        if not self._recording.is_current:
            return False
        generation, settled_zxid = self._tree.generation, self._tree.zxid
        await self._mirror.wait_until_applied()
        self._recording.flush()
        paths = list(islice(self._revealed_paths, MAX_PAGE_PATHS))
        self._revealed_paths.difference_update(paths)
        request = messages.ReadUnreadableWrites(cursor) if cursor and not paths else messages.ReadLastWrites(paths)
        page = await self._process.request(request)
        if not isinstance(page, ChangePage) or not self._recording.is_current or generation != self._tree.generation:
            self._revealed_paths.update(paths)
            return False
        if not paths and self._unreadable_cursor == cursor:
            self._unreadable_cursor = (page.rows[-1].zxid, page.rows[-1].number) if page.rows else None
        updated, added = self._revealed.find(
            page.rows, lambda zxid: zxid <= settled_zxid and not self._recording.is_from_stream(zxid)
        )
        for row in added:
            self._recording.add_missed_write(row)
        if updated:
            await self._process.request(FillValues(updated))
        return len(self._revealed_paths) >= MAX_PAGE_PATHS or self._unreadable_cursor is not None

    async def _backfill_page(self) -> bool:
        """Fetch and store one page of missing values. Return whether any rows were processed."""
        # Wait for reconciliation. Until then, the tree may not match the stored rows, because it may still be empty or
        # the ensemble may have been restored from a backup.
        if self._recording.has_gap:
            self._backfill_due.set()
            return False
        self._recording.flush()
        pending = await self._process.request(ReadRowsToBackfill())
        if not isinstance(pending, ChangePage):
            self._backfill_due.set()
            return False
        if pending.rows:
            await self._process.request(
                FillValues(await fetch_values(pending.rows, self._tree, self._mirror, self._hidden))
            )
        return bool(pending.rows)


async def send_snapshot(process: ProcessClient, tree: Tree, hidden: PathFilter) -> None:
    root = tree.get("/")
    chunk: dict[str, PackedZnode] = {"/": pack(root)} if root is not None else {}
    chunk_bytes = 0
    is_first = True
    for parent in tree.parents():
        prefix = join(parent, "")
        for name, packed in list(tree.children(parent).items()):
            path = prefix + name
            if not is_recordable(path):
                continue
            chunk[path] = packed
            chunk_bytes += len(path) + len(packed)
            if len(chunk) >= MAX_CHUNK_ZNODES or chunk_bytes > MAX_CHUNK_BYTES:
                await process.request(_build_chunk(tree, hidden, chunk, is_first=is_first))
                chunk = {}
                chunk_bytes = 0
                is_first = False
    await process.request(_build_chunk(tree, hidden, chunk, is_first=is_first))


def _build_chunk(tree: Tree, hidden: PathFilter, chunk: dict[str, PackedZnode], *, is_first: bool) -> SnapshotChunk:
    redacted = frozenset(filter(hidden.redacts, chunk)) if hidden.redacted else frozenset[str]()
    chunk |= {path: _without_data(chunk[path]) for path in redacted}
    unreadable = tree.unreadable
    return SnapshotChunk(
        chunk,
        frozenset(path for path in chunk if path in unreadable),
        tree.kinds_known_zxid,
        is_first,
        redacted,
    )


def _without_data(packed: PackedZnode) -> PackedZnode:
    return pack(msgspec.structs.replace(unpack(packed), data=b""))


class RowBuffer:
    """The rows and session events that have not been sent to the history process yet.

    Attributes:
        overwrite_from_zxid: The stored rows from this zxid on are to be replaced, unless it is 0.
    """

    def __init__(self) -> None:
        self.rows: list[Row] = []
        self.session_events: list[SessionEvent] = []
        self.overwrite_from_zxid = 0
        self.size_bytes = 0
        # The random start keeps the IDs of watch rows unique to this run. See `zkbridge.features.history.change_ids`.
        self._row_number = secrets.randbelow(MIN_RECONCILED_NUMBER // 2)

    @property
    def has_unsent_data(self) -> bool:
        return bool(self.rows or self.session_events or self.overwrite_from_zxid)

    def take_number(self) -> int:
        self._row_number = (self._row_number + 1) % MIN_RECONCILED_NUMBER
        return self._row_number

    def fit_value(self, row: Row, in_flight_bytes: int) -> Row:
        """Return the row, without its value if the backlog has no room for that."""
        size = len(row.data or b"")
        if size > MAX_INLINE_BYTES and self.size_bytes + in_flight_bytes + size > MAX_PENDING_VALUE_BYTES:
            row = msgspec.structs.replace(row, data=None, missing="dropped", size=size)
        return row

    def add(self, row: Row, in_flight_bytes: int) -> bool:
        """Add a row, or return False if the backlog is full."""
        self.size_bytes += ROW_OVERHEAD_BYTES + len(row.parent) + len(row.name) + len(row.acl) + len(row.data or b"")
        if self.size_bytes + in_flight_bytes < MAX_PENDING_BYTES:
            self.rows.append(row)
            return True
        return False

    def overwrite_from(self, first_zxid: int) -> None:
        self.overwrite_from_zxid = min(self.overwrite_from_zxid or first_zxid, first_zxid)
        self.rows = [row for row in self.rows if row.zxid < first_zxid]
        self.session_events = [event for event in self.session_events if event.zxid < first_zxid]

    def protect_until(self, end_zxid: int) -> None:
        """Drop whatever would change the stored history up to ``end_zxid``."""
        self.rows = [row for row in self.rows if row.zxid > end_zxid]
        self.session_events = [event for event in self.session_events if event.zxid > end_zxid]
        if self.overwrite_from_zxid:
            self.overwrite_from_zxid = max(self.overwrite_from_zxid, end_zxid + 1)

    def discard(self) -> None:
        self.rows = []
        self.session_events = []
        self.size_bytes = 0

    def mark_sent(self) -> None:
        self.discard()
        self.overwrite_from_zxid = 0


class RecordingState(Enum):
    HAS_GAP = auto()  # Changes may have been missed. A reconciliation or a replay of the stream must supply them.
    RECONCILING = auto()  # A snapshot of the tree is being sent. New changes are recorded meanwhile.
    COMPLETE = auto()  # Every change up to now has been recorded or buffered.


class RowSource(Enum):
    """Where the most recent rows came from."""

    WATCHES = auto()
    STREAM = auto()


@dataclass
class _StreamCoverage:
    """The part of the history that the transaction stream supplies.

    Attributes:
        after_zxid: The stream delivers only transactions with a zxid higher than this.
        last_zxid: The zxid of the last transaction that the stream has delivered.
        since_ms: Every transaction after this time has been delivered, or will be when the stream reconnects.
        last_ms: The time of the last transaction that the stream has delivered.
        awaited_zxid: The last change from watches that was ignored because the stream is about to deliver it, or 0.
    """

    after_zxid: int = 0
    last_zxid: int = 0
    since_ms: int = 0
    last_ms: int = 0
    awaited_zxid: int = 0

    @property
    def is_behind(self) -> bool:
        return self.awaited_zxid > self.last_zxid

    def includes(self, zxid: int, is_streaming: bool) -> bool:
        """Return whether the stream has delivered a transaction, or is about to."""
        return self.after_zxid < zxid and (is_streaming or zxid <= self.last_zxid)


class ChangeRecorder:
    """Record znode changes from watches or from the transaction stream, and track whether any are missing.

    The stream is more detailed, so watch events are ignored while it is connected. After an interruption, replayed
    transactions replace what watches reported in the meantime. If both sources missed changes, the recorder reconciles
    the history with a snapshot of the tree.

    Args:
        stream: The transaction stream that feeds `on_transactions`, or None if only watches are used.
        report_error: Called with the problem when recording fails, and with None when it recovers.
        session_name, describe_client: See `Authors`.
        resume_state: Returns the stream's current position. The recorder stores this position, so that the stream can
            resume from there after the bridge restarts.

    Attributes:
        reconciled: Set once the history includes everything that existed at startup.
    """

    def __init__(
        self,
        config: HistoryConfig,
        tree: Tree,
        mirror: RecordedMirror,
        stream: TransactionStream | None,
        hidden: PathFilter,
        clock: Callable[[], Ms],
        session_name: Callable[[str], str],
        report_error: Callable[[ErrorInfo | None], None],
        describe_client: Callable[[int], tuple[str, str]] = lambda session: ("", ""),
        resume_state: Callable[[], bytes] = lambda: b"",
    ) -> None:
        self.reconciled = asyncio.Event()
        self._config = config
        self._tree = tree
        self._mirror = mirror
        self._stream = stream
        self._hidden = hidden
        self._clock = clock
        self._report_error = report_error
        self._resume_state = resume_state

        self._process = ProcessClient(config.directory, report_error)
        self._authors = Authors(session_name, describe_client)
        self._values = ValueRecorder(self, self._process, config, tree, mirror, hidden)
        self.queries = ChangeQueries(self._process, self._authors, self._prepare_query, self._limit_to_settled)

        # How complete the history is.
        self._state = RecordingState.HAS_GAP
        self._row_source = RowSource.WATCHES
        self._coverage = _StreamCoverage()
        self._complete_until_ms = 0
        # Whether rows were dropped because the backlog was full. The stream cannot replay them, so only a
        # reconciliation resets this flag.
        self._has_dropped_rows = False
        self._first_missing_acl: messages.Position | None = (0, 0)

        # Resuming after a restart.
        self._opened = asyncio.Event()
        self._resume_info = ResumeInfo()
        # Reconciliation is postponed until this time on the event loop's clock, because the stream may make it
        # unnecessary by replaying all missed changes.
        self._resume_deadline = 0.0
        # The end of the stored history, until the ensemble is known to have reached it, and then 0. `flush` changes
        # nothing up to this zxid. It is None while the history is not open for writing.
        self._stored_end_zxid: int | None = None
        # The zxid of the tree at the last reconciliation.
        self._reconciled_zxid = 0
        # Whether the next reconciliation may set the history aside.
        self._is_data_loss_accepted = False

        # What has not been sent to the history process yet.
        self._buffer = RowBuffer()
        self._pending_metadata: FillMetadata | None = None
        # The zxids of the last watch rows whose zxid is exact, and whose zxid is only an upper bound.
        self._exact_zxid = 0
        self._upper_bound_zxid = 0

    # Recording

    def attribute_to_user(self, user: str, zxid: int, session: int) -> None:
        """Attribute a transaction of Zooscope's own session to the user who requested it."""
        event = self._authors.attribute_to_user(user, zxid, session)
        if self._config and event is not None:
            self._buffer.session_events.append(event)

    @property
    def end_zxid(self) -> int:
        """The zxid that the ensemble is known to have reached. It decreases only after a data loss is accepted."""
        return max(self._stored_end_zxid or 0, self._tree.zxid)

    @property
    def is_stopped(self) -> bool:
        """Whether recording is disabled, or has failed."""
        return not self._config or self._config.is_set_aside or self._process.error is not None

    @property
    def is_current(self) -> bool:
        """Whether the last rows describe the live tree."""
        is_complete = self._state is RecordingState.COMPLETE and self._stored_end_zxid is not None
        return is_complete and not self.is_stopped and self._mirror.is_live

    @property
    def has_gap(self) -> bool:
        return self._state is RecordingState.HAS_GAP

    def note_missing_acl(self, position: messages.Position) -> None:
        self._first_missing_acl = min(self._first_missing_acl or position, position)

    def take_first_missing_acl(self) -> messages.Position | None:
        """Return the earliest position that was noted since the last call. Rows from there on may lack their ACL."""
        position, self._first_missing_acl = self._first_missing_acl, None
        return position

    def accept_data_loss(self) -> None:
        """Allow the history to be set aside if the ensemble is older than it."""
        self._is_data_loss_accepted = True

    def on_transactions(
        self,
        transactions: Iterable[Transaction | TransactionGap],
        chroot: Path,
        can_read: Callable[[tuple[AclEntry, ...]], bool],
    ) -> None:
        """Record transactions from the stream.

        Args:
            transactions: The transactions and gaps, in order. Their paths include the chroot.
            chroot: The prefix to remove from the paths.
            can_read: Returns whether an ACL gives Zooscope read access.
        """
        for transaction in transactions:
            if isinstance(transaction, TransactionGap):
                self._on_stream_gap(transaction, chroot)
                continue
            self._switch_to_stream()
            self._coverage.last_zxid = transaction.zxid
            self._coverage.last_ms = int(transaction.at)
            if transaction.closes_session or transaction.opened_timeout_ms is not None:
                self._record_session_event(transaction)
            for row in build_transaction_rows(transaction, chroot, can_read, self._explain_withheld):
                self._buffer_row(row)
        self._switch_to_stream()  # The stream may have reconnected without anything to replay.

    def _on_stream_gap(self, gap: TransactionGap, chroot: Path) -> None:
        self._resume_deadline = 0.0
        since_ms = int(self._clock())
        if gap.is_restore:
            self._on_restore(self._coverage.last_zxid)
        elif gap.after_zxid == gap.until_zxid != 0:  # The stream resumes where an earlier run stopped.
            self._state = RecordingState.COMPLETE
            since_ms = self._resume_info.since_ms
            if self._stored_end_zxid is not None:
                self._stored_end_zxid = 0
        elif not self._mirror.is_live or self._coverage.is_behind or self._reconciled_zxid > gap.until_zxid:
            # Watches do not cover the gap, or the stream is about to replace the reconciled rows that did.
            self._state = RecordingState.HAS_GAP
        self._coverage = _StreamCoverage(after_zxid=gap.until_zxid, last_zxid=gap.until_zxid, since_ms=since_ms)
        if gap.custom_acls is not None:
            self._pending_metadata = FillMetadata(gap.until_zxid, int(self._clock()), build_metadata(gap, chroot))

    def _explain_withheld(self, path: Path) -> MissingValue:
        """Return why the learner withheld a value."""
        if self._hidden.redacts(path):
            return "was-redacted"
        # The learner also withholds values whose ACL it cannot evaluate, such as ip: entries. `ValueRecorder` later
        # requests those values from the server, which enforces the ACL itself.
        return "was-unreadable" if path in self._tree.unreadable else "pending"

    def _switch_to_stream(self) -> None:
        """Make the stream the source of rows.

        Rows built from watch events since the stream's last transaction are discarded, because the stream replays those
        changes.
        """
        if self._row_source is RowSource.STREAM:
            return
        self._row_source = RowSource.STREAM
        self._buffer.overwrite_from(self._coverage.last_zxid + 1)
        if self._complete_until_ms > self._coverage.since_ms:  # The replay fills any gap that the watches left.
            self._state = RecordingState.COMPLETE

    def _switch_to_watches(self) -> None:
        self._row_source = RowSource.WATCHES
        if self._coverage.is_behind:  # If the stream replays these changes after all, that removes the gap.
            self._state = RecordingState.HAS_GAP
        self._coverage.awaited_zxid = 0

    def _await_from_stream(self, changes: Sequence[Change]) -> None:
        zxids = (parse_hex(change.gap_end_zxid or change.zxid) for change in changes)
        # No transaction has the first zxid of an epoch.
        self._coverage.awaited_zxid = max([self._coverage.awaited_zxid, *(zxid for zxid in zxids if zxid & 0xFFFFFFFF)])

    def on_changes(self, changes: Sequence[Change]) -> None:
        """Record changes that the mirror has already applied to the tree."""
        is_streaming = self._is_streaming
        if is_streaming:
            self._await_from_stream(changes)
        else:
            self._switch_to_watches()
        for gap in (change for change in changes if change.kind == "gap"):
            if self._is_data_loss_accepted and parse_hex(gap.gap_end_zxid) < parse_hex(gap.zxid):
                self._on_restore(parse_hex(gap.zxid))
            elif parse_hex(gap.zxid) < self._coverage.after_zxid:  # The stream has missed the start of the gap too.
                self._mark_rows_lost()
            elif not is_streaming:
                # Reconcile with the tree, because the mirror's change log may be too small to hold every missed change.
                self._state = RecordingState.HAS_GAP
        if self._state is RecordingState.HAS_GAP:  # Reconciliation will find these changes.
            return
        last_deletions = {change.path: index for index, change in enumerate(changes) if change.kind == "deleted"}
        for index, change in enumerate(changes):
            if change.kind == "acl" or (change.kind == "created" and change.inferred):
                self._values.note_revealed(change.path)
            if change.kind in ("children", "gap") or self._coverage.includes(parse_hex(change.zxid), is_streaming):
                continue
            if change.is_zxid_exact:
                self._exact_zxid = parse_hex(change.zxid)
            else:
                self._upper_bound_zxid = parse_hex(change.zxid)
            # A later znode at the same path says nothing about this one.
            znode = self._mirror.get_complete(change.path) if index > last_deletions.get(change.path, -1) else None
            self._buffer_row(build_change_row(change, self._buffer.take_number(), znode, self._hidden))

    def add_missed_write(self, row: Row) -> None:
        self._buffer_row(msgspec.structs.replace(row, number=self._buffer.take_number()))

    def is_from_stream(self, zxid: int) -> bool:
        return self._coverage.includes(zxid, self._is_streaming)

    @property
    def _is_streaming(self) -> bool:
        return self._stream is not None and self._stream.is_streaming

    @property
    def _observed_until_ms(self) -> int:
        """The time up to which all changes have been observed."""
        return int(self._clock() if self._is_streaming else self._mirror.current_as_of)

    def _mark_rows_lost(self) -> None:
        """Schedule a reconciliation to make up for lost rows. The stream will not deliver them again."""
        self._state = RecordingState.HAS_GAP
        self._coverage.since_ms = int(self._clock())

    def _discard_rows(self) -> None:
        self._buffer.discard()
        self._mark_rows_lost()

    def _record_session_event(self, transaction: Transaction) -> None:
        if not self._config or len(self._buffer.session_events) == MAX_PENDING_SESSION_EVENTS:
            return
        self._buffer.session_events.append(self._authors.build_session_event(transaction))

    def _on_restore(self, lost_zxid: int) -> None:
        """Protect the rows up to ``lost_zxid`` from an ensemble that may no longer have those transactions."""
        self._state = RecordingState.HAS_GAP
        self.flush()
        self._buffer.discard()
        self._authors.forget_user_changes()
        if self._stored_end_zxid is not None:
            self._stored_end_zxid = max(self._stored_end_zxid, lost_zxid)
        self._exact_zxid = self._upper_bound_zxid = 0
        self._mark_rows_lost()

    def _buffer_row(self, row: Row) -> None:
        if not self._config or self._config.is_set_aside or not is_recordable(join(row.parent, row.name)):
            return
        row = self._buffer.fit_value(row, self._process.in_flight_bytes)
        if row.missing in ("pending", "dropped"):
            self._values.wake()
        if lacks_acl(row):
            self.note_missing_acl((row.zxid, row.number))
        if not self._buffer.add(row, self._process.in_flight_bytes):
            self._mark_rows_lost()
            self._has_dropped_rows = True

    async def wait_for_previous_end(self) -> tuple[int, int] | None:
        """Wait until the history is open, and return the (zxid, time) at which it ends, or None if it is empty."""
        await self._opened.wait()
        return self._resume_info.end

    async def wait_for_resume_info(self) -> ResumeInfo:
        """Wait until the history is open, and return the stream position at which the previous run stopped.

        The result has an empty ``resume_state`` if that position is unknown or the history does not open in time.
        """
        if self._config:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(RESUME_TIMEOUT_SECONDS):
                    await self._opened.wait()
        if self._resume_info.resume_state:
            self._resume_deadline = asyncio.get_running_loop().time() + RESUME_TIMEOUT_SECONDS
        return self._resume_info

    # Queries

    def _prepare_query(self) -> None:
        if not self._config:
            message = "History is disabled."
            raise CommandError("no-recording", message, "An administrator can enable it with 'history_size_mb'.")
        self.flush()

    def _limit_to_settled(self, request: ReadChanges) -> ReadChanges:
        """Exclude the rows whose position is not final.

        A row is withheld while others can still be inserted before it, because a client that continued from its ID
        would skip them. Reconciliation inserts such rows, and so do the events that an upper bound has overtaken.
        """
        request = msgspec.structs.replace(request, complete_only=self._state is not RecordingState.COMPLETE)
        settled_zxid = max(self._tree.zxid, self._exact_zxid)
        if self._upper_bound_zxid > settled_zxid:
            end = (settled_zxid + 1, 0)
            request = msgspec.structs.replace(request, before=min(request.before or end, end))
        return request

    # The history process

    async def run(self) -> None:
        """Record changes until canceled. After a failure, report it and restart the history process."""
        while self._config:
            try:
                await self._record()
            except (ProcessExitedError, StorageError, OSError) as error:
                self._process.report_failure(str(error))
            except Exception:
                logger.exception("history recording failed")
                self._process.report_failure(PROCESS_EXITED_REASON)
            await asyncio.sleep(RETRY_DELAY_SECONDS)

    async def _record(self) -> None:
        """Start the history process and send changes to it. Raise `ProcessExitedError` when the process exits."""
        reader = await self._process.start()
        config, hidden = self._config, self._hidden
        max_bytes = int(config.max_bytes * CHANGES_BUDGET_RATIO)
        opened = self._process.send(
            Setup(
                config.directory, max_bytes, config.retention_days, hidden.hidden, hidden.redacted, config.is_set_aside
            )
        )
        tasks = [
            asyncio.create_task(coroutine)
            for coroutine in (
                self._process.receive_responses(reader),
                self._process.report_stalls(),
                *self._create_producers(opened),
            )
        ]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            self.flush()
            self._stored_end_zxid = None
            self._discard_rows()
            await self._process.stop(reader)

    def _create_producers(self, opened: asyncio.Future[messages.Response | None]) -> list[Coroutine[Any, Any, None]]:
        """Return the coroutines that feed the history process. The process is stopped when any of them ends."""
        if self._config.is_set_aside:
            hint = "It shows the changes from before a data loss."
            self._report_error(ErrorInfo(NOT_RECORDED_CODE, "This history was set aside, and is read-only.", hint))
            return []
        return [self._flush_periodically(opened), self._values.run()]

    async def _flush_periodically(self, opened: asyncio.Future[messages.Response | None]) -> None:
        response = await opened
        margin = 1.0 if self._process.error is None else RESUME_DISK_MARGIN
        lacks_space = await asyncio.to_thread(is_almost_full, self._config.directory, margin)
        if isinstance(response, ResumeInfo) and not self._opened.is_set():
            self._resume_info = msgspec.structs.replace(response, resume_state=b"") if lacks_space else response
            self._opened.set()
        while lacks_space:  # Meanwhile, the history can be read, and old changes expire.
            self._process.report_failure(ALMOST_FULL_REASON)
            await asyncio.sleep(RETRY_DELAY_SECONDS)
            lacks_space = await asyncio.to_thread(is_almost_full, self._config.directory, RESUME_DISK_MARGIN)
            self._discard_rows()
        self._stored_end_zxid = response.end[0] if isinstance(response, ResumeInfo) and response.end else 0
        reconciler = asyncio.create_task(self._reconcile_when_needed())
        try:
            flushed_at_ms = self._clock()
            while not reconciler.done():
                await asyncio.sleep(aligned_delay(FLUSH_INTERVAL_SECONDS))
                has_unsent_data = self._buffer.has_unsent_data
                has_flushed_recently = 0 <= self._clock() - flushed_at_ms < HEARTBEAT_INTERVAL_SECONDS * 1000
                if has_unsent_data or not has_flushed_recently:
                    flushed_at_ms = self._clock()
                    self.flush()
                is_writing = has_unsent_data or not has_flushed_recently or self._process.is_busy
                if is_writing and await asyncio.to_thread(is_almost_full, self._config.directory):
                    raise StorageError(ALMOST_FULL_REASON)
            reconciler.result()
        finally:
            reconciler.cancel()

    def flush(self) -> None:
        """Send the buffered rows without waiting for the response."""
        if (end_zxid := self._stored_end_zxid) is None:
            return
        if end_zxid:
            self._buffer.protect_until(end_zxid)
        is_complete = self._state is RecordingState.COMPLETE
        complete_until_ms = self._observed_until_ms if is_complete else 0
        if self._coverage.is_behind or (self._is_streaming and not self._mirror.is_live):
            # The stream may never deliver the rest. The gap then starts at its last transaction.
            complete_until_ms = min(complete_until_ms, max(self._complete_until_ms, self._coverage.last_ms))
        resume_state = self._resume_state() if is_complete else None
        # Dropped rows and unsent metadata would be lost if the next run resumed from this position. Store an empty
        # position instead, which makes the leader send a full ZooKeeper snapshot to the next run.
        if self._has_dropped_rows or self._pending_metadata is not None:
            resume_state = b""
        self._complete_until_ms = complete_until_ms or self._complete_until_ms
        request = Append(
            [self._authors.with_author(row) for row in self._buffer.rows],
            complete_until_ms,
            self._buffer.overwrite_from_zxid,
            self._buffer.session_events,
            resume_state,
            self._coverage.since_ms,
        )
        size_bytes = self._buffer.size_bytes
        self._buffer.mark_sent()
        self._process.send(request, size_bytes)

    async def _wait_for_ensemble(self) -> None:
        """Wait until the ensemble has reached the end of the stored history, or its data loss has been accepted.

        Until then, new rows would sort before those that clients have already read, so clients would skip them. The
        stored rows may be the last record of the lost data.
        """
        while (self._stored_end_zxid or 0) > self._ensemble_zxid:
            if self._is_data_loss_accepted:
                await self._process.request(SetAside())
                if not self._is_streaming:
                    self._coverage = _StreamCoverage(self._tree.zxid, self._tree.zxid, int(self._clock()))
                break
            self._process.report_failure(ENSEMBLE_BEHIND_REASON)
            await asyncio.sleep(aligned_delay(FLUSH_INTERVAL_SECONDS))
        self.flush()
        self._stored_end_zxid = 0

    @property
    def _ensemble_zxid(self) -> int:
        return max(self._tree.zxid, self._upper_bound_zxid, self._coverage.last_zxid if self._is_streaming else 0)

    async def _reconcile_when_needed(self) -> None:
        while True:
            if self._coverage.is_behind and not self._is_streaming:
                self._switch_to_watches()
            has_tree = self._tree.generation > 0
            if has_tree and self._state is RecordingState.HAS_GAP:
                is_tree_behind_stream = self._is_streaming and not self._mirror.is_live
                if asyncio.get_running_loop().time() > self._resume_deadline and not is_tree_behind_stream:
                    await self._wait_for_ensemble()
                    await self._reconcile()
                    self.reconciled.set()
            elif has_tree and self._coverage.last_zxid >= self._tree.zxid:
                self.reconciled.set()  # The stream has replayed everything since the previous run.
            if self._mirror.is_live and self._state is RecordingState.COMPLETE:
                self._is_data_loss_accepted = False
            # Metadata can be filled in only after reconciliation has recorded the znodes that the metadata describes.
            if self._pending_metadata is not None and self._state is not RecordingState.HAS_GAP:
                metadata = self._pending_metadata
                self._pending_metadata = None
                await self._process.request(metadata)
                self.note_missing_acl((0, 0))
            # Report recovery only after reconciliation, because reconciliation can fill the disk again.
            if self._process.error is not None and not self._process.is_stalled:
                logger.info("history recording resumed")
                self._process.report_recovery()
            await asyncio.sleep(aligned_delay(FLUSH_INTERVAL_SECONDS))

    async def _reconcile(self) -> None:
        """Send a snapshot of the tree to the history process, which records where the history differs from it.

        The tree may change while the snapshot is being sent. The history process also receives those changes as rows,
        and recognizes them by their zxids.
        """
        self._state = RecordingState.RECONCILING
        self.flush()
        request = Reconcile(self._tree.zxid, self._observed_until_ms)
        self._reconciled_zxid = request.zxid
        await send_snapshot(self._process, self._tree, self._hidden)
        # The snapshot can include a write whose watch event is still queued. Send the row for that event first, so that
        # the history process does not record the write twice.
        await self._mirror.wait_until_applied()
        self.flush()
        if self._state is RecordingState.COMPLETE:  # The stream has reconnected, and replays what was missing.
            return
        response = self._process.send(request)
        self.note_missing_acl((0, 0))
        # Mark the history as complete without waiting for the response. This is safe, because the history process
        # handles requests in order. If the bridge waited and were killed in the meantime, the rows sent during the wait
        # would appear to belong to the next gap.
        if self._state is RecordingState.RECONCILING:  # No new gap has begun in the meantime.
            self._state = RecordingState.COMPLETE
            self._has_dropped_rows = False
        if await response is None:
            raise ProcessExitedError(PROCESS_EXITED_REASON)
        self._values.on_reconciled()
