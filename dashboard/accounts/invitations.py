"""Joining with a link.

Links have a secret. So their answers redirect at once to an address without it, send no Referer, and are not cached.
"""

from __future__ import annotations

import base64
import hashlib
import logging
import re
import secrets
from collections.abc import Callable
from datetime import timedelta
from typing import Literal

from asgiref.sync import sync_to_async
from django.contrib.auth import get_user_model, login
from django.contrib.auth.models import AbstractUser, Group
from django.contrib.sessions.models import Session
from django.db import transaction
from django.db.models import Q
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.utils import timezone
from django.utils.crypto import salted_hmac
from django.views.decorators.http import require_POST, require_safe

from dashboard.accounts import audit_log, open_sockets, viewers
from dashboard.accounts.audit_log import By
from dashboard.accounts.permissions import OPERATORS
from dashboard.core import csrf, errors
from dashboard.core.addresses import customer
from dashboard.models import AccessLink, ApiToken

Role = AccessLink.Role
LIFETIME = {Role.OPERATOR: timedelta(hours=24), Role.VIEWER: timedelta(days=30)}
OPERATOR = "operator"
"""The user for all operators who come by a link."""
LINK = "link"
"""Where the session of an operator has the number of the link."""
VERB = {Role.OPERATOR: "login/link", Role.VIEWER: "invite"}

Why = Literal["used", "expired", "revoked", "no-such-link"]

_LINK = re.compile(r"(?:^|/)(?:(link|invite|phone)/)?([A-Za-z0-9_-]{32})/?$")


class BadLink(Exception):
    """Raised for a link that lets nobody in. ``why`` says the reason."""

    def __init__(self, why: Why) -> None:
        super().__init__(why)
        self.why = why


def issue(role: Role) -> str:
    """Create a link for this role, and return its token."""
    seed = secrets.token_urlsafe(18) if role == Role.VIEWER else ""
    token = _viewer_token(seed) if seed else secrets.token_urlsafe(24)
    AccessLink.objects.create(digest=_digest(token), role=role, seed=seed, expires_at=timezone.now() + LIFETIME[role])
    return token


def viewers_token() -> str:
    """The token of the viewers' link: the current one if it is valid for another week, and otherwise a new one."""
    soon = timezone.now() + timedelta(days=7)
    for row in AccessLink.objects.filter(role=Role.VIEWER, revoked_at=None, expires_at__gt=soon).order_by("-id"):
        token = _viewer_token(row.seed)
        if _digest(token) == row.digest:  # it is not once the secret key has changed
            return token
    return issue(Role.VIEWER)


def parse(pasted: str) -> str | None:
    """The token in an address or code that somebody has pasted. The rest of the address does not matter."""
    found = _LINK.search(pasted.strip())
    return found[2] if found else None


def spend(token: str, role: Role | None = None) -> AccessLink:
    """The link with this ``token``. Raise `BadLink`. An operator's token can be used only once, even if two people use
    it at the same time."""
    row = AccessLink.objects.filter(digest=_digest(token)).first()
    now = timezone.now()
    if row is None or (role and row.role != role):
        raise BadLink("no-such-link")
    if row.revoked_at:
        raise BadLink("revoked")
    if row.last_used_at and row.role == Role.OPERATOR:
        raise BadLink("used")
    if row.expires_at <= now:
        raise BadLink("expired")
    if row.role == Role.OPERATOR and not AccessLink.objects.filter(
        pk=row.pk, last_used_at=None, revoked_at=None
    ).update(last_used_at=now):
        raise BadLink("used")
    if row.role == Role.VIEWER and (row.last_used_at is None or now - row.last_used_at >= timedelta(minutes=1)):
        AccessLink.objects.filter(pk=row.pk).update(last_used_at=now)
    return row


def operator() -> AbstractUser:
    """The user for all operators who come by a link."""
    user, made = get_user_model().objects.get_or_create(username=OPERATOR)
    if made:
        user.set_unusable_password()
        user.save(update_fields=["password"])
    user.groups.add(Group.objects.get(name=OPERATORS))
    return user


def revoke() -> None:
    """End all links and sessions, and the tokens of operators who came by a link."""
    AccessLink.objects.filter(revoked_at=None).update(revoked_at=timezone.now())
    ApiToken.objects.filter(user__username=OPERATOR, revoked_at=None).update(revoked_at=timezone.now())
    Session.objects.all().delete()
    for user in get_user_model().objects.filter(username=OPERATOR):
        user.set_unusable_password()  # a new one, which ends sessions that are still open somewhere
        user.save(update_fields=["password"])


def open_links() -> list[tuple[AccessLink, bool]]:
    """The links that let somebody in, or that have. Each with whether a browser is logged in by it, which is known only
    of operators."""
    now = timezone.now()
    rows = AccessLink.objects.filter(revoked_at=None).order_by("-role", "-id")
    logged_in = {session.get_decoded().get(LINK) for session in Session.objects.filter(expire_date__gt=now)}
    found = [(row, row.role == Role.OPERATOR and row.pk in logged_in) for row in rows]
    return [(row, inside) for row, inside in found if inside or (row.expires_at > now and not _is_spent(row))]


