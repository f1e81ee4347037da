"""Running scenarios from the page: their steps are seen as they happen, and everything is put back."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import Locator, expect

from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.support.ensemble import TIMEOUT_SCALE

pytestmark = pytest.mark.timeout(120 * TIMEOUT_SCALE)


def row(page: Page, title: str) -> Locator:
    return page.find(".scenario-list > li").filter(has=page.tab.get_by_role("heading", name=re.compile(f"^{title}")))


def ready(page: Page) -> None:
    """Whatever tests before this one left has to settle."""
    expect(page.button("Run: Watch types")).to_be_enabled(timeout=60_000 * TIMEOUT_SCALE)


def no_hold(page: Page) -> None:
    """Whatever is run from this page is put back at once."""
    page.find(".scenario-wish input").uncheck()


def standing(demo: Demo) -> tuple[set[str], int]:
    """What is below the root of the tree, and how many stand in the election. ZooKeeper deletes the phones' container
    some time after the last one has gone."""
    with demo.zookeeper() as client:
        return set(client.get_children("/")) - {"class"}, len(client.get_children("/election"))


@pytest.mark.thorough
def test_the_steps_are_in_sight_and_each_page_begins_at_its_top(operator: Page) -> None:
    operator.tab.set_viewport_size({"width": 1280, "height": 720})
    operator.open("/lab")
    ready(operator)
    no_hold(operator)
    operator.button("Run: Kill the leader").click()
    steps = operator.find(".play", "Kill the leader").locator(".play-steps > li")
    expect(steps.first).to_be_in_viewport()
    assert operator.tab.evaluate("document.documentElement.scrollTop") == 0, "the top bar is cut"
    operator.tab.keyboard.press("c")
    expect(operator.find(".slot-story .headline")).to_be_in_viewport(ratio=1)
    operator.button("All steps").click()
    expect(steps.first).to_be_in_viewport()
    ready(operator)


def test_a_scenario_is_run_and_told_step_by_step(operator: Page, viewer: Page, demo: Demo) -> None:
    # The figure is there beforehand: what it shows of the dying session lasts no longer than that.
    viewer.open()
    operator.open("/lab")
    ready(operator)
    no_hold(operator)
    before = standing(demo)
    operator.button("Run: Kill the leader").click()
    play = operator.find(".play")
    expect(play.locator(".play-state")).to_contain_text("running")
    expect(play.locator(".play-steps > li").nth(1)).to_contain_text("with SIGTERM, so that it closes its session")
    # The page of the figure says where it is, beside what it does there.
    line = viewer.find(".scenario-line")
    expect(line).to_contain_text("Wait for its session to expire", timeout=20_000 * TIMEOUT_SCALE)
    viewer.wait_until(
        "the figure shows the silent session", lambda: any(" left" in node["label"] for node in viewer.nodes().values())
    )
    line.get_by_role("button", name="All steps").click()
    expect(viewer.find(".play .play-steps > li").nth(1)).to_contain_text("with SIGTERM, so that it closes its session")
    expect(play.locator(".play-state")).to_contain_text("passed", timeout=40_000 * TIMEOUT_SCALE)
    expect(play.locator(".play-words")).to_have_text("7 checks passed.")
    facts = play.locator(".play-facts > li")
    assert facts.count() == 7 and play.locator('.play-facts > li[data-holds="false"]').count() == 0
    expect(facts.filter(has_text="Clients notified after the kill")).to_contain_text(
        "Clients notified after the kill: 1"
    )
    assert play.locator('.play-steps > li:not([data-state="done"])').count() == 0
    expect(row(operator, "Kill the leader").locator(".scenario-last")).to_have_text("passed")
    assert standing(demo) == before


@pytest.mark.thorough
def test_an_end_stands_until_it_is_put_back(operator: Page, viewer: Page, demo: Demo) -> None:
    """The closing headline tells of what was done, and not of the cleaning up; and there is time to talk about it."""
    viewer.open("/znodes")
    operator.open("/lab")
    ready(operator)
    before = standing(demo)
    expect(operator.find(".scenario-wish")).to_be_in_viewport()
    operator.button("Run: Znode types").click()
    play = operator.find(".play").filter(has_text="Znode types")
    expect(play.locator(".play-state")).to_contain_text("end state kept", timeout=60_000 * TIMEOUT_SCALE)
    expect(play.locator(".play-state time")).to_have_text(re.compile(r"^(10:00|9:\d\d)$"))
    begun = play.locator(".play-steps > li")
    assert begun.count() == 7 and "Reset the lab" not in begun.last.inner_text()
    expect(operator.button("Run: Kill the leader")).to_be_disabled()
    line = viewer.find(".scenario-line")
    expect(line).to_contain_text("end state kept")
    expect(line.get_by_role("button", name="Reset")).to_have_count(0)
    expect(viewer.row("/scenario")).to_be_visible()
    assert "scenario" in standing(demo)[0]
    operator.tab.keyboard.press("c")
    expect(operator.find(".slot-story .scenario-line")).to_contain_text("checks passed.")
    operator.find(".scenario-line").get_by_role("button", name="Reset").click()
    expect(operator.find(".scenario-line")).to_contain_text("passed", timeout=60_000 * TIMEOUT_SCALE)
    assert standing(demo) == before
