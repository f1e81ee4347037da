"""Adds up the rows of a history: where most is written, what grows, and what each session did."""

from __future__ import annotations

from typing import Any

import duckdb
import msgspec

from zkbridge.history.messages import AddedUp, AddUp, FoundSessions, PastSession, ReadSessions, Writes, Written
from zkbridge.history.values import DATA_LENGTH
from zkbridge.model.subtree_sizes import HEAVY_FRACTION, SubtreeSizes
from zkbridge.model.znode import parent_of

MOST = 5
"""Sessions that are named for each place."""

_BEGAN = (
    "SELECT coalesce(max(ms), 0) FROM changes WHERE above = key('') AND own = key('/') AND kind = 'gap' AND since = 0"
)
"""When the record begins. Rows of earlier moments are only the state that was found then."""

_SPAN = "kind <> 'gap' AND ms BETWEEN $first AND $last"

_BELOW_IT = "(path(parent, name) = $path OR parent = $path OR starts_with(parent, $path || '/'))"

_CALLED = "if(min(who) FILTER (who <> '') = max(who) FILTER (who <> ''), min(who) FILTER (who <> ''), NULL)"
"""The one name that all these rows have. People share Zooscope's session."""

_ENDS = "zxid IN (SELECT zxid FROM turns WHERE closed)"
"""A session ended: the servers delete its ephemeral znodes then, and nobody writes."""

_SUMS = f"""{_CALLED} AS who, coalesce(sum(writes) FILTER (NOT ends), 0)::BIGINT AS writes,
    count(*) FILTER (kind = 'created') AS created, count(*) FILTER (kind = 'deleted') AS deleted"""

_BELOW = f"""CREATE OR REPLACE TEMP TABLE below AS
    SELECT parent, session, {_SUMS} FROM (SELECT *, {_ENDS} AS ends FROM changes WHERE {{span}})
    GROUP BY parent, session"""
"""What was written to the children of each znode."""

_AT = f"""CREATE OR REPLACE TEMP TABLE itself AS
    SELECT path(parent, name) AS path, session, {_SUMS}
    FROM (SELECT *, {_ENDS} AS ends FROM changes WHERE {{span}} AND own IN (SELECT key(unnest($paths))))
    GROUP BY parent, name, session"""
"""What was written to some znodes themselves."""


_GROWN = f"""
SELECT {{by}}, sum(
    if(kind = 'deleted', 0, $each + strlen(path(parent, name)) + {DATA_LENGTH})
    * if(place(zxid, number) = now, 1, -1)
)::BIGINT
FROM changes JOIN (
    SELECT above, own, max(place(zxid, number)) AS now, max(place(zxid, number)) FILTER (ms < $first) AS before
    FROM changes WHERE kind IN ('created', 'data', 'deleted') AND (missing = '' OR size >= 0) AND ms <= $last
        AND {{where}}
    GROUP BY above, own HAVING max(ms) >= $first
) AS last ON changes.above = last.above AND changes.own = last.own AND place(zxid, number) IN (now, before)
GROUP BY ALL"""
"""By how many bytes znodes have grown. Only the last row of each one, and the last one before the span, are read."""


def add_up(database: duckdb.DuckDBPyConnection, wanted: AddUp) -> AddedUp:
    """Where most was written in a span of time, and what has grown most."""
    since = max(wanted.first, _number(database, _BEGAN))
    values: dict[str, Any] = {"first": since, "last": wanted.last}
    span = f"{_SPAN} AND session = {wanted.session:d}" if wanted.session else _SPAN
    database.execute(_BELOW.format(span=span), values)
    writes, growth, sizes = SubtreeSizes(), SubtreeSizes(), SubtreeSizes()
    words = "SELECT parent, sum(writes)::BIGINT, sum(created - deleted)::BIGINT FROM below GROUP BY parent"
    for parent, written, grown in database.execute(words).fetchall():
        writes.add(parent, written)
        growth.add(parent, grown)
    # A znode that was written so often is a place of its own.
    words = f"""SELECT any_value(path(parent, name)), sum(writes)::BIGINT AS writes FROM changes
        WHERE {span} AND kind = 'data' GROUP BY own HAVING sum(writes) >= $least"""
    least = max(1.0, sum(writes.totals.values()) * HEAVY_FRACTION)
    for path, written in database.execute(words, values | {"least": least}).fetchall():
        writes.add(path, written)
        writes.add(parent_of(path), -written)
    sized = values | {"each": wanted.each}
    if wanted.each:
        words = _GROWN.format(by="parent", where="true")
        for parent, grown in database.execute(words, sized).fetchall():
            sizes.add(parent, grown)
    for weights in (writes, growth, sizes):
        for _ in weights.aggregate():
            pass
    heavy = {*writes.heavy_paths, *growth.heavy_paths, *sizes.heavy_paths, *wanted.paths}
    paths = {"paths": list(heavy)}
    database.execute(_AT.format(span=span), values | paths)
    itself = dict[str, int]()
    if wanted.each:
        words = _GROWN.format(by="path(parent, name)", where="own IN (SELECT key(unnest($paths)))")
        itself = dict(database.execute(words, sized | paths).fetchall())
    whole, *places = (
        msgspec.structs.replace(
            _written(database, path), grown=sizes.totals.get(path, 0) + (itself.get(path, 0) if path != "/" else 0)
        )
        for path in ("/", *sorted(heavy))
    )
    return AddedUp(since, whole, places)


