"""Keeps the rows of a history in a DuckDB file.

New rows are appended to the table ``recent``. `Store.keep_up` moves them to the table ``sorted``, in runs that are
ordered by path. So the rows of one path are in a few places, and are found within milliseconds among many millions.
Large values are stored separately; see `zkbridge.history.values`.
"""

from __future__ import annotations

import contextlib
import errno
import os
import sqlite3
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import duckdb
import msgspec

from zkbridge.history import aggregates
from zkbridge.history.messages import (
    END,
    FOUND,
    AddedUp,
    AddUp,
    Compare,
    Differences,
    Found,
    FoundSessions,
    Listed,
    Opened,
    PastDirectory,
    PastLog,
    PastSpan,
    PastSubtree,
    PastZnode,
    Place,
    Protection,
    Read,
    ReadDifferences,
    ReadDirectory,
    ReadLog,
    ReadProtection,
    ReadSessions,
    ReadSpan,
    ReadSubtree,
    Row,
    Ruled,
    Turn,
)
from zkbridge.history.purge import open_purged
from zkbridge.history.time_series_store import Folder, UnusableFolder
from zkbridge.history.tree_at import Moments
from zkbridge.history.values import HAS_DIGEST, MAX_INLINE_BYTES, VALUES_FILE, ValueStore
from zkbridge.model.visibility import with_ancestors
from zkbridge.model.znode import displayed_kind, join, name_of, owner_of, parent_of, unpack
from zkbridge.protocol.editing import OPEN_ACL
from zkbridge.protocol.znodes import MissingValue
from zkbridge.sessions.registry import OWN_SESSION_NAME

FILE = "changes.duckdb"

RUN = 500_000
"""Rows that are sorted at once, or fewer if they take one part in `PARTS` of the allowed size."""

PARTS = 16

FULL = 0.45
"""The part of the allowed size that rows may take. When old ones are removed, DuckDB writes the others anew, and needs
as much room again for a moment."""

# Leaves room for SQLite's journal and for the values that arrive while older ones are being deleted.
VALUES_FILL_RATIO = 0.8

FEWER = 0.2
"""The fraction of the rows, or of the large values, that is removed at once when the disk budget is used up."""

# Each run scans all rows, so age-based retention does not run on every call of `Store.keep_up`.
RETENTION_INTERVAL_MS = 3_600_000

# The fraction of the disk budget for the values that one comparison finds. The first comparison is the baseline.
BASELINE_RATIO = 0.25

MAX_BACKFILL_ROWS = 2_000
MAX_BACKFILL_BYTES = 2_000_000

DAY = 86_400_000

PAUSE = 10_000
"""ms between two deletions that still belong together."""

PART = 50
"""Znodes whose data are read at once."""

NEAR = 10
"""Transactions among which one change is expected."""

# A page ends with the value that reaches this size. Clients use that to detect truncation (docs/reference/api.md).
PAGE_DATA_BYTES = 4_000_000

_COLUMNS = {
    "zxid": "BIGINT",
    "number": "UINTEGER",
    "ms": "BIGINT",
    "kind": "VARCHAR",
    "parent": "VARCHAR DEFAULT ''",
    "name": "VARCHAR DEFAULT ''",
    "version": "INTEGER DEFAULT -1",
    "writes": "INTEGER DEFAULT 1",
    "session": "BIGINT DEFAULT 0",
    "who": "VARCHAR DEFAULT ''",
    "sure": "BOOLEAN DEFAULT true",
    "readable": "BOOLEAN",
    "data": "BLOB",
    "missing": "VARCHAR DEFAULT ''",
    "acl": "VARCHAR DEFAULT ''",
    "since": "BIGINT DEFAULT 0",
    "znode_kind": "VARCHAR DEFAULT ''",
    "size": "INTEGER DEFAULT -1",
    "stamp": "BIGINT DEFAULT 0",
    "ttl": "BIGINT DEFAULT 0",
}
assert tuple(_COLUMNS) == Row.__struct_fields__

