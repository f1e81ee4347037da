"""Append observed changes to the history, and fill in the values that the backfill fetches later."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Mapping, Sequence
from os.path import commonprefix

import msgspec

from zkbridge.features.history import lifetimes
from zkbridge.features.history.change_tables import (
    ACL_VERSION,
    INSERT_ROWS,
    ROW_COLUMNS,
    SESSION_EVENT_COLUMNS,
    ChangeTables,
    query_int,
    select_from_json,
    translate_errors,
)
from zkbridge.features.history.messages import (
    LAST_POSITION,
    MAX_WRITES_PAGE_ROWS,
    ChangePage,
    Position,
    ResumeInfo,
    Row,
    RowAcl,
    SessionEvent,
)
from zkbridge.features.history.rows import postpone
from zkbridge.features.history.tree_at import format_hashes, format_integers
from zkbridge.features.history.values import HAS_DIGEST, MAX_INLINE_BYTES
from zkbridge.model.visibility import ancestors
from zkbridge.model.znode import join, owner_of, parent_of

MAX_BACKFILL_ROWS = 2_000
MAX_BACKFILL_BYTES = 2_000_000

_INSERT_SESSION_EVENTS = f"INSERT INTO session_events {select_from_json(SESSION_EVENT_COLUMNS)}"

# Selects the rows whose values the backfill should fetch. These are the rows marked as 'pending', and the rows whose
# value was dropped under load and is still the znode's current value.
_SELECT_ROWS_TO_BACKFILL = f"""
SELECT * FROM (
    SELECT {", ".join(ROW_COLUMNS)} FROM (
        FROM changes WHERE missing = 'pending'
        UNION ALL FROM changes WHERE missing = 'dropped' AND sort_key(zxid, number) IN (
            SELECT max(sort_key(zxid, number)) FROM changes
            WHERE kind IN ('created', 'data', 'deleted')
                AND path_hash IN (SELECT path_hash FROM changes WHERE missing = 'dropped')
            GROUP BY parent_hash, path_hash
        )
    ) ORDER BY size LIMIT {MAX_BACKFILL_ROWS}
) QUALIFY sum(size) OVER (ORDER BY size, zxid, number) - size < {MAX_BACKFILL_BYTES}
"""

# Matches the last write of each existing znode that matches {paths}. The groups hold no names, to save memory.
_IS_LAST_WRITE = """kind IN ('created', 'data') AND {paths} AND sort_key(zxid, number) IN (
    SELECT max(sort_key(zxid, number)) FROM changes WHERE kind IN ('created', 'data', 'deleted') AND {paths}
    GROUP BY hash(path_hash, parent, name)
)"""

_SELECT_WITHOUT_VALUES = f"SELECT {', '.join('NULL' if name == 'data' else name for name in ROW_COLUMNS)} FROM changes"

_FILL_COLUMNS = {name: ROW_COLUMNS[name] for name in ("zxid", "number", "parent", "name", "data", "missing", "size")}

_ACL_COLUMNS = {"path": "VARCHAR"} | {name: ROW_COLUMNS[name] for name in ("zxid", "number", "aversion", "acl")}

# For each existing znode that matches {paths}: the zxids of its creation and last write, its ACL version, and whether
# it is readable.
_SELECT_EXISTING_ZNODES = f"""
SELECT path(parent, name), max(zxid) FILTER (kind = 'created') AS czxid, max(zxid) FILTER (kind IN ('created', 'data')),
    arg_max({ACL_VERSION}, sort_key(zxid, number)) FILTER (kind IN ('created', 'acl')),
    coalesce(arg_max(readable, sort_key(zxid, number)) FILTER (readable IS NOT NULL), true)
FROM changes WHERE kind <> 'gap' AND {{paths}} GROUP BY parent, name
HAVING czxid IS NOT NULL AND arg_max(kind, sort_key(zxid, number)) FILTER (kind <> 'acl') <> 'deleted'
"""

# Among the estimates, only a postponed row has the leader's time.
_SELECT_POSTPONED_CREATIONS = """
SELECT path(parent, name), max(zxid) FROM changes WHERE kind = 'created' AND {paths} GROUP BY parent, name
HAVING arg_max(NOT is_exact AND leader_time_ms > 0, sort_key(zxid, number))
"""

_SELECT_PARENTS = f"""
SELECT DISTINCT parent_hash, parent FROM changes
WHERE starts_with(parent, ?) AND path_hash IN {lifetimes.select_existing(LAST_POSITION[0])}
"""

_SELECT_CONTAINERS_AND_TTLS = f"""
SELECT path(parent, name), arg_max(znode_kind, sort_key(zxid, number)) AS last_kind,
    arg_max(ttl_ms, sort_key(zxid, number))
