"""The page of sessions: whose they are, the end of one by hand, and who watches what."""

from __future__ import annotations

import re
from typing import Any

import pytest
from playwright.sync_api import expect

from tests.browser.demo import Demo
from tests.browser.page import Page


def names(page: Page) -> list[str]:
    return page.find(".ss-row .ss-name").all_inner_texts()


def row(page: Page, name: str) -> Any:
    return page.find(".ss-row").filter(has=page.tab.locator(".ss-name", has_text=re.compile(f"^{name}$")))


def on_sessions(page: Page, demo: Demo) -> Page:
    page.open("/sessions")
    page.wait_until("every node is listed", lambda: sum(name.startswith("node-") for name in names(page)) >= 3)
    return page


@pytest.mark.thorough
def test_who_has_a_session_and_for_how_long(operator: Page, demo: Demo) -> None:
    page = on_sessions(operator, demo)
    first = page.wait_until("the leader's row", lambda: page.find(".ss-row", "leader of /election")).first
    expect(first).to_contain_text("from leader")
    expect(first).to_contain_text("4 s")
    expect(page.find(".ss-row", "Zooscope’s own")).to_contain_text("Zooscope")
    part = page.find(".ss-row .ss-ring .rest").first
    seen = {part.get_attribute("stroke-dasharray")}

    def drains() -> bool:
        seen.add(part.get_attribute("stroke-dasharray"))
        return len(seen) > 5

    page.wait_until("the ring drains and is filled", drains)
    page.button("Disconnected").click()
    expect(page.find(".ss-none")).to_have_text("All sessions are connected.")
    page.tab.get_by_role("group", name="Session filter").get_by_role("button", name="All").click()
    name = first.locator(".ss-name").inner_text()
    page.find(".ss-find input").fill(name)
    page.wait_until("only it is left", lambda: names(page) == [name])
    # On a phone rows are cards.
    page.tab.set_viewport_size({"width": 390, "height": 844})
    page.find(".ss-fold").first.click()
    expect(page.find(".ss-detail .ss-expire").first).to_be_visible()
    assert page.tab.evaluate("document.documentElement.scrollWidth") <= 390


def test_a_session_is_ended_by_hand_and_its_owner_comes_back(operator: Page, demo: Demo) -> None:
    page = on_sessions(operator, demo)
    leads = page.find(".ss-row", "leader of /election").first
    name = leads.locator(".ss-name").inner_text()
    leads.locator(".ss-fold").click()
    before = page.find(".ss-detail .mono").first.inner_text()
    page.find(".ss-detail .ss-expire").click()
    dialog = page.find("dialog[open]")
    expect(dialog).to_contain_text(f"Expire the session of {name}?")
    expect(dialog).to_contain_text("is next in line")
    heir = re.search(r"(node-\d+) \(c_", dialog.inner_text())
    assert heir is not None
    dialog.locator(".btn-grave").click()
    expect(page.find(".toast")).to_contain_text(f"Expired the session of {name}.")
    # Others may have gone just before, by what another test did.
    expect(row(page, name).filter(has_text="expired by ")).to_be_visible()
    page.wait_until("it has a new session", lambda: row(page, name).filter(has_not_text="expired by").count())
    page.wait_until("the next one leads", lambda: row(page, heir[1]).filter(has_text="leader of /election").count())
    page.tab.goto(page.base_url + "/")
    # Its owner may have learnt of it before the bridge, and is named first then.
    told = f"{name}(.s session| learned .* its session) was expired by operator"
    page.wait_until("the story tells who did it", lambda: re.search(told, page.headline()))
    assert "session expired" not in page.headline()
    page.node(name).click()
    expect(page.find(".insp .facts")).not_to_contain_text(before)


@pytest.mark.thorough
def test_who_watches_what_is_asked_when_somebody_asks(operator: Page, demo: Demo) -> None:
    asked: list[str] = []
    operator.tab.on("request", lambda request: asked.append(request.url) if "/api/watches" in request.url else None)
    page = on_sessions(operator, demo)
    page.tab.get_by_role("group", name="View", exact=True).get_by_role("button", name="Watches").click()
    assert asked == []
    page.button("List watches").click()
    expect(page.find(".ww-list")).to_contain_text("/election/c_")
    expect(page.find(".ww-list li").filter(has_text="Zooscope")).to_have_count(1)
    assert len(asked) == 1
    # The chain, by the servers' own lists: each candidate but the last is watched by the next.
    page.find(".ww .ss-find input").fill("/election/c_")
    line: list[str] = []

    def watched() -> list[str]:
        return [text.split("\n")[0].rpartition("/")[2] for text in page.find(".ww-list li").all_inner_texts()]

    def chained() -> bool:
        """Ask again where somebody has joined since: an answer is of when it was asked."""
        with demo.zookeeper() as client:
            client.sync("/election")
            line[:] = sorted(client.get_children("/election"), key=lambda name: int(name[-10:]))
        if watched() == line[:-1]:
            return True
        again = page.button("Refresh")
        if again.is_enabled():
            again.click()
        return False

    page.wait_until("the chain", chained)
    page.tab.goto(page.base_url + f"/znodes?znode=%2Felection%2F{line[0]}")
    page.button("List watchers").click()
    expect(page.find(".ww-who")).to_contain_text("node-")
