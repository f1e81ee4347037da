"""Keep an account's baseline in step with the writes of its upload."""

from collections.abc import Mapping, Sequence
from functools import cached_property

from dashboard.jobs.operations.zip_source import ZipSource
from dashboard.jobs.running.baseline import DELETED, DIRECTORY, Baseline, BaselineStorage
from dashboard.jobs.subtree import ZnodeItem, join_path, relative_path


class BaselineRecorder:
    """The `WriteObserver` of an upload. A dry run uses it only for `unwritten_count`.

    The entry of a znode that the upload leaves out stays, so the next upload sees the same changes again.
    """

    def __init__(self, storage: BaselineStorage, baseline: Baseline, files: ZipSource, root: str) -> None:
        self._storage = storage
        self._baseline = baseline
        self._files = files
        self._root = root
        # The relative paths of the entries for which neither a file nor a znode has been seen.
        self._unseen = {*baseline.entries, *baseline.pending}
        # These map absolute paths to new entries: those that need a write first, and those that need none.
        self._after_write: dict[str, str | None] = {}
        self._unwritten: dict[str, str | None] = {}
        # The entries of the last batch, which are saved together with the pending ones of the next.
        self._written: dict[str, str | None] = {}

    @property
    def unwritten_count(self) -> int:
        """The number of entries that change without a write."""
        return len(self._unwritten) + len(self._unseen)

    @cached_property
    def _used_directories(self) -> set[str]:
        return self._files.reader.list_used_directories()

    def note_path(self, path: str) -> None:
        """Call this for each file and each znode."""
        if path in self._unseen:
            self._unseen.remove(path)
            self._after_write[join_path(self._root, path)] = None

    def note_file(self, file: ZnodeItem, *, is_identical: bool) -> None:
        path = join_path(self._root, file.path)
        entry: str | None = DIRECTORY
        if file.unspecified != "all":
            entry = self._baseline.compute_digest(file.path, file.data)
        elif file.path not in self._used_directories and file.path not in self._baseline:
            # The next checkout will lack this empty directory, which must not count as a deletion. It may be a lock.
            entry = None
        if not is_identical:
            self._after_write[path] = entry
        elif entry != self._baseline.entries.get(file.path) or file.path in self._baseline.pending:
            self._unwritten[path] = entry

    def _select_changes(self, paths: Sequence[str]) -> dict[str, str | None]:
        return {path: self._after_write[path] for path in paths if path in self._after_write}

    async def on_sending(self, paths: Sequence[str]) -> None:
        await self._save({path: entry or DELETED for path, entry in self._select_changes(paths).items()})

    async def on_rejected(self, paths: Sequence[str]) -> None:
        """Put back what an earlier upload has left pending, which is usually nothing."""
        if changes := self._select_changes(paths):
            earlier = self._baseline.pending
            await self._save({path: earlier.get(relative_path(path, self._root)) for path in changes})

    async def on_written(self, paths: Sequence[str]) -> None:
        self._written |= self._select_changes(paths)

    async def flush(self) -> None:
        if self._written:
            await self._save({})

    async def on_completed(self) -> None:
        self._unwritten |= {join_path(self._root, path): None for path in self._unseen}
        await self._save({})

    async def _save(self, pending: Mapping[str, str | None]) -> None:
        # The job plans ahead, and can note further files while the database is busy.
        written, unwritten = self._written, dict(self._unwritten)
        if written or unwritten or pending:
            await self._storage.save(written, unwritten, pending)
        self._written = {}
        for path in unwritten:
            del self._unwritten[path]
