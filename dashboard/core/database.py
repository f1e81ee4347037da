"""Whether the database can be used, and what its errors mean: one line for people, with what to do."""

from __future__ import annotations

import functools
from pathlib import Path

from django.db import Error, connection
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.recorder import MigrationRecorder

from zkbridge.protocol import CLI_COMMAND


class Unusable(Exception):
    """Raised if the database cannot be used. The text is one line that says why, and what to do."""


class NotMigrated(Unusable):
    """Raised if it answers, but lacks tables or columns."""


def check() -> None:
    """Raise `Unusable`. This reads what is in the database now."""
    if _is_missing():
        raise Unusable(_nothing())  # to connect would make an empty one
    try:
        applied = MigrationRecorder(connection).applied_migrations()
    except Error as error:
        raise Unusable(_spell(error)) from None
    if not applied:
        raise NotMigrated(_nothing())
    if not _newest() <= applied.keys():
        raise NotMigrated(f"The database schema is out of date. Run '{CLI_COMMAND} migrate'.")


def explain(error: Error) -> str:
    """What an error of the database means: one line that says why, and what to do."""
    try:
        check()
    except Unusable as found:
        return str(found)
    return _spell(error)


def _spell(error: Error) -> str:
    return f"Database error: {' '.join(str(error).split())[:500]}"


def _is_missing() -> bool:
    """Whether it is a file that does not exist."""
    if connection.vendor == "sqlite" and not connection.is_in_memory_db():
        try:
            Path(_name()).stat()
        except FileNotFoundError:
            return True
        except OSError:
            pass  # to connect tells why
    return False


def _name() -> str:
    return str(connection.settings_dict["NAME"])


def _nothing() -> str:
    return (
        f"The database {_name()} has not been initialized. For a new installation, run '{CLI_COMMAND} migrate'. "
        "For an existing one, check ZOOSCOPE_STATE_DIR and DATABASE_URL."
    )


@functools.cache
def _newest() -> frozenset[tuple[str, str]]:
    """The last migration of each application."""
    return frozenset(MigrationLoader(None).graph.leaf_nodes())
