"""Tokens for scripts. A token belongs to a person, and has a name, permissions and an end. It never allows more than
its person may do."""

import hashlib
import json
import re
import secrets
from collections.abc import Iterable
from datetime import timedelta

from django.contrib.auth.models import AbstractUser
from django.db import transaction
from django.db.models import Q
from django.utils import timezone

from dashboard.accounts import audit_log
from dashboard.accounts.audit_log import By
from dashboard.accounts.invitations import OPERATOR
from dashboard.models import ApiToken
from zkbridge.protocol.calls import PERMISSIONS, VIEW

BEGINNING = "zs_"
DAYS, MOST_DAYS, MOST_DAYS_BY_LINK = 30, 365, 1
"""How long a token lasts: by default, at most, and at most for people who came by a link, because no new password can
end it and nobody knows to whom it belongs."""

MOST = 50
"""Valid tokens that a person can have."""

LONGEST_NAME = 60

_TOKEN = re.compile(r"zs_[A-Za-z0-9_-]{43}")
_MINUTE = timedelta(minutes=1)


class BadToken(ValueError):
    """Raised if such a token cannot be created. The text says why."""


@transaction.atomic
def make(
    user: AbstractUser, name: str, scopes: Iterable[str], days: int | None, by: By | str, link: int | None = None
) -> tuple[ApiToken, str]:
    """Create a token for ``user``. Returns it with its text, which is kept nowhere. ``days``: None for the default.
    ``link``: the number of the link by which the person came."""
    name, wanted, most = name.strip(), list(dict.fromkeys(scopes)), most_days(user)
    days = min(DAYS, most) if days is None else days
    if not 0 < len(name) <= LONGEST_NAME or not name.isprintable():
        raise BadToken(f"The token name must have 1 to {LONGEST_NAME} printable characters.")
    if most < days <= MOST_DAYS:
        raise BadToken(
            "Tokens created after signing in with a link expire after one day. Sign in with a password to "
            "create a longer-lived token."
        )
    if not 1 <= days <= MOST_DAYS:
        raise BadToken(f"The token lifetime must be 1 to {MOST_DAYS} days.")
    for scope in wanted:
        if scope not in (*PERMISSIONS, VIEW):
            raise BadToken(f"Unknown permission {scope[:40]!r}.")
    if not may_have(user):
        raise BadToken("API tokens require an account with a password, or an operator login link.")
    if working(user).count() >= MOST:
        raise BadToken(f"You have reached the limit of {MOST} active tokens. Revoke one first.")
    text = BEGINNING + secrets.token_urlsafe(32)
    token = ApiToken.objects.create(
        user=user,
        name=name,
        digest=_digest(text),
        prefix=text[:8],
        scopes=json.dumps(wanted),
        expires_at=timezone.now() + timedelta(days=days),
        link=link,
    )
    audit_log.note(by, "token.create", spell(token), {"scopes": wanted, "days": days})
    return token, text


@transaction.atomic
def revoke(user: AbstractUser, pk: int, by: By | str) -> bool:
    """End one of the person's tokens; False if there is no such valid token."""
    token = working(user).filter(pk=pk).first()
    if token is None:
        return False
    ApiToken.objects.filter(pk=pk).update(revoked_at=timezone.now())
    audit_log.note(by, "token.revoke", spell(token), {})
    return True


@transaction.atomic
def revoke_all(user: AbstractUser, by: By | str) -> int:
    """End all tokens of the person. Returns how many there were."""
    return sum(revoke(user, token.pk, by) for token in working(user))


def shown(text: str) -> ApiToken | None:
    """The valid token with this ``text``, or None. It is found by its digest, so the time of the search reveals
    nothing. The time of use is recorded to the minute."""
    if not _TOKEN.fullmatch(text):
        return None
    now = timezone.now()
    token = (
        ApiToken.objects.select_related("user")
        .filter(digest=_digest(text), revoked_at=None, expires_at__gt=now, user__is_active=True)
        .first()
    )
    if token is not None and (token.last_used_at is None or now - token.last_used_at >= _MINUTE):
        ApiToken.objects.filter(Q(last_used_at=None) | Q(last_used_at__lte=now - _MINUTE), pk=token.pk).update(
            last_used_at=now
        )
    return token


def working(user: AbstractUser):  # type: ignore[no-untyped-def]
    """The person's valid tokens."""
    return ApiToken.objects.filter(user=user.pk, revoked_at=None, expires_at__gt=timezone.now())


def listed(user: AbstractUser) -> list[ApiToken]:
    """The valid tokens, newest first, and then those that ended in the last 30 days."""
    now = timezone.now()
    lately = now - timedelta(days=30)
    ended = Q(revoked_at__isnull=False) | Q(expires_at__lte=now)
    recent = ApiToken.objects.filter(
        ended, Q(revoked_at=None) | Q(revoked_at__gt=lately), user=user.pk, expires_at__gt=lately
    )
    return [*working(user).order_by("-id"), *recent.order_by("-id")[:MOST]]


def state(token: ApiToken) -> str:
    """'active', 'revoked' or 'expired'."""
    if token.revoked_at is not None:
        return "revoked"
    return "active" if token.expires_at > timezone.now() else "expired"


def scopes(token: ApiToken) -> list[str]:
    found: list[str] = json.loads(token.scopes)
    return found


def spell(token: ApiToken) -> str:
    """The name of a token in the audit log: 'zs_Ab3x9… deploy'."""
    return f"{token.prefix}… {token.name}"


def most_days(user: AbstractUser) -> int:
    return MOST_DAYS if user.has_usable_password() else MOST_DAYS_BY_LINK


def may_have(user: AbstractUser) -> bool:
    """Whether the person can have tokens. People who came by the viewers' link cannot, because they are forgotten with
    their session."""
    return user.has_usable_password() or user.get_username() == OPERATOR


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
