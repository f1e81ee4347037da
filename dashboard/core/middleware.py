"""For every request: headers, and limits for bodies.

Django would change the thread twice for each of its own middlewares, which costs more than they do. Here they run in
the event loop, because they wait for nothing.
"""

import logging
from collections.abc import Awaitable, Callable
from typing import Any

from asgiref.sync import sync_to_async
from csp.middleware import CSPMiddleware
from django.conf import settings
from django.contrib.auth.middleware import AuthenticationMiddleware
from django.contrib.sessions.middleware import SessionMiddleware
from django.http import HttpRequest, HttpResponseBase
from django.middleware.common import CommonMiddleware
from django.middleware.security import SecurityMiddleware
from django.utils.decorators import async_only_middleware
from django.utils.deprecation import MiddlewareMixin

from dashboard.accounts import open_sockets, sso
from dashboard.core import errors
from dashboard.core.csrf import SIGN_IN_PATHS, CsrfMiddleware
from dashboard.pages.health import HEALTH_VIEWS

logger = logging.getLogger(__name__)

Next = Callable[[HttpRequest], Awaitable[HttpResponseBase]]

PERMISSIONS_POLICY = ", ".join(
    f"{feature}=()"
    for feature in ("camera", "microphone", "geolocation", "payment", "usb", "serial", "midi", "display-capture")
)


class Direct(MiddlewareMixin):
    """Runs one of Django's middlewares in the event loop."""

    async def __acall__(self, request: HttpRequest) -> HttpResponseBase:
        response = self.process_request(request) or await self.get_response(request)
        return self.process_response(request, response)

    def process_response(self, request: HttpRequest, response: HttpResponseBase) -> HttpResponseBase:
        return response


class Security(SecurityMiddleware, Direct): ...


class ContentSecurityPolicy(CSPMiddleware, Direct): ...


class Common(CommonMiddleware, Direct): ...


class Csrf(CsrfMiddleware, Direct):
    async def process_view(self, request: HttpRequest, *view: Any) -> HttpResponseBase | None:
        """Needs the database only for requests that change something."""
        check = super().process_view
        return check(request, *view) if request.method == "GET" else await sync_to_async(check)(request, *view)


class Authentication(AuthenticationMiddleware, Direct): ...


class Session(SessionMiddleware):
    """Needs the database only if the session has changed."""

    async def __acall__(self, request: HttpRequest) -> HttpResponseBase:
        self.process_request(request)
        response = await self.get_response(request)
        if request.session.modified:
            return await sync_to_async(self.process_response)(request, response)
        return self.process_response(request, response)


@async_only_middleware
def headers(get_response: Next) -> Next:
    """Forbid access to devices for all pages, and allow caching only for files with a hash in their name."""

    async def middleware(request: HttpRequest) -> HttpResponseBase:
        response = await get_response(request)
        response.setdefault("Permissions-Policy", PERMISSIONS_POLICY)
        response.setdefault("Cache-Control", "no-store")
        return response

    return middleware


@async_only_middleware
def health(get_response: Next) -> Next:
    """Answer /healthz and the like before the host is checked, because load balancers use addresses that nobody has
    listed."""

    async def middleware(request: HttpRequest) -> HttpResponseBase:
        return await HEALTH_VIEWS.get(request.path_info, get_response)(request)

    return middleware


@async_only_middleware
def verbs(get_response: Next) -> Next:
    """Explain that an address does not accept this method. Django and ninja would send an empty answer."""

    async def middleware(request: HttpRequest) -> HttpResponseBase:
        response = await get_response(request)
        if response.status_code != 405:
            return response
        refusal = errors.error_response(request, "method-not-allowed")
        refusal["Allow"] = response.get("Allow", "")
        return refusal

    return middleware


@async_only_middleware
def remote_user(get_response: Next) -> Next:
    """Log in the person whom a proxy names. Django's own middleware does not read the groups, and would replace the
    session of somebody who came by a link."""

    async def middleware(request: HttpRequest) -> HttpResponseBase:
        before = request.session.session_key
        try:
            await sync_to_async(sso.sync_proxy_session)(request)
        except errors.RequestError as refusal:
            logger.warning(
                "Rejected the proxy identity %.150r: %s",
                sso.read_proxy_identity(request.scope)[0],
                refusal.problem.message,
            )
            # The owner of a local account must still be able to reach the password form through the proxy.
            if request.path_info not in SIGN_IN_PATHS:
                return errors.error_response(request, refusal.problem)
        finally:
            open_sockets.close_session_sockets(request, before)
        return await get_response(request)

    return middleware


def get_max_body_bytes(path: str) -> int:
    """Bytes of the largest body for an address."""
    return settings.MAX_UPLOAD if path in settings.UPLOADS else settings.MAX_BODIES.get(path, settings.MAX_BODY)


@async_only_middleware
def bodies(get_response: Next) -> Next:
    """Refuse a body that is too large, or that does not say its length, before it is read."""

    async def middleware(request: HttpRequest) -> HttpResponseBase:
        if "Transfer-Encoding" in request.headers:
            return errors.error_response(request, "length-required")
        try:
            length = int(request.headers.get("Content-Length") or 0)
        except ValueError:
            return errors.error_response(request, "length-required")
        most = get_max_body_bytes(request.path_info)
        if length > most:
            hint = f"Send at most {most // 1024:,} KiB."
            return errors.error_response(
                request, errors.make_problem("too-large", "The request body is too large.", hint)
            )
        return await get_response(request)

    return middleware
