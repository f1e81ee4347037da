"""The files of the change history: their schema, and the connections and locks that all parts of the store share.

New rows are appended to the table ``recent``. Maintenance moves them in batches to the table ``sorted``, ordering each
batch by path. The rows of one path are therefore stored close together, and a lookup among many millions of rows takes
milliseconds. Large values are stored separately; see `zkbridge.features.history.values`.
"""

import contextlib
import errno
import os
import sqlite3
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import duckdb

from zkbridge import upgrades
from zkbridge.features.history.messages import MIN_RECONCILED_NUMBER, Row, SessionEvent
from zkbridge.features.history.purge import open_purged
from zkbridge.features.history.values import HAS_DIGEST, VALUES_FILE, ValueStore
from zkbridge.model.observations import OWN_SESSION_NAME
from zkbridge.model.znode import name_of, parent_of
from zkbridge.storage.directory import DAMAGED_FILE_HINT, StorageError
from zkbridge.storage.expiry import MAX_STEP_MS
from zkbridge.storage.file_format import FileFormat, FormatError

CHANGES_FILE = "changes.duckdb"

CHECKPOINT_TIMEOUT_SECONDS = 60.0
CHECKPOINT_RETRY_SECONDS = 0.05

ROW_COLUMNS = {
    "zxid": "BIGINT",
    "number": "UINTEGER",
    "time_ms": "BIGINT",
    "kind": "VARCHAR",
    "parent": "VARCHAR DEFAULT ''",
    "name": "VARCHAR DEFAULT ''",
    "version": "INTEGER DEFAULT -1",
    "writes": "INTEGER DEFAULT 1",
    "session": "BIGINT DEFAULT 0",
    "author": "VARCHAR DEFAULT ''",
    "is_exact": "BOOLEAN DEFAULT true",
    "readable": "BOOLEAN",
    "data": "BLOB",
    "missing": "VARCHAR DEFAULT ''",
    "acl": "VARCHAR DEFAULT ''",
    "since_ms": "BIGINT DEFAULT 0",
    "znode_kind": "VARCHAR DEFAULT ''",
    "size": "INTEGER DEFAULT -1",
    "leader_time_ms": "BIGINT DEFAULT 0",
    "ttl_ms": "BIGINT DEFAULT 0",
    "aversion": "INTEGER DEFAULT -1",
    "access": "VARCHAR DEFAULT ''",
}
assert tuple(ROW_COLUMNS) == Row.__struct_fields__

SNAPSHOT_COLUMNS = {
    "parent": "VARCHAR",
    "name": "VARCHAR",
    "czxid": "BIGINT",
    "mzxid": "BIGINT",
    "ctime": "BIGINT",
    "mtime": "BIGINT",
    "version": "INTEGER",
    "aversion": "INTEGER",
    "cversion": "INTEGER",
    "pzxid": "BIGINT",
    "session": "BIGINT",
    "znode_kind": "VARCHAR",
    "readable": "BOOLEAN",
    "data": "BLOB",
    "missing": "VARCHAR",
    "size": "INTEGER",
}

SESSION_EVENT_COLUMNS = {
    "session": "BIGINT",
    "zxid": "BIGINT",
    "time_ms": "BIGINT",
    "closed": "BOOLEAN",
    "expired": "BOOLEAN",
    "timeout_ms": "INTEGER",
    "name": "VARCHAR",
    "client": "VARCHAR",
    "ended_by": "VARCHAR",
    "removal": "VARCHAR",
}
assert tuple(SESSION_EVENT_COLUMNS) == SessionEvent.__struct_fields__

# Computes the two hash columns. Queries filter on them, because DuckDB compares integers faster than strings.
HASHES = "parent_hash: hash_path(parent), path_hash: hash_path(path(parent, name))"


def format_table(name: str, columns: dict[str, str]) -> str:
    return f"{name} ({', '.join(f'{column} {kind}' for column, kind in columns.items())})"


