"""Inspect a cluster's SQLite database, even while a bridge has locked it."""

from __future__ import annotations

import contextlib
import shutil
import sqlite3
import tempfile
from collections.abc import Iterator
from pathlib import Path

from zkbridge.storage.database import DATABASE_FILE


@contextlib.contextmanager
def copy_database(directory: Path) -> Iterator[sqlite3.Connection]:
    """Open a copy of the database. The copy contains what a bridge would find after a crash."""
    with tempfile.TemporaryDirectory() as copy:
        for file in sorted(directory.glob(f"{DATABASE_FILE}*")):
            shutil.copy(file, copy)
        with contextlib.closing(sqlite3.connect(Path(copy) / DATABASE_FILE)) as connection:
            yield connection


def read_files(directory: Path) -> bytes:
    """Return the concatenated bytes of all files in ``directory``, so that a test can check that data was erased."""
    return b"".join(file.read_bytes() for file in directory.iterdir())
