"""Inspect a cluster's SQLite database, even while a bridge has locked it."""

from __future__ import annotations

import contextlib
import shutil
import sqlite3
import tempfile
from collections.abc import Iterator
from pathlib import Path

import msgspec
from zkbridge.alerts.deduplication import AlertSnapshot
from zkbridge.alerts.store import STATE_NAME

from zkbridge.storage.database import DATABASE_FILE, read_state


@contextlib.contextmanager
def copy_database(directory: Path) -> Iterator[sqlite3.Connection]:
    """Open a copy of the database. The copy contains what a bridge would find after a crash."""
    with tempfile.TemporaryDirectory() as copy:
        for file in sorted(directory.glob(f"{DATABASE_FILE}*")):
            shutil.copy(file, copy)
        with contextlib.closing(sqlite3.connect(Path(copy) / DATABASE_FILE)) as connection:
            yield connection


def read_alert_state(directory: Path) -> AlertSnapshot:
    with copy_database(directory) as connection:
        return msgspec.json.decode(read_state(connection, STATE_NAME) or b"{}", type=AlertSnapshot)


def read_files(directory: Path) -> bytes:
    """Return the concatenated bytes of all files in ``directory``, so that a test can check that data was erased."""
    return b"".join(file.read_bytes() for file in directory.iterdir())
