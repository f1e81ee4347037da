"""A lesson is saved as a file, and plays from there without a server or a network."""

from __future__ import annotations

import time
from pathlib import Path

from playwright.sync_api import Browser, expect

from tests.browser.conftest import DESKTOP_VIEWPORT
from tests.browser.page import Page


def test_a_lesson_is_taken_home(operator: Page, chromium: Browser, tmp_path: Path) -> None:
    operator.open()
    leader = operator.wait_until("somebody leads", operator.leader)
    operator.add_node()
    before = time.strftime("%H:%M:%S")
    operator.run_action(operator.node(leader), "Kill", confirm=True)
    operator.wait_until("another leads", lambda: operator.leader() not in ("", leader))
    heir = operator.leader()
    operator.wait_until("it is told", lambda: f"{leader} was killed" in operator.headline())
    operator.button("Last event").click()
    operator.wait_until("the moment", lambda: "at=" in operator.tab.url)
    operator.button("Save…").click()
    moment = operator.find(".time-field input").input_value()
    # Tests before this one have made thousands of changes.
    operator.tab.get_by_label("From", exact=True).fill(before)
    with operator.tab.expect_download() as saved:
        operator.find("dialog[open]").get_by_role("button", name="Save").click()
    saved.value.save_as(tmp_path / "lesson.html")
    expect(operator.find("dialog[open]")).to_contain_text("Saved")
    operator.tab.keyboard.press("Escape")
    operator.tab.keyboard.press("Escape")
    operator.wait_until_live()
    operator.run_action(operator.node(leader), "Dismiss")

    home = Page(chromium.new_context(offline=True, reduced_motion="reduce", viewport=DESKTOP_VIEWPORT), "file://")
    try:
        home.tab.goto((tmp_path / "lesson.html").as_uri())
        home.wait_for_status("Recording")
        field = home.tab.get_by_label("Go to a time")
        expect(field).to_have_value(moment)  # where it was saved from
        field.fill(before)
        field.press("Enter")
        home.wait_until("the old one leads", lambda: home.leader() == leader)
        home.find(".time-controls").get_by_role("button", name="Play").click()
        home.wait_until("the new one leads", lambda: home.leader() == heir, 30)
        home.wait_until("the summary", lambda: f"{leader} was killed" in home.headline())
        expect(home.find(".moment").first).to_be_attached()
        assert not home.errors, home.errors
    finally:
        home.tab.context.close()
