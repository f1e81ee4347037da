"""Backfill znode values that are missing from the history, before they are overwritten in ZooKeeper.

Some history rows are built from the mirror. These are the rows for the initial tree and for changes found after a
reconnect or a restart. To save memory, the mirror keeps only the beginning of each value. Such rows are therefore
stored with their values marked 'pending', and this module fetches the complete values in batches. After a restart, the
backfill resumes with the rows that are still pending. A current value also becomes pending if Zooscope gains access to
it, or if the file of large values was lost.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

import msgspec

from zkbridge.features.history.messages import Row
from zkbridge.mirror.tree import Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.znode import Znode, join, name_of, parent_of

# The values that one reconciliation adds may use at most this fraction of the disk budget. The first reconciliation
# records the baseline, which is the whole tree as it was when the history began.
BASELINE_RATIO = 0.25


class ValueSource(Protocol):
    """A source of untruncated znode values. `zkbridge.mirror.mirror.Mirror` implements this protocol."""

    def get_complete(self, path: str) -> Znode | None: ...

    async def fetch_complete(self, paths: Sequence[str]) -> Mapping[str, Znode | None]: ...


def with_value(row: Row, znode: Znode | None, hidden: PathFilter) -> Row:
    """Return a copy of the row with its value filled in, or with the reason why the value is missing.

    Args:
        row: A 'created' or 'data' row.
        znode: The state of the row's znode at or after the row's zxid, or None if the znode no longer exists.
        hidden: Determines which paths are redacted.
    """
    replace = msgspec.structs.replace
    if hidden.redacts(join(row.parent, row.name)):
        return replace(row, missing="was-redacted")
    if znode is not None and znode.is_unreadable:
        return replace(row, missing="was-unreadable")
    if znode is None or not _has_value_of(znode, row):
        return replace(row, missing="overwritten")
    if len(znode.data) < znode.data_length:
        return replace(row, missing="pending", size=znode.data_length)
    return replace(row, data=None if znode.is_null else znode.data, missing="", size=znode.data_length)


def _has_value_of(znode: Znode, row: Row) -> bool:
    """Return whether the znode has been neither written nor re-created since the row. Both would raise its mzxid."""
    # If the exact zxid of a change is unknown, its row stores an upper bound.
    return znode.mzxid == row.zxid if row.is_exact else znode.mzxid <= row.zxid


class RevealedValues:
    """Find the current values that the history lacks because Zooscope could not read them at the time."""

    def __init__(self, tree: Tree, hidden: PathFilter, history_bytes: float) -> None:
        self._tree = tree
        self._hidden = hidden
        self._budget_bytes = self._remaining_bytes = history_bytes * BASELINE_RATIO

    def reset_budget(self) -> None:
        self._remaining_bytes = self._budget_bytes

    def find(self, last_writes: Sequence[Row], was_missed: Callable[[int], bool]) -> tuple[list[Row], list[Row]]:
        """Return the rows to update, and unnumbered rows for the later changes that an ACL concealed.

        Args:
            was_missed: Returns whether a write with this zxid would be in ``last_writes``, had it been observed.
        """
        updated: list[Row] = []
        added: list[Row] = []
        pairs = [(row, self._tree.get(join(row.parent, row.name))) for row in last_writes]
        readable = [(row, znode) for row, znode in pairs if znode is not None and not znode.is_unreadable]
        for row, znode in sorted(readable, key=lambda pair: pair[1].data_length):
            # Since ZooKeeper 3.8.4, an ACL withholds the Stat too, which leaves the row with the zxid 0.
            is_same_znode = znode.czxid <= row.zxid or not row.zxid
            # A last write counts as overwritten if a concealed one precedes its estimate.
            if row.missing in ("was-unreadable", "overwritten") and _has_value_of(znode, row):
                updated.append(self._charge(row, znode))
            elif znode.mzxid > row.zxid and was_missed(znode.mzxid):
                # Its children have been recorded by now, and a later deletion of their parent would disown them.
                if not is_same_znode and not self._tree.count_children(join(row.parent, row.name)):
                    added += _build_replacement(row, znode)
                time_ms = max(row.time_ms, znode.mtime)
                write = Row(znode.mzxid, 0, time_ms, "data", row.parent, row.name, version=znode.version)
                added.append(self._charge(write, znode))
        return updated, added

    def build_creation(self, path: str, znode: Znode) -> Row:
        """Return an unnumbered row that adds a readable znode with its current value at the end of the history."""
        row = Row(self._tree.zxid, 0, 0, "created", parent_of(path), name_of(path), version=znode.version)
        # The stream can have recorded a restriction that the tree lacks, and this row must not end it.
        row = msgspec.structs.replace(_describe(row, znode), is_exact=False, leader_time_ms=znode.ctime, readable=None)
        return self._charge(row, znode)

    def _charge(self, row: Row, znode: Znode) -> Row:
        if self._hidden.redacts(join(row.parent, row.name)):
            return msgspec.structs.replace(row, missing="was-redacted")
        if znode.data_length > self._remaining_bytes:
            return msgspec.structs.replace(row, missing="was-unreadable")  # The next reconciliation retries it.
        self._remaining_bytes -= znode.data_length
        return msgspec.structs.replace(row, missing="pending", size=znode.data_length)


def _build_replacement(last_write: Row, znode: Znode) -> list[Row]:
    """Return the deletion of the znode that had ``last_write``, and the creation of its successor without a value."""
    row = Row(znode.czxid, 0, max(last_write.time_ms, znode.ctime), "created", last_write.parent, last_write.name)
    return [
        msgspec.structs.replace(row, kind="deleted", is_exact=False),
        msgspec.structs.replace(_describe(row, znode), version=0, missing="overwritten"),
    ]


def _describe(creation: Row, znode: Znode) -> Row:
    kind = "ephemeral" if znode.session else ""
    return msgspec.structs.replace(
        creation, session=znode.session, znode_kind=kind, readable=True, aversion=znode.aversion
    )


async def fetch_values(rows: Sequence[Row], tree: Tree, source: ValueSource, hidden: PathFilter) -> list[Row]:
    """Return the rows with their values filled in. If a value cannot be recovered, its row records the reason.

    Raises:
        ZooKeeperError: The connection was lost. If some values had arrived by then, their rows are returned instead.
    """
    finished: list[Row] = []
    remaining: list[tuple[str, Row]] = []
    for row in rows:
        path = join(row.parent, row.name)
        znode = tree.get(path)
        # If the mirrored znode is at least as recent as the row, a fetch is often unnecessary. The mirror may hold the
        # complete value, or show that the value was overwritten.
        if znode is not None and znode.mzxid >= row.zxid:
            result = with_value(row, znode, hidden)
            if result.missing != "pending":
                finished.append(result)
                continue
        remaining.append((path, row))
    if remaining:
        znodes = await source.fetch_complete(list(dict.fromkeys(path for path, _ in remaining)))
        finished += [with_value(row, znodes[path], hidden) for path, row in remaining if path in znodes]
    return finished
