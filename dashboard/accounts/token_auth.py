"""Scripts: who shows a token, and what it allows. The session's cookie is not looked at: there is nothing to forge."""

import logging
import math

from asgiref.sync import sync_to_async
from django.contrib.auth.models import AbstractBaseUser, AnonymousUser
from django.http import HttpRequest

from dashboard.accounts import api_tokens, permissions, rate_limit
from dashboard.core import clusters, errors
from dashboard.core.errors import Refused

logger = logging.getLogger(__name__)


def token_of(request: HttpRequest) -> str | None:
    """What stands after ``Bearer`` in the request; None where it shows no token."""
    scheme, _, text = request.headers.get("Authorization", "").strip().partition(" ")
    return text.strip() if scheme.lower() == "bearer" else None


async def user_of(request: HttpRequest, text: str) -> AbstractBaseUser:
    """The user whose token ``text`` is, with no more than its scopes; raise `Refused` for what is none that works.

    Wrong ones are counted, and from too many on the answer says to slow down; right ones are never kept from passing.
    """
    token = await sync_to_async(api_tokens.shown)(text)
    address = request.META.get("REMOTE_ADDR") or ""
    if token is None:
        wait = await rate_limit.take(rate_limit.of_token(address))
        logger.warning("Invalid API token from %s", address)
        if wait:
            raise Refused(errors.problem("rate-limited"), math.ceil(wait))
        raise Refused(_NO_TOKEN)
    return permissions.on_cluster(
        token.user, clusters.of(request), scopes=api_tokens.scopes(token), via=api_tokens.spell(token)
    )


async def holder(text: str) -> permissions.User:
    """The current owner of the token ``text``; nobody if it has ended."""
    token = await sync_to_async(api_tokens.shown)(text)
    return AnonymousUser() if token is None else token.user


_NO_TOKEN = errors.problem(
    "not-authenticated",
    "Invalid API token. It may have expired or been revoked, or its user may be deactivated.",
    "Create a new token at /tokens.",
)
