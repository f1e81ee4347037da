"""Logging in: whom it lets in, what it says to others, how it slows guessing, where it leads."""

from __future__ import annotations

import asyncio
import logging
from datetime import datetime, timedelta
from typing import Any

import pytest
from asgiref.sync import sync_to_async
from django.contrib.auth import get_user_model
from django.http import HttpResponse
from django.utils import timezone

from dashboard.accounts import login, rate_limit, users
from dashboard.core.sharing import CapacityError, FairQueue
from dashboard.models import RateLimitBucket
from tests.web.support import Browser, FakeHub, SignedInUser, parse_sign_in

pytestmark = pytest.mark.usefixtures("fast_auth")

PASSWORD, WRONG = "correct horse battery", "incorrect horse"

add = sync_to_async(users.add)


@pytest.fixture
async def ann(database: None) -> Any:
    return await add("ann", PASSWORD, "operator", "a test")


async def log_in(browser: Browser, name: str = "ann", password: str = PASSWORD, **more: str) -> HttpResponse:
    await browser.get("/login")
    [csrf] = [morsel.value for key, morsel in browser.cookies.items() if "csrf" in key]
    sent = {"name": name, "password": password, "csrfmiddlewaretoken": csrf, **more}
    return await browser.post("/login", sent)


async def test_the_right_name_and_password(ann: Any, stranger: Browser) -> None:
    page = await stranger.get("/login")
    assert page.status_code == 200 and b'type="password"' in page.content
    response = await log_in(stranger)
    assert parse_sign_in(response)[1] == "/"
    me = (await stranger.get("/api/me")).json()
    assert (me["user"], me["role"]) == ("ann", "operator")


@pytest.mark.parametrize(
    ("name", "password"),
    [
        ("ann", "wrong"),
        ("ann", ""),
        ("nobody", PASSWORD),
        ("", ""),
        ("Ann", PASSWORD),
        ("operator", PASSWORD),
        ("ann\0", PASSWORD),
        ("\ud800", PASSWORD),
        ("a" * 5_000, PASSWORD),
        ("ann", "x" * 5_000),
    ],
)
async def test_all_others_are_answered_alike(ann: Any, hub: FakeHub, name: str, password: str) -> None:
    async def answer(name: str, password: str) -> tuple[int, str]:
        response = await log_in(Browser(hub), name.encode("utf-8", "replace").decode(), password)
        return response.status_code, response.content.decode().partition("csrfmiddlewaretoken")[2].partition(">")[2]

    expected = await answer("ann", "quite wrong")
    assert expected[0] == 401 and "Incorrect username or password" in expected[1]
    assert await answer(name, password) == expected


async def test_who_was_deactivated_gets_in_no_more(ann: Any, stranger: Browser) -> None:
    assert (await log_in(stranger)).status_code == 200
    await sync_to_async(users.set_active)("ann", False, "a test")
    assert (await stranger.get("/api/me")).status_code == 401
    assert (await log_in(stranger)).status_code == 401


async def test_a_name_that_there_is_not_takes_as_much_work(ann: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """Counted, not timed: each is one hash of the same kind."""
    made: list[str] = []
    real = login.verify_password

    def counted(password: str, encoded: str) -> tuple[bool, bool]:
        made.append(encoded)
        return real(password, encoded)

    monkeypatch.setattr(login, "verify_password", counted)
    await get_user_model().objects.acreate(username="bob", password=ann.password, is_active=False)
    for name in ("ann", "bob", "nobody", "\0", "a" * 500):
        await login.verify_credentials(name, "wrong")
    assert len(made) == 5 and made[0] == made[1] == ann.password and set(made[2:]) == {"!"}


async def test_passwords_are_compared_in_turns(ann: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """Who sends wrong ones by the dozen keeps nobody else waiting long."""
    monkeypatch.setattr(login, "password_check_slots", FairQueue(1, 100))
    many = [asyncio.create_task(login.verify_credentials("bob", "wrong", "192.0.2.1")) for _ in range(30)]
    await asyncio.sleep(0)
    assert await login.verify_credentials("ann", PASSWORD) == ann
    found = await asyncio.gather(*many, return_exceptions=True)
    assert [type(one) for one in found] == [type(None)] * 11 + [CapacityError] * 19


async def test_guessing_is_slowed_for_each_account_from_one_address(ann: Any, hub: FakeHub) -> None:
    for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst):
        assert (await log_in(Browser(hub), password=WRONG)).status_code == 401
    slowed = await log_in(Browser(hub))
    assert (
        slowed.status_code == 429
        and 1 <= int(slowed["Retry-After"]) <= rate_limit.ACCOUNT_CLIENT_LIMIT.interval_seconds
    )
    assert b"Try again in" in slowed.content
    unknown = Browser(hub)
    for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst):
        assert (await log_in(unknown, "nobody", "wrong")).status_code == 401
    assert (await log_in(unknown, "nobody", "wrong")).status_code == 429
    assert (await log_in(Browser(hub, "10.0.0.9"))).status_code == 200


