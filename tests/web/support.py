"""People with browsers, and a hub whose answers the test sets."""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.http import HttpResponse
from django.test import AsyncClient
from msgspec.structs import replace

from dashboard.accounts import access_links
from dashboard.decoding.decoders import DecodingService
from dashboard.live.bridge_connection import CallFailed
from zkbridge.protocol.base import Problem
from zkbridge.protocol.clusters import Cluster

SCALE = float(os.environ.get("ZOOSCOPE_TIMEOUT_SCALE", "1"))

HERE = settings.CLUSTERS[0].name
"""The cluster of all requests."""

_TOKEN = re.compile(r'data-csrf-token="([A-Za-z0-9]{32,})" data-onward="([^"]*)"')


def on_cluster(patch: pytest.MonkeyPatch, **fields: Any) -> None:
    """Change the description of the cluster for this test."""
    patch.setattr(settings, "CLUSTERS", (replace(settings.CLUSTERS[0], **fields),))


Before = Callable[[], Awaitable[None]]


class FakeHub:
    """Answers each call with ``outcome``, or with the value in ``outcomes`` for its method, when ``gate`` is open.
    Keeps the requests in ``calls``."""

    def __init__(self) -> None:
        self.calls: list[tuple[str, dict[str, Any], str]] = []
        self.outcome: dict[str, Any] | Exception = {}
        self.outcomes: dict[str, dict[str, Any] | Exception] = {}
        self.gate = asyncio.Event()
        self.gate.set()
        self.first = asyncio.Event()
        self.state = "up"
        self.run_id = "run"
        self.bridges: dict[str, str] = {}
        self.topics: dict[str, Any] = {}
        """Topics and their values, for `fetch_topics`."""

    def get_bridge_state(self) -> str:
        return self.state

    def get_bridge_addresses(self) -> dict[str, str]:
        return self.bridges

    async def wait_for_bridge_state(self, timeout_seconds: float) -> str:
        return self.state

    async def fetch_topics(self, keys: Sequence[str], timeout_seconds: float) -> dict[str, Any]:
        return {key: self.topics[key] for key in keys if key in self.topics} if self.state == "up" else {}

    def fails(self, code: str, method: str = "") -> None:
        failure = CallFailed(Problem(code, "It did not work.", "Try something else."))
        if method:
            self.outcomes[method] = failure
        else:
            self.outcome = failure

    def asked_for(self, method: str) -> list[dict[str, Any]]:
        """The parameters of each call of this method."""
        return [params for called, params, _ in self.calls if called == method]

    async def asked(self) -> None:
        """Wait for the first call."""
        async with asyncio.timeout(10 * SCALE):
            await self.first.wait()

    async def call(
        self, method: str, params: dict[str, Any], by: str, before_send: Before | None = None
    ) -> dict[str, Any]:
        if before_send is not None:
            await before_send()
        self.calls.append((method, params, by))
        self.first.set()
        await self.gate.wait()
        outcome = self.outcomes.get(method, self.outcome)
        if isinstance(outcome, Exception):
            raise outcome
        return outcome


class Browser(AsyncClient):
    """A client with cookies. Its requests are checked for CSRF like those of browsers, and it gets the same error pages
    as people."""

    def __init__(self, hub: FakeHub | None, address: str = "127.0.0.1") -> None:
        super().__init__(enforce_csrf_checks=True, raise_request_exception=False)
        self.hub = hub
        self.decoders: DecodingService | None = None
        self.address = address
        self.cluster: Cluster | None = None
        """The cluster in the addresses of its requests; None for the first one."""
        self.csrf = ""
        """The result of `signed_in`, if a test stores it."""

    def _base_scope(self, **request: Any) -> dict[str, Any]:
        ours: dict[str, Any] = {"hub": self.hub, "decoders": self.decoders, "client": [self.address, 50_000]}
        if self.cluster is not None:
            ours["cluster"] = self.cluster
        return {**super()._base_scope(**request), **ours}


class Person:
    """A person who has joined and opened the page."""

    def __init__(self, browser: Browser) -> None:
        self.browser = browser
        self.csrf = ""

    @classmethod
    async def joined(cls, hub: FakeHub, role: access_links.Role) -> Person:
        browser = Browser(hub)
        token = await sync_to_async(access_links.create_link)(role)
        response = await browser.get(f"/{access_links.URL_PREFIXES[role]}/{token}")
        person = cls(browser)
        person.csrf, _ = signed_in(response)
        return person

    async def post(
        self, address: str, json: Any = None, *, headers: dict[str, str] | None = None, **options: Any
    ) -> HttpResponse:
        return await self.send("post", address, json, headers=headers, **options)

    async def send(
        self, verb: str, address: str, json: Any = None, *, headers: dict[str, str] | None = None, **options: Any
    ) -> HttpResponse:
        kind = "" if json is None else "application/json"
        data = b"" if json is None else json
        carried = {"X-CSRFToken": self.csrf, **(headers or {})}
        return await getattr(self.browser, verb)(address, data=data, content_type=kind, headers=carried, **options)


def signed_in(response: HttpResponse) -> tuple[str, str]:
    """What the answer to a sign-in has for the browser: the CSRF token and the next address. Fails for another
    answer."""
    found = _TOKEN.search(response.content.decode())
    assert response.status_code == 200 and found, response.content
    return found[1], found[2]


def problem(response: HttpResponse) -> str:
    """The code of the problem in an answer. Fails if the answer is not a problem."""
    found = response.json()["problem"]
    assert found.keys() == {"code", "message", "hint"} and found["message"], found
    return str(found["code"])
