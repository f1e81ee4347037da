"""Sign in with a username and password, and sign out."""

from __future__ import annotations

import asyncio
import logging
import math

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import BACKEND_SESSION_KEY, alogout, get_user_model
from django.contrib.auth import login as sign_in
from django.contrib.auth.hashers import UNUSABLE_PASSWORD_PREFIX, verify_password
from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.utils.http import url_has_allowed_host_and_scheme
from django.views.decorators.http import require_http_methods, require_POST

from dashboard.accounts import open_sockets, rate_limit, sso
from dashboard.accounts.access_links import MODEL_BACKEND
from dashboard.core import csrf, devices, errors
from dashboard.core.addresses import get_client_network
from dashboard.core.sharing import CapacityError, Claimant, FairQueue

# Limits concurrent and queued password checks, each of which takes a CPU core for a fraction of a second.
password_check_slots = FairQueue(4, 400)

MAX_USERNAME_LENGTH = 150
MAX_PASSWORD_LENGTH = 4_096


async def verify_credentials(name: str, password: str, address: str = "") -> User | None:
    """Return the active user with these credentials, or None.

    An unknown username takes as long as a known one. Hashing runs in a separate thread so that it does not block
    Django's single database thread.

    Raises:
        CapacityError: Too many password checks are queued.
    """
    is_well_formed = (
        0 < len(name) <= MAX_USERNAME_LENGTH and name.isprintable() and len(password) <= MAX_PASSWORD_LENGTH
    )
    async with password_check_slots.enqueue(Claimant(name if is_well_formed else "", get_client_network(address))):
        user = await get_user_model().objects.filter(username=name).afirst() if is_well_formed else None
        encoded = user.password if user is not None else UNUSABLE_PASSWORD_PREFIX
        is_correct, needs_rehash = await asyncio.to_thread(verify_password, password if is_well_formed else "", encoded)
        if user is None or not is_correct or not user.is_active:
            return None
        if needs_rehash:
            await asyncio.to_thread(user.set_password, password)
            await user.asave(update_fields=["password"])
        return user


logger = logging.getLogger(__name__)


@require_http_methods(["GET", "HEAD", "POST"])
async def login_view(request: HttpRequest) -> HttpResponse:
    """Show and process the login form. An unknown username and a wrong password get the same response."""
    if request.method != "POST":
        return await render_form(request, safe_next_url(request.GET.get("next", "")))
    name = request.POST.get("name", "").strip()
    next_url = safe_next_url(request.POST.get("next", ""))
    address = request.META.get("REMOTE_ADDR") or ""
    buckets = rate_limit.password_buckets(name, address, devices.get_device_id(request, name))
    wait_seconds = await rate_limit.count_attempt(buckets)
    if wait_seconds:
        logger.warning("Rate limiting sign-in attempts from %s", address)
        response = await render_form(request, next_url, "slow", wait_seconds=math.ceil(wait_seconds), status=429)
        response["Retry-After"] = str(math.ceil(wait_seconds))
        return response
    try:
        user = await verify_credentials(name, request.POST.get("password", ""), address)
    except CapacityError:
        return await render_form(request, next_url, "busy", status=503)
    if user is None:
        logger.warning("Failed sign-in attempt from %s", address)
        return await render_form(request, next_url, "wrong", status=401)
    await rate_limit.refund_attempt(buckets)
    old_session_key = request.session.session_key
    await _start_session(request, user)
    open_sockets.close_session_sockets(request, old_session_key)
    response = csrf.render_signed_in(request, next_url)
    devices.remember(request, response, name)
    return response


@sync_to_async
def _start_session(request: HttpRequest, user: User) -> None:
    sign_in(request, user, backend=MODEL_BACKEND)
    logger.info("%s signed in from %s", user.get_username(), request.META.get("REMOTE_ADDR"))


async def render_form(
    request: HttpRequest, next_url: str, reason: str = "", *, status: int = 200, wait_seconds: int = 0
) -> HttpResponse:
    """Render the login form. ``reason`` says why the previous attempt failed."""
    user = await request.auser()
    current_username = user.get_username() if user.is_authenticated else ""
    context = {"onward": next_url, "why": reason, "wait": wait_seconds, "known": current_username}
    return errors.render_public_page(request, "login.html", context, status=status)


def safe_next_url(url: str) -> str:
    """Return ``url`` if it is a local URL, and otherwise the URL of the start page."""
    # Browsers strip tabs and line breaks, which can turn a path that Django accepts into "//host".
    is_well_formed = len(url) <= 2_000 and url.startswith("/") and url.isprintable()
    if is_well_formed and url_has_allowed_host_and_scheme(url, allowed_hosts=None):
        return url
    return reverse("cluster")


@require_POST
async def logout_view(request: HttpRequest) -> HttpResponse:
    """End the browser's session and close its WebSockets."""
    old_session_key = request.session.session_key
    used_sso = await request.session.aget(BACKEND_SESSION_KEY) in (sso.PROXY_BACKEND, sso.OIDC_BACKEND)
    await alogout(request)
    open_sockets.close_session_sockets(request, old_session_key)
    if used_sso:
        return errors.render_public_page(request, "signed_out.html", {"sign_out": settings.SIGN_OUT}, status=200)
    return HttpResponseRedirect(reverse("cluster"), status=303)
