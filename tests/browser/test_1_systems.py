"""What an operator sees of an ensemble that Zooscope did not start: the systems on it, one of them, a failover."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

import pytest
from kazoo.client import KazooClient
from playwright.sync_api import Browser, Locator, expect

from tests.browser.conftest import DESKTOP_VIEWPORT, sign_in
from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.browser.test_1_access import faults
from tests.support.ensemble import TIMEOUT_SCALE
from tests.support.stack import Stack

pytestmark = pytest.mark.thorough

CHROOT = "/production"
PG = "/service/orders-db"

Session = Callable[[], KazooClient]


@pytest.fixture(scope="module")
def hosts(demo: Demo) -> Iterator[str]:
    """A tree of its own on the demo's servers."""
    with demo.zookeeper() as client:
        client.ensure_path(CHROOT)
        yield demo.lab.hosts + CHROOT
        client.delete(CHROOT, recursive=True)


@pytest.fixture
def session(hosts: str) -> Iterator[Session]:
    made: list[KazooClient] = []

    def begin() -> KazooClient:
        made.append(KazooClient(hosts, timeout=10))
        made[-1].start(15 * TIMEOUT_SCALE)
        return made[-1]

    yield begin
    for client in made:
        client.stop()
        client.close()


@pytest.fixture(scope="module")
def stack(hosts: str) -> Iterator[Stack]:
    with Stack(hosts) as stack:
        yield stack


@pytest.fixture
def page(chromium: Browser, stack: Stack) -> Iterator[Page]:
    context = chromium.new_context(
        storage_state=sign_in(chromium, stack.links["viewer"], stack.origin), viewport=DESKTOP_VIEWPORT
    )
    page = Page(context, stack.origin).open()
    yield page
    context.close()
    assert not page.errors, "\n".join(page.errors)


def row(page: Page, name: str) -> Locator:
    return page.find(".system").filter(has=page.tab.get_by_text(name, exact=True))


def test_an_operator_follows_a_failover(page: Page, session: Session) -> None:
    members = {name: session() for name in ("pg1", "pg2", "pg3")}
    keeper = session()
    keeper.create(f"{PG}/initialize", b"7", makepath=True)
    for name, client in members.items():
        client.create(f"{PG}/members/{name}", b'{"role":"replica"}', ephemeral=True, makepath=True)
    members["pg1"].create(f"{PG}/leader", b"pg1", ephemeral=True)
    for name in ("pg2", "pg3"):
        members[name].create(f"/legacy/sync/{name}", ephemeral=True, makepath=True)

    # The list: who leads, by name; nothing is claimed of what no system declares.
    orders, legacy = row(page, "orders-db"), row(page, "/legacy/sync")
    expect(orders).to_contain_text("pg1 is the primary")
    expect(orders.locator(".seat.leads")).to_have_text("1")
    expect(legacy).to_contain_text("2 sessions own ephemeral znodes here.")
    expect(legacy.locator(".crown")).to_have_count(0)
    expect(page.find(".ensemble-line")).to_contain_text("can lose 1")

    # One system, by the keyboard; its address can be shared.
    orders.focus()
    page.tab.keyboard.press("Enter")
    pane = page.find(".one-system")
    expect(pane.locator(".seats li")).to_have_count(3)
    assert faults(page) == []
    page.tab.reload()
    expect(pane).to_contain_text("pg1 is the primary")

    members["pg1"].stop()
    members["pg2"].create(f"{PG}/leader", b"pg2", ephemeral=True)
    expect(pane).to_contain_text("pg2 is the primary")
    expect(pane.locator(".failovers li").first).to_contain_text("pg1 to pg2")
    expect(orders.locator(".led")).to_have_attribute("aria-label", re.compile("^pg2 since .* before that"))
    answer = page.request("GET", "/api/applications").value
    assert [(one["leader"], one["members"]) for one in answer if one["path"] == PG] == [("pg2", ["pg2", "pg3"])]

    # Back leads to the list, and so does Escape.
    page.tab.go_back()
    expect(pane).to_have_count(0)
    orders.click()
    expect(pane).to_be_visible()
    page.tab.keyboard.press("Escape")
    expect(pane).to_have_count(0)
    assert page.tab.url == f"{page.base_url}/"


def test_long_names_stay_on_one_line_and_can_be_told_apart(page: Page, session: Session) -> None:
    scopes = ["long-name-" * 17 + colour for colour in ("blue", "green")]
    for scope in scopes:
        client = session()
        client.create(f"/service/{scope}/initialize", b"7", makepath=True)
        client.create(f"/service/{scope}/members/{scope}-1", b"{}", ephemeral=True, makepath=True)
        client.create(f"/service/{scope}/leader", f"{scope}-1".encode(), ephemeral=True)
    client.delete(f"/service/{scopes[1]}/leader")

    for width, height in ((1600, 900), (390, 844)):
        page.tab.set_viewport_size({"width": width, "height": height})
        for scope in scopes:
            name = page.find(".system .narrow").filter(has_text=re.compile(f"{scope[-5:]}$")).first
            expect(name).to_be_visible()
            room, drawn = (one.bounding_box() for one in (name.locator("xpath=.."), name.locator("bdi")))
            assert room and drawn and drawn["width"] <= room["width"] + 1 and drawn["height"] < 30
        page.wait_until("the headline names it", lambda: f"{scopes[1][-9:]} " in page.headline())
        assert page.tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
        widths = "one => [one.scrollWidth, one.clientWidth]"
        wide, room_there = page.find(".slot-story .headline").evaluate(widths)
        assert wide <= room_there


def test_plain_configuration_shows_what_changes(page: Page, session: Session) -> None:
    client = session()
    for name in client.get_children("/"):
        client.delete(f"/{name}", recursive=True)
    client.create("/config/limits", b"10", makepath=True)
    expect(page.find(".system")).to_have_count(0)
    expect(page.find(".what-changes tr", "/config/limits").first).to_contain_text("created")
    client.set("/config/limits", b"20")
    expect(page.find(".what-changes tr", "/config/limits").first).to_contain_text("data set, version 1")
    expect(page.find(".ensemble-line")).to_be_visible()
