"""Single sign-on in a real web process: with a small identity provider of the test's own, and as by a proxy."""

from __future__ import annotations

import asyncio
import re
import time
from base64 import urlsafe_b64encode
from collections.abc import AsyncIterator
from hashlib import sha256
from pathlib import Path
from typing import Any

import jwt
import pytest
import pytest_asyncio
from aiohttp import ClientSession, CookieJar, encode_basic_auth, web

from tests.browser.nginx import Nginx
from tests.support.ensemble import TIMEOUT_SCALE, wait_for
from tests.support.stack import ROOT, Stack

pytestmark = [pytest.mark.timeout(90 * TIMEOUT_SCALE), pytest.mark.asyncio(loop_scope="module")]


SECRET = "known to both"  # noqa: S105
PASSWORD = encode_basic_auth("proxy", SECRET)


class Provider:
    """Confirms without a question that everybody is the person in ``claims``. Each code works once."""

    def __init__(self) -> None:
        self.claims: dict[str, Any] = {}
        self.address = self.issuer = ""
        self._codes: dict[str, dict[str, str]] = {}

    async def start(self) -> web.AppRunner:
        app = web.Application()
        app.router.add_get("/.well-known/openid-configuration", self._describe)
        app.router.add_get("/authorize", self._authorize)
        app.router.add_post("/token", self._token)
        app.router.add_get("/userinfo", self._userinfo)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        self.address = self.issuer = f"http://127.0.0.1:{runner.addresses[0][1]}"
        return runner

    async def _describe(self, request: web.Request) -> web.Response:
        ends = {name: f"{self.address}/{name.split('_')[0]}" for name in ("token_endpoint", "userinfo_endpoint")}
        about = {"issuer": self.address, "authorization_endpoint": f"{self.address}/authorize", "jwks_uri": "unused"}
        return web.json_response({**about, **ends, "token_endpoint_auth_methods_supported": ["client_secret_post"]})

    async def _authorize(self, request: web.Request) -> web.Response:
        code = f"code-{len(self._codes)}"
        self._codes[code] = dict(request.query)
        raise web.HTTPFound(f"{request.query['redirect_uri']}?code={code}&state={request.query['state']}")

    async def _token(self, request: web.Request) -> web.Response:
        form = await request.post()
        asked = self._codes.pop(str(form["code"]), {})
        proof = urlsafe_b64encode(sha256(str(form["code_verifier"]).encode()).digest()).decode().rstrip("=")
        if proof != asked.get("code_challenge") or form["client_secret"] != SECRET:
            return web.json_response({"error": "invalid_grant"}, status=400)
        now = int(time.time())
        claims = {**self.claims, "iss": self.issuer, "aud": asked["client_id"], "iat": now, "exp": now + 60}
        token = jwt.encode(claims, "k" * 32, "HS256")
        return web.json_response({"access_token": "access", "token_type": "Bearer", "id_token": token})

    async def _userinfo(self, request: web.Request) -> web.Response:
        return web.json_response(self.claims)


class Site:
    def __init__(self, provider: Provider, stack: Stack) -> None:
        self.provider, self.stack = provider, stack

    def browser(self, address: str = "") -> ClientSession:
        return ClientSession(address or f"{self.stack.origin}/", cookie_jar=CookieJar(unsafe=True))


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def site(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Site]:
    provider = Provider()
    runner = await provider.start()
    secret = tmp_path_factory.mktemp("sign-on") / "secret"
    secret.write_text(f"{SECRET}\n")
    stack = Stack("")
    stack.environment |= {
        "ZOOSCOPE_URL": f"{stack.origin}/",
        "ZOOSCOPE_GROUP_ROLES": "zk-admins=admin, staff=viewer",
        "ZOOSCOPE_TRUSTED_PROXIES": "127.0.0.1",
        "ZOOSCOPE_AUTH_PROXY_USER_HEADER": "X-Forwarded-Preferred-Username",
        "ZOOSCOPE_OIDC_ISSUER": provider.address,
        "ZOOSCOPE_AUTH_PROXY_PASSWORD_FILE": str(secret),
        "ZOOSCOPE_OIDC_CLIENT_SECRET_FILE": str(secret),
        "ZOOSCOPE_OIDC_NAME": "Example Ltd",
    }
    try:
        stack.manage("migrate")
        stack.launch_web()
        wait_for("the web process answers", stack.is_responding)
        yield Site(provider, stack)
    finally:
        stack.stop()
        await runner.cleanup()


async def role(browser: ClientSession) -> str:
    async with browser.get("api/me", ssl=False) as response:
        found = await response.json()
        return f"{found['user']} {found['role']}" if response.status == 200 else found["problem"]["code"]


def named(name: str, groups: str) -> dict[str, str]:
    return {"X-Forwarded-Preferred-Username": name, "X-Forwarded-Groups": groups, "Authorization": PASSWORD}


async def text(browser: ClientSession, path: str) -> str:
    async with browser.get(path) as response:
        return await response.text()


