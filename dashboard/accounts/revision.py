"""A counter that database triggers increment whenever permissions may have changed, by any process.

Cached permissions are valid for as long as the revision stays the same. The expiry of a session or token does not
change the revision, so callers must check for that separately.
"""

from __future__ import annotations

from typing import Any

from asgiref.sync import sync_to_async
from django.db import connection

# The changes that can affect access, by table. Changes that happen at every sign-in are left out, because each new
# revision rechecks all open WebSockets.
TRIGGER_EVENTS = {
    "auth_user": "UPDATE OF password, is_active, is_superuser OR DELETE",
    "auth_user_groups": "INSERT OR UPDATE OR DELETE",
    "auth_user_user_permissions": "INSERT OR UPDATE OR DELETE",
    "auth_group_permissions": "INSERT OR UPDATE OR DELETE",
    "dashboard_grant": "INSERT OR UPDATE OR DELETE",
    "dashboard_apitoken": "UPDATE OF user_id, scopes, expires_at, revoked_at OR DELETE",
    "dashboard_accesslink": "UPDATE OF revoked_at OR DELETE",
    "django_session": "DELETE",
}

TABLE = "dashboard_revision"

_INCREMENT_SQL = (
    f"INSERT INTO {TABLE} (id, number) VALUES (1, 1) "  # noqa: S608 - TABLE is a constant
    f"ON CONFLICT (id) DO UPDATE SET number = {TABLE}.number + 1"
)


def get_current() -> int:
    """Return the current revision. Read it before reading the permissions that it covers.

    This runs for every request, and building the query with the ORM would take several times as long.
    """
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT number FROM {TABLE}")  # noqa: S608 - TABLE is a constant
        row = cursor.fetchone()
    return int(row[0]) if row else 0


aget_current = sync_to_async(get_current)


def install_triggers(database: Any) -> None:
    """Create the triggers, replacing any existing ones."""
    with database.cursor() as cursor:
        for statement in _sqlite_triggers() if database.vendor == "sqlite" else _postgresql_triggers():
            cursor.execute(statement)


def _sqlite_triggers() -> list[str]:
    """Build one trigger per event, because an SQLite trigger handles only one."""
    statements = []
    for table, events in TRIGGER_EVENTS.items():
        for event in events.split(" OR "):
            name = f"rights_{table}_{event.split()[0].lower()}"
            statements += [
                f"DROP TRIGGER IF EXISTS {name}",
                f"CREATE TRIGGER {name} AFTER {event} ON {table} BEGIN {_INCREMENT_SQL}; END",
            ]
    return statements


def _postgresql_triggers() -> list[str]:
    """Build triggers that are deferred until commit, so that concurrent permission changes do not block each other."""
    statements = [
        "CREATE OR REPLACE FUNCTION rights_changed() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
        f"{_INCREMENT_SQL}; RETURN NULL; END $$"
    ]
    for table, events in TRIGGER_EVENTS.items():
        name = f"rights_{table}"
        statements += [
            f"DROP TRIGGER IF EXISTS {name} ON {table}",
            f"CREATE CONSTRAINT TRIGGER {name} AFTER {events} ON {table} DEFERRABLE INITIALLY DEFERRED "
            "FOR EACH ROW EXECUTE FUNCTION rights_changed()",
        ]
    return statements
