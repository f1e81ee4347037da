"""The ensemble's page: what servers tell, an election, and servers that answer what no server does."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Locator, ViewportSize, expect

from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.support.ensemble import TIMEOUT_SCALE
from tests.zookeeper import hostile
from tests.zookeeper.fakes import SRVR

PHONE: ViewportSize = {"width": 390, "height": 844}


def row(page: Page, number: str) -> Locator:
    return page.find(f'.servers tr[data-server="{number}"]')


def roles(page: Page) -> dict[str, str]:
    rows = page.find(".servers tbody tr").all()
    return {one.get_attribute("data-server") or "": one.locator(".server-title b").inner_text() for one in rows}


def who(page: Page, role: str) -> str:
    return page.wait_until(f"a {role}", lambda: [one for one, other in roles(page).items() if other == role])[0]


def act(page: Page, number: str, label: str) -> None:
    """From the inspector of the server that is clicked."""
    row(page, number).click()
    expect(page.find(".insp .title")).to_contain_text(f"server {number}")
    page.find(".act .do button", label).first.click()
    if label == "Kill":
        page.find("dialog[open] .btn-grave").click()


def start(page: Page, number: str) -> None:
    act(page, number, "Start")
    page.wait_until(f"server {number} serves", lambda: roles(page)[number] in ("follower", "quorum leader"), 40)
    expect(page.find("#ens-quorum")).to_contain_text("3 of 3 up: can lose 1")


def test_what_servers_tell(operator: Page) -> None:
    operator.open("/servers")
    expect(operator.find("#ens-quorum")).to_contain_text("3 of 3 up: can lose 1")
    assert sorted(roles(operator).values()) == ["follower", "follower", "quorum leader"]
    for name in (
        "Lag",
        "Latency",
        "Outstanding",
        "Connections",
        "Watches",
        "Znodes",
        "Data size",
        "Open files",
        "Uptime",
        "Snapshot",
    ):
        expect(operator.find(".servers th", name)).to_be_visible()
    watches = operator.find(".servers .of-watches .figure-main")
    operator.wait_until("somebody watches something", lambda: any(int(text) for text in watches.all_inner_texts()))
    leading = row(operator, who(operator, "quorum leader"))
    expect(leading).to_contain_text(re.compile("2 followers(, . observers?)? in sync"))  # which other bridges are
    expect(operator.find(".lacks")).to_have_count(0)
    expect(operator.find(".reigns")).to_contain_text("Election not observed.")
    operator.tab.set_viewport_size(PHONE)
    expect(watches.first).to_be_visible()
    assert operator.tab.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]


@pytest.mark.thorough
def test_an_election_is_timed_by_whoever_knows_best(operator: Page) -> None:
    operator.open("/servers")
    expect(operator.find("#ens-quorum")).to_contain_text("3 of 3 up")
    leader = who(operator, "quorum leader")
    before = operator.find(".reign").count()
    act(operator, leader, "Kill")
    expect(operator.find("#ens-quorum")).to_contain_text("2 of 3 up: can lose none")
    expect(row(operator, leader)).to_contain_text("its process was killed")
    operator.wait_until("another one leads", lambda: "quorum leader" in roles(operator).values(), 30)
    expect(operator.find(".reign")).to_have_count(before + 1)
    new = operator.find(".reign").first
    expect(new).to_contain_text(re.compile(r"\d m?s without a leader"))
    # The new leader says itself, when it is asked, when it began and how long it took.
    expect(new).to_contain_text("the leader reported", timeout=20_000 * TIMEOUT_SCALE)
    expect(operator.find(".reign").nth(1)).to_contain_text("Ended: its process was killed.")
    expect(operator.find(".quorum-facts")).to_contain_text(re.compile(r"Last election\s*\d"))
    start(operator, leader)


@pytest.mark.thorough
def test_a_server_that_answers_nonsense_does_no_harm_and_is_said_to(operator: Page, demo: Demo) -> None:
    operator.open("/servers")
    expect(operator.find("#ens-quorum")).to_contain_text("3 of 3 up")
    number = who(operator, "follower")
    member = next(one for one in demo.lab.members if one.id == number)
    assert member.admin_port is not None
    act(operator, number, "Kill")
    expect(operator.find("#ens-quorum")).to_contain_text("2 of 3 up")
    good = SRVR % (b"3.8.0", b"follower")
    bomb = hostile.http_response(hostile.GZIP_BOMB, extra_headers="Content-Encoding: gzip\r\n")
    with hostile.impersonate_servers(
        (member.port, hostile.four_letter_word_server(srvr=good, mntr=hostile.flood(hostile.WEB_PAGE))),
        (member.admin_port, bomb),
    ):
        lacks = operator.find(".lacks")
        expect(lacks).to_contain_text("it returned a web page larger than 512 KiB", timeout=40_000 * TIMEOUT_SCALE)
        expect(lacks).to_contain_text(f"the service on port {member.admin_port} is not AdminServer")
        expect(row(operator, number).locator(".of-watches")).to_have_class(re.compile("is-none"))
        row(operator, number).click()
        expect(operator.find(".insp")).to_contain_text("Missing metrics: mntr:")
        operator.wait_until_live()
    with hostile.impersonate_servers(
        (member.port, hostile.four_letter_word_server(srvr=hostile.WEB_PAGE, mntr=b"", ruok=b""))
    ):
        said = "its process was killed; the service on this port is not ZooKeeper: it returned a web page"
        expect(row(operator, number)).to_contain_text(said)
        expect(operator.find("#ens-quorum")).to_contain_text("2 of 3 up: can lose none")
        operator.wait_until_live()
    start(operator, number)
