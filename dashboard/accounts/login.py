"""Login with a name and a password, and logging out."""

from __future__ import annotations

import asyncio
import logging
import math

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import BACKEND_SESSION_KEY, alogout, get_user_model
from django.contrib.auth import login as sign_in
from django.contrib.auth.hashers import UNUSABLE_PASSWORD_PREFIX, verify_password
from django.contrib.auth.models import AbstractUser
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.utils.http import url_has_allowed_host_and_scheme
from django.views.decorators.http import require_http_methods, require_POST

from dashboard.accounts import open_sockets, rate_limit, sign_on
from dashboard.accounts.invitations import BACKEND
from dashboard.core import csrf, devices, errors
from dashboard.core.addresses import customer
from dashboard.core.sharing import Full, Person, Turns

turns = Turns(4, 400)
"""Limits how many passwords are checked at a time, and how many wait. Each needs a part of a second of one core."""

LONGEST_NAME, LONGEST = 150, 4_096


async def whose(name: str, password: str, address: str = "") -> AbstractUser | None:
    """Whose name and password they are. A name that there is not takes as long as one that there is.

    The user who has both and is active, None for anything else; raise `dashboard.core.sharing.Full` where too
    many wait.

    The comparison takes a thread of its own: Django's one thread for the database must not wait for it.
    """
    sound = 0 < len(name) <= LONGEST_NAME and name.isprintable() and len(password) <= LONGEST
    async with turns.take(Person(name if sound else "", customer(address))):
        user = await get_user_model().objects.filter(username=name).afirst() if sound else None
        encoded = user.password if user is not None else UNUSABLE_PASSWORD_PREFIX
        right, outdated = await asyncio.to_thread(verify_password, password if sound else "", encoded)
        if user is None or not right or not user.is_active:
            return None
        if outdated:
            await asyncio.to_thread(user.set_password, password)
            await user.asave(update_fields=["password"])
        return user


logger = logging.getLogger(__name__)


@require_http_methods(["GET", "HEAD", "POST"])
async def page(request: HttpRequest) -> HttpResponse:
    """The login form, and its answer. A wrong name and a wrong password get the same answer."""
    if request.method != "POST":
        return await form(request, onward(request.GET.get("next", "")))
    name, leads = request.POST.get("name", "").strip(), onward(request.POST.get("next", ""))
    address = request.META.get("REMOTE_ADDR") or ""
    guess = rate_limit.of_password(name, address, devices.of(request, name))
    wait = await rate_limit.take(guess)
    if wait:
        logger.warning("Rate limiting sign-in attempts from %s", address)
        response = await form(request, leads, "slow", wait=math.ceil(wait), status=429)
        response["Retry-After"] = str(math.ceil(wait))
        return response
    try:
        user = await whose(name, request.POST.get("password", ""), address)
    except Full:
        return await form(request, leads, "busy", status=503)
    if user is None:
        logger.warning("Failed sign-in attempt from %s", address)
        return await form(request, leads, "wrong", status=401)
    await rate_limit.forgive(guess)
    before = request.session.session_key
    await _let_in(request, user)
    open_sockets.ended(request, before)
    response = csrf.signed_in(request, leads)
    devices.remember(request, response, name)
    return response


@sync_to_async
def _let_in(request: HttpRequest, user: AbstractUser) -> None:
    sign_in(request, user, backend=BACKEND)
    logger.info("%s signed in from %s", user.get_username(), request.META.get("REMOTE_ADDR"))


async def form(request: HttpRequest, leads: str, why: str = "", *, status: int = 200, wait: int = 0) -> HttpResponse:
    """The page that asks for name and password and then continues to ``leads``. ``why``: why it asks again."""
    user = await request.auser()
    known = user.get_username() if user.is_authenticated else ""
    shown = {"onward": leads, "why": why, "wait": wait, "known": known}
    return errors.door(request, "login.html", shown, status=status)


def onward(wanted: str) -> str:
    """Where to continue after the login: an address of this dashboard, or the first page."""
    # Browsers leave out tabs and line breaks, and then see more slashes at the beginning than Django does.
    sound = len(wanted) <= 2_000 and wanted.startswith("/") and wanted.isprintable()
    if sound and url_has_allowed_host_and_scheme(wanted, allowed_hosts=None):
        return wanted
    return reverse("cluster")


@require_POST
async def leave(request: HttpRequest) -> HttpResponse:
    """Log out. This ends the session of the browser, with its sockets."""
    before = request.session.session_key
    by_company = await request.session.aget(BACKEND_SESSION_KEY) in (sign_on.BACKEND, sign_on.BY_OPENID)
    await alogout(request)
    open_sockets.ended(request, before)
    if by_company:
        return errors.door(request, "signed_out.html", {"sign_out": settings.SIGN_OUT}, status=200)
    return HttpResponseRedirect(reverse("cluster"), status=303)
