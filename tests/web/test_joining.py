"""Links let in whom they should, as often as they should, and nobody else."""

from __future__ import annotations

import asyncio
import logging
from datetime import timedelta

import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Group
from django.contrib.sessions.models import Session
from django.core import signing
from django.utils import timezone

from dashboard.accounts import access_links, permissions
from dashboard.accounts.access_links import Role
from dashboard.accounts.viewers import VIEWERS
from dashboard.models import AccessLink, Grant
from tests.web.support import Browser, FakeHub, SignedInUser, parse_sign_in, problem

issue = sync_to_async(access_links.create_link)


def session(browser: Browser) -> str:
    """What its cookie says; '' for none."""
    cookie = browser.cookies.get(settings.SESSION_COOKIE_NAME)
    return cookie.value if cookie else ""


async def test_a_stranger_is_told_how_to_join(stranger: Browser) -> None:
    for address in ("/", "/znodes"):
        response = await stranger.get(address)
        assert response.status_code == 401
        assert b"zooscope links" in response.content and b'id="app"' not in response.content


async def test_an_operators_link_works_once(stranger: Browser, hub: FakeHub) -> None:
    token = await issue(Role.OPERATOR)
    response = await stranger.get(f"/login/link/{token}")
    assert parse_sign_in(response)[1] == "/" and token not in response.content.decode()
    assert (response["Referrer-Policy"], response["Cache-Control"]) == ("no-referrer", "no-store")
    assert (await stranger.get("/api/me")).json()["role"] == "operator"
    for browser in (Browser(hub), stranger):
        again = await browser.get(f"/login/link/{token}")
        assert again.status_code == 410 and b"has already been used" in again.content
        assert token.encode() not in again.content
    assert (await Browser(hub).get("/")).status_code == 401


async def test_of_two_who_open_it_at_once_one_gets_in(database: None, hub: FakeHub) -> None:
    token = await issue(Role.OPERATOR)
    answers = await asyncio.gather(*(Browser(hub).get(f"/login/link/{token}") for _ in range(5)))
    assert sorted(answer.status_code for answer in answers) == [200, 410, 410, 410, 410]


@pytest.mark.parametrize(
    "headers", [{"Sec-Purpose": "prefetch;prerender"}, {"Purpose": "prefetch"}, {"X-Moz": "prefetch"}]
)
async def test_looking_ahead_uses_nothing_up(stranger: Browser, headers: dict[str, str]) -> None:
    token = await issue(Role.OPERATOR)
    assert (await stranger.head(f"/login/link/{token}")).status_code == 200
    assert (await stranger.get(f"/login/link/{token}", headers=headers)).status_code == 503
    assert not stranger.cookies
    assert (await stranger.get(f"/login/link/{token}")).status_code == 200


async def test_a_viewers_link_works_for_all_and_each_is_their_own(database: None, hub: FakeHub) -> None:
    token = await issue(Role.VIEWER)
    names = set()
    for _ in range(3):
        browser = Browser(hub)
        assert (await browser.get(f"/invite/{token}")).status_code == 200
        me = (await browser.get("/api/me")).json()
        assert (me["role"], me["permissions"], me["invite_url"]) == ("viewer", [], "")
        names.add(me["user"])
    assert len(names) == 3


async def test_a_phone_that_scans_the_link_gets_its_page_at_once(stranger: Browser, operator: SignedInUser) -> None:
    token = await issue(Role.VIEWER)
    response = await stranger.get(f"/phone/{token}")
    page = response.content.decode()
    assert response.status_code == 200 and token not in page
    assert (response["Referrer-Policy"], response["Cache-Control"]) == ("no-referrer", "no-store")
    csrf_token = page.partition('data-csrf-token="')[2].partition('"')[0]
    left = await stranger.post("/logout", headers={"X-CSRFToken": csrf_token})
    assert left.status_code == 303, "the token belongs to the new session"

    here = await operator.browser.get(f"/phone/{token}")
    assert (here.status_code, here["Location"]) == (303, "/phone"), "who is logged in stays who they are"
    assert b"data-csrf-token" not in (await operator.browser.get("/phone")).content
    assert (await Browser(operator.browser.hub).get("/phone")).status_code == 401


