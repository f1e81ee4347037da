"""The history, limited to what Zooscope was allowed to read at the time.

The learner records changes regardless of ACLs, so commands read through `VisibleHistory`. The values that it returns
must still pass `zkbridge.features.history.queries.ValueAccess`, which withholds those of znodes that have become
unreadable.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Iterable, Sequence

from msgspec.structs import replace

from zkbridge.features.history import messages
from zkbridge.features.history.change_queries import ChangeQueries
from zkbridge.features.history.messages import (
    GAP_NUMBER,
    LAST_POSITION,
    PAGE_DATA_BYTES,
    Location,
    LogEntry,
    PastAccess,
    PastZnode,
    Position,
    Row,
)
from zkbridge.mirror.tree import Tree
from zkbridge.model.visibility import with_ancestors
from zkbridge.model.znode import join, pack, unpack
from zkbridge.protocol.base import Path

MAX_EXCLUDED_RANGES = 8

ACCESS_BATCH_ROWS = 5_000


class VisibleHistory:
    """Wrap the read methods of `ChangeQueries`, and remove the names, values and ACLs that were never readable."""

    def __init__(self, queries: ChangeQueries, tree: Tree) -> None:
        self._queries = queries
        self._tree = tree

    async def read(self, query: messages.ReadChanges) -> messages.ChangePage:
        """Read a page of changes. Clients take a short page for the last one, so omitted rows are replaced."""
        page = messages.ChangePage([])
        while True:
            result = await self._queries.read(query)
            access = await self._read_access(map(locate_row, result.rows))
            rows = list(filter(None, map(_filter_row, result.rows, access)))
            page = messages.ChangePage(
                rows + page.rows if query.latest else page.rows + rows,
                page.clients | result.clients,
                result.horizon_zxid,
                result.until_ms,
            )
            if len(rows) == len(result.rows) or sum(len(row.data or b"") for row in page.rows) >= PAGE_DATA_BYTES:
                return page
            # Let the database skip the rest of these ranges, because a busy subtree can fill many pages.
            ranges = list(dict.fromkeys(decision.unlisted for decision in access if decision.unlisted))
            excluded = frozenset((*ranges, *query.excluded)[:MAX_EXCLUDED_RANGES])
            query = replace(query, limit=query.limit - len(rows), excluded=excluded)
            _, cursor = locate_row(result.rows[0 if query.latest else -1])
            query = replace(query, before=cursor) if query.latest else replace(query, after=cursor)

    async def read_subtree(self, query: messages.ReadSubtree) -> messages.PastSubtree:
        while True:
            result = await self._queries.read_subtree(query)
            znodes = list(filter(None, await self._filter_znodes(result.znodes, before=result.before)))
            # Skip empty pages, because the caller uses the last znode as the cursor for the next page.
            if znodes or not result.has_more:
                return replace(result, znodes=znodes)
            query = replace(query, after=result.znodes[-1].path)

    async def read_differences(self, query: messages.ReadDifferences) -> messages.Differences:
        while True:
            result = await self._queries.read_differences(query)
            old = await self._filter_znodes([pair[0] for pair in result.pairs], at_ms=query.first_ms)
            new = await self._filter_znodes([pair[1] for pair in result.pairs], at_ms=query.last_ms)
            pairs = [pair for pair in zip(old, new, strict=True) if any(pair)]
            if pairs or not result.has_more:
                return replace(result, pairs=pairs)
            query = replace(query, after=next(znode.path for znode in result.pairs[-1] if znode))

    async def read_directory(self, query: messages.ReadDirectory) -> messages.PastDirectory:
        result = await self._queries.read_directory(query)
        writes = (locate_write(entry.path, unpack(entry.packed).mzxid) for entry in result.znodes)
        access = await self._read_access(writes, at_ms=query.at_ms)
        if not access or not access[0].shows_name:
            return replace(result, znodes=[], total=0, log=[])
        znodes = [
            entry
            if decision.shows_acl and decision.shows_value
            else replace(entry, packed=pack(replace(unpack(entry.packed), data=b"")), is_unreadable=True)
            for entry, decision in zip(result.znodes, access, strict=True)
            if decision.shows_name
        ]
        if not access[0].shows_acl:  # Even the number of children that match a filter would reveal their names.
            return replace(result, znodes=znodes[:1], total=0, log=[])
        total = result.total - (len(result.znodes) - len(znodes))
        return replace(result, znodes=znodes, total=total, log=await self._filter_log(result.log))

    async def read_log(self, query: messages.ReadLog) -> messages.PastLog:
        result = await self._queries.read_log(query)
        return replace(result, log=await self._filter_log(result.log))

    async def read_tree_and_changes(self, query: messages.ReadTreeAndChanges) -> messages.TreeAndChanges:
        result = await self._queries.read_tree_and_changes(query)
        at_start = await self._read_access(map(locate_row, result.tree), at_ms=query.first_ms)
        tree = [row for row, decision in zip(result.tree, at_start, strict=True) if decision.shows_name]
        return replace(
            result,
            tree=await self._filter_tree_rows(tree),
            preceding_log=await self._filter_log(result.preceding_log),
            rows=await self._filter_tree_rows(result.rows),
        )

    async def read_write_stats(self, query: messages.ReadWriteStats) -> messages.WriteStats:
        result = await self._queries.read_write_stats(query)
        access = await self._read_access((subtree.path, LAST_POSITION) for subtree in result.subtrees)
        subtrees = [subtree for subtree, decision in zip(result.subtrees, access, strict=True) if decision.shows_name]
        return replace(result, subtrees=subtrees)

    async def read_sessions(self, query: messages.ReadSessions) -> messages.SessionList:
        result = await self._queries.read_sessions(query)
        (access,) = await self._read_access([(query.path, LAST_POSITION)])
        return result if access.shows_name else replace(result, writes=0, unattributed_writes=0, sessions=[])

    async def read_restore_point(self, query: messages.ReadRestorePoint) -> messages.PastRestorePoint:
        return await self._queries.read_restore_point(query)

    async def iterate_undoable(self, query: messages.ReadUndoable) -> AsyncGenerator[messages.UndoableChanges]:
        """Yield the result in parts, because checking all of it can take seconds."""
        result = await self._queries.read_undoable(query)
        for offset in range(0, len(result.changes), ACCESS_BATCH_ROWS):
            changes = result.changes[offset : offset + ACCESS_BATCH_ROWS]
            access = await self._read_access((each.path, each.archived_write or each.position) for each in changes)
            pairs = zip(changes, access, strict=True)
            yield replace(result, changes=[change for change, decision in pairs if _is_listed(change.kind, decision)])

    async def are_deleted_values_equal(self, query: messages.ReadDeletedValues) -> bool:
        """Return whether each visible znode would get an equal value. Withheld values never count as equal."""
        result = await self._queries.read_deleted_values(query)
        for offset in range(0, len(result.values), ACCESS_BATCH_ROWS):
            values = result.values[offset : offset + ACCESS_BATCH_ROWS]
            deleted = await self._read_access((value.path, value.write) for value in values)
            restored = await self._read_access((value.path, value.equal_write or value.write) for value in values)
            for value, old, new in zip(values, deleted, restored, strict=True):
                is_comparable = all(side.shows_value and not side.is_restricted for side in (old, new))
                if old.shows_name and not (is_comparable and value.equal_write):
                    return False
        return not result.is_truncated

    async def find_restricted(self, writes: Sequence[Location]) -> set[Location]:
        """Return the writes whose values are for admins only."""
        access = await self._read_access(writes)
        return {write for write, decision in zip(writes, access, strict=True) if decision.is_restricted}

    async def _filter_log(self, log: Sequence[LogEntry]) -> list[LogEntry]:
        access = await self._read_access(locate_row(entry.row) for entry in log)
        return [
            replace(entry, row=row)
            for entry, decision in zip(log, access, strict=True)
            if (row := _filter_row(entry.row, decision))
        ]

    async def _filter_tree_rows(self, rows: Sequence[Row]) -> list[Row]:
        access = await self._read_access(map(locate_row, rows))
        return list(filter(None, map(_filter_tree_row, rows, access)))

    async def _filter_znodes(
        self, znodes: Sequence[PastZnode | None], *, before: Position | None = None, at_ms: int | None = None
    ) -> list[PastZnode | None]:
        writes = (znode.location for znode in znodes if znode)
        access = iter(await self._read_access(writes, before=before, at_ms=at_ms))
        return [znode and _filter_znode(znode, next(access)) for znode in znodes]

    async def _read_access(
        self, locations: Iterable[Location], *, before: Position | None = None, at_ms: int | None = None
    ) -> list[PastAccess]:
        rows = list(locations)
        if not rows:
            return []
        return (await self._queries.read_access(build_access_request(rows, self._tree, before, at_ms))).rows


def build_access_request(
    rows: list[Location], tree: Tree, before: Position | None, at_ms: int | None = None
) -> messages.ReadAccess:
    czxids = {path: znode.czxid for path in with_ancestors(path for path, _ in rows) if (znode := tree.get(path))}
    unreadable = frozenset(path for path in czxids if path in tree.unreadable)
    return messages.ReadAccess(rows, unreadable, czxids, before, at_ms)


def locate_row(row: Row) -> Location:
    return join(row.parent, row.name) if row.name else "/", (row.zxid, row.number)


def locate_write(path: Path, zxid: int) -> Location:
    """Locate a transaction's last write to a znode."""
    return path, (zxid, GAP_NUMBER - 1)


def _is_listed(kind: str, access: PastAccess) -> bool:
    return {"gap": True, "acl": access.unlisted is None, "deleted": access.shows_name}.get(kind, access.shows_value)


def _filter_row(row: Row, access: PastAccess) -> Row | None:
    return (row if access.shows_acl else replace(row, acl="")) if _is_listed(row.kind, access) else None


def _filter_tree_row(row: Row, access: PastAccess) -> Row | None:
    """Filter a row from which a tree is rebuilt. A znode whose name is shown needs its creation, with only the Stat."""
    if row.kind == "created" and access.shows_name and not access.shows_value:
        owner = row.session if row.znode_kind == "ephemeral" else 0
        return replace(row, data=None, missing="was-unreadable", acl="", session=owner, author="")
    return _filter_row(row, access)


def _filter_znode(znode: PastZnode, access: PastAccess) -> PastZnode | None:
    if not access.shows_value:
        znode = replace(znode, data=None, missing="was-unreadable")
    return (znode if access.shows_acl else replace(znode, acl="", uncertain_acl="")) if access.shows_name else None
