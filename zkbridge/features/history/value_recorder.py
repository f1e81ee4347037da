"""Schedule the backfill of the values that the history lacks, and record what an ACL has concealed."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Sequence
from itertools import chain, islice
from typing import Protocol, TypeVar

from zkbridge.features.history import messages
from zkbridge.features.history.backfill import RevealedValues, ValueSource, fetch_values
from zkbridge.features.history.messages import (
    LAST_POSITION,
    MAX_WRITES_PAGE_ROWS,
    AccessList,
    ChangePage,
    FillValues,
    Location,
    ParentHashes,
    Position,
    ReadChanges,
    ReadChildWrites,
    ReadLastWrites,
    ReadParentHashes,
    ReadRowsToBackfill,
    ReadUnreadableWrites,
    Row,
)
from zkbridge.features.history.process_client import ProcessClient
from zkbridge.features.history.rows import is_recordable
from zkbridge.features.history.visible_history import build_access_request, locate_row
from zkbridge.mirror.tree import Difference, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.visibility import ancestors
from zkbridge.model.znode import Znode, join, name_of, parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.storage.config import CHANGES_BUDGET_RATIO, HistoryConfig
from zkbridge.zookeeper.session import ZooKeeperError

MAX_REVEALED_PATHS = 100_000
MAX_PAGE_PATHS = 2_000
BACKFILL_INTERVAL_SECONDS = 0.5

_ResponseT = TypeVar("_ResponseT")


class _InterruptedError(Exception):
    """The history and the tree cannot be compared right now."""


class RecordedMirror(ValueSource, Protocol):
    """The part of `zkbridge.mirror.mirror.Mirror` that the recorder uses."""

    @property
    def is_live(self) -> bool: ...

    @property
    def uses_stream(self) -> bool: ...

    @property
    def current_as_of(self) -> Ms: ...

    async def wait_until_applied(self) -> None: ...

    async def catch_up(self) -> None: ...

    async def recheck(self, paths: Collection[Path]) -> bool: ...


class Recording(Protocol):
    """The part of `ChangeRecorder` that `ValueRecorder` uses."""

    @property
    def is_current(self) -> bool: ...

    @property
    def has_gap(self) -> bool: ...

    def is_from_stream(self, zxid: int) -> bool: ...

    def add_findings(self, rows: Iterable[Row]) -> None: ...

    async def wait_until_settled(self) -> None: ...

    async def wait_for_stream(self) -> bool: ...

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
        # The subtrees that may have become readable, and how far a check of all others has come. None means done.
        self._revealed_paths: set[Path] = set()
        self._unreadable_cursor: Position | None = (-1, 0)
        tree.observers.append(self._on_differences)

    def wake(self) -> None:
        self._backfill_due.set()

    def on_reconciled(self) -> None:
        self._revealed.reset_budget()
        self._unreadable_cursor = (-1, 0)
        self._backfill_due.set()

    def note_revealed(self, path: Path) -> None:
        """Schedule a comparison of a subtree with the history, because an ACL may have concealed changes in it."""
        if len(self._revealed_paths) >= MAX_REVEALED_PATHS:
            self._unreadable_cursor = (-1, 0)
        elif self._config and is_recordable(path) and self._revealed_paths.isdisjoint(ancestors(path)):
            self._revealed_paths.add(path)
        self._backfill_due.set()

    def _on_differences(self, differences: Sequence[Difference] | None) -> None:
        for difference in differences or ():
            old, new = difference.old, difference.new
            if new is not None and new.is_unreadable:
                continue
            if (old is not None and old.is_unreadable) or (new is not None and _may_have_concealed_write(old, new)):
                self.note_revealed(difference.path)

    async def run(self) -> None:
        """Fetch the values that are missing from stored rows. See `zkbridge.features.history.backfill`."""
        # A previous history process may have left rows whose values are still missing.
        self._backfill_due.set()
        await self._note_last_replacements()
        while True:
            await self._backfill_due.wait()
            self._backfill_due.clear()
            try:
                # They take turns, because steady traffic can keep either of them busy.
                while await self._mark_revealed_page() | await self._backfill_page():
                    pass
            except ZooKeeperError:
                self._backfill_due.set()
            await asyncio.sleep(BACKFILL_INTERVAL_SECONDS)

    async def _note_last_replacements(self) -> None:
        """Repeat the comparisons that a restart may have cut short. Reconciliation does not correct an order."""
        query = ReadChanges("/", recursive=True, kind="deleted", latest=True, limit=MAX_PAGE_PATHS, include_data=False)
        if isinstance(page := await self._process.request(query), ChangePage):
            for row in page.rows:
                self.note_revealed(join(row.parent, row.name))

    async def _mark_revealed_page(self) -> bool:
        """Record a page of what has become readable, with pending values. Return whether another one is waiting."""
        if self._unreadable_cursor is None and not self._revealed_paths:
            return False
        self._backfill_due.set()
        unvisited = list(islice(self._revealed_paths, MAX_PAGE_PATHS))
        self._revealed_paths.difference_update(unvisited)
        try:
            if unvisited:
                await self._record_missed_deletions(unvisited)
            while paths := unvisited[-MAX_PAGE_PATHS:]:
                await self._record_living_znodes(paths)
                children = (join(path, name) for path in paths for name in self._tree.names(path))
                unvisited[-MAX_PAGE_PATHS:] = filter(is_recordable, children)
                if len(paths) == MAX_PAGE_PATHS:  # A large subtree takes seconds, and values could be overwritten.
                    await self._backfill_page()
            if self._unreadable_cursor is not None:
                await self._record_unreadable_page(self._unreadable_cursor)
        except (_InterruptedError, ZooKeeperError):
            for path in unvisited:
                self.note_revealed(path)
            return False
        return len(self._revealed_paths) >= MAX_PAGE_PATHS or self._unreadable_cursor is not None

    async def _record_unreadable_page(self, cursor: Position) -> None:
        generation, settled_zxid = self._tree.generation, self._tree.zxid
        await self._settle(generation)
        rows = (await self._read(ReadUnreadableWrites(cursor), ChangePage, generation)).rows
        if self._unreadable_cursor == cursor:
            self._unreadable_cursor = (rows[-1].zxid, rows[-1].number) if rows else None
        await self._record_missed_writes(rows, settled_zxid)

    async def _record_missed_writes(self, last_writes: Sequence[Row], settled_zxid: int) -> None:
        updated, added = self._revealed.find(last_writes, lambda zxid: self._was_missed(zxid, settled_zxid))
        self._recording.add_findings(added)
        if updated:
            await self._process.request(FillValues(updated))

    async def _record_living_znodes(self, paths: Sequence[Path]) -> None:
        """Make the end of the history show these znodes as the tree has them, if they are readable."""
        tree = self._tree
        generation, settled_zxid = tree.generation, tree.zxid
        czxids = {path: znode.czxid for path in paths if (znode := tree.get(path)) and not znode.is_unreadable}
        if not czxids:
            return
        await self._settle(generation)
        rows = (await self._read(ReadLastWrites([*czxids]), ChangePage, generation)).rows
        # A znode whose last write precedes the finding of an ancestor's replacement seems to have ended with it.
        request = build_access_request([*map(locate_row, rows)], tree, LAST_POSITION)
        access = (await self._read(request, AccessList, generation)).rows
        pairs = zip(rows, access, strict=True)
        shown = {join(row.parent, row.name): row for row, decision in pairs if decision.shows_name}
        missing = [path for path in czxids.keys() - shown.keys() if self._was_missed(czxids[path], settled_zxid)]
        if missing:
            await self._mirror.catch_up()  # The stream's deletions reach the history before the tree.
            self._require_current(generation)
            self._recording.add_findings(
                self._revealed.build_creation(path, znode)
                for path in sorted(missing, key=len)
                if (znode := tree.get(path)) and znode.czxid == czxids[path] and not znode.is_unreadable
            )
        await self._record_missed_writes([*shown.values()], settled_zxid)

    async def _record_missed_deletions(self, roots: Sequence[Path]) -> None:
        """Record the deletions of the descendants that only the history has, children first."""
        generation = self._tree.generation
        # The creations of the znodes that an ACL has concealed may not have been stored yet.
        await self._settle(generation)
        parent_hashes = (await self._read(ReadParentHashes(frozenset(roots)), ParentHashes, generation)).hashes
        absent = await self._list_absent_children(parent_hashes, generation)
        if not absent:
            return
        # Nor may the deletions of the znodes that are absent now, although they have been received.
        await self._settle(generation)
        absent &= await self._list_absent_children(parent_hashes, generation)
        gone = sorted(filter(self._is_gone, (path for path, _ in absent)), key=len, reverse=True)
        self._recording.add_findings(
            Row(self._tree.zxid, 0, 0, "deleted", parent_of(path), name_of(path), is_exact=False) for path in gone
        )

    async def _list_absent_children(self, parent_hashes: list[int], generation: int) -> set[Location]:
        """Return the last writes of the children that only the history has."""
        absent: set[Location] = set()
        for start in range(0, len(parent_hashes), MAX_PAGE_PATHS):
            after = (-1, 0)
            while True:
                request = ReadChildWrites(parent_hashes[start : start + MAX_PAGE_PATHS], after)
                rows = (await self._read(request, ChangePage, generation)).rows
                missed = (locate_row(row) for row in rows if self._was_missed(row.zxid, self._tree.zxid))
                absent.update(write for write in missed if self._is_gone(write[0]))
                if len(rows) < MAX_WRITES_PAGE_ROWS:
                    break
                after = rows[-1].zxid, rows[-1].number
        return absent

    async def _settle(self, generation: int) -> None:
        """Store every change that the mirror has received."""
        self._require_current(generation)
        await self._recording.wait_until_settled()
        if not await self._recording.wait_for_stream():
            raise _InterruptedError
        self._require_current(generation)
        self._recording.flush()

    async def _read(self, request: messages.Request, response_type: type[_ResponseT], generation: int) -> _ResponseT:
        response = await self._process.request(request)
        if not isinstance(response, response_type):
            raise _InterruptedError
        self._require_current(generation)
        return response

    def _require_current(self, generation: int) -> None:
        if generation != self._tree.generation or not self._recording.is_current:
            raise _InterruptedError

    def _was_missed(self, zxid: int, settled_zxid: int) -> bool:
        return zxid <= settled_zxid and not self._recording.is_from_stream(zxid)

    def _is_gone(self, path: Path) -> bool:
        return path not in self._tree and self._is_listed(parent_of(path))

    def _is_listed(self, path: Path) -> bool:
        """Return whether the tree has all children of a path. If they are still being read, try again later."""
        for nearest in chain([path], ancestors(path)):
            if (znode := self._tree.get(nearest)) is not None:
                is_loading = not znode.is_unreadable and znode.num_children > self._tree.count_children(nearest)
                if is_loading:
                    self.note_revealed(path)
                return not (is_loading or znode.is_unreadable)
        return False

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


def _may_have_concealed_write(old: Znode | None, new: Znode) -> bool:
    """Return whether both the ACL and the value have changed since the last read, or since the znode's creation."""
    if old is None or old.czxid != new.czxid:
        return new.aversion != 0 and new.mzxid != new.czxid
    return new.aversion != old.aversion and new.mzxid != old.mzxid
