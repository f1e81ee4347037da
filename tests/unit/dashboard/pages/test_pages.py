"""Tests that apply to all routes (authentication, CSRF, security headers), and tests of pages and static files."""

import json
import re
from collections.abc import Callable, Iterator
from html.parser import HTMLParser
from inspect import iscoroutinefunction
from itertools import product
from pathlib import Path
from typing import Any
from unittest import mock
from unittest.mock import AsyncMock

import pytest
from asgiref.sync import SyncToAsync
from django.conf import settings
from django.contrib.sessions.backends.db import SessionStore
from django.core import checks, signing
from django.test import AsyncRequestFactory
from django.urls import URLPattern, URLResolver, get_resolver

from dashboard import api
from dashboard.accounts import permissions
from dashboard.accounts.access_links import Role
from dashboard.accounts.models import ApiToken
from dashboard.audit.models import AuditEntry
from dashboard.core import csrf
from dashboard.core.static_files import StaticFiles
from dashboard.pages import views
from tests import ROOT
from tests.unit.dashboard.support import (
    DEFAULT_CLUSTER,
    Browser,
    FakeHub,
    SignedInUser,
    configure_cluster,
    create_link,
    problem,
)
from zkbridge.protocol.calls import LAB_METHODS, LINK_ACTIONS, NODE_ACTIONS, SERVER_ACTIONS, ZNODE_WRITE_METHODS

PUBLIC_ROUTES = {
    "login",
    "login/link/<str:token>",
    "invite/<str:token>",
    "phone/<str:token>",
    "invite",
    "api/openapi.json",
}

NAVIGATION = {"Accept": "text/html"}
WRITE_METHODS = ("post", "put", "delete", "patch")

# Sample values for route parameters, by the name of the parameter or of its converter.
SAMPLE_PARAMETERS = {
    "token": "a" * 32,
    "id": "atlas",
    "action": "kill",
    "name": "chain",
    "int": "1",
    "uuidstr": "00000000-0000-4000-8000-000000000000",
}


def iterate_routes(
    patterns: list[URLPattern | URLResolver], prefix: str = ""
) -> Iterator[tuple[str, Callable[..., Any]]]:
    for pattern in patterns:
        route = prefix + str(pattern.pattern)
        if isinstance(pattern, URLResolver):
            yield from iterate_routes(pattern.url_patterns, route)
        else:
            yield route, pattern.callback


def get_sample_urls() -> dict[str, str]:
    """Return a matching URL for every route."""

    def get_sample_value(match: re.Match[str]) -> str:
        converter, name = match.groups()
        return SAMPLE_PARAMETERS.get(converter) or SAMPLE_PARAMETERS[name]

    return {
        route: "/" + re.sub(r"<(?:(\w+):)?(\w+)>", get_sample_value, route)
        for route, _ in iterate_routes(get_resolver().url_patterns)
    }


def test_public_routes_exist() -> None:
    assert set(get_sample_urls()) >= PUBLIC_ROUTES


def test_no_view_is_synchronous() -> None:
    """Synchronous code shares one thread with the database, so a slow synchronous view would block every request."""
    views = dict(iterate_routes(get_resolver().url_patterns))
    api_views = {endpoint.operation_id: endpoint._view for endpoint in api.ENDPOINTS}
    assert len(api_views) > 30
    assert not [route for route, view in {**views, **api_views}.items() if not iscoroutinefunction(view)]


async def test_openapi_document_is_built_once_per_cluster() -> None:
    """Building the document is slow. Without a cache, a hundred anonymous requests delay all others by 17 s."""
    api.get_openapi_json.cache_clear()
    with mock.patch.object(api, "build_openapi_document", wraps=api.build_openapi_document) as build_schema:
        for root in ("", "/c/other") * 3:
            request = AsyncRequestFactory().get("/api/openapi.json")
            request.META["SCRIPT_NAME"] = root
            servers = json.loads((await api.openapi_view(request)).content)["servers"]
            assert servers[0]["url"] == ("/c/{cluster}" if root else "/")
    assert build_schema.call_count == 2


async def test_every_route_rejects_anonymous_users(anonymous: Browser, hub: FakeHub) -> None:
    for method, route in product(("get", "head", "options", *WRITE_METHODS), get_sample_urls()):
        response = await getattr(anonymous, method)(get_sample_urls()[route])
        if route not in PUBLIC_ROUTES:
            assert response.status_code in (401, 403, 404, 405), f"{method} {route}"
        assert response.status_code < 500 or response.status_code == 503, f"{method} {route}"
        assert hub.calls == [], f"{method} {route}"
        assert not any("csrf" not in name for name in anonymous.cookies), f"{method} {route}"


