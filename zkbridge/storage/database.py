"""The SQLite database that stores a cluster's playback recording, chart data, events and edited rules.

One thread owns the connection, so the event loop never waits for the disk.
"""

import asyncio
import contextlib
import logging
import os
import sqlite3
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

import msgspec

from zkbridge import upgrades
from zkbridge.model.hidden import PathFilter
from zkbridge.protocol.base import Ms
from zkbridge.storage import erasure, processor
from zkbridge.storage.config import HistoryConfig
from zkbridge.storage.directory import DATABASE_LOCK_FILE, StorageDirectory, StorageError, format_os_error
from zkbridge.storage.expiry import ClockState, ExpiryClock
from zkbridge.storage.file_format import SQLITE_COLUMNS_QUERY, FileFormat
from zkbridge.upgrades.state_2 import is_old_fingerprint

DATABASE_FILE = "state.sqlite"
CORRUPT_FILE_PREFIX = f"{DATABASE_FILE}.corrupt-"

# If a call takes longer than this, the disk is considered stalled.
STALL_TIMEOUT_SECONDS = 10.0

# With exclusive locking, the write-ahead log needs no shared memory. secure_delete overwrites deleted rows, because
# they can contain the names of znodes that users are no longer allowed to see.
_PRAGMAS = """
PRAGMA locking_mode = EXCLUSIVE;
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
PRAGMA journal_size_limit = 4000000;
PRAGMA secure_delete = ON;
"""

_SCHEMA = """
-- Single values: the fingerprint, the expiry clock, and edited rules (zkbridge.features.notifications.rule_store).
CREATE TABLE state (name TEXT PRIMARY KEY, value BLOB);

-- Chart rows, events and leader terms (zkbridge.storage.records).
CREATE TABLE records (collection TEXT, key TEXT, at REAL, value BLOB, PRIMARY KEY (collection, key));

-- Records and single values that could not be decoded. They do not expire.
CREATE TABLE set_aside (collection TEXT, key TEXT, value BLOB);

-- Playback frames (zkbridge.features.history.frame_store). `gap` is NULL if the segment continues the previous one.
-- Otherwise, it is the time at which recording was interrupted: the previous segment's `until`, or 0 if there was none.
CREATE TABLE segments (number INTEGER PRIMARY KEY, begin INTEGER, until INTEGER, gap INTEGER, body BLOB);
CREATE INDEX segments_by_time ON segments (begin, until);
CREATE INDEX gaps ON segments (begin, gap) WHERE gap IS NOT NULL;
CREATE TABLE chunks (number INTEGER PRIMARY KEY, frames BLOB);
CREATE TABLE counts (step INTEGER, at INTEGER, changes INTEGER, PRIMARY KEY (step, at)) WITHOUT ROWID;
CREATE TABLE marks (at REAL, severity INTEGER, mark TEXT);
CREATE INDEX marks_by_severity ON marks (severity, at);
"""

_STALLED_REASON = "the disk is not responding"


logger = logging.getLogger(__name__)


def _connect(file: str) -> sqlite3.Connection:
    connection = sqlite3.connect(file, check_same_thread=False)
    try:
        if not os.path.exists(file) or not os.path.getsize(file):  # This writes to a file that may be refused.
            connection.execute("PRAGMA auto_vacuum = INCREMENTAL")
        connection.executescript(_PRAGMAS)
    except BaseException:
        connection.close()
        raise
    return connection


# The version also covers the JSON in the tables: the records, the edited rules, the markers and the recorded topics.
DATABASE_FORMAT = FileFormat(
    DATABASE_FILE, _connect, SQLITE_COLUMNS_QUERY, _SCHEMA, upgrades.STATE_STEPS, upgrades.UNNUMBERED_STATE_TABLES
)


