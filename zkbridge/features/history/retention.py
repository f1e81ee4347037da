"""Keep the change history sorted, and within its retention period and its disk budget."""

from __future__ import annotations

import contextlib
from collections.abc import Callable

import duckdb

from zkbridge.features.history.change_tables import (
    CHANGES_FILE,
    ChangeTables,
    query_int,
    transaction,
    translate_errors,
)
from zkbridge.features.history.change_writer import ChangeWriter
from zkbridge.features.history.messages import (
    GAP_NUMBER,
)
from zkbridge.features.history.values import HAS_DIGEST
from zkbridge.storage.config import DAY_MS

# Rows are moved from the table `recent` to the table `sorted` when there are more than SORT_THRESHOLD_ROWS of them.
# They are also moved when the data added since the last move exceeds the disk budget divided by
# SORT_THRESHOLD_BUDGET_DIVISOR.
SORT_THRESHOLD_ROWS = 500_000
SORT_THRESHOLD_BUDGET_DIVISOR = 16

# The fraction of the disk budget that rows may use. Deleting old rows makes DuckDB rewrite the others, which briefly
# doubles the space needed.
ROWS_FILL_RATIO = 0.45

# The fraction of the disk budget that large values may use. The rest leaves room for SQLite's journal and for the
# values that arrive while older ones are being deleted.
VALUES_FILL_RATIO = 0.8

# The fraction of the rows, or of the large values, that is removed at once when the disk budget is used up.
EVICTION_RATIO = 0.2

# How often expired rows are deleted. Finding them requires a full scan, which is too slow for every maintenance run.
RETENTION_INTERVAL_MS = 3_600_000

# Deletes the rows up to a zxid. The last state of each existing znode is kept, because later rows build on it.
# So are the last two changes of its readability, from which `past_access` decides who may see the remaining rows.
_DELETE_SUPERSEDED = """
DELETE FROM sorted WHERE zxid <= $zxid AND rowid NOT IN (
    SELECT unnest([state, creation, acl]) FROM (
        SELECT arg_max(rowid, sort_key(zxid, number)) FILTER (kind <> 'acl') AS state,
            coalesce(arg_max(rowid, sort_key(zxid, number)) FILTER (kind = 'created'), -1) AS creation,
            coalesce(arg_max(if(kind = 'acl', rowid, -1), sort_key(zxid, number))
                FILTER (kind IN ('created', 'acl')), -1) AS acl,
            arg_max(kind, sort_key(zxid, number)) FILTER (kind <> 'acl') AS kind
        FROM sorted WHERE zxid <= $zxid AND kind <> 'gap' GROUP BY parent, name
    ) WHERE kind <> 'deleted'
    UNION ALL
    SELECT unnest(arg_max(id, key, 2)) FROM (
        SELECT rowid AS id, sort_key(zxid, number) AS key, parent, name FROM sorted
        WHERE zxid <= $zxid AND (readable IS NOT NULL OR kind = 'deleted')
            AND path_hash IN (SELECT path_hash FROM sorted WHERE NOT readable)
        QUALIFY readable IS DISTINCT FROM lag(readable) OVER (PARTITION BY parent, name ORDER BY key)
            AND key > max(if(kind = 'deleted', key, -1)) OVER (PARTITION BY parent, name)
    ) GROUP BY parent, name
)
"""

# Expires the overwritten values in the rows that are kept. Nothing may be left to show that they were never readable.
_EXPIRE_SUPERSEDED = """
UPDATE sorted SET data = NULL, missing = 'expired' WHERE zxid <= $zxid AND data IS NOT NULL AND rowid NOT IN (
    SELECT arg_max(rowid, sort_key(zxid, number)) FROM sorted
    WHERE zxid <= $zxid AND kind IN ('created', 'data') GROUP BY parent, name
)
"""

# Deletes the rows under each unreadable znode that was deleted up to a zxid. Their own deletions may not have been
# recorded, and they must not outlast the rows that restrict them.
_DELETE_ORPHANS = """
DELETE FROM sorted USING (
    SELECT path(parent, name) || '/' AS prefix, max(zxid) AS deleted_zxid FROM sorted
    WHERE kind = 'deleted' AND zxid <= $zxid AND path_hash IN (SELECT path_hash FROM sorted WHERE NOT readable)
        AND path_hash IN (SELECT parent_hash FROM sorted)
    GROUP BY parent, name
) WHERE zxid < deleted_zxid AND starts_with(parent || '/', prefix)
"""

# Expires a fraction of the large values, starting with those that were overwritten or deleted longest ago. It does not
# matter when a value was written, because users are most likely to restore a value that was just lost, however old it
# is. Values that are still current expire after all others, in descending order of size.
_EXPIRE_VALUES = f"""
UPDATE sorted SET data = NULL, missing = 'expired' WHERE {HAS_DIGEST} AND data IN (
    SELECT digest FROM (
        SELECT digest, max(replaced_zxid) AS last_used_zxid, max(size) AS bytes FROM (
            SELECT if({HAS_DIGEST}, data, NULL) AS digest, size,
                lead(zxid, 1, 1::BIGINT << 62) OVER (PARTITION BY parent_hash, path_hash ORDER BY zxid, number)
                    AS replaced_zxid
            FROM changes WHERE kind IN ('created', 'data', 'deleted')
                AND path_hash IN (SELECT path_hash FROM sorted WHERE {HAS_DIGEST})
        ) WHERE digest IS NOT NULL GROUP BY digest
    ) QUALIFY sum(bytes) OVER (ORDER BY last_used_zxid, bytes DESC, digest) - bytes
        < sum(bytes) OVER () * {EVICTION_RATIO}
)
"""

