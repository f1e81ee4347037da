"""Search and paginate the audit log."""

import json
import re
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from asgiref.sync import sync_to_async
from django.conf import settings
from django.db.models import Expression, Q, QuerySet, TextField, Value
from django.db.models.fields.json import KT
from django.db.models.functions import Cast, Coalesce, Left
from django.utils.dateparse import parse_date, parse_datetime

from dashboard.audit.models import AuditEntry
from dashboard.core import lab
from dashboard.core.input_errors import InputError
from dashboard.core.job_kinds import PERMISSIONS_BY_KIND
from zkbridge.common.name_masks import NameMask
from zkbridge.protocol.calls import COMMANDS, HEALTH_SECURITY, SCENARIO_CONTROL_METHODS, WORKLOAD_METHODS
from zkbridge.protocol.prefixes import EVERYWHERE, Readable

RESULTS = tuple(AuditEntry.Result.values)

_LAB_ACTIONS = (
    *SCENARIO_CONTROL_METHODS,
    *WORKLOAD_METHODS,
    *(name for name in COMMANDS if name.startswith("classroom.")),
)

ACTIONS = (
    *(name for name in lab.list_offered() if name not in ("audit.read", HEALTH_SECURITY)),
    *(_LAB_ACTIONS if settings.HAS_LAB else ()),
    *(kind for kind, permission in PERMISSIONS_BY_KIND.items() if kind != permission),
    "alerts.create",
    "alerts.update",
    "alerts.delete",
    "alerts.test",
    "alerts.notify",
    "health.unsilence",
    "health.dismiss",
    "health.scan.cancel",
    "restriction.confirm",
    "cluster.add",
    "cluster.edit",
    "cluster.remove",
    "cluster.receiver.test",
    "cluster.receiver.add",
    "cluster.receiver.remove",
    "cluster.heartbeat.set",
    "user.sign-in",
    "user.create",
    "user.password",
    "user.role",
    "group.create",
    "group.delete",
    "group.join",
    "group.leave",
    "permission.grant",
    "permission.revoke",
    "user.deactivate",
    "user.activate",
    "access_link.create",
    "access_link.revoke",
    "token.create",
    "token.revoke",
    "audit.prune",
)


# These patterns match the boundaries of a path in JSON or in a message, so that "/app" is found in "/app/config" but
# not in "/apple". They are used to exclude entries that mention a hidden path, so ambiguous cases count as a match. The
# syntax works in both SQLite (which uses Python's re module) and PostgreSQL.
_PATH_START = r"(^|[^A-Za-z0-9_.~-]|\\[nrt]|\\u[0-9a-f]{4})"
_PATH_END = r"($|[^A-Za-z0-9_-])"


class InvalidFilterError(InputError):
    """Raised for an invalid search filter. The message is suitable for the user."""


@dataclass(frozen=True)
class Filters:
    user: str = ""
    action: str = ""
    # Matches entries whose target is at or under this path. For a copy or move, the destination can also match.
    path: str = ""
    result: str = ""
    # Both bounds are in ISO 8601 format, and in UTC by default. A date without a time includes the whole day.
    since: str = ""
    until: str = ""
    # A dry run that has failed is always listed, because it can be the only record of a refused attempt to write.
    include_dry_runs: bool = True


@dataclass(frozen=True)
class Visibility:
    """The part of the audit log that a user can read.

    It consists of the entries for ``cluster``, for ``removed_clusters``, which maps keys to titles, and for no cluster.
    Entries that mention a hidden path or cluster are excluded. Entries about security advice are included only if
    ``has_security_access`` is set. The secrets in names outside ``readable`` are masked.
    """

    cluster: str
    hidden_paths: tuple[str, ...] = ()
    hidden_clusters: tuple[str, ...] = ()
    has_security_access: bool = False
    removed_clusters: dict[str, str] = field(default_factory=dict)
    readable: Readable = EVERYWHERE


