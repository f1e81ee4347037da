"""/password: people change their own password."""

import asyncio
import logging
import math
from dataclasses import dataclass

from asgiref.sync import sync_to_async
from django.contrib.auth import HASH_SESSION_KEY
from django.contrib.auth.hashers import make_password
from django.contrib.auth.models import AbstractUser
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.views.decorators.http import require_http_methods

from dashboard.accounts import api_tokens, login, open_sockets, rate_limit, users
from dashboard.accounts.permissions import ClusterPermissions, User
from dashboard.core import devices
from dashboard.core.sharing import CapacityError
from dashboard.pages.views import for_people, show

logger = logging.getLogger(__name__)


@dataclass
class BadPassword(Exception):
    """Raised if the password was not changed. ``text`` says why. ``where``: the field that is wrong. ``wait``: seconds
    until the next attempt, if there were too many."""

    text: str
    status: int = 400
    where: str = ""
    wait: int = 0


@require_http_methods(["GET", "HEAD", "POST"])
@for_people()
async def page(request: HttpRequest, user: User, rights: ClusterPermissions) -> HttpResponse:
    tokens = await sync_to_async(lambda: list(api_tokens.active_tokens(user).order_by("-id")))()
    keep = request.POST.get("tokens") == "keep"
    shown = {"changed": "changed" in request.GET, "tokens": tokens, "keep": keep}
    if request.method != "POST":
        return await show(request, "password.html", user, rights, shown)
    try:
        await _change(request, user, keep_tokens=keep)
    except BadPassword as refused:
        shown |= {"changed": False, "why": refused.text, "where": refused.where}
        response = await show(request, "password.html", user, rights, shown, refused.status)
        if refused.wait:
            response["Retry-After"] = str(refused.wait)
        return response
    return HttpResponseRedirect(f"{reverse('password')}?changed", status=303)


async def _change(request: HttpRequest, user: AbstractUser, *, keep_tokens: bool) -> None:
    """Raise `BadPassword`. Who came by a link has no password, and none that could be guessed either."""
    if not user.has_usable_password():
        raise BadPassword("Your account has no password, because you signed in with a link or SSO.", 403)
    new = request.POST.get("new", "")
    if new != request.POST.get("confirmation", ""):
        raise BadPassword("The new passwords do not match.", where="confirmation")
    await _know(request, user)
    if new == request.POST["current"]:
        raise BadPassword("The new password must differ from the current one.", where="new")
    if len(new) > login.MAX_PASSWORD_LENGTH:
        raise BadPassword("The new password is too long.", where="new")
    try:
        await asyncio.to_thread(users.check_password, user, new)
    except users.UserChangeError as refused:
        raise BadPassword(str(refused), where="new") from None
    encoded = await asyncio.to_thread(make_password, new)
    for session in await _kept(request, user, encoded, keep_tokens=keep_tokens):
        open_sockets.close_session_sockets(request, session)


async def _know(request: HttpRequest, user: AbstractUser) -> None:
    """Raise `BadPassword` unless the present password came along. To guess it here is slowed as at the log-in."""
    name, address = user.get_username(), request.META.get("REMOTE_ADDR") or ""
    guess = rate_limit.password_buckets(name, address, devices.of(request, name))
    wait = math.ceil(await rate_limit.count_attempt(guess))
    if wait:
        logger.warning("Rate limiting password attempts from %s", address)
        raise BadPassword(
            f"Too many failed attempts. Try again in {wait} second{'' if wait == 1 else 's'}.", 429, "current", wait
        )
    try:
        known = await login.verify_credentials(name, request.POST.get("current", ""), address)
    except CapacityError:
        raise BadPassword("Too many sign-ins are in progress. Try again in a few seconds.", 503) from None
    if known != user:
        logger.warning("Incorrect current password for %s from %s", name, address)
        raise BadPassword("The current password is incorrect.", where="current")
    await rate_limit.refund_attempt(guess)


@sync_to_async
def _kept(request: HttpRequest, user: AbstractUser, encoded: str, *, keep_tokens: bool) -> list[str]:
    """The new one is theirs; this session goes on, by another key. The keys of all that ended."""
    before = request.session.session_key or ""
    address = request.META.get("REMOTE_ADDR") or ""
    ended = users.change_password(user, encoded, before, address, keep_tokens=keep_tokens)
    request.session.cycle_key()
    request.session[HASH_SESSION_KEY] = user.get_session_auth_hash()
    request.session.save()
    logger.info("%s changed their password", user.get_username())
    return [before, *ended]