async def test_every_write_route_rejects_cookies_without_csrf_token(operator: SignedInUser, hub: FakeHub) -> None:
    """Simulate an attacker who has stolen the session cookie, and who forges a matching CSRF cookie and header."""
    session = operator.browser.cookies[settings.SESSION_COOKIE_NAME].value
    for method, route in product(WRITE_METHODS, get_sample_urls()):
        # Restore the session cookie, because some responses delete it.
        operator.browser.cookies[settings.SESSION_COOKIE_NAME] = session
        operator.browser.cookies[settings.CSRF_COOKIE_NAME] = forged = "s" * 32
        headers = {"Origin": "http://testserver", "X-CSRFToken": forged}
        send = getattr(operator.browser, method)
        response = await send(get_sample_urls()[route], data=b"", content_type="", headers=headers)
        is_public = route in ("invite", "login")
        expected_statuses: tuple[int, ...] = (400, 401, 405) if is_public else (403, 405)
        if route.endswith("/<str:token>"):  # Like the other sign-ins, a link is a secret that the attacker lacks.
            expected_statuses = (404, 405)
        assert response.status_code in expected_statuses, f"{method} {route}"
        assert hub.calls == [], f"{method} {route}"
        assert (await permissions.get_session_user(session)).is_authenticated, f"{method} {route}"


async def test_csrf_token_is_not_in_pages_or_cookies(operator: SignedInUser, viewer: SignedInUser) -> None:
    data = viewer.browser.cookies[settings.SESSION_COOKIE_NAME].value.split(":")[0]
    session_data = signing.b64_decode(data.encode()).decode()
    assert csrf.SEED_SESSION_KEY in session_data
    assert viewer.csrf not in session_data
    for route, url in get_sample_urls().items():
        response = await operator.browser.get(url)
        if not response.streaming:
            assert operator.csrf not in response.content.decode() + str(response.headers), route


