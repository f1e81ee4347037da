"""For a room: what is large enough for its last row, what Space does, and what can be seen of the lanes."""

from __future__ import annotations

from typing import Any

import pytest
from playwright.sync_api import StorageState, expect

from tests.browser.conftest import OpenPage
from tests.browser.page import Page

SIZES = """() => [...document.querySelectorAll('.node :is(.node-name, .znode .digits, .beside .digits)')].map((one) =>
    parseFloat(getComputedStyle(one).fontSize) * one.getScreenCTM().a)"""

FIGURE = "() => document.querySelector('.figure').getBoundingClientRect().toJSON()"

SMALL = {"width": 1280, "height": 720}

FITS = "() => { const one = document.querySelector('.figure'); return one.scrollHeight <= one.clientHeight; }"

TICKS = """() => [...document.querySelectorAll('.axis .tick-words')].map((one) =>
    parseFloat(getComputedStyle(one).fontSize) * one.getScreenCTM().a)"""

HALVES = """() => {
    const box = document.querySelector('.lanes-box').getBoundingClientRect();
    const more = document.querySelector('.lanes-more')?.getBoundingClientRect();
    const names = [...document.querySelectorAll('.lanes .lane-name')]
        .map((one) => [one.textContent, one.getBoundingClientRect()]);
    const seen = names.filter(([, at]) => at.top >= box.top - 1 && at.bottom <= box.bottom + 3).map(([name]) => name);
    const hidden = names.filter(([, at]) => at.top >= box.bottom - 5).map(([name]) => name);
    const none = getComputedStyle(document.querySelector('.timeline')).visibility === 'hidden';
    return {none, all: names.length, seen, hidden, more: more ? document.querySelector('.lanes-more').textContent : '',
            covers: more ? more.top < box.bottom - 3 : false};
}"""


INSIDE = """one => [...one.querySelectorAll('*')].every((each) =>
    each.getBoundingClientRect().right <= one.getBoundingClientRect().right + 1)"""


def whole(lanes: dict[str, Any]) -> bool:
    """Whether no lane is cut or covered, hidden ones are named, and the ensemble's is visible; or there are none."""
    if lanes["none"]:
        return True
    in_two = lanes["all"] != len(lanes["seen"]) + len(lanes["hidden"])
    untold = lanes["hidden"] and not lanes["more"]
    return "ensemble" in lanes["seen"] and not (in_two or untold or lanes["covers"])


def is_held(page: Page, held: bool) -> None:
    expect(page.find("#app")).to_have_attribute("data-past", str(held).lower())


def test_all_is_large_enough_for_the_last_row_and_stays_so_over_a_reload(operator: Page) -> None:
    operator.open()
    operator.tab.keyboard.press("p")

    def large() -> bool:
        return min(operator.tab.evaluate(SIZES), default=0) >= 22 and min(operator.tab.evaluate(TICKS), default=0) >= 16

    operator.wait_until("large names, numbers and ticks", large)
    operator.tab.reload()
    operator.wait_until("the same after a reload", large)


def fills(page: Page, width: int) -> bool:
    """Whether the figure is about as wide as the window."""
    figure = page.tab.evaluate(FIGURE)
    return figure["left"] < width * 0.1 and width * 0.9 < figure["right"] <= width


@pytest.mark.thorough
def test_the_figure_fills_the_wall(operator: Page) -> None:
    operator.open()
    operator.tab.keyboard.press("p")
    for width in (1000, 1280, 1366, 1600):
        operator.tab.set_viewport_size({"width": width, "height": 720})
        operator.wait_until(f"a figure as wide as {width} px", lambda width=width: fills(operator, width))  # type: ignore[misc]


@pytest.mark.thorough
def test_its_button_and_the_keys_are_in_the_bar_of_a_small_projector(
    open_page: OpenPage, operator_state: StorageState
) -> None:
    page = open_page(operator_state, viewport=SMALL).open()
    page.button("Projector view").click()
    expect(page.find("#app")).to_have_attribute("data-present", "true")
    page.button("Keyboard shortcuts", exact=True).click()
    expect(page.find("dialog[open]")).to_contain_text("Toggle light or dark")


@pytest.mark.thorough
def test_what_is_selected_covers_nothing_and_stays_closed(open_page: OpenPage, operator_state: StorageState) -> None:
    page = open_page(operator_state, viewport=SMALL).open()
    details = page.find(".insp")
    page.node(page.any_follower()).click()
    for name in ("Overview", "Servers", "Sessions", "Lab"):
        page.find(".top .nav a", name).click()
        expect(details.locator(".title")).to_contain_text("node-")
        assert page.tab.evaluate(FIGURE)["right"] <= details.evaluate("one => one.getBoundingClientRect().left"), name
    page.tab.keyboard.press("Escape")
    expect(details).to_be_hidden()
    page.find(".top .nav a", "Overview").click()
    expect(page.find(".slot-stage .node").first).to_be_visible()
    expect(details).to_be_hidden()


@pytest.mark.thorough
def test_space_holds_after_a_click_and_presses_what_the_keyboard_led_to(operator: Page) -> None:
    operator.open()
    theme = operator.button("Light or dark mode")
    theme.click()
    before = operator.find("html").get_attribute("data-theme")
    operator.tab.keyboard.press("Space")
    is_held(operator, True)
    operator.find(".top .nav a", "Znodes").click()
    operator.tab.keyboard.press("Space")
    is_held(operator, False)
    assert operator.find("html").get_attribute("data-theme") == before
    for _ in range(20):
        operator.tab.keyboard.press("Tab")
        if theme.evaluate("one => one === document.activeElement"):
            break
    operator.tab.keyboard.press("Space")
    operator.wait_until("another theme", lambda: operator.find("html").get_attribute("data-theme") != before)
    is_held(operator, False)


@pytest.mark.thorough
def test_no_lane_is_cut_in_half_and_what_is_not_in_sight_is_named(operator: Page) -> None:
    operator.open()
    while len(operator.nodes_in_state("alive", "leader")) < 4:
        operator.add_node()
    for height in (620, 720, 900):
        operator.tab.set_viewport_size({"width": 1280, "height": height})
        operator.wait_until("lanes", lambda: operator.tab.evaluate(HALVES)["all"] > 4)
        operator.wait_until(f"whole lanes at {height} px", lambda: whole(operator.tab.evaluate(HALVES)))
        assert height < 720 or operator.tab.evaluate(FITS), f"nobody has to scroll at {height} px"
    assert not operator.tab.evaluate(HALVES)["none"], "a window of usual height has lanes"


@pytest.mark.thorough
def test_nothing_scrolls_sideways_in_the_column_on_the_right(operator: Page) -> None:
    operator.open()
    for name in ("Overview", "Znodes", "Servers", "Sessions", "Lab"):
        operator.find(".top .nav a", name).click()
        expect(operator.find(".insp-body .groups li").first).to_be_visible()
        body = operator.find(".insp-body")
        assert body.evaluate(INSIDE), name
        assert body.evaluate("one => getComputedStyle(one).overflowX") == "hidden"
