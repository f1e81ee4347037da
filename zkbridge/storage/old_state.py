"""Refuse the files and layouts from before 1.0.0rc4, and leave them as they are, so that it can still upgrade them."""

from __future__ import annotations

import contextlib
import os
import sqlite3
from collections.abc import Collection
from pathlib import Path
from typing import Any

from zkbridge.common import format_too_old, is_old_schema
from zkbridge.storage.database import DATABASE_FILE, DATABASE_FORMAT
from zkbridge.storage.directory import StorageError


class OldStateError(StorageError):
    def __init__(self, path: Path) -> None:
        super().__init__(f"{format_too_old(str(path))}.")


def reject_home(home: Path, database: Path, pinned: Collection[Path]) -> None:
    """Raise `OldStateError` if a home has an old layout or an old user database.

    Args:
        database: Where the user database belongs.
        pinned: The files that a setting names. They can be anywhere.
    """
    paths = [home / directory / name for directory in (".", "zooscope") for name in (database.name, "secret-key")]
    if not os.path.exists(database.parent):  # Otherwise, these are unused, or a cluster's history_dir.
        paths += [*home.glob("kept-*/web"), *home.glob("history/*")]
    for path in paths:
        if os.path.exists(path) and path not in pinned:
            raise OldStateError(path)
    if is_old_schema(_query(database, "SELECT app, name FROM django_migrations")):
        raise OldStateError(database)


def reject_directory(directory: Path) -> None:
    """Raise `OldStateError` if a cluster's directory has an old format. Call this before changing anything in it."""
    too_old = f"SELECT 1 FROM format WHERE version < {DATABASE_FORMAT.oldest_version}"
    if _query(directory / DATABASE_FILE, too_old):
        raise OldStateError(directory)


def _query(file: Path, statement: str) -> list[Any]:
    """Return no rows if the file is missing, locked or damaged. The code that opens it reports that."""
    # Even a reader creates a write-ahead log unless the file is immutable, but then it ignores an existing one.
    uri = f"{file.absolute().as_uri()}?mode=ro&immutable={not os.path.exists(f'{file}-wal'):d}"
    with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(uri, timeout=0, uri=True)) as database:
        return database.execute(statement).fetchall()
    return []