async def test_people_log_in_with_their_groups(site: Site) -> None:
    provider = site.provider
    provider.claims = {"sub": "1", "preferred_username": "ann", "groups": ["zk-admins"]}
    async with site.browser() as browser:
        found = re.search('href="([^"]+)">Sign in with Example Ltd', await text(browser, "/login?next=/znodes"))
        assert found
        assert 'data-onward="/znodes"' in await text(browser, found[1])
        assert await role(browser) == "ann admin"
        async with browser.get("/login/oidc", allow_redirects=False) as response:
            (age,) = (int(one["max-age"]) for one in response.cookies.values())
            assert age < 12 * 3600, "to begin another login does not make the session last longer"
        provider.claims["groups"] = ["staff"]
        assert await role(browser) == "ann admin", "until the next login"
        await text(browser, "/login/oidc")
        assert await role(browser) == "ann viewer"
        provider.claims["groups"] = []
        await text(browser, "/login/oidc")
        assert "none of your groups" in await text(browser, "/")
    provider.claims = {"sub": "2", "preferred_username": "ann", "groups": ["zk-admins"]}
    async with site.browser() as browser:
        assert "already has a user with your name" in await text(browser, "/login/oidc")
        assert await role(browser) == "not-authenticated"
    told = site.stack.log("web")
    assert "OIDC sign-in refused for 'ann': Zooscope already has a user with your name" in told
    assert re.search(r"ann signed in from \S+ with OIDC. Groups from the identity provider: 'zk-admins'", told)


async def test_what_the_provider_did_not_confirm_is_refused_in_words(site: Site) -> None:
    provider = site.provider
    provider.claims = {"sub": "1", "preferred_username": "ann", "groups": ["staff"]}
    async with site.browser() as browser:
        assert "not started in this browser" in await text(browser, "/login/oidc/callback?code=code-0&state=wrong")
        async with browser.get("/login/oidc", allow_redirects=False) as response:
            state = re.search("state=([^&]+)", response.headers["Location"])
        assert state
        done = f"/login/oidc/callback?state={state[1]}"
        assert "did not confirm the sign-in" in await text(browser, f"{done}&code=expired")
        assert "not started in this browser" in await text(browser, f"{done}&code=expired"), "a state works once"
        provider.issuer = "https://evil.example"
        assert "unexpected issuer" in await text(browser, "/login/oidc")
        provider.issuer = provider.address
        assert await role(browser) == "not-authenticated"


async def test_first_requests_that_come_at_once_make_one_user(site: Site) -> None:
    """Each has a thread and a connection of its own."""
    async with site.browser() as browser:
        browser.headers.update(named("bob", "zk-admins"))
        assert await asyncio.gather(*(role(browser) for _ in range(8))) == ["bob admin"] * 8
        async with browser.get("/api/audit?user=single sign-on") as response:
            rows = (await response.json())["entries"]
        assert sorted(row["action"] for row in rows if row["target"] == "bob") == ["user.create", "user.role"]
    site.provider.claims = {"sub": "3", "preferred_username": "bob", "groups": ["staff"]}
    async with site.browser() as browser:
        assert "already has a user with your name" in await text(browser, "/login/oidc")
        await asyncio.to_thread(site.stack.manage, "users", "password", "bob", "--remove")
        await text(browser, "/login/oidc")
        assert await role(browser) == "bob viewer"


@pytest.mark.thorough
async def test_nobody_says_through_nginx_who_they_are(site: Site, tmp_path: Path) -> None:
    """With the file as it is in docs/deploy, and with the lines for 'auth_request' from sso.md. Nor do people learn
    the password of the proxy, which oauth2-proxy adds to each answer for somebody who is logged in."""

    async def knows(request: web.Request) -> web.Response:
        if "known" not in request.cookies:
            return web.Response(status=401)
        headers = {"X-Auth-Request-Preferred-Username": "eve", "X-Auth-Request-Groups": request.cookies["known"]}
        return web.Response(status=202, headers={**headers, "Authorization": PASSWORD})

    app = web.Application()
    app.router.add_get("/oauth2/{any}", knows)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    headers, places = re.findall("```nginx\n(.*?)```", (ROOT / "docs/operations/sso.md").read_text(), re.DOTALL)
    removed = re.findall(r' +proxy_set_header \S+ "";\n', (ROOT / "docs/deploy/nginx.conf").read_text())
    changes = {
        "".join(removed): headers,
        "    location /zooscope/": places.replace("127.0.0.1:4180", f"127.0.0.1:{runner.addresses[0][1]}")
        + "    location /zooscope/",
    }
    (tmp_path / "asking").mkdir()
    shipped, asking = (
        Nginx(tmp_path, site.stack.port),
        Nginx(tmp_path / "asking", site.stack.port, replacements=changes),
    )
    try:
        forged = {**named("mallory", "zk-admins"), "Host": site.stack.origin.removeprefix("http://")}
        for nginx, cookies, expected in (
            (None, {}, "mallory admin"),
            (shipped, {}, "not-authenticated"),
            (asking, {"known": "staff"}, "eve viewer"),
            (asking, {"known": ""}, "not-permitted"),
        ):
            async with site.browser(
                f"https://127.0.0.1:{nginx.prefix_stripping_port}/zooscope/" if nginx else ""
            ) as browser:
                browser.headers.update(forged)
                browser.cookie_jar.update_cookies(cookies)
                assert await role(browser) == expected
        address = f"https://127.0.0.1:{asking.prefix_stripping_port}/zooscope/"
        async with (
            site.browser(address) as browser,
            browser.get("", headers=forged, ssl=False, allow_redirects=False) as response,
        ):
            assert response.headers["Location"].partition("?")[0].endswith("/oauth2/sign_in")
        async with site.browser(address) as browser:
            browser.cookie_jar.update_cookies({"known": "staff"})
            for path, status in (("/oauth2/any", 202), ("/oauth2/auth", 404)):
                async with browser.get(path, ssl=False) as response:
                    assert response.status == status and "Authorization" not in response.headers
    finally:
        shipped.stop()
        asking.stop()
        await runner.cleanup()