async def test_responses_omit_title_of_private_cluster(
    anonymous: Browser, viewer: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    configure_cluster(monkeypatch, title="Takeover of Acme")
    assert b"Takeover" in (await anonymous.get("/")).content + (await viewer.browser.get("/tokens")).content
    configure_cluster(monkeypatch, private=True)
    for browser in (anonymous, viewer.browser):
        for route, url in get_sample_urls().items():
            response = await browser.get(url)
            if not response.streaming:
                assert b"Takeover" not in response.content, route


async def test_cookies_alone_cannot_create_token_or_change_password(operator: SignedInUser) -> None:
    forged = {"csrfmiddlewaretoken": operator.browser.cookies[settings.CSRF_COOKIE_NAME].value}
    for url in ("/tokens", "/password"):
        response = await operator.browser.post(url, {"name": "a", "days": "1", **forged})
        assert response.status_code == 403
        assert b"sign in again or open a new link" in response.content
    assert problem(await operator.browser.post("/api/tokens", {"name": "a"}, "application/json")) == "not-permitted"
    assert not await ApiToken.objects.aexists()


async def test_session_without_a_token_never_receives_one(operator: SignedInUser) -> None:
    store = SessionStore(operator.browser.cookies[settings.SESSION_COOKIE_NAME].value)
    await store.apop(csrf.SEED_SESSION_KEY)
    await store.asave()
    operator.browser.stored_token = operator.csrf = ""
    for url in ("/", "/phone", "/tokens", "/api/docs", "/login?no-token"):
        assert b"data-csrf-token" not in (await operator.browser.get(url, headers=NAVIGATION)).content, url
    assert (await operator.browser.get("/api/me")).status_code == 401
    assert (await operator.post("/api/nodes")).status_code == 403


# The routes that answer a GET with only the cookies. None may show a value, link, secret, audit entry or list of users.
TOKEN_EXEMPT_ROUTES = {
    *("", "znodes", "servers", "sessions", "health", "activity", "usage", "clusters", "lab", "classroom", "phone"),
    *("health/reference", "applications/guide", "lab/self-study", "api/docs", "api/openapi.json", "settings"),
    *("login", "login/link/<str:token>", "invite/<str:token>", "phone/<str:token>"),
}


async def test_every_other_read_needs_the_sessions_token(operator: SignedInUser, hub: FakeHub) -> None:
    operator.browser.stored_token = ""
    wrong_token = {"X-CSRFToken": operator.csrf[: csrf.PUBLIC_PREFIX_LENGTH]}
    empty_page = (await operator.browser.get("/tokens", headers=NAVIGATION)).content
    assert b"data-deferred" in empty_page
    for route, url in get_sample_urls().items():
        if route in TOKEN_EXEMPT_ROUTES:
            continue
        for method, headers in product(("get", "head"), ({}, wrong_token, NAVIGATION | wrong_token)):
            response = await getattr(operator.browser, method)(url, headers=headers)
            assert response.status_code in (401, 405), f"{method} {route}"
        response = await operator.browser.get(url, headers=NAVIGATION)
        assert response.status_code in (401, 405) or response.content == empty_page, route
    assert hub.calls == []


async def test_download_form_is_a_read_that_needs_the_token(operator: SignedInUser, hub: FakeHub) -> None:
    async def submit(url: str, token: str) -> Any:
        body = f"_method=GET&csrfmiddlewaretoken={token}"
        return await operator.browser.post(url, body, content_type="application/x-www-form-urlencoded")

    download = await submit("/api/audit.csv", operator.csrf)
    assert (download.status_code, download["Content-Disposition"]) == (200, 'attachment; filename="audit.csv"')
    assert problem(await submit("/api/audit.csv", "wrong")) == "not-authenticated"
    assert (await submit("/api/lab/reset", operator.csrf)).status_code == 405
    operator.browser.stored_token = ""
    assert (await operator.browser.get(f"/api/audit.csv?csrfmiddlewaretoken={operator.csrf}")).status_code == 401
    assert hub.calls == []


# Maps a method and route to the query string and body of a valid write request.
VALID_WRITE_REQUESTS: dict[str, tuple[str, dict[str, Any] | None]] = {
    "post api/nodes": ("", None),
    "post api/nodes/<id>/kill": ("", None),
    "post api/servers/<id>/kill": ("", None),
    "post api/znodes": ("", {"path": "/a"}),
    "put api/znodes": ("?path=/a", {"data": {"encoding": "text", "value": ""}, "version": 0}),
    "delete api/znodes": ("?path=/a&version=0", None),
    "put api/acl": ("?path=/a", {"acl": [{"scheme": "world", "id": "anyone", "perms": "r"}], "aversion": 0}),
}


@pytest.mark.parametrize("request_", VALID_WRITE_REQUESTS)
async def test_viewer_is_denied_valid_write_requests(viewer: SignedInUser, hub: FakeHub, request_: str) -> None:
    method, _, route = request_.partition(" ")
    query, body = VALID_WRITE_REQUESTS[request_]
    urls = {route.replace("<str:", "<"): url for route, url in get_sample_urls().items()}
    url = urls[route].replace("/servers/atlas/", "/servers/1/")
    response = await viewer.send(method, url + query, body)
    assert (response.status_code, response.json()["problem"]["code"]) == (403, "not-permitted")
    assert hub.calls == []


# Any viewer can use these routes, because they affect only that viewer's participation in the classroom election.
PARTICIPANT_ROUTES = {"api/phones", "api/phones/leave", "api/phones/crash"}


async def test_viewer_cannot_write_through_any_api_route(viewer: SignedInUser, hub: FakeHub) -> None:
    excluded = PUBLIC_ROUTES | PARTICIPANT_ROUTES
    routes = [route for route in get_sample_urls() if route.startswith("api/") and route not in excluded]
    for method, route in product(WRITE_METHODS, routes):
        response = await viewer.send(method, get_sample_urls()[route])
        assert 400 <= response.status_code < 500, f"{method} {route}"
        assert hub.calls == [], f"{method} {route}"


async def test_token_without_scopes_cannot_write(operator: SignedInUser, hub: FakeHub) -> None:
    token = (await operator.post("/api/tokens", {"name": "looks"})).json()["token"]
    headers = {"Authorization": f"Bearer {token}"}
    for route, url in get_sample_urls().items():
        for method in WRITE_METHODS if route not in (*PUBLIC_ROUTES, "logout") else ():
            response = await getattr(Browser(hub), method)(url, data=b"", content_type="", headers=headers)
            assert 400 <= response.status_code < 500, f"{method} {route}: {response.status_code}"
    assert not {method for method, *_ in hub.calls} & {*LAB_METHODS, *ZNODE_WRITE_METHODS, "subtree.apply"}
    assert not [
        entry.action async for entry in AuditEntry.objects.exclude(action="token.create").exclude(code="not-permitted")
    ]


SAMPLE_URLS = [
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


@pytest.mark.parametrize("url", SAMPLE_URLS)
async def test_security_headers_are_set(anonymous: Browser, operator: SignedInUser, url: str) -> None:
    for browser in (anonymous, operator.browser):
        response = await browser.get(url)
        policy = dict(part.strip().partition(" ")[::2] for part in response["Content-Security-Policy"].split(";"))
        assert policy["default-src"] == "'self'"
        assert policy["frame-ancestors"] == policy["base-uri"] == "'none'"
        assert policy["form-action"] == "'self'"
        assert "script-src" not in policy
        assert "style-src" not in policy
        assert not re.search(r"unsafe|\*|https?:", response["Content-Security-Policy"])
        assert response["X-Content-Type-Options"] == "nosniff"
        assert response["Referrer-Policy"] in ("same-origin", "no-referrer")
        assert "camera=()" in response["Permissions-Policy"]
        assert "no-store" in response["Cache-Control"].split(", ")
        assert "Server" not in response
        assert b"Traceback" not in response.content


async def test_pages_with_forms_keep_their_origin_and_pages_with_tokens_send_no_referrer(
    operator: SignedInUser, hub: FakeHub
) -> None:
    """The tag overrides the header, including one from a proxy."""
    tag = b'<meta name="referrer" content="same-origin">'
    form_count = 0
    for route, url in get_sample_urls().items():
        for browser in (Browser(hub), operator.browser) if not route.startswith("api/") else ():
            response = await browser.get(url)
            if "<str:token>" in route:
                assert (response["Referrer-Policy"], tag in response.content) == ("no-referrer", False), route
            elif b'method="post"' in response.content or b'id="app" data-base="" data-cluster' in response.content:
                form_count += 1
                assert tag in response.content, route
    assert form_count > 10
    for role, prefix in ((Role.ADMIN, "/login/link"), (Role.VIEWER, "/invite"), (Role.VIEWER, "/phone")):
        url = f"{prefix}/{await create_link(role)}"
        for response in (await Browser(hub).get(f"{url}/mistyped"), await Browser(hub).open_link(url)):
            assert b'name="referrer"' not in response.content
        assert (response.status_code, response["Referrer-Policy"]) == (200, "no-referrer")
    login_page = await Browser(hub).get(f"/login/link/{await create_link(Role.ADMIN)}")
    assert re.findall(b'name="referrer" content="(.*?)"', login_page.content) == [b"strict-origin"]


async def test_live_pages_are_not_translated(operator: SignedInUser) -> None:
    pages = [(await operator.browser.get(url)).content.decode() for url in ("/", "/znodes", "/phone")]
    for page in (*pages, (ROOT / "static/recording.html").read_text()):
        assert re.search(r'<html [^>]*translate="no"', page)


def test_deployment_checks_silence_only_the_middleware_that_is_replaced(settings: Any) -> None:
    """The test above covers the first two, and `test_every_write_route_rejects_cookies_without_csrf_token` the last."""
    settings.SESSION_COOKIE_SECURE = True  # As with an HTTPS URL.
    settings.SECRET_KEY = "0123456789" * 5
    messages = checks.run_checks(tags=[checks.Tags.security], include_deployment_checks=True)
    expected = ["security.W001", "security.W002", "security.W003"]
    assert sorted(message.id for message in messages) == settings.SILENCED_SYSTEM_CHECKS == expected


async def test_error_responses_have_security_headers(
    anonymous: Browser, operator: SignedInUser, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*arguments: object) -> None:
        raise RuntimeError("hunter2")

    monkeypatch.setattr(views, "load_assets", fail)
    monkeypatch.setattr("dashboard.core.errors.load_assets", lambda *arguments: views.Assets())
    monkeypatch.setattr(views.permissions, "get_permissions", fail)
    failed = await operator.browser.get("/")
    in_api = await operator.browser.get("/api/me")
    host = await anonymous.get("/", headers={"Host": "evil.example"})
    forged = await anonymous.post("/invite", {"link": "x"})
    http_method = await anonymous.options("/znodes")
    large = await anonymous.post("/invite", {"link": "x" * 70_000})
    expected = [(failed, 500), (in_api, 500), (host, 400), (forged, 403), (http_method, 405), (large, 413)]
    for response, status in expected:
        assert response.status_code == status
        assert "default-src 'self'" in response["Content-Security-Policy"]
        assert b"hunter2" not in response.content
        assert b"evil" not in response.content
    assert in_api.json()["problem"]["code"] == "failed"
    assert http_method["Allow"] == "GET, HEAD"


class CspViolationFinder(HTMLParser):
    """Collect the inline content that a strict CSP would block, and every URL in a page."""

    def __init__(self) -> None:
        super().__init__()
        self.inline: list[str] = []
        self.urls: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        names = dict(attrs)
        if tag == "style" or "style" in names or (tag == "script" and not names.get("src")):
            self.inline.append(tag)
        self.inline += [name for name in names if name.startswith("on")]
        self.urls += [names[name] or "" for name in ("src", "href", "action") if name in names]


async def test_pages_have_no_inline_content_or_external_urls(anonymous: Browser, operator: SignedInUser) -> None:
    pages = [await operator.browser.get(url) for url in ("/", "/login/link/x", "/tokens", "/audit", "/login")]
    pages += [await anonymous.get(url) for url in ("/", "/nothing", "/login/link/x", "/invite/x", "/login", "/tokens")]
    for page in pages:
        finder = CspViolationFinder()
        finder.feed(page.content.decode())
        assert finder.inline == []
        assert all(re.match(r"/(?!/)|#\w", url) for url in finder.urls), finder.urls


async def test_menu_shows_lab_pages_only_with_a_lab(operator: SignedInUser, settings: Any) -> None:
    for lab, expected in ((True, ["usage", "lab", "classroom"]), (False, ["usage"])):
        settings.HAS_LAB = lab
        menu = (await operator.browser.get("/audit")).content.decode().split("</nav>")[0]
        assert re.findall('<a href="/(lab|classroom|usage)"', menu) == expected


async def test_page_switches_to_database_thread_once(viewer: SignedInUser, monkeypatch: pytest.MonkeyPatch) -> None:
    """Hundreds of users open a page at once, and a thread switch costs as much as a query."""
    thread_handler = SyncToAsync.thread_handler
    sync_calls: list[str] = []

    def record_call(wrapper: Any, *arguments: Any, **options: Any) -> Any:
        sync_calls.append(wrapper.func.__name__)
        return thread_handler(wrapper, *arguments, **options)

    monkeypatch.setattr(SyncToAsync, "thread_handler", record_call)
    assert (await viewer.browser.get("/")).status_code == 200
    django_calls = {"sync_send", "close", "process_request", "process_view", "process_response"}
    assert [name for name in sync_calls if name not in django_calls] == ["load_session_access"]


async def test_app_page_references_built_assets(
    operator: SignedInUser, viewer: SignedInUser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(settings, "STATIC_ROOT", tmp_path)
    configure_cluster(monkeypatch, title='"><script>alert(1)</script>')
    response = await operator.browser.get("/")
    assert response.status_code == 503
    assert b"run setup" in response.content
    manifest = {"src/main.ts": {"file": "assets/main-1.js", "css": ["assets/main-2.css"], "isEntry": True}}
    (tmp_path / "main.json").write_text(json.dumps(manifest))
    for client, role in ((operator, "operator"), (viewer, "viewer")):
        page = (await client.browser.get("/znodes")).content.decode()
        assert 'src="/static/assets/main-1.js"' in page
        assert 'href="/static/assets/main-2.css"' in page
        assert f'data-role="{role}"' in page
        assert 'data-base=""' in page
        assert "<script>alert" not in page


async def test_health_checks_need_no_authentication(anonymous: Browser, hub: FakeHub) -> None:
    for state, status in (("up", 200), ("unresponsive", 503), ("down", 503)):
        hub.state = state
        response = await anonymous.get("/healthz", headers={"Host": "10.1.2.3:8000"})
        assert (response.status_code, response.json()) == (status, {"web": "up", "bridge": state})
        for url in ("/livez", "/readyz"):
            assert (await anonymous.get(url, headers={"Host": "10.1.2.3:8000"})).status_code == 200


async def test_readiness_reports_bridge_states_without_addresses(
    database: None, anonymous: Browser, hub: FakeHub
) -> None:
    hub.bridges = {"a:7400": "up", "b:7400": "down"}
    response = await anonymous.get("/readyz")
    assert response.json()["addresses"] == {DEFAULT_CLUSTER: ["up", "down"]}
    assert "7400" not in response.content.decode()


async def test_openapi_document_lists_all_paths(anonymous: Browser) -> None:
    schema = (await anonymous.get("/api/openapi.json")).json()
    assert set(schema["paths"]) == {
        "/api/decode",
        "/api/applications/poll",
        "/api/sessions",
        "/api/status",
        "/api/znodes/poll",
        "/api/decode-batch",
        "/api/decoded",
        "/api/decoders",
        "/api/encode",
        "/api/me",
        "/api/invite",
        "/api/nodes",
        *(f"/api/nodes/{{id}}/{action}" for action in NODE_ACTIONS),
        "/api/servers",
        *(f"/api/servers/{{id}}/{action}" for action in SERVER_ACTIONS),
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
        "/api/scenarios/{name}/step",
        "/api/scenarios/{name}/reset",
        *(f"/api/links/{action}" for action in LINK_ACTIONS),
        "/api/lab/heal",
        "/api/lab/reset",
        "/api/lab/messages",
        "/api/ensemble/accept",
        "/api/ensemble/preview",
        "/api/ensemble/reconfig",
        "/api/identity",
        "/api/users",
        "/api/alerts",
        "/api/alerts/rules",
        "/api/alerts/rules/{name}",
        "/api/alerts/test",
        "/api/alerts/notify",
        "/api/health",
        "/api/silences",
        "/api/silences/{id}",
        "/api/health/scan",
        "/api/health/scan/cancel",
        "/api/health/dismiss",
        "/api/health/missing-paths",
        "/api/health/missing-paths/confirm",
        "/api/events",
        "/api/sessions/ended",
        "/api/incidents",
        "/api/incidents/{id}",
        "/api/incidents/{id}/export",
        "/api/users/{action}",
        "/api/ensemble/restart",
        "/api/znodes",
        "/api/acl",
        "/api/data",
        "/api/find",
        "/api/applications",
        "/api/applications/table",
        "/api/clusters",
        "/api/clusters/titles",
        "/api/ensemble/metrics",
        "/api/ensemble/servers",
        "/api/overview",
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
        "/api/download",
        "/api/download/private",
        "/api/jobs",
        "/api/jobs/{id}",
        "/api/jobs/{id}/cancel",
        "/api/jobs/{id}/values",
        "/api/jobs/delete",
        "/api/jobs/delete-filtered",
        "/api/jobs/upload",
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


async def test_large_static_file_is_sent_in_chunks(tmp_path: Path) -> None:
    content = b"0123456789" * 20_000
    (tmp_path / "large.js").write_bytes(content)
    send = AsyncMock()
    scope = {"path": "/static/large.js", "method": "GET", "headers": []}
    await StaticFiles(AsyncMock(), tmp_path, "/static/")(scope, None, send)
    _, *messages = (call.args[0] for call in send.call_args_list)
    assert b"".join(message["body"] for message in messages) == content
    assert [message["more_body"] for message in messages] == [True, True, True, False]


async def test_static_files_are_served_before_django(tmp_path: Path) -> None:
    (tmp_path / "assets").mkdir()
    (tmp_path / "assets" / "main-Ab12Cd34.js").write_text("1")
    (tmp_path / "mark.svg").write_text("<svg/>")

    async def django(scope: dict[str, Any], receive: Any, send: Any) -> None:
        await send({"type": "http.response.start", "status": 404, "headers": []})

    async def fetch(path: str, **headers: str) -> tuple[int, dict[bytes, bytes], bytes]:
        sent: list[dict[str, Any]] = []

        async def send(message: dict[str, Any]) -> None:
            sent.append(message)

        raw_headers = [(name.replace("_", "-").encode(), value.encode()) for name, value in headers.items()]
        scope = {"path": path, "method": "GET", "headers": raw_headers}
        await StaticFiles(django, tmp_path, "/static/")(scope, None, send)
        return sent[0]["status"], dict(sent[0]["headers"]), sent[-1].get("body", b"")

    status, headers, body = await fetch("/static/assets/main-Ab12Cd34.js")
    assert (status, body) == (200, b"1")
    assert b"immutable" in headers[b"cache-control"]
    assert headers[b"x-content-type-options"] == b"nosniff"
    status, headers, body = await fetch("/static/mark.svg")
    assert b"immutable" not in headers[b"cache-control"]
    assert b"sandbox" in headers[b"content-security-policy"]
    assert (await fetch("/static/mark.svg", if_none_match=headers[b"etag"].decode()))[0] == 304
    assert (await fetch("/static/../manage.py"))[0] == 404
