"""Breaking the ensemble from the page."""

from __future__ import annotations

import time

from playwright.sync_api import expect

from tests.browser.page import Page
from tests.support import latency_targets

TIMEOUT = 6.0
"""Seconds of the session timeout of Zooscope itself."""


def roles(page: Page) -> dict[str, str]:
    """Role by server: the second thing that is said of it."""
    found = {}
    for number in "123":
        words = (page.server(number).get_attribute("aria-label") or "").split(", ")
        found[number] = words[1] if len(words) > 1 else ""
    return found


def in_role(page: Page, role: str) -> list[str]:
    return [number for number, other in roles(page).items() if other == role]


def kill(page: Page, number: str) -> None:
    page.run_action(page.server(number), "Kill", confirm=True)
    page.wait_until(f"server {number} is down", lambda: roles(page)[number] in ("down", "no answer"))


def start(page: Page, number: str) -> None:
    page.run_action(page.server(number), "Start")


def test_without_a_quorum_the_page_says_so_and_recovers(operator: Page) -> None:
    operator.open()
    leader = operator.wait_until("a quorum leader", lambda: in_role(operator, "quorum leader"))[0]
    others = [one for one in "123" if one != leader]
    kill(operator, others[0])
    operator.server(others[1]).click()
    operator.find(".act .do button", "Kill").first.click()
    expect(operator.find("dialog[open]")).to_contain_text("would lose the quorum")
    operator.find("dialog[open] .btn-grave").click()
    began = time.monotonic()
    operator.wait_for_status("NO QUORUM", 30)
    latency_targets.assert_within("2 of 3 killed, until the page says NO QUORUM", time.monotonic() - began, TIMEOUT + 2)
    expect(operator.find(".slot-band")).to_contain_text("No quorum")
    before = set(operator.nodes())
    operator.button("Add node").click()
    new = operator.wait_until("a node starts", lambda: set(operator.nodes()) - before).pop()
    assert "no session yet" in operator.nodes()[new]["label"]
    start(operator, others[0])
    operator.wait_until_live(40)
    start(operator, others[1])
    operator.wait_until("all three serve", lambda: set(roles(operator).values()) == {"follower", "quorum leader"}, 40)
    operator.wait_until("somebody leads", operator.leader, 20)
    operator.wait_until(
        "the node that was added has joined", lambda: new in operator.nodes_in_state("alive", "leader"), 20
    )
    expect(operator.find(".slot-band .band")).to_have_count(0)
