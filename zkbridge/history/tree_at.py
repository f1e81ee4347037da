"""Reads from the database of a `zkbridge.history.change_store.Store` what there was at a moment: a znode, a part of its
children, and the changes before."""

from __future__ import annotations

import hashlib
from collections import OrderedDict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import duckdb
import msgspec

from zkbridge.history.messages import (
    FOUND,
    Counters,
    Former,
    Logged,
    PastDirectory,
    PastSpan,
    ReadDirectory,
    ReadSpan,
    Row,
)
from zkbridge.history.values import DATA_LENGTH, ValueStore
from zkbridge.model.znode import Znode, join, owner_of, pack, parent_of, unpack
from zkbridge.protocol.base import Path
from zkbridge.znodes.children_topic import TOMBSTONE_TTL_MS, sequence_sort_key

KEPT = 500_000
"""Names of children that are remembered, for whoever scrolls through them."""

MOST = 100
"""Directories that are remembered."""

DAY = 86_400_000

GONE = 50
"""Children that were deleted shortly before the moment, at most."""

_AT = "FROM changes WHERE kind <> 'gap' AND ms <= $at"

_PLACE = "place(zxid, number)"

_MOVED = "kind IN ('created', 'deleted')"

_THERE = f"arg_max(kind, {_PLACE}) FILTER ({_MOVED}) = 'created'"

_SORTED_BY = {
    "name": "name",
    "number": "name",
    "newest": f"coalesce(arg_max(zxid, {_PLACE}) FILTER (kind = 'created'), 0) DESC, name",
    "size": f"""
        greatest(coalesce(arg_max({DATA_LENGTH}, {_PLACE}) FILTER (kind IN ('created', 'data')), 0), 0) DESC, name""",
}
"""The orders of `zkbridge.znodes.children_topic.ORDERS`. Numbers are compared later."""

_CHILDREN = "above = key($path) AND parent = $path AND name <> ''"

_BELOW = f"""
SELECT parent, count(*) FILTER (there), max(moved) FROM (
    SELECT parent, {_THERE} AS there,
        max({_PLACE}) FILTER (number < {FOUND}) AS moved
    {_AT} AND {_MOVED} AND above IN ({{keys}}) AND name <> '' GROUP BY parent, name
) GROUP BY parent
"""
"""Of each parent: how many children it had, and the place of the row that created or deleted one last."""

_TREE = f"""
SELECT unnest([made, written, acl]) FROM (
    SELECT max({_PLACE}) FILTER (kind = 'created') AS made, max({_PLACE}) FILTER (kind = 'data') AS written,
        max({_PLACE}) FILTER (kind = 'acl') AS acl
    {_AT} GROUP BY parent, name HAVING {_THERE}
)
"""
"""The places of the last row of each kind, of every znode that existed."""

_BEFORE = f"""
SELECT max({_PLACE}) {_AT} AND kind IN ('created', 'deleted') AND number < {FOUND} GROUP BY parent
UNION SELECT {_PLACE} {_AT} AND kind = 'deleted' AND number < {FOUND} AND ms > $at - {TOMBSTONE_TTL_MS}
"""

_COUNTED = f"""
SELECT path, coalesce(any_value(cversion), 0) + count(changes.zxid), coalesce(any_value(aversion), 0),
    coalesce(max(changes.zxid), any_value(start))
FROM (
    SELECT made.path, cversion, aversion, coalesce(pzxid, czxid) AS start, coalesce(pzxid, czxid - 1) AS counted
    FROM (SELECT unnest($paths::VARCHAR[]) AS path, unnest($zxids::BIGINT[]) AS czxid) AS made
    LEFT JOIN (
        SELECT path(parent, name) AS path, czxid, arg_max(cversion, ms) AS cversion, arg_max(aversion, ms) AS aversion,
            arg_max(pzxid, ms) AS pzxid
        FROM counters WHERE ms <= $at GROUP BY parent, name, czxid
    ) AS counters USING (path, czxid)
) AS znodes
LEFT JOIN changes ON changes.parent = path AND changes.name <> '' AND changes.kind IN ('created', 'deleted')
    AND changes.zxid > counted AND changes.ms <= $at AND changes.number < {FOUND}
GROUP BY path
"""
"""The `Counters` of each of these znodes, which the transactions ``zxids`` created; see `Moments._whole`."""

