"""What holds for every address: who gets an answer, with which headers, and that pages hold nothing inline."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from html.parser import HTMLParser
from inspect import iscoroutinefunction
from itertools import product
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from asgiref.sync import SyncToAsync
from django.conf import settings
from django.contrib.sessions.backends.db import SessionStore
from django.core import signing
from django.test import AsyncRequestFactory
from django.urls import URLPattern, URLResolver, get_resolver

from dashboard.accounts import permissions
from dashboard.api import api, openapi_view
from dashboard.core import csrf
from dashboard.core.static_files import StaticFiles
from dashboard.models import ApiToken, AuditEntry
from dashboard.pages import views
from tests.web.support import DEFAULT_CLUSTER, Browser, FakeHub, SignedInUser, configure_cluster, parse_sign_in, problem
from zkbridge.protocol.calls import CHANGES, METHODS

FOR_EVERYONE = {
    "login",
    "login/link/<str:token>",
    "invite/<str:token>",
    "phone/<str:token>",
    "invite",
    "api/openapi.json",
}
"""Addresses that answer, in their own way, people who have not joined."""

CHANGING = ("post", "put", "delete", "patch")

VALUES = {
    "token": "a" * 32,
    "id": "node-1",
    "action": "kill",
    "audit_id": "1",
    "name": "chain",
    "int": "1",
    "uuidstr": "00000000-0000-4000-8000-000000000000",
}
"""By the name of what stands in a route, or what converts it."""


def views_of(patterns: list[URLPattern | URLResolver], before: str = "") -> Iterator[tuple[str, Callable[..., Any]]]:
    """Every route of the URL map, with its view."""
    for pattern in patterns:
        route = before + str(pattern.pattern)
        if isinstance(pattern, URLResolver):
            yield from views_of(pattern.url_patterns, route)
        else:
            yield route, pattern.callback


def addresses() -> dict[str, str]:
    """Every route, with an address that it takes."""
    return {
        route: "/" + re.sub(r"<(?:(\w+):)?(\w+)>", lambda at: VALUES.get(at[1]) or VALUES[at[2]], route)
        for route, _ in views_of(get_resolver().url_patterns)
    }


def test_the_list_is_of_routes() -> None:
    assert set(addresses()) >= FOR_EVERYONE


def test_no_view_is_synchronous() -> None:
    """All synchronous code shares one thread, also that which reads the database: a slow view stops every request."""
    views = dict(views_of(get_resolver().url_patterns))
    of_api = {
        f"{prefix}{operation.path}": operation.view_func
        for prefix, router in api._routers
        for view in router.path_operations.values()
        for operation in view.operations
    }
    assert len(of_api) > 30
    assert not [route for route, view in {**views, **of_api}.items() if not iscoroutinefunction(view)]


async def test_the_api_is_described_once_for_each_cluster() -> None:
    """It takes long: a hundred strangers who asked for it let everybody else wait for 17 s."""
    api.get_openapi_json.cache_clear()
    with mock.patch.object(api, "get_openapi_schema", wraps=api.get_openapi_schema) as made:
        for root in ("", "/c/other") * 3:
            request = AsyncRequestFactory().get("/api/openapi.json")
            request.META["SCRIPT_NAME"] = root
            assert f"{root}/api/me" in json.loads((await openapi_view(request)).content)["paths"]
    assert made.call_count == 2


async def test_every_route_refuses_strangers(stranger: Browser, hub: FakeHub) -> None:
    for method, route in product(("get", "head", "options", *CHANGING), addresses()):
        response = await getattr(stranger, method)(addresses()[route])
        if route not in FOR_EVERYONE:
            assert response.status_code in (401, 403, 404, 405), f"{method} {route}"
        assert response.status_code < 500 or response.status_code == 503, f"{method} {route}"
        assert hub.calls == [] and not any("csrf" not in name for name in stranger.cookies), f"{method} {route}"


async def test_every_changing_route_refuses_the_cookies_alone(operator: SignedInUser, hub: FakeHub) -> None:
    """Whoever has them can write any header, and any cookie."""
    session = operator.browser.cookies[settings.SESSION_COOKIE_NAME].value
    for method, route in product(CHANGING, addresses()):
        operator.browser.cookies[settings.SESSION_COOKIE_NAME] = session  # some answers take it away
        operator.browser.cookies[settings.CSRF_COOKIE_NAME] = forged = "s" * 32
        headers = {"Origin": "http://testserver", "X-CSRFToken": forged}
        send = getattr(operator.browser, method)
        response = await send(addresses()[route], data=b"", content_type="", headers=headers)
        refusals = (400, 401, 405) if route in ("invite", "login") else (403, 405)  # there nobody needs to be signed in
        assert response.status_code in refusals, f"{method} {route}"
        assert hub.calls == [] and (await permissions.get_session_user(session)).is_authenticated, f"{method} {route}"


async def test_no_page_and_no_cookie_tells_the_csrf_token(operator: SignedInUser, viewer: SignedInUser) -> None:
    data = viewer.browser.cookies[settings.SESSION_COOKIE_NAME].value.split(":")[0]
    assert csrf.SEED_SESSION_KEY in (read := signing.b64_decode(data.encode()).decode()) and viewer.csrf not in read
    for route, address in addresses().items():
        response = await operator.browser.get(address)
        if not response.streaming:
            assert operator.csrf not in response.content.decode() + str(response.headers), route


async def test_no_answer_has_the_title_of_a_private_cluster(
    stranger: Browser, viewer: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure_cluster(monkeypatch, title="Takeover of Acme")
    assert b"Takeover" in (await stranger.get("/")).content + (await viewer.browser.get("/tokens")).content
    configure_cluster(monkeypatch, private=True)
    for browser in (stranger, viewer.browser):
        for route, address in addresses().items():
            response = await browser.get(address)
            if not response.streaming:
                assert b"Takeover" not in response.content, route


async def test_the_cookies_alone_make_no_token_and_change_no_password(operator: SignedInUser) -> None:
    forged = {"csrfmiddlewaretoken": operator.browser.cookies[settings.CSRF_COOKIE_NAME].value}
    for address in ("/tokens", "/password"):
        response = await operator.browser.post(address, {"name": "a", "days": "1", **forged})
        assert response.status_code == 403 and b"sign in again or open a new link" in response.content
    assert problem(await operator.browser.post("/api/tokens", {"name": "a"}, "application/json")) == "not-permitted"
    assert not await ApiToken.objects.aexists()


async def test_who_signed_in_before_sessions_had_tokens_is_told_one_once(operator: SignedInUser, hub: FakeHub) -> None:
    store = SessionStore(operator.browser.cookies[settings.SESSION_COOKIE_NAME].value)
    await store.apop(csrf.SEED_SESSION_KEY)
    await store.asave()
    assert (await operator.post("/api/nodes")).status_code == 403
    operator.csrf, onward = parse_sign_in(await operator.browser.get("/znodes?znode=%2Fa"))
    assert onward == "/znodes?znode=%2Fa"
    assert (await operator.post("/api/nodes")).status_code == 201
    assert b"data-csrf-token" not in (await operator.browser.get("/")).content


PERMITTED: dict[str, tuple[str, dict[str, Any] | None]] = {
    "post api/nodes": ("", None),
    "post api/nodes/<id>/<action>": ("", None),
    "post api/servers/<id>/<action>": ("", None),
    "post api/znodes": ("", {"path": "/a"}),
    "put api/znodes": ("?path=/a", {"data": {"encoding": "text", "value": ""}, "version": 0}),
    "delete api/znodes": ("?path=/a&version=0", None),
    "put api/acl": ("?path=/a", {"acl": [{"scheme": "world", "id": "anyone", "perms": "r"}], "aversion": 0}),
}
"""Requests that take a permission, with a query and body that are right: nothing else is wrong with them."""


@pytest.mark.parametrize("request_", PERMITTED)
async def test_every_change_refuses_who_may_only_look(viewer: SignedInUser, hub: FakeHub, request_: str) -> None:
    method, _, route = request_.partition(" ")
    query, body = PERMITTED[request_]
    found = {route.replace("<str:", "<"): address for route, address in addresses().items()}
    address = found[route].replace("/servers/node-1/", "/servers/1/")
    response = await viewer.send(method, address + query, body)
    assert (response.status_code, response.json()["problem"]["code"]) == (403, "not-permitted")
    assert hub.calls == []


OWN_PHONE = {"api/phones", "api/phones/leave", "api/phones/crash"}
"""What everybody may do who may look: it changes only a phone of their own."""


async def test_no_other_request_makes_a_change_either(viewer: SignedInUser, hub: FakeHub) -> None:
    left_out = FOR_EVERYONE | OWN_PHONE
    routes = [route for route in addresses() if route.startswith("api/") and route not in left_out]
    for method, route in product(CHANGING, routes):
        response = await viewer.send(method, addresses()[route])
        assert 400 <= response.status_code < 500 and hub.calls == [], f"{method} {route}"


async def test_a_token_without_scopes_changes_nothing_anywhere(operator: SignedInUser, hub: FakeHub) -> None:
    token = (await operator.post("/api/tokens", {"name": "looks"})).json()["token"]
    headers = {"Authorization": f"Bearer {token}"}
    for route, address in addresses().items():
        for method in CHANGING if route not in (*FOR_EVERYONE, "logout") else ():
            response = await getattr(Browser(hub), method)(address, data=b"", content_type="", headers=headers)
            assert 400 <= response.status_code < 500, f"{method} {route}: {response.status_code}"
    assert not {method for method, *_ in hub.calls} & {*METHODS, *CHANGES, "subtree.apply"}
    assert not [row.action async for row in AuditEntry.objects.exclude(action="token.create")]


ALL = [
    "/",
    "/znodes",
    "/healthz",
    "/livez",
    "/readyz",
    "/nothing",
    "/api/me",
    "/api/nothing",
    "/login/link/x",
    "/invite/x",
    "/static/nothing",
    "/login",
    "/tokens",
    "/audit",
    "/api/docs",
    "/api/openapi.json",
    "/invite",
    "/%ff",
    "/" + "a" * 9_000,
    "/static/../manage.py",
    "/static/%2e%2e/manage.py",
]


@pytest.mark.parametrize("address", ALL)
async def test_headers(stranger: Browser, operator: SignedInUser, address: str) -> None:
    for browser in (stranger, operator.browser):
        response = await browser.get(address)
        policy = dict(part.strip().partition(" ")[::2] for part in response["Content-Security-Policy"].split(";"))
        assert policy["default-src"] == "'self'" and policy["frame-ancestors"] == policy["base-uri"] == "'none'"
        assert policy["form-action"] == "'self'" and "script-src" not in policy and "style-src" not in policy
        assert not re.search(r"unsafe|\*|https?:", response["Content-Security-Policy"])
        assert response["X-Content-Type-Options"] == "nosniff"
        assert response["Referrer-Policy"] in ("same-origin", "no-referrer")
        assert "camera=()" in response["Permissions-Policy"]
        assert response["Cache-Control"] == "no-store"
        assert "Server" not in response and b"Traceback" not in response.content


async def test_headers_of_errors(stranger: Browser, operator: SignedInUser, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*arguments: object) -> None:
        raise RuntimeError("hunter2")

    monkeypatch.setattr(views, "load_assets", fail)
    monkeypatch.setattr("dashboard.core.errors.load_assets", lambda *arguments: views.Assets())
    monkeypatch.setattr(views.permissions, "get_permissions", fail)
    failed = await operator.browser.get("/")
    in_api = await operator.browser.get("/api/me")
    host = await stranger.get("/", headers={"Host": "evil.example"})
    forged = await stranger.post("/invite", {"link": "x"})
    verb = await stranger.options("/znodes")
    large = await stranger.post("/invite", {"link": "x" * 70_000})
    expected = [(failed, 500), (in_api, 500), (host, 400), (forged, 403), (verb, 405), (large, 413)]
    for response, status in expected:
        assert response.status_code == status
        assert "default-src 'self'" in response["Content-Security-Policy"]
        assert b"hunter2" not in response.content and b"evil" not in response.content
    assert in_api.json()["problem"]["code"] == "failed"
    assert verb["Allow"] == "GET, HEAD"


class Outside(HTMLParser):
    """Collects what a strict policy would refuse, and every address that a page names."""

    def __init__(self) -> None:
        super().__init__()
        self.inline: list[str] = []
        self.named: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        names = dict(attrs)
        if tag == "style" or "style" in names or (tag == "script" and not names.get("src")):
            self.inline.append(tag)
        self.inline += [name for name in names if name.startswith("on")]
        self.named += [names[name] or "" for name in ("src", "href", "action") if name in names]


async def test_pages_hold_nothing_inline_and_name_no_other_host(stranger: Browser, operator: SignedInUser) -> None:
    pages = [await operator.browser.get(address) for address in ("/", "/login/link/x", "/tokens", "/audit", "/login")]
    pages += [
        await stranger.get(address) for address in ("/", "/nothing", "/login/link/x", "/invite/x", "/login", "/tokens")
    ]
    for page in pages:
        outside = Outside()
        outside.feed(page.content.decode())
        assert outside.inline == []
        assert all(re.match(r"/(?!/)|#\w", address) for address in outside.named), outside.named


async def test_the_menu_has_the_pages_of_a_lab_only_where_there_is_one(operator: SignedInUser, hub: FakeHub) -> None:
    for lab, there in ((True, ["usage", "lab", "classroom"]), (False, ["usage"])):
        hub.topics = {"status": {"lab": lab}}
        menu = (await operator.browser.get("/audit")).content.decode().split("</nav>")[0]
        assert re.findall('<a href="/(lab|classroom|usage)"', menu) == there


async def test_a_page_needs_the_thread_of_the_database_once(
    viewer: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Hundreds open a page at once, and a change of the thread costs as much as a query."""
    run, entered = SyncToAsync.thread_handler, list[str]()

    def enter(change: Any, *arguments: Any, **options: Any) -> Any:
        entered.append(change.func.__name__)
        return run(change, *arguments, **options)

    monkeypatch.setattr(SyncToAsync, "thread_handler", enter)
    assert (await viewer.browser.get("/")).status_code in (200, 503)  # it may not be built
    by_django = {"sync_send", "close", "process_request", "process_view", "process_response"}
    assert [name for name in entered if name not in by_django] == ["load_session_access"]


