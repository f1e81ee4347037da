"""One's own new password: who may, what is asked for, what ends with the old one, what is written down."""

from __future__ import annotations

import logging
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import get_user_model
from django.http import HttpResponse

from dashboard.accounts import api_tokens, login, rate_limit, users
from dashboard.accounts.open_sockets import SocketRegistry
from dashboard.models import AuditEntry
from tests.web.support import Browser, FakeHub, SignedInUser, parse_sign_in

pytestmark = pytest.mark.usefixtures("fast_auth")

OLD, NEW, WRONG = "correct horse battery", "staple of the stable", "incorrect horse"


@pytest.fixture
async def ann(database: None) -> Any:
    return await sync_to_async(users.add)("ann", OLD, "operator", "a test")


async def logged_in(hub: FakeHub, password: str = OLD, address: str = "127.0.0.1") -> Browser:
    browser = Browser(hub, address)
    await browser.get("/login")
    response = await browser.post("/login", {"name": "ann", "password": password, "csrfmiddlewaretoken": csrf(browser)})
    browser.csrf, _ = parse_sign_in(response)
    return browser


def csrf(browser: Browser) -> str:
    [found] = [morsel.value for key, morsel in browser.cookies.items() if "csrf" in key]
    return str(found)


def key(browser: Browser) -> str:
    found = browser.cookies[settings.SESSION_COOKIE_NAME].value
    return str(found)


async def change(
    browser: Browser, present: str = OLD, new: str = NEW, again: str | None = None, **more: str
) -> HttpResponse:
    sent = {"current": present, "new": new, "confirmation": new if again is None else again, **more}
    return await browser.post("/password", {**sent, "csrfmiddlewaretoken": browser.csrf})


async def noted() -> list[tuple[str, str, str]]:
    rows = AuditEntry.objects.filter(action="user.password")
    return [(row.user, row.target, row.client_ip) async for row in rows]


async def test_a_new_one_ends_all_other_sessions_and_is_written_down(ann: Any, hub: FakeHub) -> None:
    here, there = await logged_in(hub), await logged_in(hub, address="10.0.0.9")
    assert b'href="/password"' in (await here.get("/tokens")).content
    before = key(here)
    response = await change(here)
    assert (response.status_code, response["Location"]) == (303, "/password?changed")
    assert b"Your password has been changed" in (await here.get("/password?changed")).content
    assert key(here) != before, "the cookie that was known goes, too"
    assert (await here.get("/api/me")).json()["user"] == "ann"
    assert (await there.get("/api/me")).status_code == 401
    assert await login.verify_credentials("ann", NEW) == ann and await login.verify_credentials("ann", OLD) is None
    assert await noted() == [("ann", "ann", "127.0.0.1")]


@pytest.mark.parametrize("asked", [{}, {"tokens": "revoke"}, {"tokens": "keep"}])
async def test_a_new_one_ends_tokens_unless_their_owner_keeps_them(
    ann: Any, hub: FakeHub, asked: dict[str, str]
) -> None:
    here = await logged_in(hub)
    assert b"<fieldset" not in (await here.get("/password")).content
    _, text = await sync_to_async(api_tokens.create)(ann, "<backup>", [], 30, "ann")
    page = (await here.get("/password")).content.decode()
    assert f"&lt;backup&gt; (<code>{text[:8]}…" in page and 'value="revoke" checked' in page
    again = (await change(here, WRONG, **asked)).content.decode()
    chosen = asked.get("tokens", "revoke")
    assert f'value="{chosen}" checked' in again and again.count(" checked") == 1, "what was chosen stays so"
    assert await sync_to_async(api_tokens.authenticate)(text), "the password is the old one, and so are the tokens"
    assert (await change(here, **asked)).status_code == 303
    works = await sync_to_async(api_tokens.authenticate)(text) is not None
    said = (await here.get("/password?changed")).content.decode()
    assert works == (chosen == "keep") == ("1 API token is still active" in said)
    assert await AuditEntry.objects.filter(action="token.revoke").acount() == (not works)


