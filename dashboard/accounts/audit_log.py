"""The audit log: who asked for what, from where, when, and the result.

A row is opened before the call and closed after it. Without a row there is no call.
"""

import json
from collections import Counter
from dataclasses import dataclass
from typing import Any

from asgiref.sync import sync_to_async
from django.db import IntegrityError, models, transaction
from django.utils import timezone

from dashboard.models import AuditEntry, Immutable

Result = AuditEntry.Result

written: Counter[str] = Counter()
"""Rows that this process has written, by method."""


class Repeated(Exception):
    """Raised if this person has already sent a request with this key. ``row`` has its result."""

    def __init__(self, row: AuditEntry) -> None:
        super().__init__(f"request {row.request_id} is row {row.pk}")
        self.row = row


def write(row: AuditEntry) -> None:
    """Write the new row of an action before it is called. Raise `Repeated` if its key already has a row."""
    try:
        with transaction.atomic():
            row.save()
    except IntegrityError:
        first = AuditEntry.objects.filter(user=row.user, request_id=row.request_id).first() if row.request_id else None
        if first is None:
            raise
        raise Repeated(first) from None
    written[row.action] += 1


@dataclass(frozen=True)
class By:
    """Who makes a change, from which address, and with which token (`dashboard.accounts.permissions.via`)."""

    who: str
    address: str = ""
    via: str = ""


def note(by: By | str, method: str, target: str, parameters: dict[str, Any]) -> None:
    """Write a row about a change in the database itself, in the same transaction. There is no call to wait for. ``by``:
    a name is enough for changes at the shell."""
    now, by = timezone.now(), By(by) if isinstance(by, str) else by
    AuditEntry.objects.create(
        user=by.who,
        client_ip=by.address,
        api_token=by.via,
        action=method,
        target=target,
        parameters=json.dumps(parameters),
        result=Result.OK,
        response=json.dumps({"result": "ok"}),
        at=now,
        ended_at=now,
    )
    written[method] += 1


@sync_to_async
def close(row: AuditEntry, result: Result, answer: dict[str, Any], code: str = "") -> None:
    """Write the result, once. Raise `Immutable` if the row is already closed."""
    still_open = models.QuerySet(AuditEntry).filter(pk=row.pk, result=Result.PENDING)
    if not still_open.update(result=result, code=code, response=json.dumps(answer), ended_at=timezone.now()):
        raise Immutable(f"Audit log entry {row.pk} already has a result.")


@sync_to_async
def judge(row: AuditEntry, verdict: str, found: str) -> None:
    """Write the later verdict on an unknown result, once."""
    unknown = models.QuerySet(AuditEntry).filter(pk=row.pk, result=Result.UNKNOWN, verdict=AuditEntry.Verdict.NONE)
    if not unknown.update(verdict=AuditEntry.Verdict(verdict), verdict_message=found):
        raise Immutable(f"Audit log entry {row.pk} already has a verdict, or its result is known.")


async def read(pk: int) -> AuditEntry:
    return await AuditEntry.objects.aget(pk=pk)


async def of(who: str, pk: int) -> AuditEntry | None:
    """The row with this number, if it belongs to ``who``."""
    return await AuditEntry.objects.filter(user=who, pk=pk).afirst() if pk < 1 << 63 else None
