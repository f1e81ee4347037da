"""CSRF protection with a token that is bound to the session and is not stored in any cookie.

Django's CSRF secret is a cookie. Browsers send a host's cookies to all of its ports, so any other web server on the
same host receives that secret and could pass Django's check.

``localStorage``, however, is separate for each port. The session's token is sent only in the response to a sign-in.
That page saves the token in ``localStorage`` (see ``static/src/api/csrf.ts``). Every write must include the token, so
the cookies alone never authorize a write.
"""

import logging
from collections.abc import Awaitable, Callable
from typing import Any, cast

from django.conf import settings
from django.contrib.auth import SESSION_KEY
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.middleware.csrf import CsrfViewMiddleware
from django.utils.crypto import constant_time_compare, get_random_string, salted_hmac

from dashboard.core import errors

logger = logging.getLogger(__name__)

# The token is an HMAC of a seed, which is stored in the session under this key. The seed itself cannot serve as the
# token, because a viewer's session data is stored in a cookie that is not encrypted.
SEED_SESSION_KEY = "csrf_seed"
SEED_LENGTH = 12

# The sign-in forms always use Django's CSRF token, so that a user who has lost the session's token can sign in again.
SIGN_IN_PATHS = ("/login", "/invite")
LOGIN_LINK_PREFIX = "/login/link/"

SAFE_METHODS = ("GET", "HEAD", "OPTIONS", "TRACE")


class CsrfMiddleware(CsrfViewMiddleware):
    """Require the session's token from signed-in users, and Django's token from everyone else."""

    sync_capable = False

    async def __call__(self, request: HttpRequest) -> HttpResponseBase:
        """Read and set Django's CSRF cookie on the event loop. The inherited method would run each step in a thread."""
        self.process_request(request)
        return self.process_response(request, await cast(Awaitable[HttpResponseBase], self.get_response(request)))

    def process_view(  # type: ignore[override]  # The stubs allow only HttpResponseForbidden.
        self, request: HttpRequest, view: Callable[..., Any], args: Any, kwargs: Any
    ) -> HttpResponse | None:
        if (
            request.method in SAFE_METHODS
            or getattr(view, "csrf_exempt", False)
            or request.path_info in SIGN_IN_PATHS
            or request.path_info.startswith(LOGIN_LINK_PREFIX)
            or SESSION_KEY not in request.session
        ):
            return super().process_view(request, view, args, kwargs)
        try:
            verify_request(request)
        except errors.RequestError as error:
            return errors.csrf_failure(request, error.info.message)
        # Django's auth views have the `csrf_protect` decorator, which would otherwise demand Django's token as well.
        request.csrf_processing_done = True  # type: ignore[attr-defined]
        return None


def verify_request(request: HttpRequest) -> None:
    """Check the origin and the session's token.

    API views are exempt from `CsrfMiddleware`. They call this function directly, unless the request has an API token.

    Raises:
        RequestError: The request failed a check.
    """
    origin = request.headers.get("Origin")
    if origin is not None and origin not in _get_trusted_origins(request):
        logger.warning("Rejected the origin %.100r, which is in neither ZOOSCOPE_URL nor ZOOSCOPE_ORIGINS", origin)
        raise errors.RequestError(errors.CSRF_BAD_ORIGIN)
    token = request.headers.get("X-CSRFToken") or request.POST.get("csrfmiddlewaretoken", "")
    seed = request.session.get(SEED_SESSION_KEY)
    if not seed or not constant_time_compare(token, derive_token(seed)):
        raise errors.RequestError(errors.CSRF_BAD_TOKEN)


def _get_trusted_origins(request: HttpRequest) -> list[str]:
    return [f"{request.scheme}://{request.get_host()}", *settings.CSRF_TRUSTED_ORIGINS]


def derive_token(seed: str) -> str:
    return salted_hmac("dashboard.core.csrf", seed, algorithm="sha256").hexdigest()


def issue_token(request: HttpRequest) -> str:
    """Give the session a new token. The caller must include it in the response."""
    seed = get_random_string(SEED_LENGTH)
    request.session[SEED_SESSION_KEY] = seed
    return derive_token(seed)


def render_signed_in(request: HttpRequest, next_url: str) -> HttpResponse:
    """Return the response to a sign-in: a page that stores a new token and redirects to ``next_url``."""
    return _render_token_page(request, issue_token(request), next_url)


def deliver_missing_token(request: HttpRequest) -> HttpResponse | None:
    """Return a page that stores the CSRF token, or None if the session already has a token.

    A session that is created from a proxy's identity header never gets a sign-in response, so it needs this page. The
    session key serves as the seed, so that pages that are opened concurrently receive the same token.
    """
    if SEED_SESSION_KEY in request.session or request.method != "GET":
        return None
    seed = request.session.session_key or ""
    request.session[SEED_SESSION_KEY] = seed
    return _render_token_page(request, derive_token(seed), request.get_full_path())


def _render_token_page(request: HttpRequest, token: str, next_url: str) -> HttpResponse:
    context = {"session_csrf_token": token, "next": next_url}
    return errors.render_public_page(request, "signed_in.html", context, status=200, page="signed_in")