async def test_opening_it_again_changes_nothing(viewer: SignedInUser, operator: SignedInUser) -> None:
    token = await issue(Role.VIEWER)
    for person in (viewer, operator):
        before = (await person.browser.get("/api/me")).json()
        assert (await person.browser.get(f"/invite/{token}")).status_code == 303
        assert (await person.browser.get("/api/me")).json() == before


async def test_a_viewer_becomes_an_operator(viewer: SignedInUser) -> None:
    key = viewer.browser.cookies
    before = {name: morsel.value for name, morsel in key.items()}
    assert (await viewer.browser.get(f"/login/link/{await issue(Role.OPERATOR)}")).status_code == 200
    assert (await viewer.browser.get("/api/me")).json()["role"] == "operator"
    assert all(viewer.browser.cookies[name].value != value for name, value in before.items())


@pytest.mark.parametrize(
    ("role", "lifetime"), [(Role.OPERATOR, timedelta(hours=24)), (Role.VIEWER, timedelta(days=30))]
)
async def test_links_expire(stranger: Browser, role: Role, lifetime: timedelta) -> None:
    token = await issue(role)
    row = await AccessLink.objects.aget()
    assert abs(row.expires_at - row.created_at - lifetime) < timedelta(minutes=1)
    await AccessLink.objects.aupdate(expires_at=timezone.now())
    response = await stranger.get(f"/{access_links.URL_PREFIXES[role]}/{token}")
    assert response.status_code == 410 and b"has expired" in response.content


@pytest.mark.parametrize("token", ["x", "a" * 32, "a" * 5_000, "%00", "%ff", "<script>", "..%2f..", "é"])
async def test_links_that_are_none(stranger: Browser, token: str) -> None:
    for verb in ("enter", "join"):
        response = await stranger.get(f"/{verb}/{token}")
        assert response.status_code == 404
        assert b"<script" not in response.content and b"aaaa" not in response.content


async def test_a_link_of_one_kind_is_none_of_the_other(stranger: Browser) -> None:
    assert (await stranger.get(f"/login/link/{await issue(Role.VIEWER)}")).status_code == 404
    operators = await issue(Role.OPERATOR)
    assert (await stranger.get(f"/invite/{operators}")).status_code == 404
    assert (await stranger.get(f"/login/link/{operators}")).status_code == 200


async def test_pasting(stranger: Browser, hub: FakeHub) -> None:
    async def paste(browser: Browser, text: str) -> int:
        await browser.get("/")
        [csrf] = [morsel.value for name, morsel in browser.cookies.items() if "csrf" in name]
        return (await browser.post("/invite", {"link": text, "csrfmiddlewaretoken": csrf})).status_code

    token = await issue(Role.VIEWER)
    for text in (token, f" http://127.0.0.1:8000/invite/{token}\n", f"/invite/{token}"):
        assert await paste(Browser(hub), text) == 200
    for text in ("", "hello", "http://evil.example/", "x" * 300, f"{token}x", "\0"):
        assert await paste(Browser(hub), text) == 400
    assert await paste(stranger, f"http://x/login/link/{await issue(Role.OPERATOR)}") == 200
    assert (await stranger.get("/api/me")).json()["role"] == "operator"
    assert (await Browser(hub).post("/invite", {"link": token})).status_code == 403


async def test_leaving_ends_the_session(operator: SignedInUser, viewer: SignedInUser) -> None:
    for person in (operator, viewer):
        key = session(person.browser)
        assert (await permissions.get_session_user(key)).is_authenticated
        assert (await person.post("/logout")).status_code == 303
        assert (await person.browser.get("/")).status_code == 401 and not session(person.browser)
        if person is operator:
            assert not (await permissions.get_session_user(key)).is_authenticated


async def test_who_has_lost_the_csrf_token_leaves_this_browser_at_least(
    operator: SignedInUser, viewer: SignedInUser
) -> None:
    for person in (operator, viewer):
        assert (await person.browser.post("/logout")).status_code == 403
        assert (await person.browser.get("/")).status_code == 401


async def test_a_user_who_is_deactivated_is_nobody(operator: SignedInUser) -> None:
    await get_user_model().objects.aupdate(is_active=False)
    user = await permissions.get_session_user(session(operator.browser))
    assert permissions.get_role(user, await permissions.get_permissions(user)) == ""
    assert problem(await operator.browser.get("/api/me")) == "not-authenticated"


