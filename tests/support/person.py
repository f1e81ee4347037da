"""A person who uses a demo: opens a link, receives topics over a WebSocket, and acts over HTTP."""

from __future__ import annotations

import contextlib
import json
import re
from http.cookiejar import CookieJar
from typing import Any
from urllib.error import HTTPError
from urllib.request import HTTPCookieProcessor, Request, build_opener

from tests.support.ensemble import SCALE


def csrf_token(page: bytes) -> str:
    """The CSRF token in the answer to a sign-in, or '' for another answer."""
    found = re.search(rb'data-csrf-token="(\w+)"', page)
    return found[1].decode() if found else ""


class Person:
    """Has ``origin`` and ``cookie``, so a `tests.support.stack.Page` can use it."""

    def __init__(self, link: str) -> None:
        self.origin = re.match(r"https?://[^/]+", link).group()  # type: ignore[union-attr]
        self._jar = CookieJar()
        self._opener = build_opener(HTTPCookieProcessor(self._jar))
        with self._opener.open(link, timeout=10 * SCALE) as answer:
            self.csrf = csrf_token(answer.read())

    @property
    def cookie(self) -> str:
        return "; ".join(f"{cookie.name}={cookie.value}" for cookie in self._jar)

    def get(self, path: str) -> dict[str, Any]:
        """The answer to a GET, from JSON."""
        with self._opener.open(self.origin + path, timeout=15 * SCALE) as answer:
            found: dict[str, Any] = json.loads(answer.read())
            return found

    def post(self, path: str, body: dict[str, Any] | None = None, *, csrf: bool = True) -> tuple[int, dict[str, Any]]:
        """The status and the answer of a POST."""
        return self.send("POST", path, body, csrf=csrf)

    def send(
        self, verb: str, path: str, body: Any = None, *, csrf: bool = True, headers: dict[str, str] | None = None
    ) -> tuple[int, dict[str, Any]]:
        """The status and the answer of a request with a JSON answer."""
        data = None if body is None else json.dumps(body).encode()
        if verb == "POST" and data is None:
            data = b""
        request = Request(self.origin + path, data, headers or {}, method=verb)
        if body is not None:
            request.add_header("Content-Type", "application/json")
        if csrf:
            request.add_header("X-CSRFToken", self.csrf)
        request.add_header("Origin", self.origin)
        try:
            # Longer than any action: for those that start servers, a hub waits 50 s.
            with self._opener.open(request, timeout=60 * SCALE) as answer:
                return answer.status, json.loads(answer.read())
        except HTTPError as error:
            with error:
                return error.code, json.loads(error.read())

    def leave(self) -> None:
        """Sign out."""
        headers = {"X-CSRFToken": self.csrf, "Origin": self.origin}
        with contextlib.suppress(HTTPError):  # nobody is signed in on the page that comes next
            self._opener.open(Request(f"{self.origin}/logout", b"", headers), timeout=15 * SCALE).close()

    def raw(self, path: str) -> bytes:
        """The body of a GET."""
        with self._opener.open(self.origin + path, timeout=20 * SCALE) as answer:
            body: bytes = answer.read()
            return body
