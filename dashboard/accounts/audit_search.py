"""Searches the audit log, and makes pages and files of it."""

import csv
import io
import json
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import models
from django.db.models import Q, Value
from django.db.models.functions import Left, StrIndex
from django.utils.dateparse import parse_date, parse_datetime

from dashboard.accounts import permissions
from dashboard.accounts.permissions import User
from dashboard.models import AuditEntry
from zkbridge.protocol.calls import PERMISSIONS, SCENARIO, WORKLOAD

RESULTS = tuple(AuditEntry.Result.values)

METHODS = (
    *(name for name in PERMISSIONS if name not in ("audit.read", "users.manage")),
    *SCENARIO,
    *WORKLOAD,
    "alerts.test",
    "user.create",
    "user.password",
    "user.role",
    "permission.grant",
    "permission.revoke",
    "user.deactivate",
    "user.activate",
    "access_link.revoke",
    "token.create",
    "token.revoke",
    "audit.prune",
)
"""Everything that a row can be about."""

COLUMNS = (
    "id",
    "at",
    "user",
    "api_token",
    "client_ip",
    "action",
    "cluster",
    "target",
    "result",
    "code",
    "ended_at",
    "verdict",
    "verdict_message",
    "parameters",
    "response",
)
AT_A_TIME = 1_000
"""Rows read at a time for a file."""

_FORMULA = re.compile(r'((?:^|[;|\t\r\n])[\s"]*+)(?=[=+@\-＝＋＠－])')
"""What stands before a formula. Not only at the beginning: the spreadsheet decides what separates cells, and in many
countries takes ';'."""


_BEFORE, _AFTER = r"(^|[^A-Za-z0-9_.~-]|\\\\[nrt]|\\\\u[0-9a-f]{4})", r"($|[^A-Za-z0-9_-])"
"""What stands around a path in JSON or in a sentence, so that it is that path or one below it. As SQLite (that is, as
Python) and PostgreSQL understand it alike. In doubt a row is not shown."""


class BadFilter(ValueError):
    """Raised for a filter that is not possible. The text says which."""


@dataclass(frozen=True)
class Filters:
    user: str = ""
    action: str = ""
    path: str = ""
    """The target is this path or below it, or something was copied or moved there."""
    result: str = ""
    since: str = ""
    until: str = ""
    """Times in ISO 8601, in UTC unless they say otherwise. A day means the whole day."""


@dataclass(frozen=True)
class Reach:
    """The part of the log that somebody can read: rows about ``cluster`` and about none, except those that name
    something ``hidden``, or an ``unseen`` cluster."""

    cluster: str
    hidden: tuple[str, ...] = ()
    unseen: tuple[str, ...] = ()


async def reach(user: User) -> Reach:
    """What ``user``, who may read the log of the current cluster, can read."""
    cluster, seen = permissions.cluster_of(user), await permissions.visible(user, settings.CLUSTERS)
    return Reach(cluster.name, cluster.hidden, tuple(one.name for one in settings.CLUSTERS if one.name not in seen))


def found(filters: Filters, reach: Reach) -> "models.QuerySet[AuditEntry]":
    """The matching rows, newest first. Raise `BadFilter`."""
    if "\0" in f"{filters.user}{filters.action}{filters.path}":
        raise BadFilter("Filters cannot contain the character U+0000.")  # which PostgreSQL takes in no text
    rows: models.QuerySet[AuditEntry] = AuditEntry.objects.filter(cluster__in=("", reach.cluster))
    for number, prefix in enumerate(reach.hidden):
        rows = _without(rows, prefix, f"hidden_{number}")
    for name in reach.unseen:  # of grants
        rows = rows.exclude(parameters__contains=f'"cluster": {json.dumps(name)}')
    if filters.user:
        rows = rows.filter(user=filters.user)
    if filters.action:
        if filters.action not in METHODS:
            raise BadFilter(f"Unknown action {filters.action[:40]!r}. Use a name such as znode.set.")
        rows = rows.filter(action=filters.action)
    if filters.path:
        if not filters.path.startswith("/"):
            raise BadFilter("The path must start with '/', for example /app.")
        if path := filters.path.rstrip("/"):
            rows = _about(rows, path)
    if filters.result:
        if filters.result not in RESULTS:
            raise BadFilter(f"The result must be one of {', '.join(RESULTS)}.")
        rows = rows.filter(result=filters.result)
    if filters.since:
        rows = rows.filter(at__gte=_moment("since", filters.since, timedelta()))
    if filters.until:
        rows = rows.filter(at__lt=_moment("until", filters.until, timedelta(days=1)))
    return rows