_UNPRUNED_ROWS = "sorted WHERE zxid > (SELECT zxid FROM pruned)"

_SELECT_USED_BYTES = (
    "SELECT used_blocks * block_size FROM pragma_database_size() WHERE database_name = current_database()"
)


class Retention:
    """Maintain the files on a cursor of its own, so that requests can be handled meanwhile."""

    def __init__(
        self,
        tables: ChangeTables,
        writer: ChangeWriter,
        max_bytes: int,
        retention_days: int,
        clock: Callable[[], float],
    ) -> None:
        self._tables = tables
        self._database = tables.database
        self._values = tables.values
        self._writer = writer
        self._max_bytes = max_bytes
        self._retention_days = retention_days
        self._clock = clock
        self._next_retention_ms = 0
        # The value of `ChangeWriter.added_bytes` at the time of the last sort.
        self._sorted_bytes = 0

    @property
    def is_maintenance_due(self) -> bool:
        """True if `run_maintenance` must run now, because recent writes could otherwise exceed the disk budget."""
        return self._writer.added_bytes - self._sorted_bytes > self._max_bytes // SORT_THRESHOLD_BUDGET_DIVISOR

    def run_maintenance(self) -> None:
        """Sort the new rows if there are many, and delete history that is too old or exceeds the disk budget.

        Call this method periodically.
        """
        with translate_errors(), self._tables.rewrite_lock, contextlib.closing(self._database.cursor()) as database:
            if self.is_maintenance_due or query_int(database, "SELECT count(*) FROM recent") > SORT_THRESHOLD_ROWS:
                self._sort_recent(database)
            now_ms = int(self._clock() * 1000)
            if now_ms >= self._next_retention_ms:
                expired = f"zxid > (SELECT zxid FROM pruned) AND time_ms < {now_ms - self._retention_days * DAY_MS}"
                if zxid := query_int(database, f"SELECT max(zxid) FROM changes WHERE {expired}"):
                    self._sort_recent(database)
                    self._prune(database, zxid)
                self._next_retention_ms = now_ms + RETENTION_INTERVAL_MS
            while self._free_space(database):
                pass

    def _sort_recent(self, database: duckdb.DuckDBPyConnection) -> None:
        added_bytes = self._writer.added_bytes
        if query_int(database, "SELECT count(*) FROM recent"):
            with transaction(database):
                database.execute(
                    "INSERT INTO sorted SELECT * FROM recent ORDER BY parent_hash, path_hash, zxid, number"
                )
                database.execute("DELETE FROM recent")
            self._tables.checkpoint(database)
        self._sorted_bytes = added_bytes

    def _free_space(self, database: duckdb.DuckDBPyConnection) -> bool:
        """Free some space if the disk budget is used up. Return whether the caller should call this method again.

        Rows and large values are stored in separate files. Space is freed only in the file that uses more of the
        budget. This ensures that a burst of large values cannot evict rows, and vice versa.
        """
        row_bytes = query_int(database, _SELECT_USED_BYTES) / ROWS_FILL_RATIO
        value_bytes = self._values.size_bytes / VALUES_FILL_RATIO
        # DuckDB reuses free blocks but rarely shrinks its file. If the budget is exceeded only because of those free
        # blocks, removing rows would not help, so large values are expired instead.
        file_bytes = (self._tables.directory / CHANGES_FILE).stat().st_size
        if max(row_bytes, file_bytes) + value_bytes <= self._max_bytes:
            return False
        if value_bytes > row_bytes or row_bytes + value_bytes <= self._max_bytes:
            self._sort_recent(database)
            expired_count = query_int(database, _EXPIRE_VALUES)
            self._tables.sweep_values(database)
            return expired_count > 0
        eviction_zxid = query_int(database, f"SELECT approx_quantile(zxid, {EVICTION_RATIO}) FROM {_UNPRUNED_ROWS}")
        if self._prune(database, eviction_zxid):
            return True
        # No more rows can be deleted, because only the last state of each znode is left. Expire the small values.
        database.execute(f"UPDATE sorted SET data = NULL, missing = 'expired' WHERE data <> '' AND NOT {HAS_DIGEST}")
        self._tables.checkpoint(database)
        return False

    def _prune(self, database: duckdb.DuckDBPyConnection, zxid: int) -> bool:
        """Delete the superseded rows up to ``zxid``, and record a gap there. Do nothing and return False for zxid 0."""
        if not zxid:
            return False
        with transaction(database):
            time_ms = query_int(database, f"SELECT max(time_ms) FROM sorted WHERE zxid <= {zxid:d}")
            for statement in (_DELETE_ORPHANS, _DELETE_SUPERSEDED, _EXPIRE_SUPERSEDED):
                database.execute(statement, {"zxid": zxid})
            database.execute("DELETE FROM counters WHERE path_hash NOT IN (SELECT path_hash FROM changes)")
            values = (
                f"parent_hash: hash_path(''), path_hash: hash_path('/'), "
                f"zxid: {zxid:d}, number: {GAP_NUMBER}, time_ms: {time_ms:d}, kind: 'gap'"
            )
            database.execute(f"INSERT INTO sorted BY NAME SELECT {values}")
            database.execute("DELETE FROM session_events WHERE zxid <= ?", [zxid])
            database.execute("UPDATE pruned SET zxid = ?", [zxid])
        self._tables.checkpoint(database)
        self._tables.sweep_values(database)
        return True
