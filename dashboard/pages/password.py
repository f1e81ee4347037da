"""/password: change the current user's password."""

import asyncio
import logging
import math
from dataclasses import dataclass

from asgiref.sync import sync_to_async
from django.contrib.auth import HASH_SESSION_KEY
from django.contrib.auth.hashers import make_password
from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import reverse
from django.views.decorators.http import require_http_methods

from dashboard.accounts import api_tokens, login, open_sockets, rate_limit, users
from dashboard.accounts.permissions import ClusterPermissions, SignedInUser
from dashboard.core import devices
from dashboard.core.sharing import CapacityError
from dashboard.pages.views import render_page, sign_in_required

logger = logging.getLogger(__name__)


@dataclass
class PasswordChangeError(Exception):
    """Raised if the password was not changed. ``field`` names the form field to highlight."""

    message: str
    status: int = 400
    field: str = ""
    retry_after_seconds: int = 0


@require_http_methods(["GET", "HEAD", "POST"])
@sign_in_required()
async def password_view(
    request: HttpRequest, user: SignedInUser, cluster_permissions: ClusterPermissions
) -> HttpResponse:
    tokens = await sync_to_async(lambda: list(api_tokens.active_tokens(user).order_by("-id")))()
    keep_tokens = request.POST.get("tokens") == "keep"
    context = {"changed": "changed" in request.GET, "tokens": tokens, "keep": keep_tokens}
    if request.method != "POST":
        return await render_page(request, "password.html", user, cluster_permissions, context)
    try:
        await _change_password(request, user, keep_tokens=keep_tokens)
    except PasswordChangeError as error:
        context |= {"changed": False, "why": error.message, "where": error.field}
        response = await render_page(request, "password.html", user, cluster_permissions, context, error.status)
        if error.retry_after_seconds:
            response["Retry-After"] = str(error.retry_after_seconds)
        return response
    return HttpResponseRedirect(f"{reverse('password')}?changed", status=303)


async def _change_password(request: HttpRequest, user: SignedInUser, *, keep_tokens: bool) -> None:
    """Validate the form and change the password, or raise `PasswordChangeError`."""
    if not isinstance(user, User) or not user.has_usable_password():
        raise PasswordChangeError("Your account has no password, because you signed in with a link or SSO.", 403)
    new_password = request.POST.get("new", "")
    if new_password != request.POST.get("confirmation", ""):
        raise PasswordChangeError("The new passwords do not match.", field="confirmation")
    await _verify_current_password(request, user)
    if new_password == request.POST["current"]:
        raise PasswordChangeError("The new password must differ from the current one.", field="new")
    if len(new_password) > login.MAX_PASSWORD_LENGTH:
        raise PasswordChangeError("The new password is too long.", field="new")
    try:
        await asyncio.to_thread(users.check_password, user, new_password)
    except users.UserChangeError as error:
        raise PasswordChangeError(str(error), field="new") from None
    password_hash = await asyncio.to_thread(make_password, new_password)
    for session_key in await _save_password(request, user, password_hash, keep_tokens=keep_tokens):
        open_sockets.close_session_sockets(request, session_key)


async def _verify_current_password(request: HttpRequest, user: User) -> None:
    """Check the current password, with the same rate limits as the login form."""
    name = user.get_username()
    address = request.META.get("REMOTE_ADDR") or ""
    buckets = rate_limit.password_buckets(name, address, devices.get_device_id(request, name))
    retry_after_seconds = math.ceil(await rate_limit.count_attempt(buckets))
    if retry_after_seconds:
        logger.warning("Rate limiting password attempts from %s", address)
        raise PasswordChangeError(
            f"Too many failed attempts. "
            f"Try again in {retry_after_seconds} second{'' if retry_after_seconds == 1 else 's'}.",
            429,
            "current",
            retry_after_seconds,
        )
    try:
        verified_user = await login.verify_credentials(name, request.POST.get("current", ""), address)
    except CapacityError:
        raise PasswordChangeError("Too many sign-ins are in progress. Try again in a few seconds.", 503) from None
    if verified_user != user:
        logger.warning("Incorrect current password for %s from %s", name, address)
        raise PasswordChangeError("The current password is incorrect.", field="current")
    await rate_limit.refund_attempt(buckets)


@sync_to_async
def _save_password(request: HttpRequest, user: User, password_hash: str, *, keep_tokens: bool) -> list[str]:
    """Save the new password, keep this session under a new key, and return the session keys that are now invalid."""
    old_session_key = request.session.session_key or ""
    address = request.META.get("REMOTE_ADDR") or ""
    ended_keys = users.change_password(user, password_hash, old_session_key, address, keep_tokens=keep_tokens)
    request.session.cycle_key()
    request.session[HASH_SESSION_KEY] = user.get_session_auth_hash()
    request.session.save()
    logger.info("%s changed their password", user.get_username())
    return [old_session_key, *ended_keys]
