"""Decide from the recorded ACL changes what Zooscope could read at the time, and what it has lost access to since.

The learner records changes under an unreadable znode too, so a row alone does not show that it was readable. Positions
are sort keys here: the zxid and the row number in one integer.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import NamedTuple

import duckdb
from msgspec.structs import replace

from zkbridge.features.history.change_tables import find_zxid_at
from zkbridge.features.history.messages import (
    GAP_NUMBER,
    LAST_POSITION,
    AccessList,
    PastAccess,
    Position,
    ReadAccess,
    UnlistedRange,
)
from zkbridge.features.history.tree_at import format_hashes, format_integers
from zkbridge.model.visibility import ancestors, with_ancestors
from zkbridge.protocol.base import Path

# For each path that has ever been unreadable, the rows at which that changed, and the creations and deletions around
# them. An ACL that was found to be restrictive after a gap counts from the start of that gap.
_SELECT_TRANSITIONS = f"""
SELECT path, coalesce(sort_key(gap_zxid, {GAP_NUMBER}), key), kind, readable FROM (
    SELECT path(parent, name) AS path, sort_key(zxid, number) AS key, kind, readable, since_ms FROM changes
    WHERE (readable IS NOT NULL OR kind IN ('created', 'deleted')) AND {{where}}
    QUALIFY kind <> 'data' OR readable IS DISTINCT FROM lag(readable) OVER (PARTITION BY parent, name ORDER BY key)
) AS transitions LEFT JOIN (
    SELECT since_ms, min(zxid) AS gap_zxid FROM changes
    WHERE parent_hash = hash_path('') AND kind = 'gap' AND since_ms > 0 GROUP BY since_ms
) AS gaps ON gaps.since_ms = if(kind = 'acl' AND NOT readable, transitions.since_ms, 0)
ORDER BY path, key
"""

_SELECT_UNREADABLE_PATHS = (
    "SELECT DISTINCT path(parent, name) FROM changes WHERE NOT readable AND path_hash IN ({hashes})"
)

# Selects the `_Lifetime` of the last write or deletion at or before each position. A creation starts a new one, even if
# a gap has concealed the deletion before it.
_SELECT_LIFETIMES = """
SELECT wanted.path, wanted.key, created, deleted, writes.key, overwritten
FROM (SELECT unnest($paths::VARCHAR[]) AS path, unnest($keys::HUGEINT[]) AS key) AS wanted ASOF JOIN (
    SELECT path, key, overwritten, min(key) OVER znode AS created,
        min(if(kind = 'deleted', key, $end)) OVER znode AS deleted
    FROM (
        SELECT path(parent, name) AS path, sort_key(zxid, number) AS key, kind,
            coalesce(lead(sort_key(zxid, number)) OVER by_path, $end) AS overwritten,
            sum((kind <> 'data')::INTEGER) OVER by_path - (kind = 'deleted')::INTEGER AS earlier_znodes
        FROM changes WHERE kind NOT IN ('acl', 'gap') AND path_hash IN (SELECT hash_path(unnest($paths::VARCHAR[])))
        WINDOW by_path AS (PARTITION BY parent, name ORDER BY zxid, number)
    ) WINDOW znode AS (PARTITION BY path, earlier_znodes)
) AS writes ON wanted.path = writes.path AND wanted.key >= writes.key
"""

# Selects what is still stored of some transactions before the horizon. Rows outside the archive have no lifetime here.
_SELECT_BEFORE_HORIZON = """
SELECT path(parent, name), unnest([zxid, if(is_deleted, end_zxid, NULL)]), sort_key(zxid, number) AS key,
    coalesce(listable_key, key), sort_key(end_zxid, end_number), is_restricted