_OWNERS = """
SELECT one.zxid, one.number, session, who FROM (
    SELECT *, place(zxid, number) AS place FROM (
        SELECT unnest($paths::VARCHAR[]) AS path, unnest($zxids::BIGINT[]) AS zxid, unnest($numbers::BIGINT[]) AS number
    )
) AS one ASOF JOIN (
    SELECT path(parent, name) AS path, place(zxid, number) AS place, session, who, znode_kind FROM changes
    WHERE own IN ({keys}) AND kind = 'created'
) AS made ON one.path = made.path AND one.place >= made.place
WHERE znode_kind = 'ephemeral'
"""
"""Whose the znodes of some rows were, at the time of each row."""


class _Asked(NamedTuple):
    path: Path
    at: int
    order: str
    text: str


class Moments:
    """``columns``: those of a `Row`."""

    def __init__(self, database: duckdb.DuckDBPyConnection, values: ValueStore, columns: Iterable[str]) -> None:
        self._database = database
        self._values = values
        short = {"data": "NULL", "size": DATA_LENGTH}
        self._names = tuple(columns)
        self._columns = ", ".join(short.get(column, column) for column in columns)
        self._listings: OrderedDict[_Asked, tuple[int, list[str]]] = OrderedDict()
        """The number of all children, and the names of those that were asked for."""

    def renew(self, since: int = 0) -> None:
        """Other changes are known now, of this time and later (ms)."""
        for key in [key for key in self._listings if key.at >= since]:
            del self._listings[key]

    def directory(self, wanted: ReadDirectory) -> PastDirectory:
        """Read this, without ``closed``."""
        path, at = wanted.path, wanted.at
        count, names = self._listing(wanted)
        children = [join(path, name) for name in names[wanted.offset : wanted.offset + wanted.limit]]
        states = self._states(parent_of(path), [path], at) | self._states(path, children, at)
        below = self._below(children, at) | {path: (count, None)}
        znodes = [_former(one, states[one], below.get(one, (0, None))[0]) for one in (path, *children) if one in states]
        if wanted.whole and path in states:
            znodes[0] = self._whole(znodes[0], last_write(states[path]), at)
        deleted = f"SELECT max({_PLACE}) {_AT} AND {_CHILDREN} AND kind = 'deleted' AND number < {FOUND}"
        gone = self._asked(f"{deleted} AND ms > $at - {TOMBSTONE_TTL_MS} GROUP BY name LIMIT {GONE}", path=path, at=at)
        log = [
            *(row for state in states.values() if (row := last_write(state)).number < FOUND),
            *self._rows(f"above IN ({_keys([path])})", {place for (place,) in gone}),
            *self._rows(f"above IN ({_keys(children)})", {place for _, place in below.values() if place is not None}),
        ]
        ((since,),) = self._asked("SELECT max(ms) FROM changes WHERE above = key('') AND kind = 'gap' AND since = 0")
        kinds = kinds_of(state["created"] for state in states.values() if "created" in state)
        return PastDirectory(znodes, len(names), self.logged(log), since or 0, kinds)

    def span(self, wanted: ReadSpan) -> PastSpan:
        """Read a span. Rows with large values have their digests as ``data``."""
        at, within = wanted.first, "FROM changes WHERE ms > $at AND if(kind = 'gap', since, ms) <= $last"
        ((znodes,),) = self._asked(
            f"SELECT count(*) FROM (SELECT 1 {_AT} GROUP BY parent, name HAVING {_THERE})", at=at
        )
        ((changes,),) = self._asked(f"SELECT count(*) {within}", at=at, last=wanted.last)
        if znodes > wanted.znodes or changes > wanted.changes:
            return PastSpan(znodes, changes)
        sized = ", ".join(DATA_LENGTH if column == "size" else column for column in self._names)
        tree, before = (
            self._ordered(f"SELECT {sized} {_AT} AND {_PLACE} IN ({places})", at=at) for places in (_TREE, _BEFORE)
        )
        made = {join(row.parent, row.name) if row.name else "/": row.zxid for row in tree if row.kind == "created"}
        counted = self._asked(_COUNTED, paths=list(made), zxids=list(made.values()), at=at)
        counters: dict[Path, Counters] = {
            path: (cversion, aversion, pzxid) for path, cversion, aversion, pzxid in counted
        }
        rows = self._ordered(f"SELECT {sized} {within}", at=at, last=wanted.last)
        words = f"SELECT DISTINCT path(parent, name) {_AT} AND ms > $at - {DAY} AND acl <> ''"
        closed = [path for (path,) in self._asked(f"{words} AND NOT contains(acl, '\"world\"')", at=at)]
        return PastSpan(znodes, changes, tree, counters, self.logged(before), rows, closed)

    def _ordered(self, words: str, **values: Any) -> list[Row]:
        return sorted((Row(*row) for row in self._asked(words, **values)), key=_place)

    def logged(self, rows: Iterable[Row]) -> list[Logged]:
        """These rows in their order, with the owners of their znodes."""
        log = sorted(rows, key=_place)
        paths = [join(row.parent, row.name) for row in log]
        zxids, numbers = [row.zxid for row in log], [row.number for row in log]
        found = self._asked(_OWNERS.format(keys=_keys(paths)), paths=paths, zxids=zxids, numbers=numbers)
        owners = {(zxid, number): owner for zxid, number, *owner in found}
        return [Logged(row, *owners.get(_place(row), (0, ""))) for row in log]

    def count(self, at: int) -> tuple[int, int]:
        """Changes and gaps until then, and the writes that the changes stand for."""
        words = "SELECT count(*), coalesce(sum(writes) FILTER (kind <> 'gap'), 0)::BIGINT FROM changes WHERE ms <= $at"
        ((changes, writes),) = self._asked(words, at=at)
        return changes, writes

    def _listing(self, wanted: ReadDirectory) -> tuple[int, list[str]]:
        key = _Asked(wanted.path, wanted.at, wanted.order, wanted.text)
        if key not in self._listings:
            where = _CHILDREN if wanted.order == "size" else f"{_CHILDREN} AND {_MOVED}"
            words = f"SELECT name {_AT} AND {where} GROUP BY name HAVING {_THERE} ORDER BY {_SORTED_BY[wanted.order]}"
            names = [name for (name,) in self._asked(words, path=wanted.path, at=wanted.at)]
            if wanted.order == "number":
                names.sort(key=sequence_sort_key)
            found = [name for name in names if wanted.text in name] if wanted.text else names
            self._listings[key] = len(names), found
            while len(self._listings) > 1 and (
                len(self._listings) > MOST or sum(count for count, _ in self._listings.values()) > KEPT
            ):
                self._listings.popitem(last=False)
        self._listings.move_to_end(key)
        return self._listings[key]

    def _states(self, parent: Path, paths: Sequence[Path], at: int) -> dict[Path, dict[str, Row]]:
        """Of the ``paths`` that existed: the last row of each kind. They have the same ``parent``."""
        where = f"above = {_keys([parent])} AND own IN ({_keys(paths)})"
        places = self._asked(f"SELECT max({_PLACE}) {_AT} AND {where} GROUP BY parent, name, kind", at=at)
        states: dict[Path, dict[str, Row]] = {path: {} for path in paths}
        for row in self._rows(where, {place for (place,) in places}):
            if (path := join(row.parent, row.name) if row.name else "/") in states:
                states[path][row.kind] = row
        return {
            path: state
            for path, state in states.items()
            if state and ("deleted" not in state or _place(state["deleted"]) < _place(last_write(state)))
        }

    def _below(self, parents: Sequence[Path], at: int) -> dict[Path, tuple[int, int | None]]:
        return {
            parent: (count, moved) for parent, count, moved in self._asked(_BELOW.format(keys=_keys(parents)), at=at)
        }

    def _rows(self, where: str, places: set[int]) -> list[Row]:
        """The rows at these places. ``where`` says which znodes they are of, for one transaction can have changed very
        many."""
        zxids = ", ".join({str(place >> 32) for place in places}) or "NULL"
        found = self._asked(f"SELECT {self._columns} FROM changes WHERE {where} AND zxid IN ({zxids})")
        return [row for one in found if (row := Row(*one)) and (row.zxid << 32) + row.number in places]

    def _whole(self, former: Former, written: Row, at: int) -> Former:
        """With its data, and with the counters of its Stat."""
        znode, row = unpack(former.packed), {"parent": written.parent, "name": written.name}
        query = """SELECT data, size FROM changes
            WHERE above = key($parent) AND name = $name AND zxid = $zxid AND number = $number"""
        ((stored, size),) = self._asked(query, **row, zxid=written.zxid, number=written.number)
        data = self._values.resolve(stored, size)
        missing = "expired" if data is None and stored is not None else written.missing
        words = "FROM counters WHERE parent = $parent AND name = $name AND czxid = $czxid AND ms <= $at"
        counted = self._asked(
            f"SELECT cversion, aversion, pzxid {words} ORDER BY ms DESC LIMIT 1", **row, czxid=znode.czxid, at=at
        )
        # Without counters, all of its children came after it, maybe with the same transaction.
        cversion, aversion, pzxid = counted[0] if counted else (0, 0, znode.czxid - 1)
        words = f"SELECT count(*), max(zxid) {_AT} AND {_CHILDREN} AND {_MOVED} AND zxid > $pzxid"
        ((more, last),) = self._asked(f"{words} AND number < {FOUND}", path=former.path, at=at, pzxid=pzxid)
        znode = msgspec.structs.replace(
            znode,
            data=data or b"",
            is_null=data is None and not missing,
            cversion=cversion + more,
            aversion=max(aversion, znode.aversion),
            pzxid=last or max(pzxid, znode.czxid),
        )
        return msgspec.structs.replace(former, packed=pack(znode), missing=missing)

    def _asked(self, words: str, **values: Any) -> list[tuple[Any, ...]]:
        return self._database.execute(words, values).fetchall()