def search(filters: Filters, visibility: Visibility) -> QuerySet[AuditEntry]:
    """Return the matching entries, newest first, or raise `InvalidFilterError`."""
    if "\0" in f"{filters.user}{filters.action}{filters.path}":
        raise InvalidFilterError("Filters cannot contain the character U+0000.")  # PostgreSQL rejects it.
    entries: QuerySet[AuditEntry] = AuditEntry.objects.filter(
        cluster__in=("", visibility.cluster, *visibility.removed_clusters)
    )
    for prefix in visibility.hidden_paths:
        entries = _exclude_path(entries, prefix)
    # An entry for granting or revoking a permission stores the affected cluster in its parameters.
    entries = entries.alias(named_cluster=_get_parameter("cluster")).exclude(
        named_cluster__in=visibility.hidden_clusters
    )
    if not visibility.has_security_access:
        entries = entries.alias(requires=_get_parameter("requires")).exclude(requires=HEALTH_SECURITY)
    if not filters.include_dry_runs:
        is_dry_run = Q(dry_run="true") & ~Q(result=AuditEntry.Result.FAILED)
        entries = entries.alias(dry_run=_get_parameter("dry_run")).exclude(is_dry_run)
    if filters.user:
        entries = entries.filter(user=filters.user)
    if filters.action:
        if filters.action not in ACTIONS:
            raise InvalidFilterError(f"Unknown action {filters.action[:40]!r}. Use a name such as znode.set.")
        entries = entries.filter(action=filters.action)
    if filters.path:
        if not filters.path.startswith("/"):
            raise InvalidFilterError("The path must start with '/', for example /app.", field="path")
        if NameMask(visibility.readable).is_guess(filters.path, "path"):
            raise InvalidFilterError("You may not search for a path with a password or a token.", field="path")
        if path := filters.path.rstrip("/"):
            entries = _filter_by_path(entries, path)
    if filters.result:
        if filters.result not in RESULTS:
            raise InvalidFilterError(f"The result must be one of {', '.join(RESULTS)}.")
        entries = entries.filter(result=filters.result)
    if filters.since:
        entries = entries.filter(at__gte=_parse_time("since", filters.since, timedelta()))
    if filters.until:
        entries = entries.filter(at__lt=_parse_time("until", filters.until, timedelta(days=1)))
    if filters.since and filters.until:
        # A date includes its whole day, so 2026-03-01T16:00 to 2026-03-01 is a valid range.
        latest_timestamp = _parse_time("until", filters.until, timedelta(days=1) - timedelta.resolution)
        if _parse_time("since", filters.since, timedelta()) > latest_timestamp:
            raise InvalidFilterError("'since' must not be later than 'until'.", field="since")
    return entries


@sync_to_async
def get_page(
    filters: Filters, visibility: Visibility, before: int | None, limit: int
) -> tuple[list[AuditEntry], int | None]:
    """Return up to ``limit`` entries with an ID below ``before``, and the cursor of the next page, if any.

    Raises:
        InvalidFilterError: A filter is malformed.
    """
    entries = search(filters, visibility)
    if before is not None:
        entries = entries.filter(pk__lt=before)
    page = list(entries[: limit + 1])
    next_cursor = page[limit - 1].pk if len(page) > limit else None
    if visibility.readable != EVERYWHERE:
        mask = NameMask(visibility.readable)
        for entry in page:
            entry.target = mask.mask_json(entry.target, field="path")
            entry.parameters, entry.response = mask.mask_json([entry.parameters, entry.response])
    return page[:limit], next_cursor


def _filter_by_path(entries: QuerySet[AuditEntry], path: str) -> QuerySet[AuditEntry]:
    """Keep the entries whose target or destination is at or under ``path``.

    This avoids LIKE, which is case-insensitive in SQLite.
    """
    entries = entries.alias(
        target_prefix=Left("target", len(path) + 1),
        destination=_get_parameter("to"),
        destination_prefix=Left("destination", len(path) + 1),
    )
    matches_target = Q(target=path) | Q(target_prefix=f"{path}/")
    matches_destination = Q(destination=path) | Q(destination_prefix=f"{path}/")
    return entries.filter(matches_target | (Q(action__in=("subtree.copy", "subtree.move")) & matches_destination))


def _exclude_path(entries: QuerySet[AuditEntry], prefix: str) -> QuerySet[AuditEntry]:
    """Exclude the entries that target or mention a path at or under ``prefix``.

    Result messages are searched too, because they can mention paths after a subtree job or after closing a session.
    """
    entries = entries.alias(
        target_prefix=Left("target", len(prefix) + 1),
        parameters_text=_as_text("parameters"),
        response_text=_as_text("response"),
    )
    json_prefix = json.dumps(prefix, ensure_ascii=False)[1:-1]
    mentions_path = Q(target=prefix) | Q(target_prefix=f"{prefix}/")
    pattern = f"{_PATH_START}{re.escape(json_prefix)}{_PATH_END}"
    for column in ("parameters_text", "response_text"):
        mentions_path |= Q(**{f"{column}__contains": json_prefix, f"{column}__regex": pattern})
    return entries.exclude(mentions_path)


def _get_parameter(name: str) -> Coalesce:
    return _as_text(KT(f"parameters__{name}"))


def _as_text(expression: str | Expression) -> Coalesce:
    """Convert JSON to text. NULL becomes an empty string, because a comparison with NULL would drop the entry."""
    return Coalesce(Cast(expression, TextField()), Value(""), output_field=TextField())


def _parse_time(name: str, text: str, date_offset: timedelta) -> datetime:
    """Parse a timestamp or a date. A date is converted to the start of that day (UTC) plus ``date_offset``."""
    try:
        day = parse_date(text)
        if day is not None:
            return datetime(day.year, day.month, day.day, tzinfo=UTC) + date_offset
        timestamp = _to_utc(parse_datetime(text))
    except ValueError, OverflowError:
        timestamp = None
    if timestamp is None:
        raise InvalidFilterError(
            f"{name!r} must be a date or a timestamp, such as 2026-01-31 or 2026-01-31T18:30.", field=name
        )
    return timestamp


def _to_utc(timestamp: datetime | None) -> datetime | None:
    """Convert a timestamp to UTC. Raise `OverflowError` if the result is outside the range of `datetime`."""
    if timestamp is None:
        return None
    if timestamp.tzinfo is None:
        return timestamp.replace(tzinfo=UTC)
    return timestamp.astimezone(UTC)