def _written(database: duckdb.DuckDBPyConnection, path: str) -> Written:
    where = "true" if path == "/" else "parent = $path OR starts_with(parent, $path || '/')"
    itself = "false" if path == "/" else "path = $path"
    rows = (
        f"SELECT * EXCLUDE parent FROM below WHERE {where} UNION ALL SELECT * EXCLUDE path FROM itself WHERE {itself}"
    )
    words = f"""SELECT session, {_CALLED} AS who, sum(writes)::BIGINT, sum(created)::BIGINT, sum(deleted)::BIGINT
        FROM ({rows}) GROUP BY session ORDER BY 3 DESC, session"""
    found = database.execute(words, {} if path == "/" else {"path": path}).fetchall()
    writes, created, deleted = (sum(row[column] for row in found) for column in (2, 3, 4))
    by = [
        Writes(session, _name(database, session) or who or "", written)
        for session, who, written, *_ in found[:MOST]
        if written
    ]
    return Written(path, writes, created, deleted, by)


_SESSIONS = """
WITH turns AS (
    SELECT session, coalesce(max(ms) FILTER (NOT closed), 0) AS opened, max(timeout) AS timeout,
        coalesce(max(ms) FILTER (closed), 0) AS closed, coalesce(max(zxid) FILTER (closed), 0) AS zxid,
        bool_or(expired) AS expired, max(name) AS name, max(client) AS client, max(asker) AS asker
    FROM turns GROUP BY session
), wrote AS (
    SELECT session, {sums}, min(ms) AS first, max(ms) AS last
    FROM (SELECT *, {ends} AS ends FROM changes WHERE {span} AND session <> 0 AND {where})
    WHERE NOT ends GROUP BY session
)
SELECT session, coalesce(nullif(name, ''), who, '') AS called, coalesce(writes, 0) AS writes, coalesce(created, 0),
    coalesce(deleted, 0), coalesce(first, 0), coalesce(last, 0), coalesce(opened, 0), coalesce(timeout, 0),
    coalesce(closed, 0), coalesce(zxid, 0), coalesce(expired, false), coalesce(client, '') AS address,
    coalesce(asker, '')
FROM wrote {join} JOIN turns USING (session)
WHERE (writes > 0 OR opened <= $last AND (closed = 0 AND opened > 0 OR closed > 0 AND closed >= $first)) AND {text}
ORDER BY writes DESC, greatest(coalesce(last, 0), opened, closed) DESC, session LIMIT {limit:d}
"""


def read_sessions(database: duckdb.DuckDBPyConnection, wanted: ReadSessions) -> FoundSessions:
    """The sessions that wrote in a span of time, and with the root also the others that were there."""
    since = max(wanted.first, _number(database, _BEGAN))
    values: dict[str, Any] = {"first": since, "last": wanted.last}
    whole = wanted.path == "/"
    where, text = "true", "true"
    if not whole:
        where, values = _BELOW_IT, values | {"path": wanted.path}
    if wanted.session:
        where, text = f"session = {wanted.session:d} AND {where}", f"session = {wanted.session:d}"
    elif wanted.text:
        text, values = "contains(lower(called || ' ' || address), lower($text))", values | {"text": wanted.text}
    words = _SESSIONS.format(
        sums=_SUMS, ends=_ENDS, span=_SPAN, where=where, join="FULL" if whole else "LEFT", text=text, limit=wanted.limit
    )
    found = [PastSession(*row) for row in database.execute(words, values).fetchall()]
    values.pop("text", None)
    of = f"FROM changes WHERE {_SPAN} AND {where} AND NOT {_ENDS}"
    writes = _number(database, f"SELECT coalesce(sum(writes), 0) {of}", values)
    unknown = _number(database, f"SELECT coalesce(sum(writes), 0) {of} AND session = 0", values)
    return FoundSessions(since, writes, unknown, found)


def _name(database: duckdb.DuckDBPyConnection, session: int) -> str:
    """What it is known to have been called, as `read_sessions` tells it."""
    words = "SELECT max(name) FROM turns WHERE session = ?"
    return str(database.execute(words, [session]).fetchall()[0][0] or "") if session else ""


def _number(database: duckdb.DuckDBPyConnection, words: str, values: dict[str, Any] | None = None) -> int:
    return int(database.execute(words, values).fetchall()[0][0])