_LISTED = {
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

_RULES = {
    "parent": "VARCHAR",
    "name": "VARCHAR",
    "acl": "VARCHAR",
    "aversion": "INTEGER",
    "znode_kind": "VARCHAR",
    "ttl": "BIGINT",
}

_TURNS = {
    "session": "BIGINT",
    "zxid": "BIGINT",
    "ms": "BIGINT",
    "closed": "BOOLEAN",
    "expired": "BOOLEAN",
    "timeout": "INTEGER",
    "name": "VARCHAR",
    "client": "VARCHAR",
    "asker": "VARCHAR",
}
assert tuple(_TURNS) == Turn.__struct_fields__

_KEYS = "above: key(parent), own: key(path(parent, name))"
"""Hashes of the parent's path and of the path. Numbers are found faster than texts."""


def _table(name: str, columns: dict[str, str]) -> str:
    return f"{name} ({', '.join(f'{column} {kind}' for column, kind in columns.items())})"


def _from_json(columns: dict[str, str]) -> str:
    """Rows from a parameter with a JSON list: many times faster than single values."""
    kinds = {name: kind.partition(" ")[0] for name, kind in columns.items()}
    shape = ", ".join(f'"{name}": "{"VARCHAR" if kind == "BLOB" else kind}"' for name, kind in kinds.items())
    values = ", ".join(f"from_base64(r.{name})" if kind == "BLOB" else f"r.{name}" for name, kind in kinds.items())
    return f"SELECT {values} FROM (SELECT unnest(from_json(?::JSON, '[{{{shape}}}]')) AS r)"


_COUNTERS = {
    "above": "UINTEGER",
    "own": "UINTEGER",
    "parent": "VARCHAR",
    "name": "VARCHAR",
    "ms": "BIGINT",
    "czxid": "BIGINT",
    "cversion": "INTEGER",
    "aversion": "INTEGER",
    "pzxid": "BIGINT",
}
"""What a comparison saw of znodes that no change tells: counters that are not 0 any more."""

_CHANGES = {"above": "UINTEGER DEFAULT 0", "own": "UINTEGER DEFAULT 0", **_COLUMNS}

_SCHEMA = f"""
CREATE TABLE IF NOT EXISTS {_table("sorted", _CHANGES)};
CREATE TABLE IF NOT EXISTS {_table("recent", _CHANGES)};
CREATE TABLE IF NOT EXISTS {_table("counters", _COUNTERS)};
CREATE TABLE IF NOT EXISTS {_table("turns", _TURNS)};
CREATE TABLE IF NOT EXISTS known (zxid BIGINT, until BIGINT);
CREATE TABLE IF NOT EXISTS forgotten (zxid BIGINT);
CREATE TABLE IF NOT EXISTS heard (place BLOB, since BIGINT);
INSERT INTO known SELECT 0, 0 WHERE NOT EXISTS (FROM known);
INSERT INTO forgotten SELECT 0 WHERE NOT EXISTS (FROM forgotten);
INSERT INTO heard SELECT '', 0 WHERE NOT EXISTS (FROM heard);
CREATE OR REPLACE VIEW changes AS SELECT * FROM sorted UNION ALL SELECT * FROM recent;
CREATE TEMP TABLE {_table("listed", _LISTED)};
CREATE OR REPLACE MACRO key(path) AS (md5_number_lower(path) % 4294967296)::UINTEGER;
CREATE OR REPLACE MACRO path(parent, name) AS CASE parent WHEN '/' THEN '/' || name ELSE parent || '/' || name END;
CREATE OR REPLACE MACRO place(zxid, number) AS zxid::HUGEINT * 4294967296 + number;
"""

_ADD = f"INSERT INTO recent SELECT {_KEYS}, * FROM ({_from_json(_COLUMNS)}) AS rows({', '.join(_COLUMNS)})"

_TURN = f"INSERT INTO turns {_from_json(_TURNS)}"

_LIST = f"INSERT INTO listed {_from_json(_LISTED)}"

_NOW = """
CREATE TEMP TABLE now AS
WITH last AS (
    SELECT parent, name, max(zxid) AS heard, max(zxid) FILTER (zxid <= $known) AS seen,
        arg_max(version, place(zxid, number)) FILTER (kind IN ('created', 'data') AND zxid <= $known) AS version,
        coalesce(arg_max(kind, place(zxid, number)) FILTER (kind <> 'acl' AND zxid <= $known) <> 'deleted', false)
            AS alive,
        arg_max(readable, place(zxid, number)) FILTER (readable IS NOT NULL) AS readable,
        arg_max(if(acl = '', -1, if(kind = 'acl', version, 0)), place(zxid, number))
            FILTER (kind IN ('created', 'acl')) AS aversion
    FROM changes WHERE kind <> 'gap' GROUP BY parent, name
),
next AS (
    SELECT parent, name, arg_min(kind, place(zxid, number)) AS kind, min(zxid) AS zxid, min(ms) AS ms,
        arg_min(version - writes, place(zxid, number)) FILTER (kind = 'data' AND version <> -1) AS version
    FROM (
        SELECT * REPLACE (sum(writes) OVER (PARTITION BY parent, name, kind ORDER BY zxid, number) AS writes)
        FROM changes WHERE kind NOT IN ('acl', 'gap') AND zxid > $known
    ) GROUP BY parent, name
)
SELECT parent, name, czxid, ctime, session, znode_kind, listed.readable, last.seen, coalesce(alive, false) AS alive,
    czxid IS NOT NULL AND next.kind IS DISTINCT FROM 'created' AS there,
    czxid > coalesce(last.seen, -1) AS anew,
    greatest(last.version, 0) AS before,
    next.kind IS NULL AS exact,
    if(exact, mzxid, next.zxid - 1) AS mzxid,
    if(exact, mtime, next.ms) AS mtime,
    if(exact, listed.version, next.version) AS version,
    if(exact, data, NULL) AS data,
    if(exact, missing, 'overwritten') AS missing,
    if(exact, size, -1) AS size,
    heard <= $zxid AND (coalesce(last.aversion NOT IN (-1, listed.aversion), false)
        OR coalesce(last.readable, true) <> listed.readable) AS other_acl,
    row_number() OVER () AS place, $zxid AS at_zxid, $ms AS at_ms, $since AS at_since
FROM listed FULL JOIN last USING (parent, name) LEFT JOIN next USING (parent, name)
WHERE next.kind IS NULL OR next.kind = 'created' OR (next.kind = 'data' AND czxid < next.zxid)
"""
"""Each path before and after the gap: as it was last known, and as it is. What was heard meanwhile is no part of the
gap. So a znode with such changes is taken as it was before the ``next`` one of them, as far as that is known."""

_APPLY_BASELINE_BUDGET = """
UPDATE now SET data = NULL, missing = 'over-budget' WHERE place IN (
    SELECT place FROM now
    WHERE there AND size > 0 AND missing IN ('', 'pending')
        AND (anew OR mzxid > seen OR greatest(version, 0) <> before)
    QUALIFY sum(size) OVER (ORDER BY size, place) > $budget_bytes
)
"""

# A value that was dropped under load can still be fetched if it is the last one written.
_PENDING = f"""
SELECT * FROM (
    SELECT {", ".join(_COLUMNS)} FROM (
        FROM changes WHERE missing = 'pending'
        UNION ALL FROM changes WHERE missing = 'dropped' AND place(zxid, number) IN (
            SELECT max(place(zxid, number)) FROM changes
            WHERE kind IN ('created', 'data', 'deleted') AND own IN (SELECT own FROM changes WHERE missing = 'dropped')
            GROUP BY above, own
        )
    ) ORDER BY size LIMIT {MAX_BACKFILL_ROWS}
) QUALIFY sum(size) OVER (ORDER BY size, zxid, number) - size < {MAX_BACKFILL_BYTES}
"""

_FILLED = {name: _COLUMNS[name] for name in ("zxid", "number", "parent", "name", "data", "missing", "size")}

# Rows that are found with the same zxid have different numbers, which also put them into their order.
_DIFFERENT = (
    # What is gone, or was deleted before it was created again.
    f"""SELECT kind: 'deleted', zxid: if(there, czxid - 1, at_zxid), number: {FOUND} + place,
        ms: if(there, ctime, at_ms), since: at_since, sure: false, parent, name
        FROM now WHERE alive AND (anew OR NOT there)""",
    f"""SELECT kind: 'created', zxid: czxid, number: {2 * FOUND} + place, ms: ctime, version: 0, session, znode_kind,
        parent, name, readable, data: if(mzxid = czxid, data, NULL), size: if(mzxid = czxid, size, -1),
        missing: if(mzxid = czxid OR NOT readable, missing, 'overwritten') FROM now WHERE there AND anew""",
    f"""SELECT kind: 'data', zxid: mzxid, number: {3 * FOUND} + place, ms: mtime, version, parent, name, readable, data,
        missing, size, sure: exact, writes: greatest(1, version::BIGINT - if(anew, 0, coalesce(before, 0)))
        FROM now WHERE there AND mzxid <> czxid AND mzxid > coalesce(seen, -1)
        AND (exact OR version > if(anew, 0, coalesce(before, 0)))""",
    # A restored ensemble has an older version.
    f"""SELECT kind: 'data', zxid: at_zxid, number: {3 * FOUND} + place, ms: at_ms, since: at_since, version, parent,
        name, readable, data, missing, size, sure: false FROM now WHERE there AND alive AND NOT anew AND exact
        AND mzxid <= seen AND greatest(version, 0) <> before""",
    f"""SELECT kind: 'acl', zxid: at_zxid, number: {4 * FOUND} + place, ms: at_ms, since: at_since, sure: false, parent,
        name, readable FROM now WHERE there AND alive AND NOT anew AND other_acl""",
)

_COUNT = f"""
INSERT INTO counters BY NAME
SELECT {_KEYS}, ms: $ms, parent, name, czxid, cversion, aversion, pzxid
FROM listed ANTI JOIN counters USING (parent, name, czxid, cversion, aversion, pzxid)
WHERE cversion <> 0 OR aversion <> 0
"""

_UNRULED = """
CREATE OR REPLACE TEMP TABLE unruled AS
SELECT own, parent, name, made.zxid AS zxid, made.number AS number, known = '' AS due, row_number() OVER () AS place,
    coalesce(rule.acl, $open) AS acl, coalesce(rule.aversion, 0) AS aversion, rule.znode_kind AS znode_kind,
    rule.ttl AS ttl
FROM (
    SELECT own, parent, name,
        arg_max({'zxid': zxid, 'number': number, 'acl': acl}, place(zxid, number)) FILTER (kind = 'created') AS made,
        arg_max(acl, place(zxid, number)) FILTER (kind IN ('created', 'acl')) AS known,
        arg_max(kind, place(zxid, number)) FILTER (kind <> 'acl') AS kind
    FROM changes WHERE kind <> 'gap' AND zxid <= $zxid GROUP BY own, parent, name
) LEFT JOIN rule USING (parent, name)
WHERE kind <> 'deleted' AND made.acl = ''
"""
"""Znodes that were created when nobody heard with which ACL."""

_OLD = """
DELETE FROM sorted WHERE zxid <= $zxid AND rowid NOT IN (
    SELECT unnest([state, made, acl]) FROM (
        SELECT arg_max(rowid, place(zxid, number)) FILTER (kind <> 'acl') AS state,
            coalesce(arg_max(rowid, place(zxid, number)) FILTER (kind = 'created'), -1) AS made,
            coalesce(arg_max(if(kind = 'acl', rowid, -1), place(zxid, number))
                FILTER (kind IN ('created', 'acl')), -1) AS acl,
            arg_max(kind, place(zxid, number)) FILTER (kind <> 'acl') AS kind
        FROM sorted WHERE zxid <= $zxid AND kind <> 'gap' GROUP BY parent, name
    ) WHERE kind <> 'deleted'
)
"""
"""What was replaced until then. The last state of each znode stays, because later rows build on it."""

# Values expire in the order in which they were overwritten or deleted, not written: the value of an old znode that was
# deleted a minute ago is the one that a user will restore. Current values expire last, largest first.
_EXPIRE_VALUES = f"""
UPDATE sorted SET data = NULL, missing = 'expired' WHERE {HAS_DIGEST} AND data IN (
    SELECT digest FROM (
        SELECT digest, max(replaced_zxid) AS last_used_zxid, max(size) AS bytes FROM (
            SELECT if({HAS_DIGEST}, data, NULL) AS digest, size,
                lead(zxid, 1, 1::BIGINT << 62) OVER (PARTITION BY above, own ORDER BY zxid, number) AS replaced_zxid
            FROM changes WHERE kind IN ('created', 'data', 'deleted')
                AND own IN (SELECT own FROM sorted WHERE {HAS_DIGEST})
        ) WHERE digest IS NOT NULL GROUP BY digest
    ) QUALIFY sum(bytes) OVER (ORDER BY last_used_zxid, bytes DESC, digest) - bytes < sum(bytes) OVER () * {FEWER}
)
"""

_PAST = """
CREATE OR REPLACE TEMP TABLE past AS
SELECT replace(path(parent, name), '/', chr(1)) AS path, * EXCLUDE (parent, name, kind) FROM (
    SELECT parent, name, above, max(place) FILTER (kind <> 'acl') AS place,
        arg_max(kind, place) FILTER (kind <> 'acl') AS kind,
        coalesce(arg_max(znode_kind, place) FILTER (kind = 'created'), '') AS znode_kind,
        coalesce(arg_max(session, place) FILTER (kind = 'created'), 0) AS owner,
        coalesce(arg_max(acl, place) FILTER (kind IN ('created', 'acl')), '') AS acl,
        coalesce(arg_max(ttl, place) FILTER (kind = 'created'), 0) AS ttl
    FROM (SELECT *, place(zxid, number) AS place FROM changes WHERE {earlier}) GROUP BY parent, name, above
) WHERE kind <> 'deleted' ORDER BY path
"""
"""The znodes that existed then, each with the place of its last write. Parents come first: no path has U+0001."""

_SEQUENCE_COUNTERS = """
SELECT parent, max(try_cast(right(name, 10) AS BIGINT)) + 1 FROM changes
WHERE above IN (SELECT key(path) FROM (SELECT unnest(?::VARCHAR[]) AS path)) AND zxid <= ? AND kind = 'created'
    AND regexp_matches(name, '[0-9]{10}$')
GROUP BY parent
"""
"""A lower bound for the sequence counters of some parents, from all their recorded children, deleted ones included."""

_OTHERS = """
CREATE OR REPLACE TEMP TABLE others AS
SELECT replace(path(parent, name), '/', chr(1)) AS path, above, {states} FROM (
    SELECT *, place(zxid, number) AS place FROM changes WHERE {where} AND kind <> 'gap' AND zxid <= {last:d}
        AND own IN (SELECT own FROM changes WHERE {where} AND kind <> 'gap' AND zxid > {first:d} AND zxid <= {last:d})
) GROUP BY parent, name, above
HAVING then_kind <> 'deleted' OR now_kind <> 'deleted' ORDER BY path
"""
"""The znodes that changed between two transactions, as they were after each."""

_STATE = """
max(place) FILTER (kind <> 'acl' AND zxid <= {zxid:d}) AS {at}_place,
coalesce(arg_max(kind, place) FILTER (kind <> 'acl' AND zxid <= {zxid:d}), 'deleted') AS {at}_kind,
coalesce(arg_max(znode_kind, place) FILTER (kind = 'created' AND zxid <= {zxid:d}), '') AS {at}_znode_kind,
coalesce(arg_max(session, place) FILTER (kind = 'created' AND zxid <= {zxid:d}), 0) AS {at}_owner,
coalesce(arg_max(acl, place) FILTER (kind IN ('created', 'acl') AND zxid <= {zxid:d}), '') AS {at}_acl,
coalesce(arg_max(ttl, place) FILTER (kind = 'created' AND zxid <= {zxid:d}), 0) AS {at}_ttl
"""

_LAST_OTHER = """
SELECT coalesce(max(place), -1) FROM (
    SELECT kind, place(zxid, number) AS place, lead(ms) OVER (ORDER BY zxid, number) - ms AS pause
    FROM changes WHERE {until}
) WHERE kind <> 'deleted' OR pause > {pause:d}
"""
"""The last change before a run of deletions."""

_CLOSED = """
SELECT path(parent, name), max(until) FROM (
    SELECT parent, name, kind, last_value(readable IGNORE NULLS) OVER before AS readable,
        lead(kind) OVER before AS next, coalesce(lead(zxid) OVER before - 1, 1::BIGINT << 62) AS until
    FROM changes WHERE (readable IS NOT NULL OR kind = 'deleted') AND own IN ({suspects})
    WINDOW before AS (PARTITION BY parent, name ORDER BY zxid, number)
) WHERE NOT readable AND (kind = 'deleted' OR coalesce(next, 'created') = 'created') GROUP BY parent, name
"""
"""Znodes that could not be read in the end, and the last transaction before there was another one at this path."""

_EPHEMERALS = """
SELECT session, arg_min(path(parent, name), zxid), min(zxid) FROM changes
WHERE session IN ({sessions}) AND znode_kind = 'ephemeral'
    AND session NOT IN (SELECT session FROM turns WHERE name = $own_name)
GROUP BY session, parent, if(own IN (SELECT own FROM changes WHERE NOT readable), name, '')
"""
"""See `Protection`. Rows of Zooscope's own session carry the names of users, which no znode is the source of."""

_SPECIAL = """
SELECT path(parent, name), arg_max(znode_kind, place(zxid, number)) AS last_kind, arg_max(ttl, place(zxid, number))
FROM changes WHERE kind IN ('created', 'deleted')
    AND own IN (SELECT own FROM changes WHERE znode_kind IN ('container', 'ttl'))
GROUP BY parent, name HAVING last_kind IN ('container', 'ttl')
"""
"""The containers and TTL znodes that exist."""

_REST = "sorted WHERE zxid > (SELECT zxid FROM forgotten)"

_USED = "SELECT used_blocks * block_size FROM pragma_database_size() WHERE database_name = current_database()"

_ITSELF = "above = key($parent) AND own = key($path) AND parent = $parent AND name = $name"
_AT = f"({_ITSELF} OR parent = $path OR starts_with(parent, $path || '/'))"
"""A path, and everything below it. It is not '/'."""

_GAP = "above = key('') AND own = key('/') AND kind = 'gap'"


def _of(path: str) -> dict[str, Any]:
    """The parameters of `_ITSELF` and `_AT`."""
    return {"path": path, "parent": parent_of(path), "name": name_of(path)}


class Store:
    """The files are in ``folder``, where ``size`` bytes are allowed; rows are kept for ``days``. Methods raise
    `UnusableFolder` if the file cannot be used. One thread at a time may call them; `keep_up` can run beside that."""

    def __init__(self, folder: Path, size: int, days: int, clock: Callable[[], float] = time.time) -> None:
        self._folder, self._size, self._days, self._clock = Folder(folder), size, days, clock
        self._database: duckdb.DuckDBPyConnection
        self._values: ValueStore
        self._moments: Moments
        self._write_lock = threading.Lock()
        """Held by `_write_transaction` and `_checkpoint`: CHECKPOINT fails while another thread is writing."""
        self._next_retention_ms = 0
        self._listed = 0
        """Bytes of data in the table ``listed``."""
        self._past: tuple[str, Place] | None = None
        """The subtree and the moment in the table ``past``."""
        self._moving = threading.Lock()
        """Whoever changes rows that others may be moving or removing needs this."""
        self._others: tuple[str, int, int] | None = None
        """The subtree and the two moments in the table ``others``."""
        self._added = self._sorted = 0
        """Bytes of rows and values since the start: in total, and until rows were last sorted."""

    def open(self, hidden: Sequence[str] = (), redacted: Sequence[str] = ()) -> None:
        """Open or create the file. Remove what is now ``hidden``, and data that are now ``redacted``."""
        self._folder.open()
        with _explained():
            settings: dict[str, str | bool | int | float | list[str]]
            settings = {"threads": 1, "memory_limit": "256MB", "autoinstall_known_extensions": False}
            file = self._folder.path / FILE
            self._database = open_purged(
                file, lambda: duckdb.connect(str(file), config=settings).execute(_SCHEMA), hidden, redacted
            )
            self._values = ValueStore(self._folder.path)
            self._moments = Moments(self._database, self._values, _COLUMNS)
            self._sweep_values(self._database)

    def close(self) -> None:
        self._database.close()
        self._values.close()
        self._folder.close()

    @contextlib.contextmanager
    def _write_transaction(self) -> Iterator[None]:
        with self._write_lock, _whole(self._database):
            yield

    def _checkpoint(self, database: duckdb.DuckDBPyConnection) -> None:
        with self._write_lock:
            database.execute("CHECKPOINT")

    def _store_values(self, rows: Sequence[Row]) -> list[Row]:
        """Move large values to the value store, and return the rows with digests in their place.

        Call it inside `_write_transaction`, so that no sweep begins before the rows are committed.
        """
        large = {index: row.data for index, row in enumerate(rows) if row.data and len(row.data) > MAX_INLINE_BYTES}
        stored_rows = list(rows)
        for (index, value), digest in zip(large.items(), self._values.add(large.values()), strict=True):
            stored_rows[index] = msgspec.structs.replace(rows[index], data=digest, size=len(value))
            self._added += len(value)
        return stored_rows

    def _load_value(self, row: Row) -> Row:
        """Replace the digest in a row with its value."""
        if row.data is None or row.size <= MAX_INLINE_BYTES:
            return row
        value = self._values.resolve(row.data, row.size)
        return msgspec.structs.replace(row, data=value, missing="expired" if value is None else "")

    @property
    def opened(self) -> Opened:
        """How far the leader had told when `add` was called last."""
        with _explained():
            ((place, since),) = self._database.execute("SELECT place, since FROM heard").fetchall()
            found = self._database.execute(_SPECIAL).fetchall() if place else []
            return Opened(place, {path: owner_of(kind, 0, ttl) for path, kind, ttl in found}, since)

    def add(
        self,
        rows: Sequence[Row],
        until: int,
        anew: int = 0,
        turns: Sequence[Turn] = (),
        place: bytes | None = None,
        since: int = 0,
    ) -> None:
        """Keep ``rows``. All changes ``until`` then (ms) are known now. The others: as in
        `zkbridge.history.messages.Add`."""
        self._moments.renew(0 if anew else min((row.ms for row in rows), default=until))
        moving = self._moving if anew else contextlib.nullcontext()
        with _explained(), moving, self._write_transaction():
            if anew:
                self._database.execute("DELETE FROM turns WHERE zxid >= ?", [anew])
                for table in ("sorted", "recent"):
                    self._database.execute(f"DELETE FROM {table} WHERE zxid >= ? OR since > ?", [anew, since])
                self._database.execute("UPDATE known SET zxid = least(zxid, ?)", [anew - 1])
            if rows:
                text = msgspec.json.encode(self._store_values(rows)).decode()
                self._database.execute(_ADD, [text])
                self._added += len(text)
            if turns:
                self._database.execute(_TURN, [msgspec.json.encode(turns).decode()])
            if until:
                self._know(max((row.zxid for row in rows), default=0), until)
            if place is not None:
                self._database.execute("UPDATE heard SET place = ?, since = ?", [place, since])

    def listed(self, part: Listed) -> None:
        """Some znodes as they are now; see `compare`."""
        if part.first:
            self._forget_listed()
        found = []
        for path, packed in part.znodes.items():
            znode = unpack(packed, is_unreadable=path in part.locked)
            missing: MissingValue = ""
            if path in part.redacted:
                missing = "was-redacted"
            elif znode.is_unreadable:
                missing = "was-unreadable"
            elif (
                len(znode.data) < znode.data_length
                or len(znode.data) > MAX_INLINE_BYTES
                or (znode.data and self._listed > self._size * BASELINE_RATIO)
            ):
                # Most of these are already recorded. The backfill fetches those that are not.
                missing = "pending"
            else:
                self._listed += len(znode.data)
            found.append(
                {
                    "parent": parent_of(path),
                    "name": name_of(path),
                    "czxid": znode.czxid,
                    "mzxid": znode.mzxid,
                    "ctime": znode.ctime,
                    "mtime": znode.mtime,
                    "version": znode.version,
                    "aversion": znode.aversion,
                    "cversion": znode.cversion,
                    "pzxid": znode.pzxid,
                    "session": znode.owner if znode.kind == "ephemeral" else 0,
                    "znode_kind": "" if displayed_kind(znode, part.kinds) == "unknown" else znode.kind,
                    "readable": not znode.is_unreadable,
                    "data": None if missing or znode.is_null else znode.data,
                    "missing": missing,
                    "size": znode.data_length,
                }
            )
        with _explained():
            self._database.execute(_LIST, [msgspec.json.encode(found).decode()])

    def compare(self, now: Compare) -> None:
        """Add what is different between the history and the tree from `listed`, and the gap before that."""
        self._moments.renew()
        with _explained(), self._write_transaction():
            last, until = self._database.execute("FROM known").fetchall()[0]
            self._database.execute(_NOW, {"zxid": now.zxid, "ms": now.ms, "since": until, "known": last})
            self._database.execute(_APPLY_BASELINE_BUDGET, {"budget_bytes": int(self._size * BASELINE_RATIO)})
            gap = Row(last, END, max(now.ms, until), "gap", since=until)
            self._database.execute(_ADD, [msgspec.json.encode([gap]).decode()])
            for different in _DIFFERENT:
                self._database.execute(f"INSERT INTO recent BY NAME SELECT {_KEYS}, * FROM ({different})")
            self._database.execute(_COUNT, {"ms": now.ms})
            # What was heard meanwhile is known too.
            heard = _number(self._database, "SELECT max(zxid) FROM changes")
            self._know(max(now.zxid, heard), now.ms)
            self._database.execute("DROP TABLE now")
        self._forget_listed()

    def read_pending(self) -> Found:
        """Read a page of the rows whose values may still be in ZooKeeper, smallest first."""
        with _explained():
            return Found([Row(*columns) for columns in self._database.execute(_PENDING).fetchall()])

    def fill(self, rows: Sequence[Row]) -> None:
        """Store the values of rows from `read_pending`, or the reasons why they are missing."""
        self._moments.renew()
        zxids = [row.zxid for row in rows]
        with _explained(), self._moving, self._write_transaction():
            encoded_rows = msgspec.json.encode(self._store_values(rows)).decode()
            for table in ("sorted", "recent"):
                self._database.execute(
                    f"""UPDATE {table} SET data = filled.data, missing = filled.missing, size = filled.size
                    FROM ({_from_json(_FILLED)}) AS filled({", ".join(_FILLED)})
                    WHERE {table}.zxid = filled.zxid AND {table}.number = filled.number
                        AND {table}.parent = filled.parent AND {table}.name = filled.name
                        AND {table}.zxid BETWEEN {min(zxids):d} AND {max(zxids):d}
                        AND {table}.missing IN ('pending', 'dropped')""",
                    [encoded_rows],
                )

    def _forget_listed(self) -> None:
        with _explained():
            self._database.execute("DELETE FROM listed")
        self._listed = 0

    def rule(self, ruled: Ruled) -> None:
        """Add ACLs and kinds that were not known. One that was never set again is that of the creation."""
        rules = [
            {"parent": parent_of(path), "name": name_of(path), **msgspec.structs.asdict(rule)}
            for path, rule in ruled.rules.items()
        ]
        with _explained(), self._moving, self._write_transaction():
            self._database.execute(f"CREATE TEMP TABLE {_table('rule', _RULES)}")
            self._database.execute(f"INSERT INTO rule {_from_json(_RULES)}", [msgspec.json.encode(rules).decode()])
            self._database.execute(_UNRULED, {"zxid": ruled.zxid, "open": msgspec.json.encode(OPEN_ACL).decode()})
            for table in ("sorted", "recent"):
                self._database.execute(
                    f"""UPDATE {table} SET acl = if(aversion = 0, unruled.acl, ''), ttl = coalesce(unruled.ttl, 0),
                        znode_kind = coalesce(nullif(unruled.znode_kind, ''), nullif({table}.znode_kind, ''),
                            if({table}.readable, 'persistent', ''))
                    FROM unruled WHERE {table}.own = unruled.own AND {table}.zxid = unruled.zxid
                        AND {table}.number = unruled.number AND {table}.kind = 'created'"""
                )
            self._database.execute(
                f"""INSERT INTO recent BY NAME SELECT {_KEYS}, kind: 'acl', zxid: {ruled.zxid:d}, ms: {ruled.ms:d},
                    number: {4 * FOUND} + place, sure: false, version: aversion, parent, name, acl
                FROM unruled WHERE due AND aversion <> 0"""
            )
            self._database.execute("DROP TABLE unruled; DROP TABLE rule")

    def _know(self, zxid: int, until: int) -> None:
        words = "UPDATE known SET zxid = greatest(zxid, ?), until = greatest(until, ?)"
        self._database.execute(words, [zxid, until])

    def read(self, wanted: Read) -> Found:
        """The rows that are ``wanted``."""
        # Rows at time 0 are state, not changes: znodes that ZooKeeper creates itself, or whose Stat is unreadable.
        values: dict[str, Any] = {"first": max(wanted.first, 1), "last": wanted.last}
        span = "ms >= $first"
        for beyond, sign in ((wanted.after, ">"), (wanted.before, "<")):
            if beyond is not None:
                zxid, number = beyond
                # The first half lets DuckDB leave out whole blocks.
                span += f" AND zxid {sign}= {zxid:d} AND place(zxid, number) {sign} place({zxid:d}, {number:d})"
        if not wanted.below:
            where, more = _ITSELF, _of(wanted.path)
        elif wanted.path == "/":
            where, more = "kind <> 'gap'", {}
        else:
            where, more = _AT, _of(wanted.path)
        if wanted.kind:
            where, more = f"kind = $kind AND {where}", more | {"kind": wanted.kind}
        if wanted.text:
            where, more = f"{where} AND contains(lower(path(parent, name)), lower($text))", more | {"text": wanted.text}
        if wanted.session:
            where = f"session = {wanted.session:d} AND {where}"
        for index, (path, zxid) in enumerate(wanted.excluded.items()):
            where += f" AND NOT (zxid <= {zxid:d} AND name <> '' AND starts_with(path(parent, name), $prefix{index}))"
            more = more | {f"prefix{index}": join(path, "")}
        order = "zxid DESC, number DESC" if wanted.latest else "zxid, number"
        rows, gap, where = [], f"{_GAP} AND {span} AND since <= $last", f"{where} AND {span} AND ms <= $last"
        with _explained():
            if wanted.below:
                # First only where they are: DuckDB would read all columns of all rows to sort them.
                least, most = self._ends(wanted, where, values | more)
                where += f" AND zxid BETWEEN {least:d} AND {most:d}"
            gaps = [(gap, values)] if wanted.gaps else []
            for these, known in [(where, values | more), *gaps]:
                found = f"FROM changes WHERE {these} ORDER BY {order} LIMIT {wanted.limit:d}"
                words = f"SELECT {', '.join(_COLUMNS)} {found}"
                rows += [Row(*row) for row in self._database.execute(words, known).fetchall()]
            rows.sort(key=lambda row: (row.zxid, row.number))
            rows = rows[-wanted.limit :] if wanted.latest else rows[: wanted.limit]
            rows = self._load_page(rows, wanted)
            closed = self._closed({join(row.parent, row.name) for row in rows if row.kind != "gap"})
            words = (
                "SELECT session, max(client) FROM turns WHERE client <> '' AND session IN (SELECT unnest(?)) GROUP BY 1"
            )
            clients = self._database.execute(words, [list({row.session for row in rows})]).fetchall()
            return Found(rows, closed, dict(clients))

    def _load_page(self, rows: list[Row], request: Read) -> list[Row]:
        """Load the values of the rows, and drop the rows beyond `PAGE_DATA_BYTES`."""
        if not request.data:
            return [msgspec.structs.replace(row, data=None) for row in rows]
        page: list[Row] = []
        page_bytes = 0
        for row in reversed(rows) if request.latest else rows:
            page.append(self._load_value(row))
            page_bytes += len(page[-1].data or b"")
            if page_bytes >= PAGE_DATA_BYTES:
                break
        return page[::-1] if request.latest else page

    def _ends(self, wanted: Read, where: str, values: dict[str, Any]) -> tuple[int, int]:
        """The first and the last transaction of the rows that are ``wanted``."""
        since = 0
        if wanted.latest and wanted.path == "/":  # they are probably among the last ones, and these are found sooner
            until = f"SELECT max(zxid) FROM changes WHERE ms <= {wanted.last:d}"
            newest = wanted.before[0] if wanted.before is not None else _number(self._database, until)
            since = max(0, newest - NEAR * wanted.limit)
        order = "DESC" if wanted.latest else ""
        while True:
            places = f"SELECT zxid FROM changes WHERE {where} AND zxid >= {since:d} ORDER BY zxid {order}"
            ends = f"SELECT count(*), min(zxid), max(zxid) FROM ({places} LIMIT {wanted.limit:d})"
            ((count, least, most),) = self._database.execute(ends, values).fetchall()
            if count == wanted.limit or not since:
                return least or 0, most or 0
            since = 0

    def read_subtree(self, wanted: ReadSubtree) -> PastSubtree:
        """The znodes that existed just before a change.

        A subtree is deleted from below, so just before its top went, nothing else was left of it. If the change deleted
        the top, the moment is therefore the one before the first of the deletions that ended with it: nothing else
        happened in the subtree between them, and no more than `PAUSE` passed from one to the next.
        """
        path, before = wanted.path, wanted.before
        with _explained():
            if not wanted.after or self._past != (path, before):
                where, values = ("kind <> 'gap'", {}) if path == "/" else (_AT, _of(path))
                before = before if path == "/" else self._before_deletions(path, before)
                zxid, number = before
                earlier = f"{where} AND zxid <= {zxid:d} AND place(zxid, number) < place({zxid:d}, {number:d})"
                self._database.execute(_PAST.format(earlier=earlier), values)
                self._past = path, before
            words = f"FROM past WHERE path > ? ORDER BY path LIMIT {wanted.limit + 1:d}"
            found = self._database.execute(words, [wanted.after.replace("/", "\1")]).fetchall()
            more, found = len(found) > wanted.limit, found[: wanted.limit]
            znodes: list[PastZnode] = []
            page_bytes = 0
            for znode in self._load_znodes(found):
                znodes.append(znode)
                page_bytes += len(znode.data or b"")
                if page_bytes >= PAGE_DATA_BYTES:
                    break
            paths = [znode.path for znode in znodes]
            counters = dict(self._database.execute(_SEQUENCE_COUNTERS, [paths, before[0]]).fetchall())
            znodes = [msgspec.structs.replace(znode, sequence_counter=counters.get(znode.path, 0)) for znode in znodes]
            closed = self._closed(set(paths))
            return PastSubtree(znodes, before, more or len(znodes) < len(found), closed)

    def read_directory(self, wanted: ReadDirectory) -> PastDirectory:
        """A znode and some of its children as they were at a moment."""
        with _explained():
            found = self._moments.directory(wanted)
            return msgspec.structs.replace(found, closed=self._closed({znode.path for znode in found.znodes}))

    def read_log(self, wanted: ReadLog) -> PastLog:
        """The last changes at a moment."""
        request = Read(wanted.path, True, last=wanted.at, limit=wanted.limit, latest=True, gaps=True, data=False)
        rows = self.read(request).rows
        with _explained():
            return PastLog(self._moments.logged(rows), *self._moments.count(wanted.at))

    def read_span(self, wanted: ReadSpan) -> PastSpan:
        """Read the whole tree at a point in time, and the changes after it.

        Values beyond the size limits of the request are left out, largest first.
        """
        with _explained(), contextlib.closing(self._database.cursor()) as database:
            span = Moments(database, self._values, _COLUMNS).span(wanted)
            rows = [*span.tree, *span.rows]
            total_bytes = 0
            for index, row in sorted(enumerate(rows), key=lambda entry: entry[1].size):
                if row.data is None:
                    continue
                total_bytes += row.size
                if row.size <= wanted.max_value_bytes and total_bytes <= wanted.max_total_bytes:
                    rows[index] = self._load_value(row)
                else:
                    rows[index] = msgspec.structs.replace(row, data=None, missing="not-in-file")
            return msgspec.structs.replace(span, tree=rows[: len(span.tree)], rows=rows[len(span.tree) :])

    def _load_znodes(self, states: Sequence[tuple[Any, ...]]) -> Iterator[PastZnode]:
        """Yield a znode for each row of the table ``past``, loading one value at a time."""
        for start in range(0, len(states), PART):
            batch = states[start : start + PART]
            # DuckDB finds a few rows much faster by literals than by a join.
            parent_keys = ", ".join({f"{above:d}" for _, above, *_ in batch})
            zxids = ", ".join({f"{place >> 32:d}" for _, _, place, *_ in batch})
            query = f"""SELECT place(zxid, number), version, data, size, missing FROM changes
                WHERE above IN ({parent_keys}) AND zxid IN ({zxids}) AND kind NOT IN ('acl', 'gap')"""
            writes = {place: write for place, *write in self._database.execute(query).fetchall()}
            for path, _, place, kind, owner, acl, ttl in batch:
                # Retention may have removed the row or its value since the table was built.
                missing: MissingValue
                version, data, size, missing = writes.get(place, (-1, None, -1, "expired"))
                value = self._values.resolve(data, size)
                if value is None and data is not None:
                    missing = "expired"
                yield PastZnode(path.replace("\1", "/"), kind, owner, acl, ttl, place >> 32, version, value, missing)

    def read_differences(self, wanted: ReadDifferences) -> Differences:
        """The znodes that were others at a second moment. It takes as long as there were changes between the two."""
        path, first, last = wanted.path, wanted.first, wanted.last
        where, values = ("true", {}) if path == "/" else (_AT, _of(path))
        with _explained():
            if not wanted.after or self._others != (path, first, last):
                zxids = [
                    _number(self._database, f"SELECT max(zxid) FROM changes WHERE kind <> 'gap' AND ms <= {ms:d}")
                    for ms in (first, last)
                ]
                states = [_STATE.format(at=at, zxid=zxid) for at, zxid in zip(("then", "now"), zxids, strict=True)]
                words = _OTHERS.format(states=",".join(states), where=where, first=zxids[0], last=zxids[1])
                self._database.execute(words, values)
                self._others = path, first, last
            words = f"FROM others WHERE path > ? ORDER BY path LIMIT {wanted.limit + 1:d}"
            found = self._database.execute(words, [wanted.after.replace("/", "\1")]).fetchall()
            more, found = len(found) > wanted.limit, found[: wanted.limit]
            # The states at the two points in time begin at columns 2 and 8.
            old_znodes, new_znodes = (
                self._load_znodes(
                    [(*row[:2], row[at], *row[at + 2 : at + 6]) for row in found if row[at + 1] != "deleted"]
                )
                for at in (2, 8)
            )
            pairs: list[tuple[PastZnode | None, PastZnode | None]] = []
            page_bytes = 0
            for row in found:
                old = None if row[3] == "deleted" else next(old_znodes)
                new = None if row[9] == "deleted" else next(new_znodes)
                pairs.append((old, new))
                page_bytes += sum(len(znode.data or b"") for znode in (old, new) if znode is not None)
                if page_bytes >= PAGE_DATA_BYTES:
                    break
            since = _number(self._database, f"SELECT max(ms) FROM changes WHERE {_GAP} AND since = 0")
            at = f"{first:d} BETWEEN since AND ms OR {last:d} BETWEEN since AND ms"
            words = f"SELECT since, ms FROM changes WHERE {_GAP} AND since > 0 AND ({at})"
            gaps = self._database.execute(words).fetchall()
            closed = self._closed({znode.path for pair in pairs for znode in pair if znode is not None})
            return Differences(pairs, more or len(pairs) < len(found), since, gaps, closed)

    def _before_deletions(self, path: str, before: Place) -> Place:
        """See `read_subtree`."""
        zxid, number = before
        top = f"SELECT min(number) FROM changes WHERE {_ITSELF} AND kind = 'deleted' AND zxid = {zxid:d}"
        ((last,),) = self._database.execute(f"{top} AND number >= {number:d}", _of(path)).fetchall()
        if last is None:
            return before
        until = f"{_AT} AND kind <> 'gap' AND zxid <= {zxid:d} AND place(zxid, number) <= place({zxid:d}, {last:d})"
        ((other,),) = self._database.execute(_LAST_OTHER.format(until=until, pause=PAUSE), _of(path)).fetchall()
        first = (
            f"SELECT zxid, number FROM changes WHERE {until} AND place(zxid, number) > {other:d} ORDER BY ALL LIMIT 1"
        )
        return min(before, *self._database.execute(first, _of(path)).fetchall())

    def add_up(self, wanted: AddUp) -> AddedUp:
        """Where was written, and how much. It can run beside all others."""
        with _explained(), contextlib.closing(self._database.cursor()) as database:
            return aggregates.add_up(database, wanted)

    def read_sessions(self, wanted: ReadSessions) -> FoundSessions:
        """Who wrote, and how much. It can run beside all others."""
        with _explained(), contextlib.closing(self._database.cursor()) as database:
            return aggregates.read_sessions(database, wanted)

    def read_protection(self, query: ReadProtection) -> Protection:
        """Return which recorded znodes were unreadable."""
        with _explained():
            ephemerals = []
            if query.sessions:
                statement = _EPHEMERALS.format(sessions=", ".join(f"{session:d}" for session in query.sessions))
                ephemerals = self._database.execute(statement, {"own_name": OWN_SESSION_NAME}).fetchall()
            lineage = with_ancestors(path for _, path, _ in ephemerals)
            return Protection(self._closed({*query.paths, *lineage}), ephemerals)

    def _closed(self, paths: set[str]) -> dict[str, int]:
        """As in `zkbridge.history.messages.Found`."""
        suspects = "SELECT own FROM changes WHERE NOT readable AND own IN (SELECT key(unnest($paths)))"
        found = self._database.execute(_CLOSED.format(suspects=suspects), {"paths": list(paths)}).fetchall()
        return dict(found)

    @property
    def is_maintenance_due(self) -> bool:
        """Whether so much was written that `keep_up` must run now to stay within the disk budget."""
        return self._added - self._sorted > self._size // PARTS

    def keep_up(self) -> None:
        """Sort new rows if there are many, and apply retention by age and by size. Call it periodically."""
        with _explained(), self._moving, contextlib.closing(self._database.cursor()) as database:
            if self.is_maintenance_due or _number(database, "SELECT count(*) FROM recent") > RUN:
                self._sort_recent(database)
            now_ms = int(self._clock() * 1000)
            if now_ms >= self._next_retention_ms:
                expired = f"zxid > (SELECT zxid FROM forgotten) AND ms < {now_ms - self._days * DAY}"
                if zxid := _number(database, f"SELECT max(zxid) FROM changes WHERE {expired}"):
                    self._sort_recent(database)
                    self._forget(database, zxid)
                self._next_retention_ms = now_ms + RETENTION_INTERVAL_MS
            while self._free_space(database):
                pass

    def _sort_recent(self, database: duckdb.DuckDBPyConnection) -> None:
        added = self._added
        if _number(database, "SELECT count(*) FROM recent"):
            with _whole(database):
                database.execute("INSERT INTO sorted SELECT * FROM recent ORDER BY above, own, zxid, number")
                database.execute("DELETE FROM recent")
            self._checkpoint(database)
        self._sorted = added

    def _free_space(self, database: duckdb.DuckDBPyConnection) -> bool:
        """If the disk budget is used up, shrink the larger of the two files. Return whether to check again.

        A burst of large values thus cannot evict the record of who changed what, nor the reverse.
        """
        row_bytes = _number(database, _USED) / FULL
        value_bytes = self._values.size_bytes / VALUES_FILL_RATIO
        # DuckDB reuses free blocks but rarely returns them, so removing rows cannot make room in an oversized file.
        file_bytes = (self._folder.path / FILE).stat().st_size
        if max(row_bytes, file_bytes) + value_bytes <= self._size:
            return False
        if value_bytes > row_bytes or row_bytes + value_bytes <= self._size:
            self._sort_recent(database)
            expired_count = _number(database, _EXPIRE_VALUES)
            self._sweep_values(database)
            return expired_count > 0
        if self._forget(database, _number(database, f"SELECT approx_quantile(zxid, {FEWER}) FROM {_REST}")):
            return True
        # Only the last state of each znode is left.
        database.execute(f"UPDATE sorted SET data = NULL, missing = 'expired' WHERE data <> '' AND NOT {HAS_DIGEST}")
        self._checkpoint(database)
        return False

    def _sweep_values(self, database: duckdb.DuckDBPyConnection) -> None:
        """Delete the large values that no row refers to."""
        with self._write_lock:
            self._values.begin_sweep()
        result = database.execute(f"SELECT DISTINCT data FROM changes WHERE {HAS_DIGEST} ORDER BY data")
        self._values.sweep(digest for (digest,) in iter(result.fetchone, None))
        result.fetchall()  # An unfinished result would keep its transaction open.

    def _forget(self, database: duckdb.DuckDBPyConnection, zxid: int) -> bool:
        """Remove what was replaced until ``zxid``, and record a gap there. False if there is nothing to remove."""
        if not zxid:
            return False
        with _whole(database):
            ms = _number(database, f"SELECT max(ms) FROM sorted WHERE zxid <= {zxid:d}")
            database.execute(_OLD, {"zxid": zxid})
            database.execute("DELETE FROM counters WHERE own NOT IN (SELECT own FROM changes)")
            values = f"above: key(''), own: key('/'), zxid: {zxid:d}, number: {END}, ms: {ms:d}, kind: 'gap'"
            database.execute(f"INSERT INTO sorted BY NAME SELECT {values}")
            database.execute("DELETE FROM turns WHERE zxid <= ?", [zxid])
            database.execute("UPDATE forgotten SET zxid = ?", [zxid])
        self._checkpoint(database)
        self._sweep_values(database)
        return True


def _number(database: duckdb.DuckDBPyConnection, words: str) -> int:
    """The only value of a query; 0 for NULL."""
    return int(database.execute(words).fetchall()[0][0] or 0)


@contextlib.contextmanager
def _whole(database: duckdb.DuckDBPyConnection) -> Iterator[None]:
    """All of it is kept, or nothing."""
    database.execute("BEGIN")
    try:
        yield
    except BaseException:
        with contextlib.suppress(duckdb.Error):
            database.execute("ROLLBACK")
        raise
    database.execute("COMMIT")


@contextlib.contextmanager
def _explained() -> Iterator[None]:
    """Convert errors of DuckDB and SQLite to `UnusableFolder`."""
    try:
        yield
    except sqlite3.Error as error:
        raise UnusableFolder(f"the file {VALUES_FILE} cannot be used ({error})") from error
    except duckdb.Error as error:
        words = str(error)
        for full in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
            if os.strerror(full) in words:
                raise UnusableFolder(os.strerror(full).lower()) from error
        raise UnusableFolder(f"the file {FILE} cannot be used ({words.splitlines()[0][:200]})") from error