async def test_many_at_once_are_counted_one_by_one(ann: Any, hub: FakeHub) -> None:
    answers = await asyncio.gather(*(log_in(Browser(hub), password=WRONG) for _ in range(12)))
    codes = sorted(answer.status_code for answer in answers)
    assert codes == [401] * rate_limit.ACCOUNT_CLIENT_LIMIT.burst + [429] * (12 - rate_limit.ACCOUNT_CLIENT_LIMIT.burst)


async def test_right_passwords_are_not_counted(ann: Any, hub: FakeHub) -> None:
    for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst * 2):
        assert (await log_in(Browser(hub))).status_code == 200


async def test_an_address_is_slowed_whatever_names_it_tries(database: None) -> None:
    now = timezone.now()
    for n in range(rate_limit.ADDRESS_LIMIT.burst):
        assert not await rate_limit.count_attempt(rate_limit.password_buckets(f"name-{n}", "10.0.0.1"), now)
    assert (
        await rate_limit.count_attempt(rate_limit.password_buckets("another", "10.0.0.1"), now)
        == rate_limit.ADDRESS_LIMIT.interval_seconds
    )
    assert not await rate_limit.count_attempt(rate_limit.password_buckets("another", "10.0.0.2"), now)


async def test_nobody_is_locked_out(database: None) -> None:
    now = timezone.now()
    buckets = rate_limit.password_buckets("ann", "10.0.0.1")
    for _ in range(1_000):
        await rate_limit.count_attempt(buckets, now)
    wait = await rate_limit.count_attempt(buckets, now)
    assert 0 < wait <= rate_limit.ACCOUNT_CLIENT_LIMIT.interval_seconds
    assert not await rate_limit.count_attempt(buckets, now + timedelta(seconds=wait + 1))
    assert await rate_limit.count_attempt(buckets, now + timedelta(seconds=wait + 2))


async def test_a_new_address_has_tries_of_its_own(database: None) -> None:
    now = timezone.now()
    new = rate_limit.password_buckets("ann", "10.0.0.2")
    await attack("ann", now)
    for _ in range(rate_limit.RESERVED_LIMIT.burst):
        assert not await rate_limit.count_attempt(new, now)
    assert await rate_limit.count_attempt(new, now) > 0
    assert not await rate_limit.count_attempt(
        new, now + timedelta(seconds=rate_limit.ACCOUNT_LIMIT.interval_seconds * 2)
    )


@pytest.mark.parametrize("names", ["ann", "nobody-{}"])
async def test_a_guesser_at_the_same_address_slows_no_browser_that_was_signed_in(
    ann: Any, hub: FakeHub, names: str
) -> None:
    await add("bob", PASSWORD, "viewer", "a test")
    known = Browser(hub)
    for name in ("ann", "bob"):
        assert (await log_in(known, name)).status_code == 200
    guesser = Browser(hub)
    for n in range(rate_limit.ADDRESS_LIMIT.burst + 1):
        refused = await log_in(guesser, names.format(n), WRONG)
    assert refused.status_code == 429
    assert (await log_in(known)).status_code == 200
    assert (await log_in(guesser)).status_code == 429


async def test_a_browser_that_was_signed_in_guesses_as_slowly(ann: Any, hub: FakeHub) -> None:
    """For that account, and for others as any browser does."""
    await add("bob", PASSWORD, "viewer", "a test")
    known = Browser(hub)
    assert (await log_in(known)).status_code == 200
    for name in ("ann", "bob"):
        codes = [
            (await log_in(known, name, WRONG)).status_code for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst + 1)
        ]
        assert codes == [401] * rate_limit.ACCOUNT_CLIENT_LIMIT.burst + [429]
    [cookie] = [morsel for key, morsel in known.cookies.items() if "device" in key]
    forger = Browser(hub, "10.0.0.9")
    forger.cookies[cookie.key] = cookie.value[:-1] + ("A" if cookie.value[-1] != "A" else "B")
    assert (await log_in(forger)).status_code == 200, "one that is not signed counts as none"


