"""Hold the temporary tables from which readers take their pages, so that readers do not rebuild each other's."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Generic, NamedTuple, TypeVar

import duckdb

from zkbridge.features.history.change_tables import query_int

MAX_TABLES = 8
# The newest table stays whatever its size.
MAX_TOTAL_ROWS = 1_000_000

T = TypeVar("T")


class CachedTable(NamedTuple, Generic[T]):
    name: str
    row_count: int
    details: T


class TableCache(Generic[T]):
    """Take over the temporary table ``scratch_name`` each time that it has been built.

    Call `store` outside a transaction, because a rollback would undo the renaming.
    """

    def __init__(self, database: duckdb.DuckDBPyConnection, scratch_name: str) -> None:
        self._database = database
        self._scratch_name = scratch_name
        self._stored_count = 0
        # The least recently used table comes first.
        self._tables: dict[Hashable, CachedTable[T]] = {}

    def find(self, key: Hashable) -> CachedTable[T] | None:
        if (table := self._tables.pop(key, None)) is not None:
            self._tables[key] = table
        return table

    def store(self, key: Hashable, details: T) -> None:
        self.discard(key)
        self._stored_count += 1
        name = f"{self._scratch_name}_{self._stored_count}"
        self._database.execute(f"ALTER TABLE {self._scratch_name} RENAME TO {name}")
        tables = self._tables
        tables[key] = CachedTable(name, query_int(self._database, f"SELECT count(*) FROM {name}"), details)
        while len(tables) > 1 and (
            len(tables) > MAX_TABLES or sum(table.row_count for table in tables.values()) > MAX_TOTAL_ROWS
        ):
            self.discard(next(iter(tables)))

    def discard(self, key: Hashable) -> None:
        if (table := self._tables.pop(key, None)) is not None:
            self._database.execute(f"DROP TABLE {table.name}")
