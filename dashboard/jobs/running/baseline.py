"""The baseline: what an account last uploaded to each path. It is the third side of an upload, like a merge base.

A file and a znode that differ do not show which of them has changed. A comparison of each with the baseline does.

Before a batch is sent, its new entries are stored as pending. If its result is lost, they remain beside the old
entries, and the next upload sees from each znode which of the two is true.
"""

import hmac
from collections.abc import Mapping
from typing import Protocol

from dashboard.jobs.running.report import ChangedSide
from dashboard.jobs.subtree import ZnodeItem, join_path

# The entry for a directory that has no file with its data.
DIRECTORY = "directory"
# The pending entry for a znode that a batch deletes.
DELETED = "deleted"


class Baseline:
    """The entries of one account under ``root``.

    Attributes:
        entries: Maps each relative path to the digest of its file, or to `DIRECTORY`.
        pending: Maps relative paths to the entries of writes that may have been applied, or to `DELETED`.
    """

    def __init__(self, root: str, key: bytes, entries: Mapping[str, str], pending: Mapping[str, str]) -> None:
        self.entries = entries
        self.pending = pending
        self._root = root
        self._key = key

    def __contains__(self, path: str) -> bool:
        return path in self.entries or path in self.pending

    def has_file(self, path: str) -> bool:
        """Return whether a file, and not only a directory, may have been uploaded to this path."""
        return not {self.entries.get(path), self.pending.get(path)} <= {None, DIRECTORY, DELETED}

    def compute_digest(self, path: str, data: bytes | None) -> str:
        """The digest includes the path, so the database does not show that two files are equal."""
        digest = hmac.new(self._key, f"{join_path(self._root, path)}\0".encode(errors="surrogatepass"), "sha256")
        digest.update(data or b"")
        return digest.hexdigest()

    def _matches(self, entries: Mapping[str, str], path: str, item: ZnodeItem | None) -> bool:
        """Return whether a file or a znode agrees with its entry. None stands for one that does not exist."""
        entry = entries.get(path, DELETED)
        if item is None:
            return entry == DELETED
        return not item.data if entry == DIRECTORY else entry == self.compute_digest(path, item.data)

    def find_changed_side(self, path: str, file: ZnodeItem | None, znode: ZnodeItem | None) -> ChangedSide:
        """Return why a file and its znode differ, or "" if the account has uploaded nothing here."""
        if path in self.pending:
            is_uploaded = self._matches(self.pending, path, znode) or self._matches(self.entries, path, znode)
            return "file" if is_uploaded else "both"
        if not self.entries:
            return ""
        has_never_had_data = file and znode and file.unspecified == "all" and path not in self.entries
        if has_never_had_data or self._matches(self.entries, path, file):
            return "znode"
        return "file" if self._matches(self.entries, path, znode) else "both"


class BaselineStorage(Protocol):
    """Holds the entries of one account on one cluster."""

    async def load(self, root: str) -> Baseline: ...

    async def save(
        self, written: Mapping[str, str | None], unwritten: Mapping[str, str | None], pending: Mapping[str, str | None]
    ) -> None:
        """Set entries at absolute paths, in one transaction. None removes an entry.

        Args:
            written: The entries of the znodes that the job has written or deleted. They replace the pending ones.
            unwritten: The same for the znodes that already agreed with their files.
            pending: The new pending entries.
        """
