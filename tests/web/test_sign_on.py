"""Single sign-on by a proxy, through the whole application: whose headers count, and what groups give."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import AsyncIterator
from http.cookies import SimpleCookie
from pathlib import Path
from typing import Any

import msgspec
import pytest
import pytest_asyncio
from asgiref.sync import sync_to_async
from channels.testing import HttpCommunicator, WebsocketCommunicator
from django.conf import settings as current
from django.contrib.auth.models import User
from django.contrib.sessions.models import Session
from django.core.asgi import get_asgi_application

from dashboard import asgi
from dashboard.accounts import access_links, permissions, sso, users
from dashboard.core import addresses
from dashboard.core.errors import RequestError
from dashboard.decoding.decoders import DecodingService
from dashboard.live import consumer
from dashboard.live.hub import Hub
from dashboard.models import AuditEntry, SsoAccount
from tests.web.support import TIMEOUT_SCALE
from zkbridge.protocol.clusters import Cluster

PROXY, ELSEWHERE = "10.0.0.5", "192.0.2.1"
PASSWORD = (b"authorization", b"Basic " + b64encode(b"ann:of the:proxy"))
ADMINS, STAFF = "zk-admins", "staff"


class Company:
    """A browser in a company, whose proxy sends what the provider says of the person. ``at``: where requests come
    from."""

    def __init__(self, hub: Hub) -> None:
        self.app = asgi.create_application([(current.CLUSTERS[0], hub)], ["http://testserver"], DecodingService())
        self.cookies: SimpleCookie = SimpleCookie()
        self.at = PROXY
        self.headers: list[tuple[bytes, bytes]] = []

    def named(self, name: str, *groups: str) -> None:
        self.headers = [
            (b"x-forwarded-user", name.encode()),
            (b"x-forwarded-groups", ",".join(groups).encode()),
            PASSWORD,
        ]

    def _headers(self) -> list[tuple[bytes, bytes]]:
        jar = "; ".join(f"{name}={morsel.value}" for name, morsel in self.cookies.items())
        return [(b"host", b"testserver"), (b"origin", b"http://testserver"), (b"cookie", jar.encode()), *self.headers]

    async def get(self, path: str = "/api/me", method: str = "GET", *more: tuple[bytes, bytes]) -> tuple[int, str]:
        asked = HttpCommunicator(self.app, method, path, headers=[*self._headers(), *more])
        asked.scope["client"] = (self.at, 50_000)
        answer = await asked.get_response(10 * TIMEOUT_SCALE)
        for name, value in answer["headers"]:
            if name.lower() == b"set-cookie":
                self.cookies.load(value.decode())
        return answer["status"], answer["body"].decode()

    async def role(self) -> str:
        """The person's name and role, or the code of the refusal."""
        status, text = await self.get()
        found: dict[str, Any] = msgspec.json.decode(text)
        return f"{found['user']} {found['role']}" if status == 200 else found["problem"]["code"]

    async def socket(self) -> WebsocketCommunicator:
        socket = WebsocketCommunicator(self.app, "/live", self._headers())
        socket.scope["client"] = (self.at, 50_000)
        assert (await socket.connect(5 * TIMEOUT_SCALE))[0]
        return socket


async def frame(socket: WebsocketCommunicator, *kinds: str) -> dict[str, Any]:
    """The next frame of one of these kinds."""
    while True:
        found: dict[str, Any] = msgspec.json.decode(await socket.receive_from(5 * TIMEOUT_SCALE))
        if found["type"] in kinds:
            return found