@sync_to_async
def page(filters: Filters, reach: Reach, before: int | None, limit: int) -> tuple[list[AuditEntry], int | None]:
    """The newest ``limit`` rows that are older than ``before``, and the start of the next page, or None."""
    rows = found(filters, reach)
    if before is not None:
        rows = rows.filter(pk__lt=before)
    listed = list(rows[: limit + 1])
    return listed[:limit], listed[limit - 1].pk if len(listed) > limit else None


def told(row: AuditEntry) -> dict[str, Any]:
    """A row for JSON."""
    return {
        "id": row.pk,
        "at": row.at.isoformat(),
        "user": row.user,
        "api_token": row.api_token,
        "client_ip": row.client_ip,
        "action": row.action,
        "cluster": row.cluster,
        "target": row.target,
        "result": row.result,
        "code": row.code,
        "ended_at": row.ended_at.isoformat() if row.ended_at else None,
        "verdict": row.verdict,
        "verdict_message": row.verdict_message,
        "parameters": _json(row.parameters),
        "response": _json(row.response),
    }


async def as_json(filters: Filters, user: User) -> AsyncIterator[str]:
    """One array, with a row in each line."""
    first = True
    yield "["
    async for rows in _all(filters, user):
        for row in rows:
            yield f"{'' if first else ','}\n{json.dumps(told(row), ensure_ascii=False)}"
            first = False
    yield "\n]\n"


async def as_csv(filters: Filters, user: User) -> AsyncIterator[str]:
    """With a line of titles. Text that a spreadsheet could take for a formula gets an apostrophe."""
    yield _line(COLUMNS)
    async for rows in _all(filters, user):
        for row in rows:
            values = told(row) | {"parameters": row.parameters, "response": row.response}
            yield _line([harmless("" if values[name] is None else str(values[name])) for name in COLUMNS])


def harmless(text: str) -> str:
    return _FORMULA.sub(r"\1'", text)


async def _all(filters: Filters, user: User) -> AsyncIterator[list[AuditEntry]]:
    """All rows, some at a time, so that a long log is never in memory as a whole, as long as ``user`` may read it."""
    before: int | None = None
    while True:
        await permissions.recheck(user)
        rows, before = await page(filters, await reach(user), before, AT_A_TIME)
        yield rows
        if before is None:
            return


def _about(rows: "models.QuerySet[AuditEntry]", path: str) -> "models.QuerySet[AuditEntry]":
    """Those whose target, or where it was brought to, is ``path`` or lies below it. Without LIKE, to which 'a' may be
    'A'."""
    beginning = f'"to": {json.dumps(path)[:-1]}'
    rows = rows.annotate(
        beginning=Left("target", len(path) + 1),
        to=StrIndex("parameters", Value(f'{beginning}"')),
        to_below=StrIndex("parameters", Value(f"{beginning}/")),
    )
    brought = Q(action__in=("subtree.copy", "subtree.move")) & (Q(to__gt=0) | Q(to_below__gt=0))
    return rows.filter(Q(target=path) | Q(beginning=f"{path}/") | brought)


def _without(rows: "models.QuerySet[AuditEntry]", prefix: str, name: str) -> "models.QuerySet[AuditEntry]":
    """Those whose target is not at or below ``prefix``, and which name no such path: what came of a deed on a whole
    subtree, or of the end of a session, says in a sentence what was in its way."""
    spelled = json.dumps(prefix)[1:-1]
    named = f"{_BEFORE}{re.escape(spelled)}{_AFTER}"
    names = Q(target=prefix) | Q(**{name: f"{prefix}/"})
    for column, text in (("parameters", spelled), ("response", spelled), ("verdict_message", prefix)):
        pattern = f"{_BEFORE}{re.escape(prefix)}{_AFTER}" if column == "verdict_message" else named
        names |= Q(**{f"{column}__contains": text, f"{column}__regex": pattern})
    return rows.annotate(**{name: Left("target", len(prefix) + 1)}).exclude(names)


def _moment(name: str, text: str, whole_day: timedelta) -> datetime:
    try:
        day = parse_date(text)
        at = _in_utc(parse_datetime(text)) if day is None else None
        if day is not None:
            return datetime(day.year, day.month, day.day, tzinfo=UTC) + whole_day
    except (ValueError, OverflowError):
        at = None
    if at is None:
        raise BadFilter(f"{name!r} must be a date or a timestamp, such as 2026-01-31 or 2026-01-31T18:30.")
    return at


def _in_utc(at: datetime | None) -> datetime | None:
    """Raise `OverflowError` for what lies beyond the years that there are."""
    if at is None or at.tzinfo is None:
        return at and at.replace(tzinfo=UTC)
    return at.astimezone(UTC)


def _json(text: str) -> Any:
    return json.loads(text) if text else None


def _line(cells: Any) -> str:
    line = io.StringIO()
    csv.writer(line).writerow(cells)
    return line.getvalue()
