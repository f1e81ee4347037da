"""Convert snapshots and logged transactions into the rows of the change history.

A *run* is a sequence of transactions without a gap. Each run needs a *baseline*: the state of the tree just before it.
The baseline comes from the oldest snapshot that includes everything before the run.

That snapshot may also include some of the run's own changes, because it was taken later or is fuzzy (written while
transactions continued). The zxids in each znode's Stat show whether a change happened before or during the run. Changes
from before the run are added to the history as *inferred* rows. Later changes are ignored, because the run's own
transactions describe them.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Literal

from msgspec.structs import replace

from zkbridge.datadir.files import counter_of, epoch_of, require_memory
from zkbridge.datadir.log_file import is_successor
from zkbridge.datadir.offline.timeline import Timeline
from zkbridge.features.history.messages import GAP_NUMBER, MIN_RECONCILED_NUMBER, AddCounters, Append, Row, SessionEvent
from zkbridge.features.history.rows import build_transaction_rows, encode_masked_acl_json, is_recordable
from zkbridge.model.placeholders import collapse_steps
from zkbridge.model.text import format_count
from zkbridge.model.transactions import Transaction
from zkbridge.model.znode import TTL_OWNER, Znode, join, name_of, parent_of
from zkbridge.protocol.base import Path
from zkbridge.protocol.editing import AclEntry
from zkbridge.zookeeper.requests import CONFIG_PATH
from zkbridge.zookeeper.transactions import ZnodeTracker

# These limits let the history process store a batch within DuckDB's memory limit.
MAX_BATCH_ROWS = 10_000
MAX_BATCH_BYTES = 4_000_000

_MEMORY_BYTES_PER_WRITE = 1_000  # A generous estimate for one row of the history.

# The starting row number for each kind of inferred row. Rows with the same zxid are sorted by number, so this gives
# them the same order as in `zkbridge.features.history.reconciliation`.
_FIRST_NUMBERS = {
    kind: order * MIN_RECONCILED_NUMBER for order, kind in enumerate(("deleted", "created", "data", "acl"), 1)
}

Batch = Append | AddCounters
SnapshotZnode = tuple[Path, Znode, tuple[AclEntry, ...]]


@dataclass
class _Run:
    """The run that is being converted.

    Attributes:
        follows_gap: Whether transactions are known to be missing before the run. This is also set to True if the
            snapshot turns out to contain changes that the history lacks.
        has_baseline: Whether a snapshot has supplied everything that happened before the run.
        exact_zxid: The zxid from which the history is certain to match the real tree.
        exact_since_ms: The time from which the history matches the real tree, or None if it does not match yet.
        missing_znodes: The path and mzxid of each znode that is in the history but not in the snapshot. These znodes
            are assumed to have been deleted before the run. An entry is removed if the run modifies or deletes that
            znode, which proves that the znode still existed.
        acl_rows: Rows for the ACLs that differ between the history and the snapshot. These ACLs are assumed to have
            changed before the run. A row is removed if a transaction in the run turns out to have made the change.
    """

    first_zxid: int
    first_ms: int
    previous_zxid: int
    previous_ms: int
    follows_gap: bool
    has_baseline: bool = False
    exact_zxid: int = 0
    exact_since_ms: int | None = None
    missing_znodes: dict[Path, int] = field(default_factory=dict)
    acl_rows: dict[Path, Row] = field(default_factory=dict)


class HistoryBuilder:
    """Fill in the timeline, and build the batches of rows that the history process stores.

    Args:
        snapshot_zxids: The zxids in the snapshots' file names, in ascending order.
        read_snapshot: Returns the znodes in the snapshot with the given zxid, or None if the snapshot is damaged.
        on_gap: Called with the zxids before and after each range of missing transactions.
    """

    def __init__(
        self,
        timeline: Timeline,
        snapshot_zxids: Sequence[int],
        read_snapshot: Callable[[int], Iterable[SnapshotZnode] | None],
        on_gap: Callable[[int, int], None],
    ) -> None:
        self.timeline = timeline
        self._snapshot_zxids = snapshot_zxids
        self._read_snapshot = read_snapshot
        self._on_gap = on_gap
        self._run: _Run | None = None
        self._zxid = 0
        self._time_ms = 0
        # The tree as the rows built so far describe it: the mzxid of every existing znode, and every nonzero aversion.
        self._mzxids: dict[Path, int] = {}
        self._aversions: dict[Path, int] = {}
        self._tracker = ZnodeTracker(lambda acl: True)
        self._inferred_count = 0
        self._rows: list[Row] = []
        self._session_events: list[SessionEvent] = []
        self._batch_bytes = 0

    def build(self, transactions: Iterable[Transaction], last_zxid: int, last_ms: int) -> Iterator[Batch]:
        """Yield the whole history.

        Args:
            transactions: The logged transactions in zxid order. None of them is after ``last_zxid``.
            last_zxid: The zxid at which the history ends. If a snapshot is newer than the logs, this is higher than the
                zxid of the last transaction.
        """
        for transaction in transactions:
            zxid = transaction.zxid
            if self._run is None:
                yield from self._start_run(zxid, int(transaction.at), follows_gap=True)
            elif zxid != self._zxid + 1:
                # An epoch can end at any zxid, so zxids alone do not show whether its last transactions are missing.
                # The only possible evidence is a snapshot whose zxid lies between those of the two transactions.
                skipped = [snapshot for snapshot in self._snapshot_zxids if self._zxid < snapshot < zxid]
                follows_gap = not is_successor(self._zxid, zxid) or any(map(counter_of, skipped))
                if follows_gap or skipped:
                    yield from self._start_run(zxid, int(transaction.at), follows_gap=follows_gap)
            self._add_transaction(transaction)
            if self._is_batch_full:
                yield self._take_batch()
        if self._run is None or self._zxid < last_zxid:
            yield from self._start_run(last_zxid + 1, last_ms + 1, follows_gap=bool(counter_of(last_zxid)))
        yield from self._finish_run(is_last=True)
        yield self._take_batch()

    @property
    def _is_batch_full(self) -> bool:
        return len(self._rows) + len(self._session_events) >= MAX_BATCH_ROWS or self._batch_bytes >= MAX_BATCH_BYTES

    def _take_batch(self) -> Append:
        batch = Append(self._rows, 0, session_events=self._session_events)
        self._rows = []
        self._session_events = []
        self._batch_bytes = 0
        return batch

    def _add_row(self, row: Row) -> None:
        if not is_recordable(join(row.parent, row.name)):
            return
        self._rows.append(row)
        self._batch_bytes += len(row.parent) + len(row.name) + len(row.acl) + len(row.data or b"")

    def _add_transaction(self, transaction: Transaction) -> None:
        run = self._run
        assert run is not None
        transaction = self._tracker.process(collapse_steps(transaction))
        require_memory_for_rows(transaction)  # The tracker adds the deletions that a closeSession does not list.
        zxid = transaction.zxid
        at_ms = int(transaction.at)
        for write in transaction.writes:
            path = write.path
            if write.kind == "created":
                self._mzxids[path] = zxid
                continue
            # If the baseline lacks this znode, the snapshot already included this change or a later one. The state of
            # the znode before this change is then unknown.
            if path not in self._mzxids and run.has_baseline:
                run.missing_znodes.pop(path, None)
                run.exact_zxid = max(run.exact_zxid, zxid)
            if write.kind == "deleted":
                self._mzxids.pop(path, None)
                self._aversions.pop(path, None)
            elif write.kind == "data":
                self._mzxids[path] = zxid
            else:
                self._aversions[path] = write.version
                if path in run.acl_rows and write.version <= run.acl_rows[path].version:
                    run.exact_zxid = max(run.exact_zxid, zxid)
                    if write.version == run.acl_rows[path].version:
                        del run.acl_rows[path]
        for row in build_transaction_rows(transaction, "", lambda acl: True, lambda path: ""):
            self._add_row(row)

        timeline = self.timeline
        timeline.add(at_ms, zxid, len(self._mzxids), len(transaction.writes))
        if zxid <= run.exact_zxid:
            run.exact_since_ms = timeline.last_ms if zxid == run.exact_zxid else None
        # The run has passed `exact_zxid`, but no transaction had that zxid. This happens if `exact_zxid` is the start
        # of an epoch.
        elif run.exact_since_ms is None:
            run.exact_since_ms = timeline.last_ms
        if self._zxid and epoch_of(zxid) != epoch_of(self._zxid):
            timeline.mark("leader", f"First logged transaction of epoch {epoch_of(zxid)}")
        if transaction.closes_session or transaction.opened_timeout_ms is not None:
            self._add_session_event(transaction)
        self._zxid = zxid
        self._time_ms = timeline.last_ms

    def _add_session_event(self, transaction: Transaction) -> None:
        self._session_events.append(
            SessionEvent(
                transaction.session,
                transaction.zxid,
                int(transaction.at),
                closed=transaction.closes_session,
                expired=transaction.is_expiry,
                timeout_ms=transaction.opened_timeout_ms or 0,
            )
        )
        if transaction.is_expiry and transaction.writes:
            ephemerals = format_count(len(transaction.writes), "ephemeral znode")
            self.timeline.mark("session", f"A session with {ephemerals} expired")

    def _start_run(self, first_zxid: int, first_ms: int, *, follows_gap: bool) -> Iterator[Batch]:
        yield from self._finish_run(is_last=False)
        run = self._run = _Run(first_zxid, first_ms, self._zxid, self._time_ms, follows_gap)
        for snapshot_zxid, is_complete in self._list_baselines(run):
            if (znodes := self._read_snapshot(snapshot_zxid)) is not None:
                run.has_baseline = is_complete
                run.exact_zxid = snapshot_zxid
                yield from self._add_baseline(run, znodes)
                break
        self.timeline.add(first_ms - 1, first_zxid - 1, len(self._mzxids), 0)
        if run.exact_zxid < first_zxid:
            run.exact_since_ms = self.timeline.last_ms
        if run.follows_gap and run.previous_zxid:
            self.timeline.mark("gap", f"Transactions are missing after zxid {run.previous_zxid:#x}")
        self._time_ms = self.timeline.last_ms

    def _list_baselines(self, run: _Run) -> list[tuple[int, bool]]:
        """Return the snapshots that can serve as the run's baseline, best first.

        Each pair is (zxid of the snapshot, whether it includes everything before the run).
        """
        unused = [zxid for zxid in self._snapshot_zxids if zxid > run.previous_zxid or not run.previous_zxid]
        earlier = [zxid for zxid in reversed(unused) if zxid < run.first_zxid]
        adjacent = [zxid for zxid in earlier[:1] if is_successor(zxid, run.first_zxid)]
        later = [zxid for zxid in unused if zxid >= run.first_zxid]
        return [*((zxid, True) for zxid in adjacent + later), *((zxid, False) for zxid in earlier[len(adjacent) :])]

    def _add_baseline(self, run: _Run, znodes: Iterable[SnapshotZnode]) -> Iterator[Batch]:
        """Compare a snapshot with the history, and add rows for the changes before the run that the history lacks."""
        previous_mzxids = run.missing_znodes = self._mzxids
        self._mzxids = {}
        self._tracker = ZnodeTracker(lambda acl: True)
        counters: dict[Path, tuple[int, int, int, int]] = {}
        for path, znode, acl in znodes:
            run.exact_zxid = max(run.exact_zxid, znode.mzxid, znode.pzxid)
            if znode.czxid >= run.first_zxid:
                continue
            previous_mzxid = previous_mzxids.pop(path, -1)
            self._mzxids[path] = znode.mzxid if znode.mzxid < run.first_zxid else max(previous_mzxid, znode.czxid)
            if znode.kind == "ephemeral":
                self._tracker.add_ephemeral(path, znode.owner)
            if self._mzxids[path] > previous_mzxid:
                self._infer_writes(run, path, znode, acl, previous_mzxid)
            # Ignore ACL version -1, which servers assign to /zookeeper/config at startup.
            if znode.aversion not in (-1, self._aversions.get(path, 0)):
                self._aversions[path] = znode.aversion
                row = self._build_undated_row(run, "acl", path)
                run.acl_rows[path] = replace(
                    row, version=znode.aversion, acl=encode_masked_acl_json(acl), readable=True
                )
            if znode.cversion:
                counters[path] = (znode.czxid, znode.cversion, 0, znode.pzxid)
            if self._is_batch_full:
                yield self._take_batch()
            if len(counters) == MAX_BATCH_ROWS:
                yield AddCounters(run.first_ms - 1, counters)
                counters = {}
        if counters:
            yield AddCounters(run.first_ms - 1, counters)

    def _infer_writes(
        self, run: _Run, path: Path, znode: Znode, acl: tuple[AclEntry, ...], previous_mzxid: int
    ) -> None:
        """Add inferred rows for a znode: its creation if it is new, and its last write if that was before the run."""
        # An inferred change proves that transactions are missing. /zookeeper/config is an exception, because servers
        # rewrite it at startup without a transaction.
        run.follows_gap |= path != CONFIG_PATH
        parent = parent_of(path)
        name = name_of(path)
        data = None if znode.is_null else znode.data
        is_new = znode.czxid > previous_mzxid
        is_unchanged = znode.mzxid == znode.czxid
        if is_new:
            if previous_mzxid >= 0:
                self._add_row(
                    replace(self._build_undated_row(run, "deleted", path), zxid=znode.czxid - 1, time_ms=znode.ctime)
                )
                self._aversions.pop(path, None)
            kind = znode.kind
            creation = Row(
                znode.czxid,
                self._next_number("created"),
                znode.ctime,
                "created",
                parent,
                name,
                version=znode.version if is_unchanged else 0,
                session=znode.session,
                readable=True,
                data=data if is_unchanged else None,
                missing="" if is_unchanged else "overwritten",
                acl="" if znode.aversion > 0 else encode_masked_acl_json(acl),
                znode_kind=kind,
                ttl_ms=znode.owner & ~TTL_OWNER if kind == "ttl" else 0,
            )
            self._add_row(creation)
        if not is_unchanged and znode.mzxid < run.first_zxid:
            number = self._next_number("data")
            writes = max(znode.version, 1) if is_new else 1
            self._add_row(
                Row(
                    zxid=znode.mzxid,
                    number=number,
                    time_ms=znode.mtime,
                    kind="data",
                    parent=parent,
                    name=name,
                    version=znode.version,
                    writes=writes,
                    data=data,
                )
            )

    def _build_undated_row(self, run: _Run, kind: Literal["deleted", "acl"], path: Path) -> Row:
        """Build the row for a deletion or an ACL change. A snapshot does not record when these happened."""
        return Row(
            run.first_zxid - 1,
            self._next_number(kind),
            run.first_ms - 1,
            kind,
            parent_of(path),
            name_of(path),
            is_exact=False,
            since_ms=run.previous_ms,
        )

    def _next_number(self, kind: str) -> int:
        self._inferred_count += 1
        return _FIRST_NUMBERS[kind] + self._inferred_count

    def _finish_run(self, *, is_last: bool) -> Iterator[Batch]:
        run = self._run
        if run is None:
            return
        if run.exact_since_ms is None and is_last:  # The snapshot is newer than the end of the logs.
            run.exact_since_ms = self._time_ms
        if run.exact_since_ms is None:
            # The logs end before the snapshot, so the deletions and ACL changes may have happened after this run. Leave
            # them for the next run to find.
            self._mzxids = run.missing_znodes | self._mzxids
            for path in run.acl_rows:
                self._aversions.pop(path, None)
        else:
            run.follows_gap |= bool(run.missing_znodes or run.acl_rows)
            deletions = (self._build_undated_row(run, "deleted", path) for path in run.missing_znodes)
            for row in chain(deletions, run.acl_rows.values()):
                self._add_row(row)
                if self._is_batch_full:
                    yield self._take_batch()

        exact_ranges = self.timeline.exact_ranges
        if run.follows_gap and run.previous_zxid:
            self._on_gap(run.previous_zxid, run.first_zxid)
            end_ms = run.exact_since_ms or self._time_ms
            self._add_row(Row(run.previous_zxid, GAP_NUMBER, end_ms, "gap", since_ms=run.previous_ms))
        if run.exact_since_ms is None:
            return
        if not exact_ranges:
            self._add_row(Row(max(run.exact_zxid, run.first_zxid - 1), GAP_NUMBER, run.exact_since_ms, "gap"))
        if exact_ranges and not run.follows_gap and exact_ranges[-1][1] == run.previous_ms:
            exact_ranges[-1] = (exact_ranges[-1][0], self._time_ms)
        else:
            exact_ranges.append((run.exact_since_ms, self._time_ms))


def require_memory_for_rows(transaction: Transaction) -> None:
    """Raise `MemoryError` if there is no room for the rows of a transaction that exceeds a batch."""
    if len(transaction.writes) > MAX_BATCH_ROWS:
        require_memory(len(transaction.writes) * _MEMORY_BYTES_PER_WRITE)