async def test_sockets_of_sessions_that_ended_end_at_once(
    ann: Any, hub: FakeHub, monkeypatch: pytest.MonkeyPatch
) -> None:
    here, there = await logged_in(hub), await logged_in(hub)
    sockets, ended = SocketRegistry(), []
    for browser in (here, there):
        sockets.add(key(browser), lambda browser=browser: ended.append(browser))
    scope = here._base_scope
    monkeypatch.setattr(here, "_base_scope", lambda **request: {**scope(**request), "sockets": sockets})
    await change(here)
    assert ended == [here, there], "this browser's pages, which join again with the new cookie, and all others"


@pytest.mark.parametrize(
    ("present", "new", "again", "why"),
    [
        (WRONG, NEW, None, "current password is incorrect"),
        ("", NEW, None, "current password is incorrect"),
        (OLD, NEW, "x", "passwords do not match"),
        (OLD, OLD, None, "must differ from the current"),
        (OLD, "short", None, "too short"),
        (OLD, "8371649275", None, "numeric"),
        (OLD, "password123", None, "too common"),
        (OLD, "", None, "too short"),
        (OLD, "x" * 5_000, None, "too long"),
    ],
)
async def test_it_stays_where_something_is_wrong(
    ann: Any, hub: FakeHub, present: str, new: str, again: str | None, why: str
) -> None:
    here, there = await logged_in(hub), await logged_in(hub)
    response = await change(here, present, new, again)
    assert response.status_code == 400 and why in response.content.decode()
    assert await login.verify_credentials("ann", OLD) == ann and await noted() == []
    for browser in (here, there):
        assert (await browser.get("/api/me")).status_code == 200


async def test_one_like_the_name_is_refused(database: None, hub: FakeHub) -> None:
    await sync_to_async(users.add)("annabelle.lee", OLD, "viewer", "a test")
    user = await get_user_model().objects.aget(username="annabelle.lee")
    with pytest.raises(users.UserChangeError, match="similar"):
        users.check_password(user, "annabelle-lee")


async def test_guessing_the_present_one_is_slowed_as_at_the_log_in(ann: Any, hub: FakeHub) -> None:
    here = await logged_in(hub)
    for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst):
        assert (await change(here, WRONG)).status_code == 400
    slowed = await change(here)
    assert (
        slowed.status_code == 429
        and 1 <= int(slowed["Retry-After"]) <= rate_limit.ACCOUNT_CLIENT_LIMIT.interval_seconds
    )
    assert b"Try again in" in slowed.content and await login.verify_credentials("ann", OLD) == ann
    await here.get("/login")
    sent = {"name": "ann", "password": OLD, "csrfmiddlewaretoken": csrf(here)}
    assert (await here.post("/login", sent)).status_code == 429, "the guesses are counted together"


async def test_who_came_by_a_link_has_none(operator: SignedInUser, viewer: SignedInUser) -> None:
    for person in (operator, viewer):
        page = (await person.browser.get("/password")).content.decode()
        assert "so you have no password" in page and 'type="password"' not in page and "Change password" not in page
        sent = {"current": "", "new": NEW, "confirmation": NEW, "csrfmiddlewaretoken": person.csrf}
        assert (await person.browser.post("/password", sent)).status_code == 403
    assert not [user async for user in get_user_model().objects.all() if user.has_usable_password()]


async def test_a_stranger_is_asked_to_log_in(ann: Any, stranger: Browser) -> None:
    response = await stranger.get("/password")
    assert response.status_code == 401 and b'value="/password"' in response.content


async def test_it_needs_the_csrf_token(ann: Any, hub: FakeHub) -> None:
    here = await logged_in(hub)
    response = await here.post("/password", {"current": OLD, "new": NEW, "confirmation": NEW})
    assert response.status_code == 403 and await login.verify_credentials("ann", OLD) == ann


async def test_no_password_reaches_the_log_or_the_page(
    ann: Any, hub: FakeHub, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG, "django")
    caplog.set_level(logging.DEBUG, "dashboard")
    here = await logged_in(hub)
    said = (await change(here, WRONG)).content.decode() + (await change(here, OLD, "short")).content.decode()
    await change(here)
    for secret in (OLD, NEW, WRONG, 'short"'):
        assert secret not in caplog.text and secret not in said
    assert "ann changed their password" in caplog.text
