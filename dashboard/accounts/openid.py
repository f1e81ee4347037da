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

from dashboard import csrf, errors
from dashboard.accounts import login, open_sockets, sign_on
from dashboard.addresses import customer
from dashboard.errors import Refused, problem
from dashboard.models import SsoAccount
from dashboard.sharing import Full, Person, Turns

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
            logger.warning("%.150r could not log in with OpenID Connect: %s", name, refused.problem.message)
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
            raise Refused(problem("not-permitted", "Your user was deactivated.", "Ask an administrator of Zooscope."))
        account.user, account.extra_data = user, {}  # these data are not needed again
        account.save()
        sent = claims.get(settings.OIDC_GROUPS)
        groups = [str(group) for group in sent] if isinstance(sent, list) else []
        sign_on.give_roles(user, groups)
        sign_on.tell_groups(user, groups, f"from {request.META.get('REMOTE_ADDR')} with OpenID Connect")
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
        words = "Your identity provider sends no name for you that Zooscope accepts."
        raise Refused(problem("not-permitted", words, "The name must be in the claim preferred_username."))
    user = sign_on.claim_account(name, SsoAccount.Owner.OIDC)
    if SocialAccount.objects.filter(user=user).exists():  # It is linked to another subject at the provider.
        raise Refused(sign_on.NAME_CONFLICT)
    return user


def _explain(request: HttpRequest, error: Exception | None, *, unknown: bool = False) -> HttpResponse:
    """Say why a login has failed. ``unknown``: whether this browser has started no such login."""
    cause = getattr(error, "__cause__", None)
    logger.warning("A login with OpenID Connect failed: %r, because of %r", error, cause)
    hint = "Log in again."
    if isinstance(error, RequestException):
        words, hint = "The identity provider does not answer.", "Try again later, or use a link."
    elif isinstance(cause, InvalidIssuerError):
        words = "The answer came from another identity provider than the one that Zooscope knows."
        hint = "Whoever runs Zooscope can compare ZOOSCOPE_OIDC_ISSUER with the issuer of the provider."
    elif error is not None:
        words = "The identity provider did not confirm this login. Perhaps it took too long."
    elif unknown:
        words = "This login was not started in this browser, or more than ten minutes ago."
    else:
        words = "The identity provider did not let you in."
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
            words = "Too many people are logging in now."
            return errors.answer(request, problem("too-many", words, "Try again in a few seconds."))
        open_sockets.ended(request, before)
        return response

    return served


class Company:
    """The provider's id in addresses."""

    regex = "company"

    def to_python(self, value: str) -> str:
        return str(settings.OIDC["provider_id"])

    def to_url(self, value: str) -> str:
        return self.regex


register_converter(Company, Company.regex)
urlpatterns = [
    path("login/<company:provider_id>", _served(views.login), name="openid_connect_login"),
    path("login/<company:provider_id>/done", _served(views.callback), name="openid_connect_callback"),
]
