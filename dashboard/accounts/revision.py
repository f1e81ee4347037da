"""A number that the database raises whenever anybody's rights may have changed, whichever program changed them.

Whoever knows somebody's rights as of one number knows them until it is another one, and so need not read them again.
Time alone does not raise it: sessions and tokens also end by the clock.
"""

from __future__ import annotations

from typing import Any

from asgiref.sync import sync_to_async
from django.db import connection

WATCHED = {
    "auth_user": "UPDATE OF password, is_active, is_superuser OR DELETE",
    "auth_user_groups": "INSERT OR UPDATE OR DELETE",
    "auth_user_user_permissions": "INSERT OR UPDATE OR DELETE",
    "auth_group_permissions": "INSERT OR UPDATE OR DELETE",
    "dashboard_grant": "INSERT OR UPDATE OR DELETE",
    "dashboard_apitoken": "UPDATE OF user_id, scopes, expires_at, revoked_at OR DELETE",
    "dashboard_accesslink": "UPDATE OF revoked_at OR DELETE",
    "django_session": "DELETE",
}
"""Tables that say who may do what, and which changes of them count. Those that are made whenever somebody joins do not:
all open pages are looked at after each."""

TABLE = "dashboard_revision"

_RAISE = (
    f"INSERT INTO {TABLE} (id, number) VALUES (1, 1) "  # noqa: S608 - a name of our own
    f"ON CONFLICT (id) DO UPDATE SET number = {TABLE}.number + 1"
)


def present() -> int:
    """The current number. Read it before you read the rights.

    Each request reads it, and Django would need several times as long to build this query."""
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT number FROM {TABLE}")  # noqa: S608 - a name of our own
        found = cursor.fetchone()
    return int(found[0]) if found else 0


latest = sync_to_async(present)


def watch(database: Any) -> None:
    """Create the triggers, and replace old ones."""
    with database.cursor() as cursor:
        for statement in _sqlite() if database.vendor == "sqlite" else _postgresql():
            cursor.execute(statement)


def _sqlite() -> list[str]:
    """A trigger of SQLite has one kind of change."""
    found = []
    for table, changes in WATCHED.items():
        for change in changes.split(" OR "):
            name = f"rights_{table}_{change.split()[0].lower()}"
            found += [
                f"DROP TRIGGER IF EXISTS {name}",
                f"CREATE TRIGGER {name} AFTER {change} ON {table} BEGIN {_RAISE}; END",
            ]
    return found


def _postgresql() -> list[str]:
    """Deferred to the end of each transaction: two that change people at once would else wait for each other."""
    found = [
        "CREATE OR REPLACE FUNCTION rights_changed() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
        f"{_RAISE}; RETURN NULL; END $$"
    ]
    for table, changes in WATCHED.items():
        name = f"rights_{table}"
        found += [
            f"DROP TRIGGER IF EXISTS {name} ON {table}",
            f"CREATE CONSTRAINT TRIGGER {name} AFTER {changes} ON {table} DEFERRABLE INITIALLY DEFERRED "
            "FOR EACH ROW EXECUTE FUNCTION rights_changed()",
        ]
    return found