@pytest_asyncio.fixture
async def company(
    database: None, settings: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> AsyncIterator[Company]:
    settings.REMOTE_USER = "X-Forwarded-User"
    settings.PROXIES = addresses.parse_networks(PROXY)
    settings.REMOTE_PASSWORD = "of the:proxy"  # noqa: S105
    settings.ROLES = {ADMINS: "admin", "zk-team": "operator", STAFF: "viewer"}
    settings.MIDDLEWARE = [*settings.MIDDLEWARE, "dashboard.core.middleware.proxy_auth_middleware"]
    settings.AUTHENTICATION_BACKENDS = [*settings.AUTHENTICATION_BACKENDS, "dashboard.accounts.sso.ProxyBackend"]
    monkeypatch.setattr(asgi, "django_application", get_asgi_application())
    hub = Hub(Cluster("here", socket=str(tmp_path / "no-bridge")))
    yield Company(hub)
    await hub.stop()


async def test_the_groups_of_each_request_give_the_roles(company: Company) -> None:
    for groups, role in (([ADMINS, "x"], "admin"), (["zk-team", STAFF], "operator"), ([STAFF], "viewer")):
        company.named("ann", *groups)
        assert await company.role() == f"ann {role}"
    company.named("ann", "x")
    status, text = await company.get()
    assert status == 403 and "none of your groups" in text and "zk-admins, zk-team, staff" in text
    await company.get("/")  # gives the session its CSRF token
    status, text = await company.get("/")
    assert status == 403 and "none of your groups" in text
    company.named("ann", ADMINS)
    assert await company.role() == "ann admin"
    company.named("bob", STAFF)
    assert await company.role() == "bob viewer"


@pytest.mark.parametrize(
    "forged",
    [
        [(b"x-forwarded-user", b"ann"), (b"x-forwarded-groups", b"zk-admins")],
        [(b"x_forwarded_user", b"ann"), (b"x_forwarded_groups", b"zk-admins")],
        [(b"x-forwarded-for", PROXY.encode()), (b"x-forwarded-user", b"ann"), (b"x-forwarded-groups", b"zk-admins")],
    ],
)
async def test_nobody_but_a_listed_proxy_says_who_somebody_is(company: Company, forged: list[Any]) -> None:
    company.at, company.headers = ELSEWHERE, [*forged, PASSWORD]
    assert await company.role() == "not-authenticated"
    socket = await company.socket()
    assert (await frame(socket, "error", "hello"))["problem"]["code"] == "not-authenticated"
    assert not await User.objects.filter(username="ann").aexists()


@pytest.mark.parametrize(
    "shown", [b"", b"Basic", b"Basic \xff", b"Basic " + b64encode(b"ann:"), b"Bearer of the:proxy"]
)
async def test_a_proxy_that_does_not_know_the_password_is_not_believed(company: Company, shown: bytes) -> None:
    """It passes on what clients write."""
    company.named("ann", ADMINS)
    company.headers[-1] = (b"authorization", shown)
    assert await company.role() == "not-authenticated"


async def test_a_session_counts_only_through_the_proxy(company: Company) -> None:
    """Who has the cookie, and reaches Zooscope past the proxy, is nobody. The session ends."""
    company.named("ann", ADMINS)
    assert await company.role() == "ann admin"
    for at, name in ((ELSEWHERE, "ann"), (PROXY, "bob")):
        company.at = at
        company.named(name, ADMINS)
        assert (await frame(await company.socket(), "error", "hello"))["problem"]["code"] == "not-authenticated"
    company.at = ELSEWHERE
    assert await company.role() == "not-authenticated" and not await Session.objects.aexists()


async def test_a_header_that_the_client_wrote_too_does_not_count(company: Company) -> None:
    company.named("ann", STAFF)
    company.headers.append((b"x-forwarded-groups", ADMINS.encode()))
    assert await company.role() == "not-authenticated"


async def test_open_sockets_follow_the_groups(company: Company) -> None:
    company.named("ann", ADMINS)
    assert await company.role() == "ann admin"
    socket = await company.socket()
    assert (await frame(socket, "hello"))["role"] == "admin"
    company.named("ann", STAFF)
    assert await company.role() == "ann viewer"
    assert (await frame(socket, "hello"))["role"] == "viewer"
    company.named("ann")
    assert await company.role() == "not-permitted"
    assert (await frame(socket, "error"))["problem"]["code"] == "not-permitted"
    assert (await socket.receive_output(5 * TIMEOUT_SCALE))["code"] == consumer.CLOSE_FORBIDDEN


async def test_a_first_request_counts_as_a_login_to_its_end(company: Company, monkeypatch: pytest.MonkeyPatch) -> None:
    """Scripts send no cookies, so each of their requests is one. If anybody's rights change, its session is read
    again."""
    monkeypatch.setattr(permissions, "RECHECK_INTERVAL_SECONDS", 0)
    company.named("ann", STAFF)
    status, text = await company.get("/api/subtree?path=/")
    assert msgspec.json.decode(text)["problem"]["code"] == "bridge-unavailable", (status, text)


async def test_groups_that_give_no_role_are_told(company: Company, caplog: pytest.LogCaptureFixture) -> None:
    """In the log, and once in the audit log, which admins read on a page."""
    for _ in range(2):
        company.named("dave", "zk-admin", "ops")
        assert await company.role() == "not-permitted"
        company.cookies.clear()
    assert (
        caplog.text.count(
            "dave signed in through a proxy from 10.0.0.5. Groups from the identity provider: 'ops, zk-admin'"
        )
        == 2
    )
    rows = [row async for row in AuditEntry.objects.filter(target="dave", action="user.role")]
    assert [msgspec.json.decode(row.parameters) for row in rows] == [{"role": "", "groups": "ops, zk-admin"}]


async def test_what_an_administrator_gave_stays(company: Company) -> None:
    company.named("ann", STAFF)
    assert await company.role() == "ann viewer"
    await sync_to_async(users.set_role)("ann", "operator", "a test")
    company.named("ann", "zk-team")
    assert await company.role() == "ann operator"
    company.named("ann")
    assert await company.role() == "ann operator"
    await sync_to_async(users.set_active)("ann", False, "a test")
    assert (await company.get())[0] == 403


async def test_names_of_those_who_come_by_a_link_cannot_be_had(company: Company) -> None:
    await sync_to_async(access_links.get_operator_user)()
    for name in ("operator", "viewer-0123456789ab", "a\tb", "a" * 151):
        company.named(name, ADMINS)
        assert (await company.get())[0] == 403


async def test_two_names_that_are_not_in_utf8_are_not_one_person(company: Company) -> None:
    for name in (b"j\xf6rg", b"j\xe4rg"):
        company.headers = [(b"x-forwarded-user", name), (b"x-forwarded-groups", ADMINS.encode()), PASSWORD]
        assert (await company.get())[0] == 403
    assert not await User.objects.aexists()


async def test_links_work_as_without_a_proxy(company: Company) -> None:
    link = await sync_to_async(access_links.create_link)(access_links.Role.VIEWER)
    assert (await company.get(f"/invite/{link}"))[0] == 200
    assert (await company.role()).startswith("viewer-")
    company.named("ann", ADMINS)
    assert (await company.role()).startswith("viewer-"), "until the viewer logs out"


async def test_logging_out_says_that_the_company_still_knows_the_person(company: Company, settings: Any) -> None:
    settings.SIGN_OUT = "/oauth2/sign_out"
    company.named("ann", STAFF)
    _, page = await company.get("/")
    found = re.search('data-csrf-token="([^"]+)"', page)
    assert found, "the first page gives the session its token"
    status, text = await company.get("/logout", "POST", (b"x-csrftoken", found[1].encode()))
    assert status == 200 and 'href="/oauth2/sign_out"' in text


@pytest.mark.parametrize("name", ["j\u00f6rg", "J\u00d6RG", "jo\u0308rg", "\uff4a\u00f6rg", "j\u00f6rg "])
async def test_proxy_cannot_sign_in_as_local_account_or_variant(company: Company, name: str) -> None:
    await sync_to_async(users.add)("j\u00f6rg", "a long passphrase", "admin", "a test")
    company.named(name, STAFF)
    status, text = await company.get()
    assert status == 403 and "already has a user with your name" in text
    assert await User.objects.acount() == 1
    assert (await company.get("/login"))[0] == 200


async def test_proxy_cannot_sign_in_as_passwordless_account_it_did_not_create(company: Company) -> None:
    await sync_to_async(sso.claim_account)("from-oidc", SsoAccount.Owner.OIDC)
    await User.objects.acreate_user("from-shell")
    for name in ("from-oidc", "from-shell", "Operator"):
        company.named(name, STAFF)
        assert await company.role() == "not-permitted"


async def test_released_account_is_claimed_by_one_sign_in_method(company: Company) -> None:
    await sync_to_async(users.add)("ann", "a long passphrase", "operator", "a test")
    await sync_to_async(users.set_password)("ann", None, "a test")
    company.named("ann", STAFF)
    assert await company.role() == "ann operator"
    with pytest.raises(RequestError):
        await sync_to_async(sso.claim_account)("ann", SsoAccount.Owner.OIDC)


async def test_proxy_loses_account_that_gets_a_password(company: Company) -> None:
    company.named("ann", STAFF)
    assert await company.role() == "ann viewer"
    await sync_to_async(users.set_password)("ann", "a long passphrase", "a test")
    assert await company.role() == "not-permitted"
