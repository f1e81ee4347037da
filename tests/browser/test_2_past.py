"""The past: who led before the leader was killed, and what happened then."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from tests.browser.page import Page


@pytest.mark.thorough
def test_the_fall_of_a_leader_is_played_again(operator: Page, viewer: Page) -> None:
    """Somebody kills the leader, goes back to the second before, plays what happened, and comes back by Escape. Who has
    the link is led to the same moment."""
    for page in (operator, viewer):
        # On a busy machine the history answers too late, and is asked again.
        page.expected_errors.add("503")
    operator.open()
    leader = operator.wait_until("somebody leads", operator.leader)
    operator.add_node()
    operator.run_action(operator.node(leader), "Kill", confirm=True)
    operator.wait_until("another leads", lambda: operator.leader() not in ("", leader))
    heir = operator.leader()
    operator.wait_until("it is told", lambda: f"{leader} was killed" in operator.headline())

    pill, app = operator.find(".conn .lbl"), operator.find("#app")
    operator.find(".story").get_by_role("button", name=re.compile(r"\d\d:\d\d:\d\d")).click()
    expect(app).to_have_attribute("data-past", "true")
    # What is told can begin before the kill, with nodes that had just joined. So play until it happens.
    operator.find(".time-svg").focus()
    operator.tab.keyboard.press("Space")
    operator.wait_until("the session lives on", lambda: " left" in operator.nodes()[leader]["label"])
    operator.tab.keyboard.press("Space")
    for _ in range(4):
        operator.tab.keyboard.press("Shift+ArrowLeft")
    operator.wait_until(
        "it is alive", lambda: "left" not in operator.nodes()[leader]["label"] and operator.leader() == leader
    )
    expect(operator.button("Kill")).to_have_count(0)

    viewer.tab.goto(operator.tab.url)
    expect(viewer.find(".conn .lbl")).to_have_text(pill.inner_text())
    viewer.wait_until("the same leader", lambda: viewer.leader() == leader)

    operator.tab.keyboard.press("Space")
    # On a busy machine the recording is some seconds behind, and playing waits for it.
    operator.wait_until("the other leads again", lambda: operator.leader() == heir, 60)
    expect(app).to_have_attribute("data-past", "true")
    operator.tab.keyboard.press("Escape")
    operator.wait_until_live()
    operator.run_action(operator.node(leader), "Dismiss")
