"""Remembers in a signed cookie which accounts have logged in with a browser. So `dashboard.accounts.rate_limit` can
distinguish an owner from somebody who guesses at the same address. The cookie does not log anybody in."""

import secrets
from datetime import timedelta

from django.conf import settings
from django.core import signing
from django.http import HttpRequest, HttpResponse
from django.utils.crypto import salted_hmac

KNOWN = timedelta(days=30)
"""How long this is remembered after a login."""

MOST = 5
"""Accounts that are remembered for one browser."""

_SALT = "dashboard.core.devices"


def of(request: HttpRequest, name: str) -> str:
    """This browser's id for ``name``; '' if ``name`` has not logged in with it recently."""
    return _known(request).get(_mark(name), "")


def remember(request: HttpRequest, response: HttpResponse, name: str) -> None:
    """``name`` has logged in with this browser."""
    known = _known(request)
    device = known.pop(_mark(name), "") or secrets.token_urlsafe(12)
    latest = dict([*known.items(), (_mark(name), device)][-MOST:])
    response.set_cookie(
        settings.DEVICE_COOKIE_NAME,
        signing.dumps(latest, salt=_SALT),
        max_age=KNOWN,
        path=settings.COOKIE_PATH,
        httponly=True,
        samesite="Lax",
        secure=settings.SECURE_COOKIES,
    )


def _known(request: HttpRequest) -> dict[str, str]:
    try:
        found: dict[str, str] = signing.loads(
            request.COOKIES.get(settings.DEVICE_COOKIE_NAME, ""), salt=_SALT, max_age=KNOWN
        )
    except signing.BadSignature:
        return {}
    return found


def _mark(name: str) -> str:
    """Stands for a name that others who use the browser need not read."""
    return salted_hmac(_SALT, name.encode("utf-8", "surrogatepass")).hexdigest()[:16]