async def test_the_shell_names_what_was_built(
    operator: SignedInUser, viewer: SignedInUser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(settings, "STATIC_ROOT", tmp_path)
    configure_cluster(monkeypatch, title='"><script>alert(1)</script>')
    response = await operator.browser.get("/")
    assert response.status_code == 503 and b"make demo" in response.content
    manifest = {"src/main.ts": {"file": "assets/main-1.js", "css": ["assets/main-2.css"], "isEntry": True}}
    (tmp_path / "main.json").write_text(json.dumps(manifest))
    for person, role in ((operator, "operator"), (viewer, "viewer")):
        page = (await person.browser.get("/znodes")).content.decode()
        assert 'src="/static/assets/main-1.js"' in page and 'href="/static/assets/main-2.css"' in page
        assert f'data-role="{role}"' in page and 'data-base=""' in page
        assert "<script>alert" not in page


async def test_health_needs_no_sign_in(stranger: Browser, hub: FakeHub) -> None:
    for state, status in (("up", 200), ("unresponsive", 503), ("down", 503)):
        hub.state = state
        answer = await stranger.get("/healthz", headers={"Host": "10.1.2.3:8000"})
        assert (answer.status_code, answer.json()) == (status, {"web": "up", "bridge": state})
        for address in ("/livez", "/readyz"):
            assert (await stranger.get(address, headers={"Host": "10.1.2.3:8000"})).status_code == 200


async def test_readiness_has_the_state_of_each_bridge_without_its_address(
    database: None, stranger: Browser, hub: FakeHub
) -> None:
    hub.bridges = {"a:7400": "up", "b:7400": "down"}
    answer = await stranger.get("/readyz")
    assert answer.json()["addresses"] == {DEFAULT_CLUSTER: ["up", "down"]} and "7400" not in answer.content.decode()


async def test_the_api_describes_itself(stranger: Browser) -> None:
    described = (await stranger.get("/api/openapi.json")).json()
    assert set(described["paths"]) == {
        "/api/decode",
        "/api/decoded",
        "/api/decoders",
        "/api/encode",
        "/api/me",
        "/api/nodes",
        "/api/nodes/{id}/{action}",
        "/api/servers",
        "/api/servers/{id}/{action}",
        "/api/workload",
        "/api/workload/stop",
        "/api/workload/clear",
        "/api/phones",
        "/api/phones/leave",
        "/api/phones/crash",
        "/api/phones/answer",
        "/api/classroom/open",
        "/api/classroom/close",
        "/api/classroom/end",
        "/api/classroom/show",
        "/api/classroom/question",
        "/api/classroom/question/close",
        "/api/classroom/question/skip",
        "/api/scenarios/{name}/run",
        "/api/scenarios/{name}/cancel",
        "/api/scenarios/{name}/reset",
        "/api/links/{action}",
        "/api/lab/heal",
        "/api/ensemble/accept",
        "/api/ensemble/preview",
        "/api/ensemble/reconfig",
        "/api/identity",
        "/api/users",
        "/api/alerts",
        "/api/alerts/test",
        "/api/users/{action}",
        "/api/ensemble/restart",
        "/api/znodes",
        "/api/acl",
        "/api/data",
        "/api/children",
        "/api/actions/{audit_id}",
        "/api/applications",
        "/api/history",
        "/api/history/stream",
        "/api/recording",
        "/api/recording/file",
        "/api/recording/overview",
        "/api/recording/topic",
        "/api/history/sessions",
        "/api/history/sessions/{id}",
        "/api/history/diff",
        "/api/search",
        "/api/usage",
        "/api/subtree",
        "/api/subtree/acls",
        "/api/export",
        "/api/jobs",
        "/api/jobs/{id}",
        "/api/jobs/{id}/cancel",
        "/api/jobs/delete",
        "/api/jobs/copy",
        "/api/jobs/move",
        "/api/jobs/acl",
        "/api/jobs/import",
        "/api/jobs/restore",
        "/api/jobs/diff",
        "/api/jobs/diff-file",
        "/api/jobs/diff-history",
        "/api/tokens",
        "/api/tokens/{id}",
        "/api/sessions/{id}",
        "/api/sessions/{id}/expire",
        "/api/tracing",
        "/api/watches",
        "/api/audit",
        "/api/audit.csv",
        "/api/audit.json",
    }


async def test_files_of_the_page_are_answered_before_django(tmp_path: Path) -> None:
    (tmp_path / "assets").mkdir()
    (tmp_path / "assets" / "main-Ab12Cd34.js").write_text("1")
    (tmp_path / "mark.svg").write_text("<svg/>")

    async def django(scope: dict[str, Any], receive: Any, send: Any) -> None:
        await send({"type": "http.response.start", "status": 404, "headers": []})

    async def ask(path: str, **headers: str) -> tuple[int, dict[bytes, bytes], bytes]:
        sent: list[dict[str, Any]] = []

        async def send(message: dict[str, Any]) -> None:
            sent.append(message)

        named = [(name.replace("_", "-").encode(), value.encode()) for name, value in headers.items()]
        scope = {"path": path, "method": "GET", "headers": named}
        await StaticFiles(django, tmp_path, "/static/")(scope, None, send)
        return sent[0]["status"], dict(sent[0]["headers"]), sent[-1].get("body", b"")

    status, headers, body = await ask("/static/assets/main-Ab12Cd34.js")
    assert (status, body) == (200, b"1") and b"immutable" in headers[b"cache-control"]
    assert headers[b"x-content-type-options"] == b"nosniff"
    status, headers, body = await ask("/static/mark.svg")
    assert b"immutable" not in headers[b"cache-control"] and b"sandbox" in headers[b"content-security-policy"]
    assert (await ask("/static/mark.svg", if_none_match=headers[b"etag"].decode()))[0] == 304
    assert (await ask("/static/../manage.py"))[0] == 404
