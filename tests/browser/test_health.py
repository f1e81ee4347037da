"""Test how health findings appear on the Health page, in the banner, and in the znode pane."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from tests.benchmarks.trees import create_znodes
from tests.browser.accessibility import PHONE_VIEWPORT, find_accessibility_violations
from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.support.ensemble import TIMEOUT_SCALE, delete_recursively

PARENT = "/providers"


@pytest.fixture
def oversized_child_list(demo: Demo) -> Iterator[None]:
    """Create a child list that exceeds the default ``jute.maxbuffer``."""
    with demo.zookeeper() as client:
        client.create(PARENT)
        create_znodes(client, [(f"{PARENT}/{number:01000}", b"") for number in range(1_100)], batch_size=100)
        yield
        delete_recursively(client, [PARENT])


@pytest.mark.thorough
@pytest.mark.usefixtures("oversized_child_list")
def test_critical_finding_is_shown_explained_and_silenced(operator: Page, viewer: Page) -> None:
    viewer_banner = viewer.open("/servers").find(".critical-banner")
    expect(viewer_banner).to_contain_text("Child list size", timeout=15_000 * TIMEOUT_SCALE)

    page = operator.open()
    expect(page.find(".top-bar .health-badge")).to_have_text("1")
    page.find(".critical-banner a").click()
    expect(page.tab).to_have_url(re.compile(r"/health\?finding=child-list-size"))
    expect(page.find("h1")).to_contain_text("1 critical finding")
    expect(page.find(".finding-row", "Child list size")).to_contain_text("exceeded")
    expect(page.find(".finding-value")).to_contain_text("limit 1 MiB (the default, assumed)")
    assert find_accessibility_violations(page) == []

    with page.tab.expect_popup() as popup:
        page.tab.get_by_role("link", name="Documentation of this check").click()
    expect(popup.value.locator("h3:target")).to_have_text("child-list-size")
    popup.value.close()

    page.button("Open znode").click()
    expect(page.find(".znode-pane .subject-findings")).to_contain_text("Child list size")
    page.find(".subject-findings li", "Child list size").get_by_role("link").click()

    page.button("Silence…").click()
    page.tab.get_by_label("Reason").fill("Cleanup is scheduled")
    page.tab.keyboard.press("Enter")
    expect(page.find(".finding-silence")).to_contain_text("Cleanup is scheduled")
    expect(viewer_banner).to_have_count(0)
    page.button("Unsilence").click()
    expect(viewer_banner).to_be_visible()

    page.tab.set_viewport_size(PHONE_VIEWPORT)
    expect(page.find(".finding-details-row")).to_be_visible()
    assert page.tab.evaluate("document.documentElement.scrollWidth") <= PHONE_VIEWPORT["width"]