class Database:
    """Run functions on a dedicated database thread. Only those functions may use `transaction`.

    The file is opened and migrated on first use, and again after a failure. What may come from a newly hidden or
    redacted path is then erased. A corrupt file is moved aside and replaced.

    Attributes:
        reset_count: The number of times that a corrupt file has been replaced. When this number increases, callers
            must write all of their data again.
        set_aside_count: The number of values that have been passed to `set_aside`.
    """

    def __init__(
        self, config: HistoryConfig, hidden: PathFilter, monotonic: Callable[[], float] = time.monotonic
    ) -> None:
        self.config = config
        self.reset_count = 0
        self.set_aside_count = 0
        self._directory = StorageDirectory(Path(config.directory), DATABASE_LOCK_FILE)
        self._hidden = hidden
        self._monotonic = monotonic
        self._expiry_clock: ExpiryClock | None = None
        self._connection: sqlite3.Connection | None = None
        # Use a dedicated thread, because slow DNS lookups can block the default executor for many seconds.
        self._executor = ThreadPoolExecutor(1, "database")
        # A no-op that is queued after a call times out. Its completion shows that the thread is responsive again.
        self._stall_probe: Future[None] | None = None

    async def call[T](self, function: Callable[..., T], *arguments: object) -> T:
        """Run a function on the database's thread, and return its result.

        Raises:
            StorageError: The function raised this error, or the disk has stalled. After a stall, the function may still
                run to completion.
        """
        if self._stall_probe is not None and not self._stall_probe.done():
            raise StorageError(_STALLED_REASON)
        try:
            async with asyncio.timeout(STALL_TIMEOUT_SECONDS):
                return await asyncio.wrap_future(self._executor.submit(function, *arguments))
        except TimeoutError:
            self._stall_probe = self._executor.submit(lambda: None)
            raise StorageError(_STALLED_REASON) from None

    def call_in_background(self, function: Callable[..., object], *arguments: object) -> None:
        """Run a function on the database's thread, and ignore its outcome. This is for final writes before `close`."""
        self._executor.submit(function, *arguments)

    def close(self) -> Future[None]:
        """Close the file once the queued calls have finished. The interpreter waits for those calls before exiting."""
        closed = self._executor.submit(self._release)
        self._executor.shutdown(wait=False)
        return closed

    @contextlib.contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """Open the database if necessary, and run a transaction. Raise `StorageError` on failure."""
        try:
            if self._connection is None:
                self._connection = self._open()
            with self._connection:
                yield self._connection
        except OSError as error:
            raise StorageError(format_os_error(error)) from error
        except sqlite3.Error as error:
            # The low byte of sqlite_errorcode is the primary result code. The attribute is missing if the error comes
            # from Python's sqlite3 module rather than from SQLite.
            if getattr(error, "sqlite_errorcode", 0) & 0xFF in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
                self._move_corrupt_file()
            raise StorageError(str(error).lower()) from error

    def advance_expiry_clock(self, connection: sqlite3.Connection, now_ms: Ms) -> Ms:
        """Return the time from which ages are to be counted. See `zkbridge.storage.expiry`."""
        if self._expiry_clock is None:
            try:
                state = msgspec.json.decode(read_state(connection, "clock") or b"", type=ClockState)
            except msgspec.DecodeError:  # A handover leaves only this time.
                state = ClockState(float(read_state(connection, "saved_at") or 0))
            self._expiry_clock = ExpiryClock(state, self._monotonic)
        expiry_ms = self._expiry_clock.advance(now_ms)
        write_state(connection, "clock", msgspec.json.encode(self._expiry_clock.state))
        return expiry_ms

    def set_aside(self, connection: sqlite3.Connection, collection: str, key: str, value: Any) -> None:
        """Keep a value that cannot be decoded. The caller deletes the original in the same transaction."""
        connection.execute("INSERT INTO set_aside VALUES (?, ?, ?)", [collection, key, value])
        self.set_aside_count += 1

    def _open(self) -> sqlite3.Connection:
        self._directory.open()
        file = self._directory.path / DATABASE_FILE
        os.close(os.open(file, os.O_CREAT | os.O_CLOEXEC, 0o600))  # SQLite gives its other files the same mode.
        connection: sqlite3.Connection = DATABASE_FORMAT.open(self._directory.path)
        try:
            stored = read_state(connection, "fingerprint")
            if stored is not None and is_old_fingerprint(stored, self._hidden.hidden, self._hidden.redacted):
                stored = None  # No path has been added.
            if stored != (current := erasure.encode_paths(self._hidden)):
                if stored is not None and (added := erasure.find_added_paths(stored, self._hidden)):
                    self._erase(connection, added)
                with connection:  # This comes last, so that an interrupted erasure is repeated.
                    write_state(connection, "fingerprint", current)
        except BaseException:
            connection.close()
            raise
        return connection

    def _erase(self, connection: sqlite3.Connection, added: list[str]) -> None:
        for file in self._directory.path.glob(f"{CORRUPT_FILE_PREFIX}*"):
            file.unlink()
        # Disable secure_delete, which would need enough free disk space for a second copy of the file. VACUUM erases
        # the freed pages anyway.
        connection.execute("PRAGMA secure_delete = OFF").fetchall()
        erasure.erase(connection, added, time.time() * 1000, no_purge_reason=self._find_no_purge_reason())
        connection.executescript(f"VACUUM; PRAGMA wal_checkpoint(TRUNCATE); {_PRAGMAS}")

    def _find_no_purge_reason(self) -> str:
        if not processor.has_duckdb_files(self._directory.path):
            return ""
        if not self.config:
            return "history_size_mb is 0"
        return processor.NO_AVX2_REASON if processor.lacks_avx2() else ""

    def _move_corrupt_file(self) -> None:
        self._disconnect()
        directory = self._directory.path
        name = f"{CORRUPT_FILE_PREFIX}{time.time_ns() // 1_000}"
        with contextlib.suppress(OSError):  # The next transaction tries again.
            with contextlib.suppress(FileNotFoundError):
                (directory / f"{DATABASE_FILE}-wal").replace(directory / f"{name}-wal")
            (directory / DATABASE_FILE).replace(directory / name)
            self.reset_count += 1
            logger.warning("Moved the corrupt database in %s to %s.", directory, name)

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _release(self) -> None:
        self._disconnect()
        self._directory.close()


def read_state(connection: sqlite3.Connection, name: str) -> bytes | None:
    row = connection.execute("SELECT value FROM state WHERE name = ?", [name]).fetchone()
    return row[0] if row is not None else None


def write_state(connection: sqlite3.Connection, name: str, value: bytes) -> None:
    connection.execute("REPLACE INTO state VALUES (?, ?)", [name, value])
