"""Pages that need no live picture, on a phone."""

from __future__ import annotations

from playwright.sync_api import StorageState, expect

from tests.browser.conftest import OpenPage
from tests.browser.demo import Demo

PHONE = {"width": 390, "height": 844}

CREATE = """async ([address, token]) => (await fetch(address, {
    method: 'POST',
    credentials: 'omit',
    headers: {Authorization: `Bearer ${token}`, 'Content-Type': 'application/json'},
    body: JSON.stringify({path: '/pages', kind: 'ephemeral'}),
})).status"""
"""What a script does."""

AMONG_LABELS = """() => [...document.querySelectorAll('td[data-label] *')]
    .filter((one) => one.getBoundingClientRect().left < one.closest('td').getBoundingClientRect().left + 100)
    .map((one) => one.outerHTML)"""
"""What stands in the column of the labels."""


def test_what_a_row_says_stands_beside_its_labels(
    operator_state: StorageState, demo: Demo, open_page: OpenPage
) -> None:
    page = open_page(operator_state, viewport=PHONE)
    page.tab.goto(demo.base_url + "/tokens")
    page.find("[name=name]").fill("pages")
    page.find("[value='znode.create']").check()
    page.find(".pages-form button[type=submit]").click()
    token = page.find("#secret").inner_text()
    assert page.tab.evaluate(CREATE, [f"{demo.base_url}/api/znodes", token]) == 201
    # A token that has ended says so in words and with a time, and the log names the token under who showed it.
    page.tab.evaluate("""() => document.querySelector('[data-label=Expires]').prepend('expired ')""")
    assert page.tab.evaluate(AMONG_LABELS) == []
    page.tab.goto(demo.base_url + "/audit")
    expect(page.find(".audit-table small").first).to_contain_text("API token")
    assert page.tab.evaluate(AMONG_LABELS) == []
    assert page.tab.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
    menu = page.find(".top .nav a").all_text_contents()
    page.tab.goto(demo.base_url + "/")
    expect(page.find(".top .nav a")).to_have_text(menu)
