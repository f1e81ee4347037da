"""Migrate the change history from format 2, which 1.0.0rc4 to rc6 wrote, to format 3.

Format 2 can hold names and values that Zooscope was never allowed to read, and only the queries of those releases could
filter them out. The migration therefore erases the past of every subtree that was ever unreadable, after copying the
files.

This module must keep working on format 2, so it uses no constants of the current format.
"""

from __future__ import annotations

import contextlib
import logging
import shutil
import sqlite3
from pathlib import Path

import duckdb

from zkbridge import files
from zkbridge.model.text import format_bytes
from zkbridge.storage.directory import SET_ASIDE_FILE
from zkbridge.storage.file_format import FormatError

COPY_DIRECTORY = "before-upgrade"

_FILES = ("changes.duckdb", "values.sqlite")

_HAS_UNREADABLE = """
SELECT EXISTS (FROM sorted WHERE NOT readable) OR EXISTS (FROM recent WHERE NOT readable)
    OR EXISTS (FROM archive WHERE listable_key IS NOT NULL)
"""

_PATH = "if(parent = '/', '', parent) || '/' || name"

# The descendants of a path sort between "path/" and "path0".
_CREATE_ERASED = f"""
CREATE TEMP TABLE unreadable AS
SELECT DISTINCT parent, name FROM (FROM sorted UNION ALL FROM recent) WHERE NOT readable;
CREATE TEMP TABLE erased_parents AS
SELECT parent FROM (
    SELECT parent FROM sorted UNION SELECT parent FROM recent UNION SELECT parent FROM archive
    UNION SELECT parent FROM counters
) ASOF JOIN (
    SELECT range_start: base || '/', range_end: max(base || '0') OVER (ORDER BY range_start)
    FROM (SELECT base: rtrim({_PATH}, '/') FROM unreadable)
) ON parent || '/' >= range_start WHERE parent || '/' < range_end
"""

_IS_DESCENDANT = "(name <> '' AND parent IN (FROM erased_parents))"
_IS_UNREADABLE = "(kind <> 'gap' AND (parent, name) IN (SELECT (parent, name) FROM unreadable))"

# The unreadable znode itself keeps its creations and deletions, as if it had never been readable. Its past then counts
# as unknown rather than empty, and the next reconciliation records a return of access instead of new znodes.
_ERASE_ROWS = f"""
DELETE FROM {{table}} WHERE {_IS_DESCENDANT} OR ({_IS_UNREADABLE} AND kind NOT IN ('created', 'deleted'));
UPDATE {{table}} SET readable = false, data = NULL, missing = 'was-unreadable', size = -1, acl = '', aversion = -1
WHERE kind = 'created' AND {_IS_UNREADABLE}
"""

# A version with a `listable_key` was written while an ancestor was unreadable.
_REWRITE_ARCHIVE = f"""
CREATE OR REPLACE TABLE archive AS
SELECT parent_hash, path_hash, zxid, number, time_ms, kind, parent, name, version, writes, session, author, is_exact,
    readable, data, missing, acl, since_ms, znode_kind, size, leader_time_ms, ttl_ms, aversion, access: '', owner,
    created_key, created_ms, acl_key, is_deleted, end_zxid, end_number, end_ms, end_session, end_author, end_is_exact,
    end_since_ms, end_access: '', is_restricted
FROM archive WHERE listable_key IS NULL AND NOT {_IS_DESCENDANT} AND NOT {_IS_UNREADABLE}
"""

logger = logging.getLogger(__name__)


def keep_copy(database: duckdb.DuckDBPyConnection, directory: Path, version: int) -> None:
    """Copy the history's files if `migrate` will erase anything.

    The copy is marked as set aside, so that 1.0.0rc6 opens it read-only.

    Raises:
        FormatError: The disk has no room for the copy, or ``directory`` is such a copy. Other errors are passed on.
    """
    if directory.name == COPY_DIRECTORY:
        raise FormatError("only 1.0.0rc6 can open the copy from before the upgrade")
    if version != 2 or not database.execute(_HAS_UNREADABLE).fetchall()[0][0]:
        return
    target = directory / COPY_DIRECTORY
    unfinished = directory / f"{COPY_DIRECTORY}.unfinished"
    shutil.rmtree(unfinished, ignore_errors=True)
    # The migration itself can need as much room again. Trying anyway would fill the disk at every retry.
    needed_bytes = 2 * sum(file.stat().st_size for name in _FILES if (file := directory / name).exists())
    if shutil.disk_usage(directory).free < needed_bytes:
        raise FormatError(
            f"the upgrade keeps a copy of the history, and needs {format_bytes(needed_bytes)} of free space"
        )
    try:
        _copy_files(database, directory, unfinished)
        # If a copy exists already, it was left by an earlier attempt that failed after copying, or by an upgrade that
        # was rolled back. The new copy replaces it.
        shutil.rmtree(target, ignore_errors=True)
        files.move(unfinished, target)
    finally:
        shutil.rmtree(unfinished, ignore_errors=True)
    logger.warning(
        "The upgrade erases the past of the subtrees that Zooscope could not always read. A copy of the whole history "
        "is in %s, which only 1.0.0rc6 can show. It can contain secrets. See 'zooscope docs upgrades'.",
        target,
    )


def _copy_files(database: duckdb.DuckDBPyConnection, directory: Path, target: Path) -> None:
    files.make_directory(target)
    database.execute("CHECKPOINT")
    shutil.copy(directory / "changes.duckdb", target)
    if (directory / "values.sqlite").exists():
        with contextlib.closing(sqlite3.connect(directory / "values.sqlite")) as values:
            values.execute("SELECT count(*) FROM sqlite_master")  # This rolls back a write that a crash interrupted.
        shutil.copy(directory / "values.sqlite", target)
    for file in target.iterdir():
        files.sync(file)
    files.write_file(target / SET_ASIDE_FILE, b"{}")


def migrate(database: duckdb.DuckDBPyConnection) -> None:
    # DuckDB cannot alter a table after its rows were changed in the same transaction.
    for table in ("sorted", "recent"):
        database.execute(f"ALTER TABLE {table} ADD COLUMN access VARCHAR DEFAULT ''")
    database.execute(_CREATE_ERASED)
    for table in ("sorted", "recent"):
        database.execute(_ERASE_ROWS.format(table=table))
    database.execute(_REWRITE_ARCHIVE)
    database.execute(f"DELETE FROM counters WHERE {_IS_DESCENDANT}")
    database.execute("DROP TABLE unreadable; DROP TABLE erased_parents; DROP TABLE stream")
