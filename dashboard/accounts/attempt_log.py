"""Record sign-ins and refused writes in the audit log.

Anyone can cause these at will, so each user gets a limited number of entries per hour. The last one says so.
"""

from datetime import timedelta

from asgiref.sync import sync_to_async
from django.contrib.auth import get_user_model
from django.db.models import Max
from django.http import HttpRequest
from django.utils import timezone

from dashboard.accounts import access_context, refusals
from dashboard.accounts.viewers import get_quota_owner
from dashboard.audit import audit_log
from dashboard.audit.models import AuditEntry
from dashboard.core.database import optional_write
from zkbridge.protocol.base import ErrorInfo

SIGN_IN = "user.sign-in"

# The user of a failed sign-in. No account can have this name.
UNKNOWN_USER = "not signed in"

MAX_ENTRIES_PER_HOUR = 60
# The limit counts among this many of the latest entries, because the log has no index for the time.
MAX_EXAMINED_ENTRIES = 5_000
MAX_TARGET_CHARS = 1_000


def record_sign_in(request: HttpRequest, username: str, method: str) -> None:
    _record(request, "sign-in", username, AuditEntry(action=SIGN_IN, target=username, parameters={"method": method}))


def record_failed_sign_in(request: HttpRequest, username: str, message: str) -> None:
    """Record a wrong password. Only an account's name is stored, because the text may be a password."""
    is_account = username.isprintable() and get_user_model().objects.filter(username=username).exists()
    entry = AuditEntry(action=SIGN_IN, target=username if is_account else "", parameters={"method": "password"})
    _record(request, "sign-in", UNKNOWN_USER, entry, ErrorInfo("not-authenticated", message))


@sync_to_async
def record_refusal(
    request: HttpRequest, user: access_context.AnyUser, error: refusals.RefusedError, *, is_dry_run: bool = False
) -> None:
    entry = AuditEntry(
        api_token=access_context.get_token_label(user),
        action=error.permission,
        cluster=error.cluster,
        target=error.path[:MAX_TARGET_CHARS],
        parameters={"dry_run": True} if is_dry_run else {},
    )
    _record(request, "write", user.get_username(), entry, error.info)


def _record(request: HttpRequest, kind: str, username: str, entry: AuditEntry, error: ErrorInfo | None = None) -> None:
    entry.user = get_quota_owner(username)
    entry.client_ip = request.META.get("REMOTE_ADDR") or ""
    entry.ended_at = entry.at
    entry.parameters["attempt"] = kind
    if error is None:
        entry.result, entry.response = AuditEntry.Result.OK, {"result": "ok"}
    else:
        entry.result, entry.code = AuditEntry.Result.FAILED, error.code
        entry.response = {"problem": {"code": error.code, "message": error.message}}
    # An invite link must work, and a refusal must keep its reason, while the database cannot be written.
    with optional_write():
        first_id = (AuditEntry.objects.aggregate(last=Max("id"))["last"] or 0) - MAX_EXAMINED_ENTRIES
        recent = AuditEntry.objects.filter(pk__gt=first_id, at__gt=timezone.now() - timedelta(hours=1))
        count = recent.filter(user=entry.user, parameters__attempt=kind).count()
        if count == MAX_ENTRIES_PER_HOUR - 1:
            entry.parameters["note"] = f"The limit of {MAX_ENTRIES_PER_HOUR} such entries per hour has been reached."
        if count < MAX_ENTRIES_PER_HOUR:
            audit_log.open_entry(entry)