def _is_spent(row: AccessLink) -> bool:
    return row.role == Role.OPERATOR and row.last_used_at is not None


@transaction.atomic
def revoke_one(pk: int, by: By | str) -> None:
    """End one link with the tokens that were made with it, and log out everybody who came by it. Nothing happens if it
    has ended already."""
    row = AccessLink.objects.filter(pk=pk, revoked_at=None).first()
    if row is None:
        return
    AccessLink.objects.filter(pk=pk).update(revoked_at=timezone.now())  # which ends the sessions of viewers
    for session in Session.objects.all():
        if session.get_decoded().get(LINK) == pk:
            session.delete()
    ApiToken.objects.filter(link=pk, revoked_at=None).update(revoked_at=timezone.now())
    audit_log.note(by, "access_link.revoke", f"{row.role} link {pk}", {})


def tidy() -> None:
    """Delete old links and sessions."""
    now = timezone.now()
    long_ago = now - viewers.AFTER
    used = Q(role=Role.OPERATOR, last_used_at__lt=long_ago)
    AccessLink.objects.filter(used | Q(revoked_at__lt=long_ago) | Q(expires_at__lt=long_ago)).delete()
    Session.objects.filter(expire_date__lt=now).delete()


def _digest(token: str) -> str:
    return hashlib.sha256(token.encode("utf-8", "surrogatepass")).hexdigest()


def _viewer_token(seed: str) -> str:
    mac = salted_hmac("dashboard.tokens.viewer", seed, algorithm="sha256").digest()
    return base64.urlsafe_b64encode(mac[:24]).decode()


logger = logging.getLogger(__name__)

BACKEND = "django.contrib.auth.backends.ModelBackend"


@require_safe
async def enter(request: HttpRequest, token: str) -> HttpResponse:
    """An operator's link, which works once."""
    return await by_link(request, token, Role.OPERATOR)


@require_safe
async def join(request: HttpRequest, token: str) -> HttpResponse:
    """The viewers' link."""
    return await by_link(request, token, Role.VIEWER)


@require_POST
async def paste(request: HttpRequest) -> HttpResponse:
    """The form on the page for people who have not joined. They can paste a link, or its last part."""
    token = parse(request.POST.get("link", ""))
    if token is None:
        return errors.door(request, "join.html", {"why": "no-link"}, status=400)
    return await _let_in(request, token, None)


Page = Callable[[HttpRequest], HttpResponse]
"""Makes the answer for somebody who has just logged in. It must pass the CSRF token on to the page."""


def _whole(request: HttpRequest) -> HttpResponse:
    return csrf.signed_in(request, reverse("cluster"))


async def by_link(
    request: HttpRequest, token: str, role: Role, page: Page = _whole, at: str = "cluster"
) -> HttpResponse:
    """Let somebody in by a link. ``at`` is the name of the page's route, for people who are logged in already."""
    if request.method == "HEAD":
        response = HttpResponse()
    elif _is_ahead_of_time(request):
        response = HttpResponse(status=503)  # not shown: the browser asks again when the link is really opened
    else:
        response = await _let_in(request, token, role, page, at)
    response["Referrer-Policy"] = "no-referrer"
    return response


async def _let_in(
    request: HttpRequest, token: str, role: Role | None, page: Page = _whole, at: str = "cluster"
) -> HttpResponse:
    if role is not Role.OPERATOR and (await request.auser()).is_authenticated:
        return HttpResponseRedirect(reverse(at), status=303)
    try:
        before = request.session.session_key
        await _sign_in(request, token, role)
        open_sockets.ended(request, before)
    except BadLink as refused:
        logger.info("Rejected a login or invite link (%s) from %s", refused.why, request.META.get("REMOTE_ADDR"))
        status = 404 if refused.why == "no-such-link" else 410
        joined = (await request.auser()).is_authenticated
        return errors.door(request, "link.html", {"why": refused.why, "role": role, "joined": joined}, status=status)
    return page(request)


@sync_to_async
def _sign_in(request: HttpRequest, token: str, role: Role | None) -> None:
    link = spend(token, role)
    if link.role == Role.VIEWER:
        name = viewers.sign_in(request, link, customer(request.META.get("REMOTE_ADDR") or ""))
    else:
        login(request, operator(), backend=BACKEND)
        request.session[LINK] = link.pk
        name = OPERATOR
    logger.info("%s signed in with a link from %s", name, request.META.get("REMOTE_ADDR"))


def _is_ahead_of_time(request: HttpRequest) -> bool:
    """Whether a browser only fetches what a person may open next."""
    purposes = (request.headers.get(name, "") for name in ("Sec-Purpose", "Purpose", "X-Purpose", "X-Moz"))
    return any("prefetch" in purpose or "preview" in purpose or "prerender" in purpose for purpose in purposes)
