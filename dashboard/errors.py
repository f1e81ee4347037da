"""Answers for requests that are refused: a page, or below /api/ a problem in JSON.

They never repeat anything from the request.
"""

import logging
import sys
from typing import Any

from django.conf import settings
from django.core.exceptions import DisallowedHost
from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.shortcuts import render

from dashboard import clusters
from dashboard.assets import Assets, NotBuilt, load_assets
from zkbridge.protocol import COMMAND
from zkbridge.protocol.base import Problem
from zkbridge.protocol.calls import PROBLEM_STATUS

HTTP_STATUS = {
    "not-found": 404,
    "method-not-allowed": 405,
    "request-timeout": 408,
    "last-administrator": 409,
    "length-required": 411,
    "uri-too-long": 414,
    "rate-limited": 429,
    "database-unavailable": 503,
    **PROBLEM_STATUS,
}
"""The HTTP status of every code."""

_WORDS = {
    "bad-request": ("This request is not valid.", "Open Zooscope at the address that the terminal printed."),
    "not-authenticated": ("You are not logged in, or your login has ended.", "Log in, or open a link to join."),
    "not-permitted": ("You do not have the permission to do this.", "Ask an administrator."),
    "not-found": (
        "There is no page at this address.",
        "The bar at the top of the cluster's page leads to all pages.",
    ),
    "method-not-allowed": ("This address does not accept this method.", "See /api/openapi.json."),
    "request-timeout": ("The request took too long to arrive.", "Send it again over a faster connection."),
    "length-required": ("The request does not say how long its body is.", "Send it with a Content-Length."),
    "rate-limited": ("Too many wrong tokens came from your address.", "Wait for the time in Retry-After."),
    "database-unavailable": (
        "The database does not answer.",
        "Try again soon. Whoever runs Zooscope finds the reason in its log.",
    ),
    "no-such-action": ("You have no action with this number.", "The number is in the answer to the action."),
    "failed": ("Something went wrong in the web process.", "The log of the web process, in the terminal, says what."),
}

OTHER_ORIGIN = Problem(
    "not-permitted",
    "This request did not come from a valid page of this Zooscope.",
    "Reload the page and try again. If that does not help, start Zooscope with the address from "
    "your browser in ZOOSCOPE_URL.",
)

NO_TOKEN = Problem(
    "not-permitted",
    "This page has no valid CSRF token. The token is set when you log in, and it is missing or old.",
    "Reload the page. If that does not help, log in again or open a new link.",
)

OTHER_ADDRESS = Problem(
    "bad-request",
    "Zooscope was not started for the address in your browser.",
    "Use the address that the terminal printed, or start Zooscope with yours in ZOOSCOPE_URL, such as "
    "https://tools.example/zooscope/. Further addresses belong in ZOOSCOPE_ORIGINS.",
)

logger = logging.getLogger(__name__)


class Refused(Exception):
    """Raised to answer the request with ``problem``. Nothing was done, unless its code is 'unknown'. ``wait``: seconds
    until the next attempt."""

    def __init__(self, problem: Problem, wait: int = 0) -> None:
        super().__init__(problem.code)
        self.problem, self.wait = problem, wait


def problem(code: str, text: str = "", hint: str = "") -> Problem:
    """The problem for this code, with its usual text unless another is given."""
    usual_text, usual_hint = _WORDS.get(code, ("", ""))
    return Problem(code, text or usual_text, hint if text else usual_hint)


def as_json(trouble: Problem, **more: Any) -> JsonResponse:
    """``more`` is added to the answer."""
    body = {"code": trouble.code, "message": trouble.message, "hint": trouble.hint}
    return JsonResponse({"problem": body, **more}, status=HTTP_STATUS.get(trouble.code, 500))


def door(
    request: HttpRequest,
    template: str,
    context: dict[str, Any] | None = None,
    *,
    status: int,
    page: str = "door",
) -> HttpResponse:
    """A page for people who have not joined. It is simple, and has no script unless ``page`` has one."""
    try:
        assets = load_assets(settings.STATIC_ROOT, page)
    except NotBuilt:
        assets = Assets()
    cluster = clusters.of(request)
    title = "" if cluster.private else cluster.title  # anybody can open these pages
    usual = {"title": title, "assets": assets, "status": status, "command": COMMAND, "company": settings.OIDC_NAME}
    shown = {**usual, **(context or {})}
    return render(request, f"door/{template}", shown, status=status)


def answer(request: HttpRequest, trouble: str | Problem) -> HttpResponse:
    """Refuse ``request`` with a problem, or with the usual text of a code, as a page or as JSON."""
    if isinstance(trouble, str):
        trouble = problem(trouble)
    if request.path_info.startswith("/api/"):
        return as_json(trouble)
    return door(request, "error.html", {"problem": trouble}, status=HTTP_STATUS.get(trouble.code, 500))


def bad_request(request: HttpRequest, exception: Exception) -> HttpResponse:
    if not isinstance(exception, DisallowedHost):
        return answer(request, "bad-request")
    logger.warning(
        "Refused a request for the host %.100r, which is in neither ZOOSCOPE_URL nor ZOOSCOPE_ORIGINS",
        request.META.get("HTTP_HOST", ""),
    )
    return answer(request, OTHER_ADDRESS)


def permission_denied(request: HttpRequest, exception: Exception) -> HttpResponse:
    return answer(request, "not-permitted")


def page_not_found(request: HttpRequest, exception: Exception) -> HttpResponse:
    return answer(request, "not-found")


def server_error(request: HttpRequest) -> HttpResponse:
    broken = isinstance(sys.exception(), InterfaceError | OperationalError)
    return answer(request, "database-unavailable" if broken else "failed")


def forged(reason: str) -> Problem:
    """The problem for a request that `dashboard.csrf` refused because of ``reason``."""
    return NO_TOKEN if reason == NO_TOKEN.message else OTHER_ORIGIN


def csrf_failure(request: HttpRequest, reason: str = "") -> HttpResponse:
    trouble = forged(reason)
    logger.warning("Refused a %s: %.200r %s", request.method, reason, trouble.hint)
    response = answer(request, trouble)
    if reason == NO_TOKEN.message and request.path_info == "/leave":
        # Who has lost the token leaves this browser at least. The session ends by itself.
        response.delete_cookie(settings.SESSION_COOKIE_NAME, settings.COOKIE_PATH, samesite="Lax")
    return response
