"""Login with OpenID Connect. django-allauth talks to the identity provider, and stores which user belongs to which of
its people. Only the two addresses below are served, and none of allauth's own pages.

Import this only if ZOOSCOPE_OIDC_ISSUER is set.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from datetime import timedelta
from typing import Any
from urllib.parse import urlsplit

from allauth.core.exceptions import ImmediateHttpResponse
from allauth.socialaccount.adapter import DefaultSocialAccountAdapter
from allauth.socialaccount.models import SocialAccount, SocialLogin
from allauth.socialaccount.providers.openid_connect import views
from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import login as sign_in
from django.contrib.auth.models import AbstractUser
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.urls import path, register_converter
from django.utils import timezone
from django.views.decorators.http import require_GET
from jwt import InvalidIssuerError
from requests import RequestException

from dashboard.accounts import login, open_sockets, sign_on
from dashboard.core import csrf, errors
from dashboard.core.addresses import customer
from dashboard.core.errors import Refused, problem
from dashboard.core.sharing import Full, Person, Turns
from dashboard.models import SsoAccount

turns = Turns(16, 400)
"""Limits how many logins ask the provider at a time, and how many wait. A whole company can have one address."""

logger = logging.getLogger(__name__)


class Adapter(DefaultSocialAccountAdapter):  # type: ignore[misc]
    """Ends each login here. Otherwise allauth would continue with its own pages."""

    def pre_social_login(self, request: HttpRequest, sociallogin: SocialLogin) -> None:
        """The provider has said who somebody is."""
        try:
            response = _let_in(request, sociallogin)
        except Refused as refused:
            name = str(_claims(sociallogin).get("preferred_username", ""))
            logger.warning("OIDC sign-in refused for %.150r: %s", name, refused.problem.message)
            response = errors.answer(request, refused.problem)
        raise ImmediateHttpResponse(response)

    def on_authentication_error(
        self, request: HttpRequest, provider: Any, error: Any = None, exception: Any = None, extra_context: Any = None
    ) -> None:
        """The provider has refused somebody, or its answer is not valid."""
        raise ImmediateHttpResponse(_explain(request, exception, unknown="state" not in extra_context))


def _let_in(request: HttpRequest, found: SocialLogin) -> HttpResponse:
    """Log somebody in. Raise `Refused`."""
    account = found.account
    claims = _claims(found)
    with transaction.atomic():
        user = found.user if found.is_existing else _user(str(claims.get("preferred_username", "")))
        if not user.is_active:
            raise Refused(problem("not-permitted", "Your account is deactivated.", "Ask a Zooscope administrator."))
        account.user, account.extra_data = user, {}  # these data are not needed again
        account.save()
        sent = claims.get(settings.OIDC_GROUPS)
        groups = [str(group) for group in sent] if isinstance(sent, list) else []
        sign_on.give_roles(user, groups)
        sign_on.tell_groups(user, groups, f"from {request.META.get('REMOTE_ADDR')} with OIDC")
    sign_in(request, user, backend=sign_on.BY_OPENID)
    # A fixed time. Otherwise each change of the session would put it off, even for somebody who has left the company.
    request.session.set_expiry(timezone.now() + timedelta(seconds=settings.SESSION_COOKIE_AGE))
    return csrf.signed_in(request, login.onward(found.state.get("next") or ""))


def _claims(found: SocialLogin) -> dict[str, Any]:
    """What the provider says of somebody who logs in."""
    data = found.account.extra_data
    return {**data.get("id_token", {}), **data.get("userinfo", {})}


def _user(name: str) -> AbstractUser:
    """The user of somebody who comes for the first time. Raise `Refused` if it belongs to another person. At many
    providers, people can choose their names."""
    if not sign_on.is_sound(name):
        words = "Your identity provider did not send a valid username."
        raise Refused(problem("not-permitted", words, "Zooscope reads it from the preferred_username claim."))
    user = sign_on.claim_account(name, SsoAccount.Owner.OIDC)
    if SocialAccount.objects.filter(user=user).exists():  # It is linked to another subject at the provider.
        raise Refused(sign_on.NAME_CONFLICT)
    return user


def _explain(request: HttpRequest, error: Exception | None, *, unknown: bool = False) -> HttpResponse:
    """Say why a login has failed. ``unknown``: whether this browser has started no such login."""
    cause = getattr(error, "__cause__", None)
    logger.warning("OIDC sign-in failed: %r, caused by %r", error, cause)
    hint = "Sign in again."
    if isinstance(error, RequestException):
        words, hint = "The identity provider is unreachable.", "Try again later, or use an invite link."
    elif isinstance(cause, InvalidIssuerError):
        words = "The ID token has an unexpected issuer."
        hint = "Ask an administrator to check that ZOOSCOPE_OIDC_ISSUER matches the provider's issuer."
    elif error is not None:
        words = "The identity provider did not confirm the sign-in. It may have timed out."
    elif unknown:
        words = "The sign-in expired or was not started in this browser."
    else:
        words = "The identity provider denied the sign-in."
    return errors.answer(request, problem("not-authenticated", words, hint))


def _served(view: Callable[..., HttpResponse]) -> Any:
    """A view of allauth, in a thread."""

    @require_GET
    async def served(request: HttpRequest, provider_id: str) -> HttpResponse:
        # A proxy may have changed the host. The provider must send people back to the address that they know.
        address = urlsplit(settings.URL)
        request.META["HTTP_HOST"], request.scope["scheme"] = address.netloc, address.scheme
        before = request.session.session_key
        try:
            async with turns.take(Person("", customer(request.META.get("REMOTE_ADDR") or ""))):
                response = await sync_to_async(view)(request, provider_id)
        except RequestException as error:
            response = await sync_to_async(_explain)(request, error)
        except Full:
            words = "Too many sign-ins are in progress."
            return errors.answer(request, problem("too-many", words, "Try again in a few seconds."))
        open_sockets.ended(request, before)
        return response

    return served


class ProviderConverter:
    """The provider's id in addresses."""

    regex = "oidc"

    def to_python(self, value: str) -> str:
        return str(settings.OIDC["provider_id"])

    def to_url(self, value: str) -> str:
        return self.regex


register_converter(ProviderConverter, ProviderConverter.regex)
urlpatterns = [
    path("login/<oidc:provider_id>", _served(views.login), name="openid_connect_login"),
    path("login/<oidc:provider_id>/callback", _served(views.callback), name="openid_connect_callback"),
]