def select_from_json(columns: dict[str, str]) -> str:
    """Return a SELECT that reads rows from one JSON parameter. This is many times faster than binding each value."""
    kinds = {name: kind.partition(" ")[0] for name, kind in columns.items()}
    structure = ", ".join(f'"{name}": "{"VARCHAR" if kind == "BLOB" else kind}"' for name, kind in kinds.items())
    values = ", ".join(f"from_base64(r.{name})" if kind == "BLOB" else f"r.{name}" for name, kind in kinds.items())
    # Without the inner subquery, DuckDB would fold the text into constants while it plans, which doubles the time.
    return f"SELECT {values} FROM (SELECT unnest(from_json((SELECT ?::VARCHAR), '[{{{structure}}}]')) AS r)"


# The table `counters` holds the nonzero Stat counters that were seen during reconciliation, and by
# `sequence_counters`. They must be stored because they cannot be derived from the recorded changes.
COUNTER_COLUMNS = {
    "parent_hash": "UINTEGER",
    "path_hash": "UINTEGER",
    "parent": "VARCHAR",
    "name": "VARCHAR",
    "time_ms": "BIGINT",
    "czxid": "BIGINT",
    "cversion": "INTEGER",
    "aversion": "INTEGER",
    "pzxid": "BIGINT",
}

# Selects the events that mark Zooscope's own sessions. A client can choose the same name, but that is recorded only
# when its session closes.
IS_OWN_SESSION = f"(name = '{OWN_SESSION_NAME}' AND NOT closed)"

_CHANGE_COLUMNS = {"parent_hash": "UINTEGER DEFAULT 0", "path_hash": "UINTEGER DEFAULT 0", **ROW_COLUMNS}

# See `zkbridge.features.history.archive`. `znode_kind`, `ttl_ms` and `owner` come from the znode's creation. `acl` is
# the ACL that the znode had from the position `acl_key` until the version ended. `created_key` and `acl_key` are
# positions in the form of the macro `sort_key`.
_ARCHIVE_COLUMNS = {name: kind.partition(" ")[0] for name, kind in _CHANGE_COLUMNS.items()} | {
    "owner": "BIGINT",
    "created_key": "HUGEINT",
    "created_ms": "BIGINT",
    "acl_key": "HUGEINT",
    # The remaining columns describe the overwrite or deletion that ended the version.
    "is_deleted": "BOOLEAN",
    "end_zxid": "BIGINT",
    "end_number": "UINTEGER",
    "end_ms": "BIGINT",
    "end_session": "BIGINT",
    "end_author": "VARCHAR",
    "end_is_exact": "BOOLEAN",
    "end_since_ms": "BIGINT",
    "end_access": "VARCHAR",
    # Whether the value is for admins only, because of an unreadable znode whose rows have been pruned.
    "is_restricted": "BOOLEAN",
}

# `progress` gets one row per hour, with the time and the zxid that the history had reached. No row is added while the
# clock cannot be trusted. Three other tables have a single row:
# - `watermark` holds the zxid and the time up to which the history is complete.
# - `pruned` holds the zxid up to which retention has removed rows: the horizon.
# - `retention` holds the zxid up to which versions have been archived, and the `ClockState` as JSON.
_SCHEMA = f"""
CREATE TABLE {format_table("sorted", _CHANGE_COLUMNS)};
CREATE TABLE {format_table("recent", _CHANGE_COLUMNS)};
CREATE TABLE {format_table("counters", COUNTER_COLUMNS)};
CREATE TABLE {format_table("session_events", SESSION_EVENT_COLUMNS)};
CREATE TABLE watermark (zxid BIGINT, until_ms BIGINT);
CREATE TABLE pruned (zxid BIGINT);
CREATE TABLE applied_rules (is_hidden BOOLEAN, path VARCHAR);
CREATE TABLE {format_table("archive", _ARCHIVE_COLUMNS)};
CREATE TABLE lifetimes (path_hash UINTEGER, digest UHUGEINT, first_zxid BIGINT, last_key HUGEINT, deleted_zxid BIGINT);
CREATE TABLE progress (zxid BIGINT, time_ms BIGINT);
CREATE TABLE retention (archived_zxid BIGINT, clock VARCHAR);
INSERT INTO retention VALUES (0, '{{}}');
INSERT INTO watermark VALUES (0, 0);
INSERT INTO pruned VALUES (0);
"""

