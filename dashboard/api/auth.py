"""Who can use the API: people who have joined, from a page of this dashboard, and their scripts."""

from functools import partial

from django.conf import settings
from django.contrib.auth.models import AbstractBaseUser
from django.http import HttpRequest

from dashboard.accounts import permissions, revision, token_auth, viewers
from dashboard.core import clusters, csrf, errors
from dashboard.core.addresses import get_client_network
from dashboard.core.errors import RequestError
from dashboard.core.sharing import CapacityError, Claimant, FairQueue

SAFE = ("GET", "HEAD", "OPTIONS")

bodies = FairQueue(80, 800)
"""Limits the large bodies that are read into memory to 200 MB, and how many can wait."""


async def joined(request: HttpRequest) -> AbstractBaseUser:
    """The user of this token or session. Without a token, every request that changes something must have the session's
    CSRF token. Only then a large body is read: JSON here, and a file later (`dashboard.api.uploads`)."""
    token = token_auth.get_bearer_token(request)
    if token is not None:
        number = await revision.aget_current()
        user = await token_auth.authenticate(request, token)
        permissions.track_authorization(user, partial(token_auth.get_token_user, token), number)
        await permissions.require_view(user)
    else:
        cluster = clusters.get_cluster(request)
        user, rights, _ = await permissions.load_session_access(request.session, cluster)
        if not user.is_authenticated:
            raise RequestError(errors.make_problem("not-authenticated"))
        if not rights.can_view:
            raise RequestError(permissions.no_access_problem(cluster))
    if request.method not in SAFE:
        kind = "application/x-ndjson" if request.path_info in settings.UPLOADS else "application/json"
        if request.headers.get("Content-Length", "0") not in ("", "0") and request.content_type != kind:
            what = "an export" if kind == "application/x-ndjson" else "JSON"
            raise RequestError(errors.make_problem("bad-request", f"The body is not {what}.", f"Send it as {kind}."))
        if token is None:
            csrf.verify_request(request)
    if request.path_info not in settings.UPLOADS:
        await _read(request, user)
    return user


async def _read(request: HttpRequest, user: AbstractBaseUser) -> None:
    """Take a large body into memory, in its turn. Until then it stays in the network."""
    body = getattr(request, "scope", {}).get("body")
    if body is None:
        return
    try:
        async with bodies.enqueue(_person(request, user)):
            request._body = b"".join([piece async for piece in body])
    except CapacityError:
        words = "Too many large requests are in progress."
        raise RequestError(errors.make_problem("too-many", words, "Try again in a minute.")) from None


def asking(request: HttpRequest, *, acts: bool = False) -> Claimant:
    """The person who sent ``request``, for limits. ``acts``: whether the request changes something."""
    return _person(request, request.auth, acts)


def _person(request: HttpRequest, user: AbstractBaseUser, acts: bool = False) -> Claimant:
    return viewers.get_quota_identity(
        user.get_username(), get_client_network(request.META.get("REMOTE_ADDR") or ""), acts
    )
