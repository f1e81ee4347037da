"""``zooscope migrate``: as Django's, after making the directory of the database, and before setting triggers.

Each time, for SQLite changes a table by making it anew, without its triggers. Processes that are started together take
turns: all but the first find nothing left to do.
"""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from django.conf import settings
from django.core.management.commands import migrate
from django.db import connection

from dashboard.accounts import audit_triggers, revision
from dashboard.core import state_dir
from dashboard.management.base import ZooscopeCommand

TURN = 0x7A6F6F73636F7065
"""Names the lock in PostgreSQL, where a number is all that a lock has: 'zooscope'."""


class Command(ZooscopeCommand, migrate.Command):
    help = "Create or upgrade the database. Run this before 'web'; 'serve' and 'demo' do it automatically."
    examples = ("zooscope migrate", "zooscope migrate --check")

    def handle(self, *arguments: Any, **options: Any) -> None:
        state_dir.prepare(settings.RUN, settings.SECRET_KEY_FILE)
        with _turn():
            super().handle(*arguments, **options)
            if {audit_triggers.TABLE, revision.TABLE, *revision.TRIGGER_EVENTS}.issubset(
                connection.introspection.table_names()
            ):
                audit_triggers.install_triggers(connection)
                revision.install_triggers(connection)


@contextmanager
def _turn() -> Iterator[None]:
    """Wait until no other process migrates this database."""
    if connection.vendor == "postgresql":
        with connection.cursor() as cursor:
            cursor.execute("SELECT pg_advisory_lock(%s)", [TURN])
            try:
                yield
            finally:
                cursor.execute("SELECT pg_advisory_unlock(%s)", [TURN])
    elif connection.is_in_memory_db():
        yield
    else:
        folder = os.open(Path(connection.settings_dict["NAME"]).parent, os.O_RDONLY)
        try:
            fcntl.flock(folder, fcntl.LOCK_EX)
            yield
        finally:
            os.close(folder)
