"""A client for subtrees over HTTP. It reads, posts, saves and sends files, and waits for jobs to end."""

from __future__ import annotations

import hashlib
import json
import time
from collections.abc import Iterator
from http.cookiejar import CookieJar
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import HTTPCookieProcessor, Request, build_opener

from tests.support.ensemble import SCALE
from tests.support.person import csrf_token
from tests.support.stack import Stack

PIECE = 1 << 16


class Caller:
    def __init__(self, stack: Stack, role: str = "operator") -> None:
        self.origin = stack.origin
        self._jar = CookieJar()
        self._opener = build_opener(HTTPCookieProcessor(self._jar))
        with self._opener.open(stack.links[role], timeout=10 * SCALE) as answer:
            self.csrf = csrf_token(answer.read())

    @property
    def cookie(self) -> str:
        return "; ".join(f"{cookie.name}={cookie.value}" for cookie in self._jar)

    def get(self, address: str, **query: str) -> Any:
        """The answer to a GET, even if it is an error."""
        return self._ask(Request(self._at(address, query)))

    def post(self, address: str, body: Any = None) -> Any:
        return self._change("POST", address, body)

    def put(self, address: str, body: Any) -> Any:
        return self._change("PUT", address, body)

    def delete(self, address: str) -> Any:
        return self._change("DELETE", address, None)

    def _change(self, verb: str, address: str, body: Any) -> Any:
        request = Request(self._at(address), b"" if body is None else json.dumps(body).encode(), method=verb)
        request.add_header("Content-Type", "application/json")
        return self._ask(request)

    def send(self, address: str, file: Path, **query: str) -> Any:
        """Send a file as the body of a POST."""
        with file.open("rb") as content:
            request = Request(self._at(address, query), content, method="POST")
            request.add_header("Content-Type", "application/x-ndjson")
            request.add_header("Content-Length", str(file.stat().st_size))
            return self._ask(request)

    def save(self, path: str, file: Path, kind: str = "/api/export", **query: str) -> None:
        """An export of ``path``, or a file of another ``kind``."""
        address = self._at(kind, {"path": path, **query})
        with self._opener.open(address, timeout=120 * SCALE) as answer, file.open("wb") as into:
            for piece in iter(lambda: answer.read(PIECE), b""):
                into.write(piece)

    def follow(self, ident: str, timeout: float = 60.0) -> Iterator[dict[str, Any]]:
        """Read a job again and again until it has ended. Yields each answer."""
        deadline = time.monotonic() + timeout * SCALE
        while True:
            job: dict[str, Any] = self.get(f"/api/jobs/{ident}")["job"]
            yield job
            if job["state"] != "running":
                return
            assert time.monotonic() < deadline, f"it goes on and on: {job}"
            time.sleep(0.05)

    def finished(self, begun: Any, timeout: float = 60.0) -> dict[str, Any]:
        """Wait for a job that was started, and return its last state."""
        assert "job" in begun, begun
        *_, job = self.follow(begun["job"]["id"], timeout)
        return job

    def _at(self, address: str, query: dict[str, str] | None = None) -> str:
        asked = "&".join(f"{name}={quote(value, safe='')}" for name, value in (query or {}).items())
        return f"{self.origin}{address}{'?' if asked else ''}{asked}"

    def _ask(self, request: Request) -> Any:
        request.add_header("X-CSRFToken", self.csrf)
        request.add_header("Origin", self.origin)
        try:
            with self._opener.open(request, timeout=120 * SCALE) as answer:
                return json.loads(answer.read())
        except HTTPError as error:
            with error:
                return json.loads(error.read())


def digest(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()
