"""The bridge's side of the change history: turn changes into rows, and keep the history complete.

In this module, a *snapshot* is a copy of the mirrored tree, which reconciliation compares with the history.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable, Coroutine, Iterable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

import msgspec

from zkbridge.features.history import messages
from zkbridge.features.history.authors import Authors
from zkbridge.features.history.change_queries import ChangeQueries
from zkbridge.features.history.messages import (
    GAP_NUMBER,
    MIN_LATE_NUMBER,
    Append,
    FillMetadata,
    ReadChanges,
    Reconcile,
    ResumeInfo,
    Row,
    SetAside,
    Setup,
)
from zkbridge.features.history.process_client import (
    NOT_RECORDED_CODE,
    PROCESS_EXITED_REASON,
    ProcessClient,
    ProcessExitedError,
)
from zkbridge.features.history.row_buffer import RowBuffer
from zkbridge.features.history.rows import (
    build_change_row,
    build_metadata,
    build_transaction_rows,
    is_recordable,
    lacks_acl,
    postpone,
)
from zkbridge.features.history.snapshot import send_snapshot
from zkbridge.features.history.value_recorder import RecordedMirror, ValueRecorder
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.observations import parse_hex
from zkbridge.model.transactions import AclState, Transaction, TransactionGap, TransactionStream
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.base import CommandError, ErrorInfo, Ms, Path
from zkbridge.protocol.editing import AclEntry
from zkbridge.protocol.znodes import Change, MissingValue
from zkbridge.storage.config import CHANGES_BUDGET_RATIO, HistoryConfig
from zkbridge.storage.directory import ALMOST_FULL_REASON, StorageError, is_almost_full
from zkbridge.storage.processor import lacks_avx2
from zkbridge.zookeeper.timers import aligned_delay

FLUSH_INTERVAL_SECONDS = 0.5

# An idle recorder still flushes this often, to record that nothing changed.
HEARTBEAT_INTERVAL_SECONDS = 30.0

RETRY_DELAY_SECONDS = 10.0
STREAM_POLL_SECONDS = 0.02

# How long a query waits for the latest rows to settle. That takes one batch, unless there is a backlog.
SETTLE_TIMEOUT_SECONDS = 0.5

# The timeout for each of two waits at startup: first for the history to open, and then for the learner to replay missed
# transactions.
RESUME_TIMEOUT_SECONDS = 20.0

MAX_PENDING_SESSION_EVENTS = 20_000

HISTORY_LOADING_CODE = "history-loading"
ENSEMBLE_BEHIND_REASON = "the ensemble is older than the history"

# Recording resumes only with this multiple of the reserved disk space, so that it does not stop again at once.
RESUME_DISK_MARGIN = 1.5

logger = logging.getLogger(__name__)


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
        lost_zxid: The last transaction whose rows may have been dropped, or 0.
        awaited_zxid: The last change from watches that was ignored because the stream is about to deliver it, or 0.
        handover_zxid: The watches must report the changes up to this zxid, because the stream starts after them.
    """

    after_zxid: int = 0
    last_zxid: int = 0
    since_ms: int = 0
    last_ms: int = 0
    lost_zxid: int = 0
    awaited_zxid: int = 0
    handover_zxid: int = 0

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
        # The ACLs in the leader's last snapshot, by absolute path, until the gap before it is reconciled.
        self._gap_acls: dict[Path, AclState] = {}
        # The highest zxids of the recorded watch events: the exact ones, and the estimates or postponed rows.
        self._exact_zxid = 0
        self._estimated_zxid = 0
        # The zxid of the tree after the last changes. Later events have higher zxids, or belong to a gap.
        self._applied_zxid = 0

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
    def _is_complete(self) -> bool:
        """Whether no change before the last row is missing. A new stream can start ahead of the watches."""
        return self._state is RecordingState.COMPLETE and self._tree.zxid >= self._coverage.handover_zxid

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
                self._on_stream_gap(transaction, chroot, can_read)
                continue
            self._switch_to_stream()
            self._coverage.last_zxid = transaction.zxid
            self._coverage.last_ms = int(transaction.at)
            if transaction.closes_session or transaction.opened_timeout_ms is not None:
                self._record_session_event(transaction)
            if self._gap_acls:
                self._record_gap_restrictions(transaction, chroot, can_read)
            for row in build_transaction_rows(transaction, chroot, can_read, self._explain_withheld):
                self._buffer_row(row)
        self._switch_to_stream()  # The stream may have reconnected without anything to replay.

    def _on_stream_gap(
        self, gap: TransactionGap, chroot: Path, can_read: Callable[[tuple[AclEntry, ...]], bool]
    ) -> None:
        self._resume_deadline = 0.0
        since_ms = int(self._clock())
        # No transaction has the first zxid of an epoch, and the election has disconnected the watches anyway.
        handover_zxid = gap.until_zxid if gap.until_zxid & 0xFFFFFFFF else 0
        if gap.is_restore:
            self._on_restore(self._coverage.last_zxid)
        elif gap.after_zxid == gap.until_zxid != 0:  # The stream resumes where an earlier run stopped.
            self._state = RecordingState.COMPLETE
            since_ms, handover_zxid = self._resume_info.since_ms, 0
            if self._stored_end_zxid is not None:
                self._stored_end_zxid = 0
        elif (
            not self._mirror.is_live
            or (self._mirror.uses_stream and self._coverage.last_zxid < gap.until_zxid)
            or self._coverage.is_behind
            or max(self._reconciled_zxid, self._estimated_zxid) > gap.until_zxid
        ):
            # Watches do not cover the gap, or the stream is about to replace rows that may belong to it.
            self._begin_gap()
        self._coverage = _StreamCoverage(gap.until_zxid, gap.until_zxid, since_ms, handover_zxid=handover_zxid)
        self._gap_acls = {} if self._state is RecordingState.COMPLETE else dict(gap.custom_acls or {})
        if gap.custom_acls is not None:
            metadata = build_metadata(gap, chroot)
            self._pending_metadata = fill = FillMetadata(gap.until_zxid, int(self._clock()), metadata)
            for path, state in gap.custom_acls.items():
                if not can_read(state.acl):
                    fill.private.append(path[len(chroot) :] or "/")
                elif state.aversion:
                    fill.public.append(path[len(chroot) :] or "/")

    def _record_gap_restrictions(
        self, transaction: Transaction, chroot: Path, can_read: Callable[[tuple[AclEntry, ...]], bool]
    ) -> None:
        """Record that a znode was unreadable after the gap, if this transaction hides that from the reconciliation."""
        if self._state is RecordingState.COMPLETE:
            self._gap_acls = {}
        for write in transaction.writes:
            state = self._gap_acls.pop(write.path, None) if write.kind != "data" else None
            # The leader's snapshot is fuzzy, so it can include a znode that was created after the gap.
            if state is not None and write.kind != "created" and not can_read(state.acl):
                path = write.path[len(chroot) :] or "/"
                position = self._coverage.after_zxid, self._take_late_number()
                row = Row(*position, int(transaction.at), "acl", parent_of(path), name_of(path))
                self._buffer_row(msgspec.structs.replace(row, is_exact=False, readable=False))

    def _take_late_number(self) -> int:
        return MIN_LATE_NUMBER + self._buffer.take_number() % (GAP_NUMBER - 1 - MIN_LATE_NUMBER)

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
            self._begin_gap()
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
                self._begin_gap_without_replay()
            elif not is_streaming:
                # Reconcile with the tree, because the mirror's change log may be too small to hold every missed change.
                self._begin_gap()
        if self._straddles_stream(changes):
            self._begin_gap()
        if self._state is not RecordingState.HAS_GAP:  # Otherwise, reconciliation will find these changes.
            self._record_watched(changes)
        self._applied_zxid = self._tree.zxid

    def _straddles_stream(self, changes: Sequence[Change]) -> bool:
        """Return whether an estimate leaves it open whether the stream has a change or not."""
        coverage = self._coverage
        boundary = coverage.after_zxid if self._is_streaming else coverage.last_zxid
        return self._applied_zxid < boundary and any(
            not change.is_zxid_exact and not _is_finding(change) and parse_hex(change.zxid) > boundary
            for change in changes
        )

    def _record_watched(self, changes: Sequence[Change]) -> None:
        is_streaming = self._is_streaming
        last_deletions = {change.path: index for index, change in enumerate(changes) if change.kind == "deleted"}
        for index, change in enumerate(changes):
            zxid = parse_hex(change.zxid)
            is_found_creation = change.kind == "created" and _is_finding(change)
            # The mirror drops the late events of a descendant once a read has shown that its ancestor is gone.
            if is_found_creation or (change.kind == "deleted" and _is_finding(change)):
                self._values.note_revealed(change.path)
            if change.kind in ("children", "gap") or self._coverage.includes(zxid, is_streaming):
                continue
            # A later znode at the same path says nothing about this one, except for an ACL inferred from it.
            is_described = change.kind == "acl" or index > last_deletions.get(change.path, -1)
            znode = self._mirror.get_complete(change.path) if is_described else None
            if _is_finding(change):
                row = build_change_row(change, 0, znode, self._hidden)
                # With the stream, a second creation of an unreadable znode would keep its place, and restrict the past.
                may_be_known = row.readable or (row.readable is False and row.is_exact and self._coverage.last_zxid)
                self._add_finding(row, zxid if is_found_creation and may_be_known else 0)
                continue
            if change.is_zxid_exact:
                self._exact_zxid = max(self._exact_zxid, zxid)
            else:
                self._estimated_zxid = max(self._estimated_zxid, zxid)
            self._buffer_row(build_change_row(change, self._buffer.take_number(), znode, self._hidden))

    def add_findings(self, rows: Iterable[Row]) -> None:
        """Record what a comparison of the history with the current tree has found."""
        self._applied_zxid = self._tree.zxid
        for row in rows:
            self._add_finding(row)

    def _add_finding(self, row: Row, czxid: int = 0) -> None:
        """Number and record a change that no event reported. A row without a time gets the current one.

        An earlier change is placed at the end of the history, with an estimated zxid, because clients that follow the
        history would skip it. It keeps its place if the stream can have recorded later changes of the znode.

        Args:
            czxid: For a creation, the czxid of a znode that the history may have already.
        """
        now_ms = int(self._clock())
        row = msgspec.structs.replace(row, time_ms=row.time_ms or now_ms)
        end_zxid = max(self._applied_zxid, self._exact_zxid)
        if self._coverage.last_zxid < row.zxid < end_zxid and not self._is_streaming:
            row = postpone(row, end_zxid, now_ms)
            self._estimated_zxid = max(self._estimated_zxid, end_zxid)
        self._buffer.take_number()  # For the deletion of a predecessor. See `ChangeWriter.omit_known_creations`.
        number = self._take_late_number() if row.zxid == self._reconciled_zxid else self._buffer.take_number()
        row = msgspec.structs.replace(row, number=number)
        if self._buffer_row(row):
            self._buffer.mark_finding(row.number, czxid)

    async def wait_until_settled(self) -> None:
        """Wait until the next `flush` has every change that the mirror has received. There is no deadline."""
        await self._mirror.wait_until_applied()
        await self._mirror.wait_until_applied()  # For the events up to the estimates.

    async def wait_for_findings(self) -> None:
        """Like `wait_until_settled`, but only for what a check of the tree has just found."""
        if self._buffer.has_findings:
            await self._mirror.wait_until_applied()

    async def wait_for_stream(self) -> bool:
        """Wait until a connected stream has caught up with the tree. Return False if it is interrupted first."""
        return not self._is_streaming or await self._wait_for_stream(self._coverage)

    def is_from_stream(self, zxid: int) -> bool:
        return self._coverage.includes(zxid, self._is_streaming)

    @property
    def _is_streaming(self) -> bool:
        return self._stream is not None and self._stream.is_streaming

    @property
    def _observed_until_ms(self) -> int:
        """The time up to which all changes have been observed."""
        return int(self._clock() if self._is_streaming else self._mirror.current_as_of)

    def _begin_gap(self) -> None:
        """Stop recording watch events until a reconciliation, which also finds what the unsettled rows describe."""
        if self._state is RecordingState.HAS_GAP:
            return
        self._applied_zxid = max(self._applied_zxid, self._exact_zxid)
        self._buffer.drop_unsettled(self._applied_zxid)
        # The tree can already be past the gap.
        was_complete = self._state is RecordingState.COMPLETE and self._applied_zxid >= self._coverage.handover_zxid
        if was_complete and self._buffer.rows:  # They must not count as later than the gap.
            self._send(max(self._complete_until_ms, self._buffer.rows[-1].time_ms), resume_state=None)
        self._state = RecordingState.HAS_GAP

    def _begin_gap_without_replay(self) -> None:
        """Begin a gap that only a reconciliation can end, because the stream will not deliver its changes."""
        self._begin_gap()
        self._coverage.since_ms = int(self._clock())

    def _mark_rows_lost(self) -> None:
        """Extend the gap to the stream's last transaction."""
        self._begin_gap_without_replay()
        self._coverage.lost_zxid = self._coverage.last_zxid

    def _discard_rows(self) -> None:
        self._buffer.discard()
        self._mark_rows_lost()

    def _record_session_event(self, transaction: Transaction) -> None:
        if not self._config or len(self._buffer.session_events) == MAX_PENDING_SESSION_EVENTS:
            return
        self._buffer.session_events.append(self._authors.build_session_event(transaction))

    def _on_restore(self, lost_zxid: int) -> None:
        """Protect the rows up to ``lost_zxid`` from an ensemble that may no longer have those transactions."""
        self._begin_gap()
        self.flush()
        self._buffer.discard()
        self._authors.forget_user_changes()
        if self._stored_end_zxid is not None:
            self._stored_end_zxid = max(self._stored_end_zxid, lost_zxid)
        self._exact_zxid = self._estimated_zxid = self._applied_zxid = 0
        self._mark_rows_lost()

    def _buffer_row(self, row: Row) -> bool:
        if not self._config or self._config.is_set_aside or not is_recordable(join(row.parent, row.name)):
            return False
        row = self._buffer.fit_value(row, self._process.in_flight_bytes)
        if row.missing in ("pending", "dropped"):
            self._values.wake()
        if lacks_acl(row):
            self.note_missing_acl((row.zxid, row.number) if row.is_exact else (min(row.zxid, self._applied_zxid), 0))
        if self._buffer.add(row, self._process.in_flight_bytes):
            return True
        self._mark_rows_lost()
        self._has_dropped_rows = True
        return False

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

    async def _limit_to_settled(self, request: ReadChanges) -> ReadChanges:
        """Exclude the rows whose position is not final.

        A row is withheld while others can still be inserted before it, because a client that continued from its ID
        would skip them. Reconciliation inserts such rows, and so do queued watch events and the leader's snapshot.
        """
        if request.after is None and self._has_unsettled_rows:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(SETTLE_TIMEOUT_SECONDS):
                    await self._mirror.wait_until_applied()
        ends = [request.before] if request.before else []
        # A slow query can also see the rows that are stored while it waits.
        is_following_watches = request.after and self._applied_zxid and self.is_current and not self._is_streaming
        if self._has_unsettled_rows or is_following_watches:
            ends.append((self._tree.zxid + 1, 0))
        # After a data loss, the leader's snapshot is older than the stored rows, which must stay readable.
        if self._pending_metadata is not None and self._stored_end_zxid == 0:
            ends.append((self._pending_metadata.zxid + 1, 0))
        return msgspec.structs.replace(request, before=min(ends, default=None), complete_only=True)

    @property
    def _settled_zxid(self) -> int:
        """The zxid up to which no more watch events will be handled."""
        return max(self._tree.zxid, self._applied_zxid if self._mirror.is_live else self._exact_zxid)

    @property
    def _has_unsettled_rows(self) -> bool:
        watched_zxid = self._coverage.after_zxid if self._is_streaming else 0
        return self._mirror.is_live and max(self._exact_zxid, watched_zxid) > self._tree.zxid

    # The history process

    async def run(self) -> None:
        """Record changes until canceled. After a failure, report it and restart the history process."""
        while self._config:
            try:
                await self._record()
            except (ProcessExitedError, StorageError, OSError) as error:
                may_be_unsupported = str(error) == PROCESS_EXITED_REASON and not self._opened.is_set()
                if may_be_unsupported and await asyncio.to_thread(lacks_avx2):
                    await self._give_up()
                self._process.report_failure(str(error))
            except Exception:
                logger.exception("history recording failed")
                self._process.report_failure(PROCESS_EXITED_REASON)
            await asyncio.sleep(RETRY_DELAY_SECONDS)

    async def _give_up(self) -> None:
        """Record nothing until canceled, because a retry cannot succeed on this processor."""
        self._process.report_unsupported_processor()
        self._opened.set()  # The learner would otherwise wait for the history.
        while True:
            await asyncio.sleep(RETRY_DELAY_SECONDS)
            self._discard_rows()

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
                has_unsent_data = self._buffer.has_unsent_data(self._settled_zxid)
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
        """Send the settled rows without waiting for the response."""
        if self._stored_end_zxid is None:
            return
        complete_until_ms = self._observed_until_ms if self._is_complete else 0
        if self._coverage.is_behind or (self._is_streaming and not self._mirror.is_live):
            # The stream may never deliver the rest. The gap then starts at its last transaction.
            complete_until_ms = min(complete_until_ms, max(self._complete_until_ms, self._coverage.last_ms))
        resume_state = self._resume_state() if self._is_complete else None
        # Dropped rows and unsent metadata would be lost if the next run resumed from this position. Store an empty
        # position instead, which makes the leader send a full ZooKeeper snapshot to the next run.
        if self._has_dropped_rows or self._pending_metadata is not None:
            resume_state = b""
        self._send(complete_until_ms, resume_state)

    def _send(self, complete_until_ms: int, resume_state: bytes | None) -> None:
        if (end_zxid := self._stored_end_zxid) is None:
            return
        buffer = self._buffer
        if end_zxid:
            buffer.protect_until(end_zxid)
        rows, czxids, size_bytes = buffer.take_settled(self._settled_zxid)
        if buffer.rows:
            complete_until_ms = min(complete_until_ms, buffer.rows[0].time_ms)
        self._complete_until_ms = complete_until_ms or self._complete_until_ms
        request = Append(
            [self._authors.with_author(row) for row in rows],
            complete_until_ms,
            buffer.overwrite_from_zxid,
            buffer.session_events,
            resume_state,
            self._coverage.since_ms,
            czxids,
        )
        buffer.mark_sent()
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
        return max(self._tree.zxid, self._estimated_zxid, self._coverage.last_zxid if self._is_streaming else 0)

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
                    if not self.has_gap:
                        self.reconciled.set()
            elif has_tree and self._coverage.last_zxid >= self._tree.zxid:
                self.reconciled.set()  # The stream has replayed everything since the previous run.
            if self._mirror.is_live and self._state is RecordingState.COMPLETE:
                self._is_data_loss_accepted = False
            # Metadata can be filled in only after reconciliation has recorded the znodes that the metadata describes.
            if self._pending_metadata is not None and self._is_complete:
                await self._fill_metadata(self._pending_metadata)
            # Report recovery only after reconciliation, because reconciliation can fill the disk again.
            if self._process.error is not None and not self._process.is_stalled:
                logger.info("history recording resumed")
                self._process.report_recovery()
            await asyncio.sleep(aligned_delay(FLUSH_INTERVAL_SECONDS))

    async def _fill_metadata(self, fill: FillMetadata) -> None:
        """Record the ACLs from the leader's snapshot. The server has the last word on which of them allow a read."""
        # No watch reports an ACL change, so the tree can still have an earlier ACL.
        outdated = [path for path in fill.public if path in self._tree]
        outdated += [path for path in fill.private if path in self._tree and path not in self._tree.unreadable]
        await self._mirror.recheck([path for path in outdated if not self._was_read_with(path, fill)])
        if self._pending_metadata is not fill or not self._is_complete:
            return
        self.flush()  # The later changes show which parts of the metadata cannot be trusted.
        self._pending_metadata = None
        private = [path for path in fill.private if not self._was_read_with(path, fill)]
        public = [path for path in fill.public if self._was_read_with(path, fill)]
        await self._process.request(msgspec.structs.replace(fill, private=private, public=public))
        self.note_missing_acl((0, 0))

    def _was_read_with(self, path: Path, fill: FillMetadata) -> bool:
        """Return whether the server has allowed a read with the ACL in ``fill``."""
        znode, metadata = self._tree.get(path), fill.metadata.get(path)
        return bool(znode and metadata and not znode.is_unreadable and znode.aversion == metadata.aversion)

    async def _reconcile(self) -> None:
        """Send a snapshot of the tree to the history process, which records where the history differs from it.

        The tree may change while the snapshot is being sent. The history process also receives those changes as rows,
        and recognizes them by their zxids.
        """
        self._state = RecordingState.RECONCILING
        self.flush()
        zxid, coverage, was_streaming = self._tree.zxid, self._coverage, self._is_streaming
        gap_end_zxid = min(zxid, max(coverage.after_zxid, coverage.lost_zxid)) if was_streaming else zxid
        request = Reconcile(zxid, self._observed_until_ms, gap_end_zxid)
        self._reconciled_zxid = self._applied_zxid = request.zxid
        unlisted = await send_snapshot(self._process, self._tree, self._hidden)
        # The snapshot can include a write whose watch event is still queued. Send the row for that event first, so that
        # the history process does not record the write twice.
        await self.wait_until_settled()
        has_every_row = not was_streaming or await self._wait_for_stream(coverage)
        self.flush()
        if self._state is RecordingState.COMPLETE:  # The stream has reconnected, and replays what was missing.
            return
        # The stream's rows from after a new gap would be mistaken for the next changes of the snapshot's znodes.
        if not has_every_row or (self.has_gap and self._coverage.after_zxid > zxid):
            self._begin_gap()
            return
        response = self._process.send(msgspec.structs.replace(request, unlisted=unlisted))
        self.note_missing_acl((0, 0))
        # Mark the history as complete without waiting for the response. This is safe, because the history process
        # handles requests in order. If the bridge waited and were killed in the meantime, the rows sent during the wait
        # would appear to belong to the next gap.
        if self._state is RecordingState.RECONCILING:  # No new gap has begun in the meantime.
            self._state = RecordingState.COMPLETE
            self._has_dropped_rows = False
            self.flush()
        if await response is None:
            raise ProcessExitedError(PROCESS_EXITED_REASON)
        self._values.on_reconciled()

    async def _wait_for_stream(self, coverage: _StreamCoverage) -> bool:
        """Wait until the stream has caught up with the tree. Return False if it is interrupted first.

        The tree may show an ACL that was relaxed after the gap. Without its row, it would count from the gap's end.
        """
        zxid = self._tree.zxid
        while coverage.last_zxid < zxid and zxid & 0xFFFFFFFF:  # No transaction has the first zxid of an epoch.
            if not self._is_streaming or self._coverage is not coverage:
                return False
            await asyncio.sleep(STREAM_POLL_SECONDS)
        return True


def _is_finding(change: Change) -> bool:
    """See `zkbridge.features.history.row_order`."""
    return change.inferred or not change.has_event