async def test_revoking_ends_links_and_sessions(
    viewer: SignedInUser, operator: SignedInUser, stranger: Browser
) -> None:
    keys = [session(person.browser) for person in (viewer, operator)]
    links = [f"/login/link/{await issue(Role.OPERATOR)}", f"/invite/{await issue(Role.VIEWER)}"]
    await sync_to_async(access_links.revoke_all)()
    for key in keys:
        assert not (await permissions.get_session_user(key)).is_authenticated
    for link in links:
        response = await stranger.get(link)
        assert response.status_code == 410 and b"has been revoked" in response.content
    for person in (viewer, operator):
        assert (await person.browser.get("/")).status_code == 401
    assert (await stranger.get(f"/login/link/{await issue(Role.OPERATOR)}")).status_code == 200


async def test_a_link_that_is_opened_again_and_again_fills_nothing(viewer: SignedInUser, hub: FakeHub) -> None:
    """Whoever does so shuts nobody out, and nobody is logged out for them."""
    link = f"/invite/{await issue(Role.VIEWER)}"
    for _ in range(50):
        browser = Browser(hub)
        assert [(await browser.get(address)).status_code for address in (link, "/")] == [200, 200]
    assert not await get_user_model().objects.aexists() and not await Session.objects.aexists()
    assert (await viewer.browser.get("/")).status_code == 200


async def test_a_viewers_session_cannot_be_forged(viewer: SignedInUser) -> None:
    key = session(viewer.browser)
    data, rest = key.split(":", 1)
    other = signing.b64_encode(signing.b64_decode(data.encode()).replace(b"Backend", b"backend")).decode()
    forged = (
        f"{other}:{rest}",
        key[:-1],
        f"{key}x",
        signing.dumps({"link": 1}),
        f"{data}:",
        "::::::::",
        "\0" * 32,
        "é" * 32,
    )
    for text in forged:
        assert not (await permissions.get_session_user(text)).is_authenticated
        viewer.browser.cookies[settings.SESSION_COOKIE_NAME] = text
        assert (await viewer.browser.get("/")).status_code == 401
    assert (await permissions.get_session_user(key)).is_authenticated


async def test_a_viewers_session_outlasts_a_link_that_expires_by_a_week(viewer: SignedInUser) -> None:
    """Who joins on its last day is not logged out in the middle of a lecture."""
    cookie = viewer.browser.cookies[settings.SESSION_COOKIE_NAME]
    assert int(cookie["max-age"]) > timedelta(days=36).total_seconds()
    for days, status in ((6, 200), (8, 401)):
        await AccessLink.objects.aupdate(expires_at=timezone.now() - timedelta(days=days))
        await sync_to_async(access_links.delete_expired)()
        assert (await viewer.browser.get("/")).status_code == status


async def test_viewers_may_what_their_group_may_and_no_more(viewer: SignedInUser) -> None:
    ann = await get_user_model().objects.acreate(username="ann")
    for to in ({"user": ann}, {"group": await Group.objects.aget(name="operators")}):
        await Grant.objects.acreate(permission="znode.set", prefix="/theirs", **to)
    await Grant.objects.acreate(permission="znode.set", prefix="/all", group=await Group.objects.aget(name=VIEWERS))
    assert (await viewer.browser.get("/api/me")).json()["grants"] == [{"permission": "znode.set", "prefix": "/all"}]


async def test_operators_are_told_the_viewers_link(operator: SignedInUser, hub: FakeHub) -> None:
    link = (await operator.browser.get("/api/me")).json()["invite_url"]
    assert (await operator.browser.get("/api/me")).json()["invite_url"] == link
    assert link.startswith("http://testserver/invite/")
    assert (await Browser(hub).get(link.removeprefix("http://testserver"))).status_code == 200


async def test_tokens_stay_out_of_database_and_log(
    stranger: Browser, caplog: pytest.LogCaptureFixture, capfd: pytest.CaptureFixture[str]
) -> None:
    caplog.set_level(logging.DEBUG, "django")
    found = [await issue(Role.OPERATOR), await sync_to_async(access_links.get_invite_token)()]
    kept = str([row async for row in AccessLink.objects.values()])
    for token in found:
        assert token not in kept
        await stranger.get(f"/login/link/{token}")
        await stranger.get(f"/login/link/{token}")
    assert not any(token in capfd.readouterr().err for token in found)