_COLUMNS_QUERY = """
SELECT table_name, column_name, data_type FROM duckdb_columns()
WHERE table_oid IN (SELECT table_oid FROM duckdb_tables() WHERE NOT temporary) ORDER BY column_index
"""


def _connect(file: str) -> duckdb.DuckDBPyConnection:
    # Joins run as written, with the right side in memory. DuckDB misjudges how many rows share a parent, and would
    # otherwise sometimes hold millions of them.
    return duckdb.connect(
        file,
        config={
            "threads": 1,
            "memory_limit": "256MB",
            "autoinstall_known_extensions": False,
            "disabled_optimizers": "join_order,build_side_probe_side",
            # DuckDB assumes that a common table expression is small, and would join millions of rows in a nested loop.
            "asof_loop_join_threshold": 0,
        },
    )


CHANGES_FORMAT = FileFormat(
    CHANGES_FILE, _connect, _COLUMNS_QUERY, _SCHEMA, upgrades.CHANGES_STEPS, upgrades.UNNUMBERED_CHANGES_TABLES
)

# These hold no data, so they are defined whenever the file is opened, and need no migrations.
_DEFINITIONS = f"""
CREATE OR REPLACE VIEW changes AS SELECT * FROM sorted UNION ALL SELECT * FROM recent;
CREATE TEMP TABLE {format_table("snapshot", SNAPSHOT_COLUMNS)};
CREATE OR REPLACE MACRO hash_path(path) AS (md5_number_lower(path) % 4294967296)::UINTEGER;
CREATE OR REPLACE MACRO path(parent, name) AS CASE parent WHEN '/' THEN '/' || name ELSE parent || '/' || name END;
CREATE OR REPLACE MACRO sort_key(zxid, number) AS zxid::HUGEINT * 4294967296 + number;
"""

INSERT_ROWS = (
    f"INSERT INTO recent SELECT {HASHES}, * FROM ({select_from_json(ROW_COLUMNS)}) AS rows({', '.join(ROW_COLUMNS)})"
)

IS_PATH = "parent_hash = hash_path($parent) AND path_hash = hash_path($path) AND parent = $parent AND name = $name"
# Matches a znode and its descendants.
IN_SUBTREE = f"({IS_PATH} OR parent = $path OR starts_with(parent, rtrim($path, '/') || '/'))"

# The ACL version of a 'created' or 'acl' row, or -1 if it is unknown. A row whose ACL came from the transaction stream
# has no `aversion`. Its ACL version is then the column `version` for an ACL change, and 0 for a creation.
ACL_VERSION = "CASE WHEN aversion <> -1 THEN aversion WHEN acl = '' THEN -1 WHEN kind = 'acl' THEN version ELSE 0 END"

# See `Row.access`.
IS_ACCESS_MARKER = "(kind = 'acl' AND access <> '')"
IS_LISTED = "(kind = 'acl' OR access = '')"

# A znode is unreadable if the last of its rows that match `SETS_ACCESS` also matches `DENIES_ACCESS`.
SETS_ACCESS = f"(kind IN ('created', 'deleted') OR {IS_ACCESS_MARKER})"
DENIES_ACCESS = "(kind <> 'deleted' AND readable IS false)"

IS_GAP = "parent_hash = hash_path('') AND path_hash = hash_path('/') AND kind = 'gap'"

SELECT_HISTORY_START = f"SELECT max(time_ms) FROM changes WHERE {IS_GAP} AND since_ms = 0"


def bind_path(path: str) -> dict[str, Any]:
    """Return the query parameters for `IS_PATH` and `IN_SUBTREE`."""
    return {"path": path, "parent": parent_of(path), "name": name_of(path)}


