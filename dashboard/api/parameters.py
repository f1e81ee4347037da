"""Reject parameters that a mutating endpoint would otherwise ignore.

Django Ninja silently ignores query parameters that a view does not declare. It also ignores the request body if the
view declares no body.

Unknown fields in a JSON body are not handled here, because the body's schema rejects them (``extra="forbid"``). A test
verifies that every endpoint's schema does so.
"""

from __future__ import annotations

import functools
from collections.abc import Awaitable, Callable
from typing import Any

from django.conf import settings

from dashboard.accounts.api_request import ApiRequest
from dashboard.api.auth import SAFE_METHODS
from dashboard.core import errors
from dashboard.core.errors import RequestError

View = Callable[..., Awaitable[Any]]


def reject_unknown_parameters(view: View) -> View:
    """Make a view reject writes that have unknown query parameters or an unexpected body.

    The view's arguments must be its path parameters, its query parameters and, optionally, ``body``.
    """

    @functools.wraps(view)
    async def checked_view(request: ApiRequest, **arguments: Any) -> Any:
        if request.method not in SAFE_METHODS:
            assert request.resolver_match is not None
            path_parameters = request.resolver_match.kwargs
            _check_query(request, [name for name in arguments if name != "body" and name not in path_parameters])
            takes_body = "body" in arguments or request.path_info in settings.UPLOADS
            if not takes_body and request.body.strip() not in (b"", b"{}"):
                raise _bad_request("This endpoint does not accept a body.", "/api/openapi.json lists its parameters.")
        return await view(request, **arguments)

    return checked_view


def _check_query(request: ApiRequest, accepted: list[str]) -> None:
    for name, values in request.GET.lists():
        if name not in accepted:
            hint = f"Accepted: {', '.join(accepted)}." if accepted else "This endpoint accepts no query parameters."
            raise _bad_request(f"Unknown query parameter {name[:60]!r}.", hint)
        if len(values) > 1:
            raise _bad_request(f"The query parameter {name!r} is given more than once.", "Send it once.")


def _bad_request(message: str, hint: str) -> RequestError:
    return RequestError(errors.make_problem("bad-request", f"{message} Nothing was done.", hint))
