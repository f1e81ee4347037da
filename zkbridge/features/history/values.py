"""Storage for the znode values that are too large for the history's DuckDB tables.

DuckDB scans, sorts and checkpoints thousands of rows at a time, so a few hundred 1 MB values in a column exhaust its
memory limit. Values above `MAX_INLINE_BYTES` are therefore stored in SQLite, which reads one at a time, and the
``data`` column in DuckDB holds only their SHA-256 digest. Equal values are stored once. `ValueStore.sweep`
garbage-collects the values that no DuckDB row refers to.
"""

import hashlib
import sqlite3
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path

from zkbridge import upgrades
from zkbridge.storage.file_format import SQLITE_COLUMNS_QUERY, FileFormat

VALUES_FILE = "values.sqlite"

# A DuckDB row group has 122,880 rows, so this limits the values in one group to about 30 MB.
MAX_INLINE_BYTES = 256

# SQL condition for rows whose `data` is a digest. Setting `data` to NULL lets the next sweep delete the value.
HAS_DIGEST = f"(data IS NOT NULL AND size > {MAX_INLINE_BYTES})"

# SQL expression for the length of a row's value in bytes, or -1 if it is unknown.
DATA_LENGTH = f"if(missing <> '' OR {HAS_DIGEST}, size, coalesce(octet_length(data), 0))"

# This limits the size of the rollback journal, and how long a sweep can block reads and writes at a time.
MAX_DELETE_BATCH_BYTES = 2_000_000

SWEEP_PAGE_ROWS = 5_000

_SCHEMA = "CREATE TABLE blobs (digest BLOB NOT NULL UNIQUE, data BLOB NOT NULL);\n"


def _connect(file: str) -> sqlite3.Connection:
    connection = sqlite3.connect(file, check_same_thread=False)
    # auto_vacuum returns free pages to the file system. secure_delete overwrites them, since values can be secrets.
    connection.executescript("PRAGMA auto_vacuum = FULL; PRAGMA secure_delete = ON;")
    return connection


VALUES_FORMAT = FileFormat(
    VALUES_FILE, _connect, SQLITE_COLUMNS_QUERY, _SCHEMA, upgrades.VALUES_STEPS, upgrades.UNNUMBERED_VALUES_TABLES
)


class ValueStore:
    """A thread-safe, content-addressed store. Methods raise `sqlite3.Error` if the file is unusable."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / VALUES_FILE
        self._connection: sqlite3.Connection = VALUES_FORMAT.open(directory)
        self._lock = threading.Lock()
        self._added_during_sweep: set[bytes] | None = None

    def close(self) -> None:
        self._connection.close()

    @property
    def size_bytes(self) -> int:
        return self._path.stat().st_size

    @property
    def is_empty(self) -> bool:
        with self._lock:
            return not self._connection.execute("SELECT 1 FROM blobs LIMIT 1").fetchall()

    def add(self, values: Iterable[bytes]) -> list[bytes]:
        """Store the values in one transaction, and return their digests."""
        entries = [(hashlib.sha256(value).digest(), value) for value in values]
        digests = [digest for digest, _ in entries]
        with self._lock, self._connection:
            self._connection.executemany("INSERT OR IGNORE INTO blobs VALUES (?, ?)", entries)
            if self._added_during_sweep is not None:
                self._added_during_sweep.update(digests)
        return digests

    def resolve(self, data: bytes | None, size: int) -> bytes | None:
        """Return a row's value, given its ``data`` and ``size`` columns.

        Return None if ``data`` is null, or if the value is no longer stored.
        """
        if data is None or size <= MAX_INLINE_BYTES:
            return data
        with self._lock:
            matches = self._connection.execute("SELECT data FROM blobs WHERE digest = ?", [data]).fetchall()
        return matches[0][0] if matches else None

    def has(self, data: bytes, size: int) -> bool:
        """Return whether `resolve` would find the value, without reading it."""
        if size <= MAX_INLINE_BYTES:
            return True
        with self._lock:
            return bool(self._connection.execute("SELECT 1 FROM blobs WHERE digest = ?", [data]).fetchall())

    def begin_sweep(self) -> None:
        """Prevent the next `sweep` from deleting any value that is added from now on.

        The rows that refer to those values may be written too late to appear in the caller's query for references.
        """
        with self._lock:
            self._added_during_sweep = set()

    def sweep(self, referenced: Iterator[bytes]) -> None:
        """Delete unreferenced values.

        Args:
            referenced: The digests that are in use, in ascending order. The caller must query them after `begin_sweep`.
        """
        batch: list[bytes] = []
        batch_bytes = 0
        next_referenced = next(referenced, None)
        for digest, size in self._list_digests():
            while next_referenced is not None and next_referenced < digest:
                next_referenced = next(referenced, None)
            if digest == next_referenced:
                continue
            batch.append(digest)
            batch_bytes += size
            if batch_bytes >= MAX_DELETE_BATCH_BYTES:
                self._delete(batch)
                batch = []
                batch_bytes = 0
        self._delete(batch)
        with self._lock:
            self._added_during_sweep = None

    def _list_digests(self) -> Iterator[tuple[bytes, int]]:
        """Yield each digest in ascending order, with the size of its value."""
        query = "SELECT digest, length(data) FROM blobs WHERE digest > ? ORDER BY digest LIMIT ?"
        after = b""
        while True:
            with self._lock:
                page = self._connection.execute(query, [after, SWEEP_PAGE_ROWS]).fetchall()
            if not page:
                return
            yield from page
            after = page[-1][0]

    def _delete(self, digests: list[bytes]) -> None:
        with self._lock, self._connection:
            assert self._added_during_sweep is not None
            unused = [[digest] for digest in digests if digest not in self._added_during_sweep]
            self._connection.executemany("DELETE FROM blobs WHERE digest = ?", unused)