class ChangeTables:
    """Open, create or migrate the files in a locked directory, and purge newly ``hidden`` and ``redacted`` paths.

    Attributes:
        database: The connection of the thread that handles requests. Other threads use their own cursors.
        rewrite_lock: Held while updating existing rows, so that maintenance does not move or delete them concurrently.
        trim_lock: Held while the archive is trimmed, or while a request changes it. Take it before ``rewrite_lock``.
    """

    def __init__(self, directory: Path, hidden: Sequence[str], redacted: Sequence[str]) -> None:
        self.directory = directory
        # Held by `write_transaction` and `checkpoint`, because CHECKPOINT fails while another thread is writing.
        self._write_lock = threading.Lock()
        self.rewrite_lock = threading.Lock()
        self.trim_lock = threading.Lock()
        self.values = ValueStore(directory)
        # With a new file, no row would refer to the values, and the sweep would delete them all.
        if not (directory / CHANGES_FILE).exists() and not self.values.is_empty:
            raise FormatError(f"{CHANGES_FILE} is missing, although {VALUES_FILE} has its values")
        self.database = open_purged(
            directory / CHANGES_FILE, lambda: CHANGES_FORMAT.open(directory).execute(_DEFINITIONS), hidden, redacted
        )
        self.sweep_values(self.database)

    def close(self) -> None:
        self.database.close()
        self.values.close()

    @contextlib.contextmanager
    def write_transaction(self) -> Iterator[None]:
        with self._write_lock, transaction(self.database):
            yield

    def checkpoint(self, database: duckdb.DuckDBPyConnection) -> None:
        """Run a checkpoint, once the queries have ended that began before the last write.

        FORCE CHECKPOINT would hold up all other requests while it waits.
        """
        deadline = time.monotonic() + CHECKPOINT_TIMEOUT_SECONDS
        while True:
            try:
                with self._write_lock:
                    database.execute("CHECKPOINT")
                return
            except duckdb.TransactionException:
                if time.monotonic() > deadline:
                    raise
                time.sleep(CHECKPOINT_RETRY_SECONDS)

    def advance_watermark(self, zxid: int, until_ms: int) -> None:
        self.correct_watermark(until_ms)
        query = "UPDATE watermark SET zxid = greatest(zxid, ?), until_ms = greatest(until_ms, ?)"
        self.database.execute(query, [zxid, until_ms])

    def correct_watermark(self, now_ms: int) -> None:
        """Move the watermark's time back if it is far ahead of ``now_ms``.

        Such a time comes from a clock that was wrong. The next gap begins at the watermark, and would be dated in the
        future.
        """
        if query_int(self.database, "SELECT until_ms FROM watermark") > now_ms + MAX_STEP_MS:
            trusted_ms = query_int(self.database, "SELECT arg_max(time_ms, rowid) FROM progress") or now_ms
            self.database.execute("UPDATE watermark SET until_ms = least(until_ms, ?)", [trusted_ms])

    def sweep_values(self, database: duckdb.DuckDBPyConnection) -> None:
        """Delete the large values that no row refers to."""
        with self._write_lock:
            self.values.begin_sweep()
        digests = (f"SELECT data FROM {table} WHERE {HAS_DIGEST}" for table in ("changes", "archive"))
        result = database.execute(f"{' UNION ALL '.join(digests)} ORDER BY data")
        self.values.sweep(digest for (digest,) in iter(result.fetchone, None))
        result.fetchall()  # An unfinished result would keep its transaction open.


def format_until(database: duckdb.DuckDBPyConnection, time_ms: int) -> str:
    """Return a condition for the rows up to a time.

    An observed change that is dated long before the history began comes from a wrong clock. For example, zxid 10 is
    dated 12:00 today, and zxid 11 is dated 1970. A plain comparison of times would make zxid 11 the last change up to
    11:00, and so select a state that includes zxid 10. If there is such a row, the condition therefore also ends before
    the first zxid that is dated after ``time_ms``.
    """
    condition = f"time_ms <= {time_ms:d}"
    misdated = f"""SELECT count(*) FROM changes WHERE zxid > (SELECT zxid FROM pruned)
        AND time_ms < {query_int(database, SELECT_HISTORY_START) - MAX_STEP_MS} AND number < {MIN_RECONCILED_NUMBER}"""
    later = f"""SELECT min(zxid) FROM changes WHERE kind <> 'gap' AND zxid > (SELECT zxid FROM pruned)
        AND time_ms > {time_ms:d} AND time_ms <= (SELECT until_ms + {MAX_STEP_MS} FROM watermark)"""
    if query_int(database, misdated) and (next_zxid := query_int(database, later)):
        condition += f" AND zxid < {next_zxid:d}"
    return condition


