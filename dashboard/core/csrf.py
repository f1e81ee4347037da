"""Checks that a change comes from a page of this dashboard, in a browser that has logged in.

Browsers send the cookies of a host to all its ports, so another web server on this host gets them too. But
``localStorage`` belongs to one port. So each session has a CSRF token that is in no cookie. Only the answer to the
login has it. That page stores it (``static/src/lib/csrf.ts``), and every change must send it.
"""

from django.contrib.auth import SESSION_KEY
from django.http import HttpRequest, HttpResponse
from django.middleware.csrf import CsrfViewMiddleware, RejectRequest
from django.utils.crypto import constant_time_compare, get_random_string, salted_hmac

from dashboard.core import errors

SEED_SESSION_KEY = "csrf_seed"
"""The part of a session from which its token is made. It is not a secret: a viewer's session can be read in the
cookie."""

SIGN_IN_PATHS = ("/login", "/invite")
"""Addresses whose forms need no session, so they have Django's own token. Somebody who is logged in can use them to log
in as somebody else."""


def render_signed_in(request: HttpRequest, next_url: str) -> HttpResponse:
    """The answer to a login: a page that stores the session's new token and continues ``onward``."""
    return _tell(request, get_random_string(12), next_url)


def deliver_missing_token(request: HttpRequest) -> HttpResponse | None:
    """Deliver the CSRF token to a session that a proxy's identity header created, which has no sign-in page.

    Pages that are opened concurrently receive the same token.
    """
    if SEED_SESSION_KEY in request.session or request.method != "GET":
        return None
    return _tell(request, request.session.session_key or "", request.get_full_path())


def derive_token(seed: str) -> str:
    return salted_hmac("dashboard.core.csrf", seed, algorithm="sha256").hexdigest()


def issue_token(request: HttpRequest) -> str:
    """Give a new session its token. The answer must pass it on to the page."""
    request.session[SEED_SESSION_KEY] = seed = get_random_string(12)
    return derive_token(seed)


def _tell(request: HttpRequest, seed: str, next_url: str) -> HttpResponse:
    request.session[SEED_SESSION_KEY] = seed
    shown = {"token": derive_token(seed), "onward": next_url}
    return errors.render_public_page(request, "signed_in.html", shown, status=200, page="signed_in")


class CsrfMiddleware(CsrfViewMiddleware):
    """Django's own, with the session's token for people who are logged in."""

    def _check_token(self, request: HttpRequest) -> None:
        if SESSION_KEY not in request.session or request.path_info in SIGN_IN_PATHS:
            super()._check_token(request)
            return
        shown = request.headers.get("X-CSRFToken") or request.POST.get("csrfmiddlewaretoken", "")
        seed = request.session.get(SEED_SESSION_KEY)
        if not seed or not constant_time_compare(shown, derive_token(seed)):
            raise RejectRequest(errors.CSRF_BAD_TOKEN.message)


class _Api(CsrfMiddleware):
    def _reject(self, request: HttpRequest, reason: str) -> HttpResponse:
        raise errors.RequestError(errors.forged(reason))


def verify_request(request: HttpRequest) -> None:
    """The same check for the API. Scripts with a token do not need it. Raise `dashboard.core.errors.RequestError`."""
    _Api(lambda _: HttpResponse()).process_view(request, None, (), {})
