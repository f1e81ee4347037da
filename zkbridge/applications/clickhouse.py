"""ClickHouse's replicated tables: each replica of each table has a znode that its server holds.

They have no leader: below a table's `leader_election` replicas stand in line only for who plans merges of its parts.
"""

from __future__ import annotations

import re
from collections import Counter

from zkbridge.applications.declarations import UUID, Place, State, System
from zkbridge.model.text import format_count

# Most have shard and table in their paths, or an id and the shard; some have the database too.
_TABLES = ("tables/.+/.+", "tables/.+/.+/.+")


def _replica(at: Place) -> dict[tuple[str, str], int]:
    """Of '…/replicas/NAME'. A table is known by its id, which all of its shards have, or by its path."""
    table = at.parent.parent.path
    own = re.search(UUID, table)
    return {("table", own[0] if own else table): 1, ("replicas", at.name): 1}


def _active(at: Place) -> dict[tuple[str, str], int]:
    return {("active", at.parent.name): 1}


def _read(at: Place, found: list[Place]) -> State | None:
    counted = at.counted
    if not counted:
        return None
    sums = Counter(what for what, _ in counted)
    total = sum(number for (what, _), number in counted.items() if what == "replicas")
    wrong = []
    for (what, name), number in sorted(counted.items()):
        if what == "replicas" and (gone := number - counted.get(("active", name), 0)) > 0:
            wrong.append(f"{format_count(gone, 'replica')} of {name} {'is' if gone == 1 else 'are'} not active.")
    servers = {one.path.split("/")[-2]: one for one in reversed(found)}
    says = format_count(sums["table"], "table") + ("." if wrong else f", all {total:,} replicas active.")
    return State([(one, name) for name, one in sorted(servers.items())], message=says, problems=wrong)


CLICKHOUSE = System(
    "ClickHouse",
    " ".join(f"{table}/replicas/.+/is_active" for table in _TABLES),
    "membership",
    _read,
    stays=" ".join(f"{table}/replicas" for table in _TABLES),
    counts={f"{table}/replicas/.+": _replica for table in _TABLES}
    | {f"{table}/replicas/.+/is_active": _active for table in _TABLES},
    owns=frozenset(("task_queue",)),
)