async def attack(name: str, now: datetime) -> None:
    """From so many addresses that none of them may guess any more."""
    shared = 0
    for n in range(100):
        guesses = rate_limit.password_buckets(name, f"192.0.2.{n}")
        passed = [
            not await rate_limit.count_attempt(guesses, now) for _ in range(rate_limit.ACCOUNT_CLIENT_LIMIT.burst)
        ]
        assert all(passed[: rate_limit.RESERVED_LIMIT.burst])
        shared += sum(passed[rate_limit.RESERVED_LIMIT.burst :])
    assert shared == rate_limit.ACCOUNT_LIMIT.burst


async def test_the_owner_logs_in_from_a_new_address_during_an_attack(ann: Any, hub: FakeHub) -> None:
    await attack("ann", timezone.now())
    assert (await log_in(Browser(hub, "10.0.0.9"), password=WRONG)).status_code == 401
    assert (await log_in(Browser(hub, "10.0.0.9"))).status_code == 200


async def test_networks_of_one_site_have_no_guesses_of_their_own(database: None) -> None:
    now, count = timezone.now(), rate_limit.RESERVED_LIMIT.burst + rate_limit.ACCOUNT_LIMIT.burst
    passed = [
        not await rate_limit.count_attempt(rate_limit.password_buckets("ann", f"2001:db8:0:{n:x}::1"), now)
        for n in range(count + 5)
    ]
    assert sum(passed) == count


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [
        ("10.0.0.1", "::ffff:10.0.0.1", True),
        ("2001:db8::1", "2001:db8::ffff:2", True),
        ("2001:db8::1", "2001:db8:0:1::1", False),
        ("", "x", True),
        ("10.0.0.1", "10.0.0.2", False),
    ],
)
def test_addresses_of_one_customer_are_one(one: str, other: str, same: bool) -> None:
    assert (rate_limit.token_buckets(one) == rate_limit.token_buckets(other)) == same


async def test_suspicions_are_forgotten(database: None) -> None:
    now = timezone.now()
    await rate_limit.count_attempt(rate_limit.password_buckets("ann", "10.0.0.1"), now)
    await rate_limit.count_attempt(rate_limit.token_buckets("10.0.0.3"), now + rate_limit.BUCKET_RETENTION * 2)
    assert [row.subject.split()[0] async for row in RateLimitBucket.objects.all()] == ["tokens"]


@pytest.mark.parametrize(
    ("wanted", "leads"),
    [
        ("/znodes?znode=%2Fa", "/znodes?znode=%2Fa"),
        ("/audit", "/audit"),
        ("", "/"),
        ("//evil.example", "/"),
        ("https://evil.example/", "/"),
        ("/\\evil.example", "/"),
        ("javascript:alert(1)", "/"),
        ("tree", "/"),
        ("/" + "a" * 3_000, "/"),
        ("///evil.example", "/"),
        ("/\n/evil.example", "/"),
        ("/\t//evil.example", "/"),
    ],
)
async def test_it_leads_on_within_the_dashboard(ann: Any, stranger: Browser, wanted: str, leads: str) -> None:
    page = await stranger.get("/login", {"next": wanted})
    assert f'name="next" value="{leads}"' in page.content.decode()
    assert parse_sign_in(await log_in(stranger, next=wanted))[1] == leads


async def test_it_needs_the_csrf_token(ann: Any, stranger: Browser) -> None:
    await stranger.get("/login")
    assert (await stranger.post("/login", {"name": "ann", "password": PASSWORD})).status_code == 403
    assert (await stranger.get("/api/me")).status_code == 401


async def test_the_session_is_a_new_one(ann: Any, viewer: SignedInUser) -> None:
    before = {morsel.value for key, morsel in viewer.browser.cookies.items() if "csrf" not in key}
    assert b"You are signed in as" in (await viewer.browser.get("/login")).content
    assert (await log_in(viewer.browser)).status_code == 200
    after = {morsel.value for key, morsel in viewer.browser.cookies.items() if "csrf" not in key}
    assert not before & after and (await viewer.browser.get("/api/me")).json()["user"] == "ann"


async def test_passwords_stay_out_of_the_log(ann: Any, stranger: Browser, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.DEBUG, "django")
    caplog.set_level(logging.DEBUG, "dashboard")
    await log_in(stranger, password=WRONG)
    await log_in(stranger)
    assert WRONG not in caplog.text and PASSWORD not in caplog.text and "ann signed in" in caplog.text