FROM changes WHERE kind IN ('created', 'deleted')
    AND path_hash IN (
        SELECT path_hash FROM changes
        WHERE znode_kind IN ('container', 'ttl') AND path_hash IN {lifetimes.select_existing(LAST_POSITION[0])}
    )
GROUP BY parent, name HAVING last_kind IN ('container', 'ttl')
"""


class ChangeWriter:
    """Write rows and their values. ``invalidate`` is called with the earliest time whose rows are about to change.

    Attributes:
        added_bytes: The total size of the rows and values that were added since the store was opened.
        times_changed: Set by the maintenance thread, which must not call ``invalidate`` itself.
    """

    def __init__(self, tables: ChangeTables, invalidate: Callable[[int], None]) -> None:
        self.added_bytes = 0
        self.times_changed = threading.Event()
        self._tables = tables
        self._database = tables.database
        self._values = tables.values
        self._invalidate = invalidate

    @property
    def resume_info(self) -> ResumeInfo:
        """The stream position from the last `append`, from which the learner can resume."""
        with translate_errors():
            ((resume_state, since_ms),) = self._database.execute("SELECT resume_state, since_ms FROM stream").fetchall()
            records = self._database.execute(_SELECT_CONTAINERS_AND_TTLS).fetchall() if resume_state else []
            owners = {path: owner_of(kind, 0, ttl) for path, kind, ttl in records}
            ((zxid, until_ms),) = self._database.execute("FROM watermark").fetchall()
            return ResumeInfo(resume_state, owners, since_ms, (zxid, until_ms) if until_ms else None)

    def append(
        self,
        rows: Sequence[Row],
        complete_until_ms: int,
        overwrite_from_zxid: int = 0,
        session_events: Sequence[SessionEvent] = (),
        resume_state: bytes | None = None,
        since_ms: int = 0,
    ) -> None:
        """Append rows in one transaction. See `zkbridge.features.history.messages.Append` for the arguments."""
        if self.times_changed.is_set():
            self.times_changed.clear()
            self._invalidate(0)
        self._invalidate(0 if overwrite_from_zxid else min((row.time_ms for row in rows), default=complete_until_ms))
        with translate_errors(), contextlib.ExitStack() as stack:
            if overwrite_from_zxid:
                stack.enter_context(self._tables.trim_lock)
                stack.enter_context(self._tables.rewrite_lock)
            stack.enter_context(self._tables.write_transaction())
            if overwrite_from_zxid:
                self._delete_from(overwrite_from_zxid, since_ms)
            if rows:
                encoded_rows = msgspec.json.encode(self._store_values(rows)).decode()
                self._database.execute(INSERT_ROWS, [encoded_rows])
                self.added_bytes += len(encoded_rows)
            if session_events:
                self._database.execute(_INSERT_SESSION_EVENTS, [msgspec.json.encode(session_events).decode()])
            if complete_until_ms:
                end_zxid = query_int(self._database, "SELECT zxid FROM watermark")
                last_zxid = query_int(self._database, f"SELECT max(zxid) FROM changes WHERE zxid > {end_zxid:d}")
                self._tables.advance_watermark(last_zxid, complete_until_ms)
            if resume_state is not None:
                self._database.execute("UPDATE stream SET resume_state = ?, since_ms = ?", [resume_state, since_ms])

    def place_after_parents(self, rows: list[Row], czxids: Mapping[int, int]) -> list[Row]:
        """Postpone the creations in ``czxids`` that precede the postponed creation of their parent.

        Such a znode would seem to have ended with the parent's predecessor. The stream leaves it at its czxid.
        """
        parents = {row.parent for row in rows if row.is_exact and row.number in czxids}
        if not parents:
            return rows
        query = _SELECT_POSTPONED_CREATIONS.format(paths=_match_hashes([*parents]))
        with translate_errors():
            postponed = dict(self._database.execute(query).fetchall())
        placed = []
        for row in rows:
            if row.number in czxids:
                if row.is_exact and row.zxid < postponed.get(row.parent, 0):
                    row = postpone(row, postponed[row.parent], row.time_ms)
                if not row.is_exact:
                    postponed[join(row.parent, row.name)] = row.zxid
            placed.append(row)
        return placed

    def omit_known_creations(self, rows: list[Row], czxids: Mapping[int, int]) -> list[Row]:
        """Drop the creations in ``czxids`` whose znodes the history has already, and keep only a change of their ACL.

        If such a znode was written unseen, `zkbridge.features.history.backfill.RevealedValues` finds that. If the
        history has a predecessor instead, its deletion is added, with the number before that of the creation.
        """
        if not czxids:
            return rows
        paths = [join(row.parent, row.name) for row in rows if row.number in czxids]
        with translate_errors():
            records = self._database.execute(_SELECT_EXISTING_ZNODES.format(paths=_match_hashes(paths))).fetchall()
            end_zxid = query_int(self._database, "SELECT zxid FROM watermark")
        existing = {path: state for path, *state in records}
        retained = []
        for row in rows:
            czxid, mzxid, aversion, is_readable = existing.pop(join(row.parent, row.name), (-1, -1, -1, False))
            if row.number not in czxids or czxid < 0:
                retained.append(row)
                continue
            change = Row(row.zxid, row.number, row.time_ms, "acl", row.parent, row.name, is_exact=False)
            # A postponed replacement must not follow a write of the new znode, or the rows of its children.
            if (czxid if row.is_exact else mzxid) < czxids[row.number]:
                retained += [msgspec.structs.replace(change, kind="deleted", number=row.number - 1), row]
            elif is_readable != row.readable or (is_readable and aversion != row.aversion):
                zxid = max(row.zxid, end_zxid)  # At the czxid, it would apply to the znode's whole life.
                retained.append(
                    msgspec.structs.replace(change, zxid=zxid, readable=row.readable, aversion=row.aversion)
                )
        return retained

    def _delete_from(self, zxid: int, since_ms: int) -> None:
        where = f"zxid >= {zxid:d} OR since_ms > {since_ms:d}"
        lifetimes.reopen(self._database, where)
        self._database.execute(
            f"""DELETE FROM session_events WHERE zxid >= {zxid:d};
            DELETE FROM sorted WHERE {where};
            DELETE FROM recent WHERE {where};
            DELETE FROM archive WHERE end_zxid >= {zxid:d} OR greatest(since_ms, end_since_ms) > {since_ms:d};
            UPDATE retention SET archived_zxid = least(archived_zxid, {zxid - 1:d});
            UPDATE watermark SET zxid = least(zxid, {zxid - 1:d})"""
        )

    def read_rows_to_backfill(self) -> ChangePage:
        """Read a page of the rows whose values are missing but may still be in ZooKeeper, smallest value first."""
        with translate_errors():
            return ChangePage(
                [Row(*columns) for columns in self._database.execute(_SELECT_ROWS_TO_BACKFILL).fetchall()]
            )

    def read_last_writes(self, paths: Sequence[str]) -> ChangePage:
        where = _IS_LAST_WRITE.format(paths=_match_hashes(paths))
        path_set = set(paths)
        return ChangePage([row for row in self._read_without_values(where) if join(row.parent, row.name) in path_set])

    def count_recorded_values(self, paths: Sequence[str]) -> int:
        """Unlike `read_last_writes`, read few columns, and only once: a large deletion asks about every znode."""
        query = f"""SELECT path(parent, name) FROM changes
            WHERE kind IN ('created', 'data', 'deleted') AND {_match_hashes(paths)}
            GROUP BY parent, name HAVING arg_max(kind <> 'deleted' AND missing = '', sort_key(zxid, number))"""
        with translate_errors():
            return len({path for (path,) in self._database.execute(query).fetchall()}.intersection(paths))

    def read_unreadable_writes(self, after: Position) -> ChangePage:
        return self._read_current_writes("missing = 'was-unreadable'", after)

    def read_parent_hashes(self, roots: frozenset[str]) -> list[int]:
        """This scans the history, unless the roots have never had children. It may run in another thread."""
        with translate_errors(), contextlib.closing(self._database.cursor()) as database:
            query = f"SELECT 1 FROM changes WHERE parent_hash IN ({format_hashes(roots)}) LIMIT 1"
            if not database.execute(query).fetchall():
                return []
            # In SQL, a join by prefix takes quadratic time, or too much memory if the paths are long.
            result = database.execute(_SELECT_PARENTS, [commonprefix([*roots])])
            return sorted(
                parent_hash
                for parent_hash, parent in iter(result.fetchone, None)
                if parent in roots or not roots.isdisjoint(ancestors(parent))
            )

    def read_child_writes(self, parent_hashes: Sequence[int], after: Position) -> ChangePage:
        """Also return the children of other znodes with the same hashes."""
        return self._read_current_writes(f"parent_hash IN ({format_integers(parent_hashes, 'UINTEGER')})", after)

    def _read_current_writes(self, where: str, after: Position) -> ChangePage:
        where = _match_current(f"{where} AND sort_key(zxid, number) > sort_key{after}")
        return ChangePage(self._read_without_values(f"{where} ORDER BY zxid, number LIMIT {MAX_WRITES_PAGE_ROWS}"))

    def _read_without_values(self, where: str) -> list[Row]:
        with translate_errors():
            return [Row(*row) for row in self._database.execute(f"{_SELECT_WITHOUT_VALUES} WHERE {where}").fetchall()]

    def mark_lost_values(self, budget_bytes: float) -> None:
        """If the file of large values has been lost, leave the smallest current ones to the backfill."""
        with translate_errors(), self._tables.rewrite_lock, self._tables.write_transaction():
            if not self._values.is_empty or not self._read_without_values(f"{HAS_DIGEST} LIMIT 1"):
                return
            self._database.execute(
                f"""CREATE TEMP TABLE lost AS SELECT key: sort_key(zxid, number),
                    reason: if(sum(size) OVER (ORDER BY size, zxid, number) <= ?, 'pending', 'over-budget')
                FROM changes WHERE {_match_current(HAS_DIGEST)}""",
                [budget_bytes],
            )
            for table in ("sorted", "recent"):
                self._database.execute(
                    f"""UPDATE {table} SET data = NULL, missing = reason
                    FROM lost WHERE sort_key(zxid, number) = key AND {HAS_DIGEST}"""
                )
            self._database.execute("DROP TABLE lost")

    def fill_values(self, rows: Sequence[Row]) -> None:
        """Store the values of rows that lack them, or the reasons why they are missing."""
        self._invalidate(0)
        zxids = [row.zxid for row in rows]
        with translate_errors(), self._tables.rewrite_lock, self._tables.write_transaction():
            encoded_rows = msgspec.json.encode(self._store_values(rows)).decode()
            for table in ("sorted", "recent"):
                self._database.execute(
                    f"""UPDATE {table} SET data = filled.data, missing = filled.missing, size = filled.size
                    FROM ({select_from_json(_FILL_COLUMNS)}) AS filled({", ".join(_FILL_COLUMNS)})
                    WHERE {table}.zxid = filled.zxid AND {table}.number = filled.number
                        AND {table}.parent = filled.parent AND {table}.name = filled.name
                        AND {table}.zxid BETWEEN {min(zxids):d} AND {max(zxids):d}
                        AND {table}.missing IN ('pending', 'dropped', 'was-unreadable', 'overwritten')""",
                    [encoded_rows],
                )

    def fill_acls(self, rows: Sequence[RowAcl]) -> None:
        """Store ACLs in the existing rows that they belong to."""
        encoded_rows = msgspec.json.encode(rows).decode()
        with translate_errors(), self._tables.rewrite_lock, self._tables.write_transaction():
            for table in ("sorted", "recent"):
                self._database.execute(
                    f"""UPDATE {table} SET acl = filled.acl, aversion = filled.aversion
                    FROM ({select_from_json(_ACL_COLUMNS)}) AS filled({", ".join(_ACL_COLUMNS)})
                    WHERE {table}.zxid = filled.zxid AND {table}.number = filled.number
                        AND path_hash = hash_path(filled.path)""",
                    [encoded_rows],
                )

    def _store_values(self, rows: Sequence[Row]) -> list[Row]:
        """Move large values to the value store, and return the rows with digests in their place.

        Call this method inside `write_transaction`. Otherwise, `sweep_values` could delete the values before the rows
        that refer to them are committed.
        """
        large = {index: row.data for index, row in enumerate(rows) if row.data and len(row.data) > MAX_INLINE_BYTES}
        stored_rows = list(rows)
        for (index, value), digest in zip(large.items(), self._values.add(large.values()), strict=True):
            stored_rows[index] = msgspec.structs.replace(rows[index], data=digest, size=len(value))
            self.added_bytes += len(value)
        return stored_rows


def _match_hashes(paths: Sequence[str]) -> str:
    """Return a condition for the rows of these paths. It also matches other paths with the same hashes."""
    return f"parent_hash IN ({format_hashes(set(map(parent_of, paths)))}) AND path_hash IN ({format_hashes(paths)})"


def _match_current(where: str) -> str:
    """Narrow a condition to the last writes of existing znodes."""
    existing = lifetimes.select_existing(LAST_POSITION[0])
    paths = f"path_hash IN (SELECT path_hash FROM changes WHERE {where} AND path_hash IN {existing})"
    return f"{where} AND {_IS_LAST_WRITE.format(paths=paths)}"
