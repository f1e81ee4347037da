"""Write the audit log: who requested what, from where, when, and with what result.

The log is write-ahead: an entry is opened before an action runs and closed afterwards. If the entry cannot be written,
the action does not run.
"""

from collections import Counter
from dataclasses import dataclass
from typing import Any

from asgiref.sync import sync_to_async
from django.db import IntegrityError, models, transaction
from django.http import HttpRequest
from django.utils import timezone

from dashboard.audit.models import AuditEntry, ImmutableEntryError

Result = AuditEntry.Result

# The code of a test notification that failed.
NOT_DELIVERED = "not-delivered"

# The number of entries that this process has written, by action.
entries_written: Counter[str] = Counter()


class DuplicateRequestError(Exception):
    """Raised if the user has already sent a request with this idempotency key. ``entry`` is the original entry."""

    def __init__(self, entry: AuditEntry) -> None:
        super().__init__(f"request {entry.request_id} already has audit log entry {entry.pk}")
        self.entry = entry


def open_entry(entry: AuditEntry) -> None:
    """Save a pending entry before its action runs.

    Raises:
        DuplicateRequestError: The user already has an entry with the same request ID.
    """
    try:
        with transaction.atomic():
            entry.save()
    except IntegrityError:
        if entry.request_id is None:
            raise
        original = AuditEntry.objects.filter(user=entry.user, request_id=entry.request_id).first()
        if original is None:
            raise
        raise DuplicateRequestError(original) from None
    entries_written[entry.action] += 1


@dataclass(frozen=True)
class Actor:
    """The user who makes a change, with the client IP address and the API token, if any."""

    username: str
    client_ip: str = ""
    token_label: str = ""

    @classmethod
    def from_request(cls, request: HttpRequest, username: str) -> Actor:
        """Return the actor of a request from a browser session."""
        return cls(username, request.META.get("REMOTE_ADDR") or "")


def record(actor: Actor | str, action: str, target: str, parameters: dict[str, Any], cluster: str = "") -> None:
    """Record a read, or a change to Zooscope's own database, such as a new user.

    Call this function in the same transaction as the change.

    Args:
        actor: A plain name is enough for changes made from the command line.
    """
    now = timezone.now()
    if isinstance(actor, str):
        actor = Actor(actor)
    AuditEntry.objects.create(
        user=actor.username,
        client_ip=actor.client_ip,
        api_token=actor.token_label,
        action=action,
        cluster=cluster,
        target=target,
        parameters=parameters,
        result=Result.OK,
        response={"result": "ok"},
        at=now,
        ended_at=now,
    )
    entries_written[action] += 1


@sync_to_async
def close_entry(entry: AuditEntry, result: Result, response: dict[str, Any], code: str = "") -> None:
    """Record the result of a pending entry.

    Raises:
        ImmutableEntryError: The entry is already closed.
    """
    # Use a plain QuerySet, because the model's own QuerySet rejects updates.
    still_open = models.QuerySet[AuditEntry](AuditEntry).filter(pk=entry.pk, result=Result.PENDING)
    if not still_open.update(result=result, code=code, response=response, ended_at=timezone.now()):
        raise ImmutableEntryError(f"Audit log entry {entry.pk} already has a result.")


async def get_entry(pk: int) -> AuditEntry:
    return await AuditEntry.objects.aget(pk=pk)
