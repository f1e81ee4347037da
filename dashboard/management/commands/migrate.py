"""``zooscope migrate``: create the state directory, run Django's migrations, and install the database triggers.

The triggers are reinstalled on every run, because a migration on SQLite may recreate a table, which drops its triggers.
A lock serializes concurrent runs, so only the first run applies migrations.
"""

import argparse
import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

from django.conf import settings
from django.core.management.base import CommandParser
from django.core.management.commands import migrate
from django.db import connection

from dashboard.accounts import revision
from dashboard.audit import triggers
from dashboard.core import state_dir
from dashboard.management.base import ZooscopeCommand

ADVISORY_LOCK_ID = 0x7A6F6F73636F7065  # "zooscope" in ASCII. PostgreSQL identifies advisory locks by number.
CHECK_HELP = "exit with a nonzero status if migrations are pending, without applying them"


class Command(ZooscopeCommand, migrate.Command):
    help = "Create or upgrade the database. Run this before 'web'; 'serve' and 'demo' do it automatically."
    examples = ("zooscope migrate", "zooscope migrate --check")

    def add_arguments(self, parser: CommandParser) -> None:
        add_argument = parser.add_argument

        def add_hidden_argument(*names: str, **options: Any) -> argparse.Action:
            options["help"] = CHECK_HELP if "--check" in names else argparse.SUPPRESS
            return add_argument(*names, **options)

        # Of the options of Django's migrate command, show only --check in the help. Django's suppressed_base_arguments
        # can't hide the others, because it covers only the options that all commands share.
        super().add_arguments(cast(CommandParser, SimpleNamespace(add_argument=add_hidden_argument)))

    def handle(self, *arguments: Any, **options: Any) -> None:
        state_dir.prepare(settings.STATE_DIR, settings.SECRET_KEY_FILE)
        with _lock_migrations():
            super().handle(*arguments, **options)
            # The tables can be missing after a partial or a backward migration.
            required_tables = {triggers.TABLE, revision.TABLE, *revision.TRIGGER_EVENTS}
            if required_tables.issubset(connection.introspection.table_names()):
                triggers.install_triggers(connection)
                revision.install_triggers(connection)


@contextmanager
def _lock_migrations() -> Iterator[None]:
    """Hold a lock that prevents other processes from migrating this database."""
    if connection.vendor == "postgresql":
        with connection.cursor() as cursor:
            cursor.execute("SELECT pg_advisory_lock(%s)", [ADVISORY_LOCK_ID])
            try:
                yield
            finally:
                cursor.execute("SELECT pg_advisory_unlock(%s)", [ADVISORY_LOCK_ID])
    elif connection.is_in_memory_db():  # type: ignore[attr-defined]
        yield
    else:
        directory_fd = os.open(Path(connection.settings_dict["NAME"]).parent, os.O_RDONLY)
        try:
            fcntl.flock(directory_fd, fcntl.LOCK_EX)
            yield
        finally:
            os.close(directory_fd)
