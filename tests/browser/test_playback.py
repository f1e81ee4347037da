"""Test that a leader failover can be played back with the time travel controls."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from tests.browser.page import Page


@pytest.mark.thorough
def test_failover_can_be_replayed_and_shared_by_link(operator: Page, viewer: Page) -> None:
    for page in (operator, viewer):
        # On a busy machine, history requests time out and are retried.
        page.expected_errors.add("503")
    operator.open()
    leader = operator.wait_until("a node is the leader", operator.leader)
    # Let the leader run for a while, because the test later rewinds to two seconds before the kill.
    operator.tab.wait_for_timeout(3_000)
    operator.run_action(operator.node(leader), "Kill")
    operator.wait_until("another node is the leader", lambda: operator.leader() not in ("", leader))
    successor = operator.leader()
    operator.wait_until("the summary reports the kill", lambda: f"{leader} was killed" in operator.headline())

    status_label = operator.find(".connection .state-label")
    app = operator.find("#app")
    operator.find(".summary").get_by_role("button", name=re.compile(r"\d\d:\d\d:\d\d")).click()
    expect(app).to_have_attribute("data-past", "true")
    operator.tab.get_by_role("button", name="Min", exact=True).click()  # Shift+Left now rewinds half a second.
    # Playback starts just before the kill.
    operator.find(".time-svg").focus()
    operator.tab.keyboard.press("Space")
    operator.wait_until("the session countdown appears", lambda: " left" in operator.nodes()[leader]["label"])
    operator.tab.keyboard.press("Space")
    for _ in range(4):
        operator.tab.keyboard.press("Shift+ArrowLeft")
    operator.wait_until(
        "the old leader is alive again",
        lambda: "left" not in operator.nodes()[leader]["label"] and operator.leader() == leader,
    )
    expect(operator.button("Kill")).to_have_count(0)

    viewer.tab.goto(operator.tab.url)
    expect(viewer.find(".connection .state-label")).to_have_text(status_label.inner_text())
    viewer.wait_until("the viewer sees the same leader", lambda: viewer.leader() == leader)

    operator.tab.keyboard.press("Space")
    # On a busy machine, playback may have to wait a few seconds for the recording to catch up.
    operator.wait_until("playback reaches the failover", lambda: operator.leader() == successor)
    expect(app).to_have_attribute("data-past", "true")
    operator.tab.keyboard.press("Escape")
    operator.wait_until_live()