def _keys(paths: Iterable[Path]) -> str:
    """Their hashes, as the macro ``key`` of the database makes them, for a list of numbers in a query: so DuckDB finds
    few rows much faster than by a join."""
    hashes = {hashlib.md5(path.encode(), usedforsecurity=False).digest() for path in paths}
    return ", ".join(str(int.from_bytes(one[8:12], "little")) for one in hashes) or "NULL"


def _place(row: Row) -> tuple[int, int]:
    return row.zxid, row.number


def last_write(state: Mapping[str, Row]) -> Row:
    """The last write of a znode."""
    return max((row for kind, row in state.items() if kind in ("created", "data")), key=_place)


def kinds_of(rows: Iterable[Row]) -> int:
    """Up to which transaction the kinds of all znodes are known that these rows created; see
    `zkbridge.mirror.tree.Tree`."""
    return min((row.zxid for row in rows if row.kind == "created" and not row.znode_kind), default=1 << 63) - 1


def _former(path: Path, state: Mapping[str, Row], children: int) -> Former:
    return Former(path, pack(znode_of(state, children)), last_write(state).missing)


def znode_of(state: Mapping[str, Row], children: int) -> Znode:
    """A znode without its data, from the last row of each kind."""
    written = last_write(state)
    made = state.get("created", written)
    acl = state.get("acl")
    return Znode(
        made.zxid,
        written.zxid,
        made.zxid,
        made.stamp or made.ms,
        written.stamp or written.ms,
        max(written.version, 0),
        0,
        acl.version if acl is not None and _place(acl) > _place(made) else 0,
        owner_of(made.znode_kind, made.session, made.ttl),
        max(written.size, 0),
        children,
    )