FROM archive WHERE path_hash IN ({hashes}) AND (zxid IN ({zxids}) OR end_zxid IN ({zxids}))
UNION ALL SELECT path(parent, name), zxid, sort_key(zxid, number), NULL, NULL, false
FROM changes WHERE zxid <= {horizon:d} AND path_hash IN ({hashes}) AND zxid IN ({zxids})
ORDER BY 3, 5 NULLS FIRST
"""

PERIOD_BATCH_PATHS = 20_000

# Retention has removed the row since it was read, and perhaps also the rows that restricted it.
_NO_ACCESS = PastAccess(shows_name=False, shows_value=False, shows_acl=False, is_restricted=True)


def to_key(position: Position) -> int:
    return (position[0] << 32) + position[1]


def to_position(key: int) -> Position:
    return divmod(key, 1 << 32)


_END = to_key(LAST_POSITION) + 1


class _Period(NamedTuple):
    """A period in which one znode was unreadable, from ``start`` until just before ``end``.

    Attributes:
        first: Where the znode's own rows begin. Earlier rows belong to another znode at the same path.
        is_lifted: Whether the znode became readable again. Otherwise it was deleted at ``end``, or is still unreadable.
    """

    path: Path
    first: int
    start: int
    end: int
    is_lifted: bool = False


class _Lifetime(NamedTuple):
    """From when until when a znode existed, and one of its values."""

    created: int
    deleted: int
    written: int
    overwritten: int


class _Remnant(NamedTuple):
    """A row before the horizon. An archived one has its own lifetime, and the restriction that pruned rows imposed."""

    lifetime: _Lifetime | None
    is_restricted: bool


def read_access(database: duckdb.DuckDBPyConnection, request: ReadAccess) -> AccessList:
    """Answer a `ReadAccess`. Call this in a transaction, because pruning moves restrictions to the archive."""
    rows = [(path, to_key(position)) for path, position in request.rows]
    remnants = _read_remnants(database, rows)
    archived = {row: remnant.lifetime for row, remnant in remnants.items() if remnant and remnant.lifetime}
    decisions = _apply_periods(database, request, rows, archived)
    for index, row in enumerate(rows):
        remnant = remnants.get(row, _Remnant(None, is_restricted=False))
        if remnant is None:
            decisions[index] = _NO_ACCESS
        elif remnant.is_restricted:
            decisions[index] = replace(decisions[index], is_restricted=True)
    return AccessList(decisions)


def iterate_ended_periods(database: duckdb.DuckDBPyConnection, hashes: str, zxid: int) -> Iterator[list[_Period]]:
    """Yield batches of the periods that ended up to ``zxid``, for the paths whose hashes a query selects."""
    ((path_count,),) = database.execute(f"SELECT count(*) FROM ({hashes})").fetchall()
    batch_count = math.ceil(path_count / PERIOD_BATCH_PATHS)
    for batch in range(batch_count):
        where = f"zxid <= {zxid:d} AND path_hash % {batch_count} = {batch} AND path_hash IN ({hashes})"
        records = database.execute(_SELECT_TRANSITIONS.format(where=where)).fetchall()
        yield [
            period
            for path, rows in groupby(records, lambda record: record[0])
            for period in _list_periods(path, (row[1:] for row in rows), ReadAccess([]))
            if period.end != _END
        ]


def _read_remnants(
    database: duckdb.DuckDBPyConnection, rows: Sequence[tuple[Path, int]]
) -> dict[tuple[Path, int], _Remnant | None]:
    """Look up those rows that precede the horizon. None means that a row no longer exists."""
    ((horizon,),) = database.execute("FROM pruned").fetchall()
    remnants: dict[tuple[Path, int], _Remnant | None] = {
        row: None for row in rows if horizon and row[1] >> 32 <= horizon
    }
    if not remnants:
        return {}
    keys = defaultdict(list)
    for path, key in remnants:
        keys[path, key >> 32].append(key)
    query = _SELECT_BEFORE_HORIZON.format(
        hashes=format_hashes(path for path, _ in keys),
        zxids=format_integers({zxid for _, zxid in keys}),
        horizon=horizon,
    )
    for path, zxid, written, listable, end, is_restricted in database.execute(query).fetchall():
        for key in keys.get((path, zxid), ()):
            if written <= key:
                remnants[path, key] = _Remnant(end and _Lifetime(listable, end, listable, end), is_restricted)
    return remnants


def _apply_periods(
    database: duckdb.DuckDBPyConnection,
    request: ReadAccess,
    rows: Sequence[tuple[Path, int]],
    archived: dict[tuple[Path, int], _Lifetime],
) -> list[PastAccess]:
    periods = _read_periods(database, request)
    if not periods:
        return [PastAccess()] * len(rows)
    before = None if request.before is None else to_key(request.before)
    if request.at_ms is not None:
        before = to_key((find_zxid_at(database, request.at_ms), GAP_NUMBER))

    above = {row: list(_list_periods_above(*row, periods, request)) for row in rows}
    lifetimes = _read_lifetimes(database, [row for row in rows if any(period.start <= row[1] for period in above[row])])
    lifetimes |= archived
    return [
        _decide(
            key,
            key if before is None else max(key, before - 1),
            lifetimes.get((path, key), _Lifetime(key, key, key, key)),
            periods.get(path, ()),
            above[path, key],
        )
        for path, key in rows
    ]


def _decide(key: int, at: int, lifetime: _Lifetime, own: Sequence[_Period], above: Sequence[_Period]) -> PastAccess:
    """Decide about the row at ``key``, as part of the tree at ``at``."""
    final = [period for period in (*own, *above) if not period.is_lifted and period.first <= key < period.end]
    # Without the learner, the deletions under an unreadable znode are not recorded. Its own deletion implies them.
    is_deleted = any(period.end <= at for period in final)
    # Nor does it inherit its predecessor's descendants. Once it is readable, a listing shows which of them are gone.
    is_deleted |= any(
        key < period.first and period.start <= at and (at < period.end or not period.is_lifted) for period in above
    )
    # If a gap has concealed a replacement, the recorded creation is that of a predecessor. A write proves more.
    starts = (lifetime.created, lifetime.written) if lifetime.written < lifetime.deleted else (lifetime.created,)
    unlisting = _find_period(above, key)
    return PastAccess(
        shows_name=not is_deleted and any(_was_listable(above, start, lifetime.deleted) for start in starts),
        shows_value=_was_listable(above, lifetime.written, lifetime.overwritten),
        shows_acl=_find_period((*own, *above), at) is None,
        is_restricted=bool(final),
        unlisted=unlisting
        and UnlistedRange(
            unlisting.path, to_position(unlisting.start), to_position(unlisting.end), unlisting.is_lifted
        ),
    )


def _find_period(periods: Iterable[_Period], key: int) -> _Period | None:
    """Return the longest-lasting period that contains ``key``."""
    matching = (period for period in periods if period.start <= key < period.end)
    return max(matching, key=lambda period: (not period.is_lifted, period.end), default=None)


def _was_listable(above: Sequence[_Period], since: int, until: int) -> bool:
    """Return whether all ancestors were readable at some point between two positions."""
    while period := _find_period(above, since):
        if not period.is_lifted or period.end >= until:
            return False
        since = period.end
    return True


def _list_periods_above(
    path: Path, key: int, periods: dict[Path, list[_Period]], request: ReadAccess
) -> Iterator[_Period]:
    child = path
    for ancestor in ancestors(path):
        # A child that a user has opened by its full path is readable from then on. Its earlier data stays restricted.
        is_opened = ancestor in request.unreadable and child in request.czxids
        for period in periods.get(ancestor, ()):
            if not (is_opened and period.end == _END and period.start <= key):
                yield period
        child = ancestor


def _read_lifetimes(
    database: duckdb.DuckDBPyConnection, rows: Sequence[tuple[Path, int]]
) -> dict[tuple[Path, int], _Lifetime]:
    if not rows:
        return {}
    values = {"paths": [path for path, _ in rows], "keys": [str(key) for _, key in rows], "end": _END}
    return {
        (path, key): _Lifetime(*keys) for path, key, *keys in database.execute(_SELECT_LIFETIMES, values).fetchall()
    }


def _read_periods(database: duckdb.DuckDBPyConnection, request: ReadAccess) -> dict[Path, list[_Period]]:
    query = _SELECT_UNREADABLE_PATHS.format(hashes=format_hashes(with_ancestors(path for path, _ in request.rows)))
    paths = {path for (path,) in database.execute(query).fetchall()} | request.unreadable
    query = _SELECT_TRANSITIONS.format(where=f"path_hash IN ({format_hashes(paths)})")
    records = database.execute(query).fetchall() if paths else []
    transitions = {path: [row[1:] for row in rows] for path, rows in groupby(records, lambda record: record[0])}
    return {path: list(_list_periods(path, transitions.get(path, ()), request)) for path in paths}


def _list_periods(
    path: Path, transitions: Iterable[tuple[int, str, bool | None]], request: ReadAccess
) -> Iterator[_Period]:
    first = 0
    start: int | None = None
    for key, kind, readable in transitions:
        # Anyone may have re-created the znode, so a new one with an open ACL lifts nothing.
        if start is not None and (readable or kind == "deleted"):
            yield _Period(path, first, start, key, is_lifted=kind not in ("created", "deleted"))
            start = None
        elif start is not None and kind == "created" and readable is None:  # The successor may be private too.
            yield _Period(path, first, start, key)
            start = key
        if kind == "deleted":
            first = key + 1
        elif start is None and readable is False:
            start = key
    # The server has the last word on the current znode, because the learner cannot evaluate every ACL.
    if path in request.unreadable:
        yield _Period(path, first, first if start is None else start, _END)
    elif start is not None:
        end = to_key((request.czxids[path], 0)) if path in request.czxids else _END
        if end > start:
            yield _Period(path, first, start, end)