def select_parents_under(parents: str, roots: str) -> str:
    """Return a query for the paths from the query ``parents`` that are at or under a path from the query ``roots``."""
    # The descendants of a path sort between "path/" and "path0". A join by prefix would take quadratic time.
    # Sorting 30,000 roots with long names exceeds the memory limit, so skip those that are too long to be an ancestor.
    return f"""SELECT parent FROM ({parents}) AS parents(parent) ASOF JOIN (
        SELECT range_start: rtrim(root, '/') || '/', range_end: max(rtrim(root, '/') || '0') OVER (ORDER BY range_start)
        FROM ({roots}) AS roots(root)
        WHERE strlen(root) <= (SELECT max(strlen(parent)) FROM ({parents}) AS parents(parent))
    ) ON parent || '/' >= range_start WHERE parent || '/' < range_end"""


def find_zxid_at(database: duckdb.DuckDBPyConnection, time_ms: int) -> int:
    """Return the zxid of the last change up to a time, or 0 if there is none."""
    until = format_until(database, time_ms)
    return query_int(database, f"SELECT max(zxid) FROM changes WHERE kind <> 'gap' AND {until}")


def count_dead_rows(database: duckdb.DuckDBPyConnection, table: str) -> int:
    """Count the deleted rows that still take space. DuckDB frees them only if that saves a group of 122,880 rows."""
    query = f"SELECT estimated_size - (SELECT count(*) FROM {table}) FROM duckdb_tables() WHERE table_name = '{table}'"
    return query_int(database, query)


def compact(database: duckdb.DuckDBPyConnection, table: str) -> None:
    """Rewrite ``sorted`` or ``archive`` without its dead rows, in one transaction.

    The write-ahead log would hold a third, uncompressed copy of the rows. DuckDB skips it if the commit triggers a
    checkpoint, which requires that no other transaction is open.
    """
    columns = {"sorted": _CHANGE_COLUMNS, "archive": _ARCHIVE_COLUMNS}[table]
    ((threshold,),) = database.execute("SELECT current_setting('checkpoint_threshold')").fetchall()
    database.execute("SET checkpoint_threshold = '1KB'")
    try:
        with transaction(database):
            database.execute(
                f"""CREATE TABLE {format_table("compacted", columns)};
                INSERT INTO compacted BY NAME FROM {table};
                DROP TABLE {table};
                ALTER TABLE compacted RENAME TO {table}"""
            )
    finally:
        database.execute(f"SET checkpoint_threshold = '{threshold}'")


def query_int(database: duckdb.DuckDBPyConnection, query: str) -> int:
    """Return the single value of a query, or 0 for NULL."""
    return int(database.execute(query).fetchall()[0][0] or 0)


@contextlib.contextmanager
def transaction(database: duckdb.DuckDBPyConnection) -> Iterator[None]:
    database.execute("BEGIN")
    try:
        yield
    except BaseException:
        with contextlib.suppress(duckdb.Error):
            database.execute("ROLLBACK")
        raise
    database.execute("COMMIT")


@contextlib.contextmanager
def translate_errors() -> Iterator[None]:
    """Convert errors of DuckDB and SQLite to `StorageError`."""
    try:
        yield
    except sqlite3.Error as error:
        raise StorageError(f"the file {VALUES_FILE} cannot be used ({error})", DAMAGED_FILE_HINT) from error
    except duckdb.Error as error:
        message = str(error)
        for code in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
            if os.strerror(code) in message:
                raise StorageError(os.strerror(code).lower()) from error
        if isinstance(error, duckdb.OutOfMemoryException):
            lacking = "disk space for temporary files" if "max_temp_directory_size" in message else "memory"
            raise StorageError(f"the history has run out of {lacking}") from error
        reason = f"the file {CHANGES_FILE} cannot be used ({message.splitlines()[0][:200]})"
        raise StorageError(reason, DAMAGED_FILE_HINT) from error
