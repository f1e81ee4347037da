"""Schedule the backfill of the values that the history lacks, and record what an ACL has concealed."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Sequence
from itertools import chain, islice
from typing import Protocol

from zkbridge.features.history import messages
from zkbridge.features.history.backfill import RevealedValues, ValueSource, fetch_values
from zkbridge.features.history.messages import (
    MAX_WRITES_PAGE_ROWS,
    ChangePage,
    FillValues,
    ReadChildWrites,
    ReadRowsToBackfill,
    Row,
)
from zkbridge.features.history.process_client import ProcessClient
from zkbridge.features.history.rows import is_recordable
from zkbridge.mirror.tree import Difference, Tree
from zkbridge.model.hidden import PathFilter
from zkbridge.model.visibility import ancestors
from zkbridge.model.znode import join, name_of, parent_of
from zkbridge.protocol.base import Ms, Path
from zkbridge.storage.config import CHANGES_BUDGET_RATIO, HistoryConfig
from zkbridge.zookeeper.session import ZooKeeperError

MAX_REVEALED_PATHS = 100_000
MAX_PAGE_PATHS = 2_000
BACKFILL_INTERVAL_SECONDS = 0.5


class RecordedMirror(ValueSource, Protocol):
    """The part of `zkbridge.mirror.mirror.Mirror` that the recorder uses."""

    @property
    def is_live(self) -> bool: ...

    @property
    def uses_stream(self) -> bool: ...

    @property
    def current_as_of(self) -> Ms: ...

    async def wait_until_applied(self) -> None: ...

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
        self._paths_in_progress: set[Path] = set()
        tree.observers.append(self._on_differences)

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

    def note_deleted(self, path: Path) -> None:
        """Check a deleted znode's descendants too, if the search from a revealed ancestor would now miss them."""
        revealed, in_progress = self._revealed_paths, self._paths_in_progress
        if not (revealed or in_progress) or not is_recordable(path):
            return
        if any(ancestor in revealed or ancestor in in_progress for ancestor in ancestors(path)):
            self.note_revealed(path)

    def _on_differences(self, differences: Sequence[Difference] | None) -> None:
        for difference in differences or ():
            old, new = difference.old, difference.new
            if old is None or (new is not None and new.is_unreadable):
                continue
            # Between two reads, an ACL can have concealed a write, and have been relaxed again.
            if old.is_unreadable or (new is not None and old.aversion != new.aversion and old.mzxid != new.mzxid):
                self.note_revealed(difference.path)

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
        paths = list(islice(self._revealed_paths, MAX_PAGE_PATHS))
        self._revealed_paths.difference_update(paths)
        self._paths_in_progress = set(paths)
        try:
            # The creations of the znodes that an ACL has concealed may not have been stored yet.
            await self._recording.wait_until_settled()
            self._recording.flush()
            # Nor may the deletions of the znodes that are absent now, although they have been received.
            absent = await self._list_absent_descendants(paths)
            await self._recording.wait_until_settled()
            self._recording.flush()
            if absent:
                absent &= await self._list_absent_descendants(paths)
        finally:
            self._paths_in_progress = set()
        request = messages.ReadUnreadableWrites(cursor) if cursor and not paths else messages.ReadLastWrites(paths)
        page = await self._process.request(request)
        if not isinstance(page, ChangePage) or not self._recording.is_current or generation != self._tree.generation:
            self._revealed_paths.update(paths)
            return False
        if not paths and self._unreadable_cursor == cursor:
            self._unreadable_cursor = (page.rows[-1].zxid, page.rows[-1].number) if page.rows else None
        updated, added = self._revealed.find(page.rows, lambda zxid: self._was_missed(zxid, settled_zxid))
        self._recording.add_findings([*self._build_missed_deletions(absent), *added])
        if updated:
            await self._process.request(FillValues(updated))
        return len(self._revealed_paths) >= MAX_PAGE_PATHS or self._unreadable_cursor is not None

    def _was_missed(self, zxid: int, settled_zxid: int) -> bool:
        return zxid <= settled_zxid and not self._recording.is_from_stream(zxid)

    async def _list_absent_descendants(self, roots: list[Path]) -> set[messages.Location]:
        """Return the last writes of the descendants that only the history has. No event reported their deletion."""
        absent: set[messages.Location] = set()
        visited = set(roots)
        unvisited = list(filter(self._is_listed, roots))
        while parents := unvisited[-MAX_PAGE_PATHS:]:
            del unvisited[-MAX_PAGE_PATHS:]
            after = (-1, 0)
            while isinstance(page := await self._process.request(ReadChildWrites(parents, after)), ChangePage):
                for row in page.rows:
                    path = join(row.parent, row.name)
                    if path not in self._tree and self._was_missed(row.zxid, self._tree.zxid):
                        absent.add((path, (row.zxid, row.number)))
                    if path not in visited and self._is_listed(path):
                        visited.add(path)
                        unvisited.append(path)
                if len(page.rows) < MAX_WRITES_PAGE_ROWS:
                    break
                after = page.rows[-1].zxid, page.rows[-1].number
        return absent

    def _build_missed_deletions(self, absent: set[messages.Location]) -> list[Row]:
        """Return rows for the znodes that are certainly gone, children first."""
        gone = (path for path, _ in absent if path not in self._tree and self._is_listed(parent_of(path)))
        return [
            Row(self._tree.zxid, 0, 0, "deleted", parent_of(path), name_of(path), is_exact=False)
            for path in sorted(gone, key=len, reverse=True)
        ]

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
