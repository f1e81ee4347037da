"""Another web server on the same host: browsers send it the cookies, and these change nothing."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.parse import urlencode, urlsplit
from urllib.request import Request, urlopen

import pytest
from playwright.sync_api import expect

from tests.browser.page import Page
from tests.support.ensemble import TIMEOUT_SCALE


class Other(ThreadingHTTPServer):
    """Keeps the cookies that it is sent."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.cookies = ""


class _Handler(BaseHTTPRequestHandler):
    server: Other

    def do_GET(self) -> None:
        self.server.cookies = self.headers.get("Cookie") or self.server.cookies
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def other() -> Iterator[Other]:
    with Other() as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def ask(
    page: Page, cookies: str, path: str, body: bytes | None = None, kind: str = "", token: str = ""
) -> tuple[int, str]:
    """Status and answer of a request that looks as if ``page`` had sent it."""
    headers = {"Cookie": cookies, "Origin": page.origin, "X-CSRFToken": token, "Content-Type": kind}
    try:
        with urlopen(Request(page.base_url + path, body, headers), timeout=20 * TIMEOUT_SCALE) as answer:
            return answer.status, answer.read().decode()
    except HTTPError as error:
        with error:
            return error.code, error.read().decode()


@pytest.mark.thorough
@pytest.mark.skip_in_ha_deployment("cookies are sent only with HTTPS, which the other web server here does not have")
def test_a_page_at_another_port_gets_nothing_that_suffices(operator: Page, other: Other) -> None:
    operator.open()
    tab = operator.tab.context.new_page()
    tab.goto(f"http://127.0.0.1:{other.server_port}{urlsplit(operator.base_url).path}/")
    assert "zooscope_" in other.cookies and tab.evaluate("localStorage.length") == 0
    read = "".join(ask(operator, other.cookies, path)[1] for path in ("/", "/tokens", "/login", "/api/me"))
    found = {"", *re.findall(r"[\w-]{32,}", other.cookies + read)}
    changes = {
        "/api/znodes": (json.dumps({"path": "/ports", "kind": "ephemeral"}).encode(), "application/json"),
        "/api/tokens": (json.dumps({"name": "ports"}).encode(), "application/json"),
        "/tokens": (urlencode({"name": "ports", "days": "1"}).encode(), "application/x-www-form-urlencoded"),
    }
    for path, (body, kind) in changes.items():
        assert {ask(operator, other.cookies, path, body, kind, token)[0] for token in found} == {403}, path
    # Nor can it have the browser send one.
    send = "address => fetch(address, {method: 'POST', mode: 'no-cors', credentials: 'include'})"
    tab.evaluate(send, f"{operator.base_url}/logout")
    for path, (body, kind) in changes.items():
        assert ask(operator, other.cookies, path, body, kind, operator.csrf_token)[0] < 400, path


def test_a_browser_that_lost_the_secret_is_told_what_to_do(operator: Page) -> None:
    operator.expected_errors = {"403"}
    operator.tab.goto(operator.base_url + "/tokens")
    operator.tab.evaluate("localStorage.clear()")
    operator.find("[name=name]").fill("lost")
    operator.find(".pages-form button[type=submit]").click()
    expect(operator.find("main")).to_contain_text("sign in again or open a new link")
