"""Triggers in the database (SQLite or PostgreSQL) that refuse to change or remove rows of the audit log.

An open row can be closed once, and an unknown result can be judged once. Everything else never changes.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any

from django.db import connection, transaction

from dashboard.accounts import audit_log
from dashboard.models import Job

TABLE = "dashboard_auditentry"
_FIXED = ("id", "at", "user", "client_ip", "api_token", "action", "cluster", "target", "parameters", "request_id")
_END = ("result", "code", "response", "ended_at")
_VERDICT = ("verdict", "verdict_message")

_REFUSED = "Audit log entries cannot be modified or deleted."


def seal(connection: Any) -> None:
    """Create the triggers, and replace old ones."""
    unseal(connection)
    _run(connection, _SQLITE if connection.vendor == "sqlite" else _POSTGRESQL)


def unseal(connection: Any) -> None:
    """Remove the triggers, to remove old rows. They are created again in the same transaction."""
    if connection.vendor == "sqlite":
        _run(connection, [f"DROP TRIGGER IF EXISTS {name}" for name in ("audit_update", "audit_delete")])
    else:
        names = ("audit_update", "audit_delete", "audit_truncate")
        _run(connection, [f"DROP TRIGGER IF EXISTS {name} ON {TABLE}" for name in names])


def _run(connection: Any, statements: list[str]) -> None:
    with connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)


def _same(columns: tuple[str, ...], equal: str) -> str:
    return " AND ".join(f'NEW."{name}" {equal} OLD."{name}"' for name in columns)


def _allowed(equal: str) -> str:
    """Whether an update closes an open row, or judges one whose result is unknown."""
    closes = f"OLD.result = 'pending' AND NEW.result <> 'pending' AND {_same(_VERDICT, equal)}"
    judges = f"OLD.result = 'unknown' AND OLD.verdict = '' AND NEW.verdict <> '' AND {_same(_END, equal)}"
    return f"{_same(_FIXED, equal)} AND (({closes}) OR ({judges}))"


_SQLITE = [
    f"CREATE TRIGGER audit_update BEFORE UPDATE ON {TABLE} WHEN NOT ({_allowed('IS')}) "
    f"BEGIN SELECT RAISE(ABORT, '{_REFUSED}'); END",
    f"CREATE TRIGGER audit_delete BEFORE DELETE ON {TABLE} BEGIN SELECT RAISE(ABORT, '{_REFUSED}'); END",
]
_POSTGRESQL = [
    "CREATE OR REPLACE FUNCTION audit_refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
    f"RAISE EXCEPTION '{_REFUSED}'; END $$",
    f"CREATE TRIGGER audit_update BEFORE UPDATE ON {TABLE} FOR EACH ROW "
    f"WHEN (NOT ({_allowed('IS NOT DISTINCT FROM')})) EXECUTE FUNCTION audit_refuse()",
    f"CREATE TRIGGER audit_delete BEFORE DELETE ON {TABLE} FOR EACH ROW EXECUTE FUNCTION audit_refuse()",
    f"CREATE TRIGGER audit_truncate BEFORE TRUNCATE ON {TABLE} EXECUTE FUNCTION audit_refuse()",
]


@transaction.atomic
def prune(before: datetime, by: str) -> int:
    """Remove the rows before this time, and return how many. Jobs stay, without their row."""
    Job.objects.filter(audit_entry__at__lt=before).update(audit_entry=None)
    Job.objects.filter(target_audit_entry__at__lt=before).update(target_audit_entry=None)
    unseal(connection)
    with connection.cursor() as cursor:
        moment = connection.ops.adapt_datetimefield_value(before)
        cursor.execute(f"DELETE FROM {TABLE} WHERE at < %s", [moment])  # noqa: S608 - a name of our own
        gone: int = cursor.rowcount
    seal(connection)
    audit_log.note(by, "audit.prune", "", {"before": before.isoformat(), "deleted": gone})
    return gone
