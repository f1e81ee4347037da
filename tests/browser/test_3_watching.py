"""Plots and alerts on the ensemble's page, and the badge that says on every page that something is wrong."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from tests.browser.page import Page
from tests.browser.test_3_servers import in_role, roles, start
from tests.support.ensemble import TIMEOUT_SCALE

INKED = """(canvas) => {
    const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    const colours = {};
    for (let at = 0; at < data.length; at += 4) if (data[at + 3] > 200) {
        const colour = `${data[at] >> 4},${data[at + 1] >> 4},${data[at + 2] >> 4}`;
        colours[colour] = (colours[colour] ?? 0) + 1;
    }
    return colours;
}"""
"""Pixels that are drawn on a plot, by their rough colour."""


def test_plots_are_drawn_and_read_by_mouse_keys_and_in_a_table(operator: Page) -> None:
    operator.open("/servers")
    plots = operator.find(".plots")
    expect(plots.locator(".plot canvas").first).to_be_visible()
    for kind in ("rate", "latency", "lag", "connections"):
        # Latency is known once each server was asked for its sums twice, 5 s apart.
        expect(plots.locator(f".plot[data-kind={kind}] canvas")).to_have_count(1, timeout=20_000 * TIMEOUT_SCALE)
    latency = plots.locator(".plot[data-kind=latency]")
    # A server that nobody has asked anything has no latency.
    told = re.compile(r"Latency, ms, 5 s average: server \d [\d.]+ now")
    expect(latency.locator(".plot-canvas")).to_have_attribute("aria-label", told)
    operator.expected_errors.add("willReadFrequently")
    operator.wait_until("a line is drawn", lambda: len(latency.locator("canvas").evaluate(INKED)) > 2)
    light = set(latency.locator("canvas").evaluate(INKED))
    operator.tab.keyboard.press("t")
    operator.wait_until(
        "it is drawn for the other theme", lambda: set(latency.locator("canvas").evaluate(INKED)) != light
    )
    operator.tab.keyboard.press("t")
    expect(operator.find(".plots-when")).to_be_empty()
    clients = plots.locator(".plot[data-kind=connections]")
    over = clients.locator(".u-over")
    box = over.bounding_box()
    assert box is not None
    over.hover(position={"x": box["width"] - 20, "y": 20})
    expect(operator.find(".plots-when")).to_have_text(re.compile(r"^at \d\d:\d\d:\d\d$"))
    expect(clients.locator(".plot-read span")).to_have_count(3)
    operator.tab.mouse.move(5, 5)
    expect(operator.find(".plots-when")).to_be_empty()
    plots.locator(".plots-set").focus()
    operator.tab.keyboard.press("ArrowLeft")
    operator.tab.keyboard.press("ArrowLeft")
    by_keys = operator.wait_until(
        "keys move the cursor", lambda: re.match(r"at ", operator.find(".plots-when").inner_text())
    )
    assert by_keys
    plots.locator("summary", has_text="table").click()
    row = plots.locator("tbody tr", has_text=re.compile("^\\s*Connections"))
    expect(row.locator("td").first).to_have_text(re.compile(r"^\d+$"))
    plots.locator(".spans label", has_text="24 h").click()
    expect(plots).to_contain_text(re.compile("Collecting|lost when Zooscope restarts"))
    plots.locator(".spans label", has_text="10 min").click()
    expect(latency.locator("canvas")).to_have_count(1)
    operator.tab.set_viewport_size({"width": 390, "height": 844})
    expect(latency.locator("canvas")).to_be_visible()
    assert operator.tab.evaluate("document.documentElement.scrollWidth") <= 390


@pytest.mark.thorough
def test_a_server_that_is_down_is_an_alert_on_every_page_until_it_is_back(operator: Page, viewer: Page) -> None:
    viewer.open()
    operator.open()
    # What a test before this one broke is over a while after it was mended.
    expect(viewer.find(".alert-badge")).to_have_count(0, timeout=20_000 * TIMEOUT_SCALE)
    number = operator.wait_until("a follower", lambda: in_role(operator, "follower"))[0]
    operator.server(number).click()
    operator.find(".act .do button", "Kill").first.click()
    expect(operator.find("dialog[open]")).to_contain_text("leaves 2 of 3 servers. There is still a quorum")
    operator.find("dialog[open] .btn-grave").click()
    operator.wait_until("it is down", lambda: roles(operator)[number] in ("down", "no answer"))
    expect(operator.find(".slot-stage")).to_contain_text("can lose no")
    operator.wait_until_live(20)
    expect(viewer.find(".alert-badge")).to_have_text(re.compile(r"1\s*alert"), timeout=40_000 * TIMEOUT_SCALE)
    viewer.find(".alert-badge").click()
    alert = viewer.find(".alerts-row")
    expect(alert).to_contain_text(f"Server {number} is down")
    expect(alert).to_contain_text(re.compile(r"warning · server-down · since \d\d:\d\d:\d\d"))
    expect(viewer.find(".alerts-rules [data-state=firing]")).to_contain_text("server-down")
    start(operator, number)
    operator.wait_until("it follows again", lambda: roles(operator)[number] == "follower", 40)
    expect(operator.find(".slot-stage")).to_contain_text("can lose 1")
    expect(viewer.find(".alert-badge")).to_have_count(0, timeout=40_000 * TIMEOUT_SCALE)
    expect(viewer.find(".alerts-past")).to_contain_text(f"Server {number} is down")
