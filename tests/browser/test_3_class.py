"""A lesson with ten phones, from the QR code to the end."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Locator, ViewportSize, expect

from tests.browser.conftest import ROOT, OpenPage
from tests.browser.page import Page
from tests.browser.test_1_access import faults
from tests.support.ensemble import TIMEOUT_SCALE

JSQR = ROOT / "static/node_modules/jsqr/dist/jsQR.js"
pytestmark = pytest.mark.timeout(180 * TIMEOUT_SCALE)

SCREEN: ViewportSize = {"width": 390, "height": 800}
PHONES = 10

# Draws the modules of a QR code, as a camera sees them, and reads them.
READ = """([size, path]) => {
    const scale = 4, side = size * scale;
    const context = Object.assign(document.createElement('canvas'), {width: side, height: side}).getContext('2d');
    context.fillStyle = '#fff';
    context.fillRect(0, 0, side, side);
    context.scale(scale, scale);
    context.fillStyle = '#000';
    context.fill(new Path2D(path));
    return jsQR(context.getImageData(0, 0, side, side).data, side, side)?.data ?? '';
}"""


def scanned(code: Locator, chromium: Browser) -> str:
    """What a phone reads in the QR code on the page."""
    size = int(str(code.get_attribute("viewBox")).split()[-1])
    path = code.locator("path").get_attribute("d")
    camera = chromium.new_page()
    camera.add_script_tag(path=JSQR)
    found = str(camera.evaluate(READ, [size, path]))
    camera.close()
    return found


class Phone:
    """One student's phone."""

    def __init__(self, page: Page, link: str) -> None:
        self.page, self.tab = page, page.tab
        self.tab.goto(link)
        expect(self.title).to_have_text(re.compile(r"You are \w+, \w+ in line|You lead"))
        self.name = (
            self.header.removeprefix("you are ") if self.leads() else str(self.title.text_content()).split()[2][:-1]
        )

    @property
    def title(self) -> Locator:
        return self.tab.locator("h1")

    @property
    def header(self) -> str:
        return str(self.tab.locator("header span").text_content())

    def leads(self) -> bool:
        return self.tab.locator(".phone.leading").is_visible()

    def says(self, words: str) -> None:
        expect(self.tab.locator("main")).to_contain_text(words, timeout=20_000 * TIMEOUT_SCALE)

    def press(self, name: str) -> None:
        self.page.button(re.compile(f"^{name}")).click()


@pytest.fixture
def lecturer(operator: Page) -> Iterator[Page]:
    operator.open("/classroom")

    def begin_anew() -> None:
        for action in ("question/skip", "end", "open"):
            operator.request("POST", f"/api/classroom/{action}")

    begin_anew()
    yield operator
    begin_anew()


@pytest.mark.thorough
def test_a_lesson_with_ten_phones(lecturer: Page, open_page: OpenPage, chromium: Browser) -> None:
    link = scanned(lecturer.find(".wall .qr"), chromium)
    assert re.fullmatch(rf"{lecturer.base_url}/phone/[\w-]{{32}}", link)
    phones = [Phone(open_page(None, SCREEN, has_touch=True), link) for _ in range(PHONES)]
    assert all(phone.tab.url == f"{lecturer.base_url}/phone" for phone in phones), "the secret left the address"
    assert len({phone.name for phone in phones}) == PHONES
    expect(lecturer.find(".wall-join")).to_contain_text(f"{PHONES} phones in line")
    first, second, third, fourth, *others = phones
    assert [phone for phone in phones if phone.leads()] == [first]
    third.says(f"You watch your predecessor, {second.name}")
    assert faults(first.page) == faults(third.page) == []

    # The class predicts who leads next.
    lecturer.button("Ask a question").click()
    dialog = lecturer.find("dialog[open]")
    dialog.get_by_label("Question", exact=True).fill("Who is the next leader?")
    dialog.get_by_label("Option a").fill("The newest")
    dialog.get_by_label("Option b").fill("The next lowest number")
    dialog.get_by_role("button", name=re.compile("^Ask")).click()
    for phone in phones:
        phone.page.find(".phone-options button", "newest" if phone is first else "lowest").click()
    expect(lecturer.find(".asked header")).to_contain_text(f"{PHONES} of {PHONES} have answered")
    lecturer.button("Close voting", exact=True).click()

    # The leader crashes, and only the next one is woken.
    first.press("Crash")
    first.says("You are silent")
    second.says("You lead")
    second.says(f"Of {PHONES - 1} phones, only yours was notified")
    first.says(f"Only {second.name} was notified")
    assert not any("Your watch fired" in str(phone.tab.locator("main").text_content()) for phone in others)
    lecturer.find(".asked button", "The next lowest number").click()
    third.says("You were right")
    lecturer.find(".asked").get_by_role("button", name="Close").click()

    # One in the middle leaves: the leader stays, and one phone watches another one.
    third.press("Leave")
    fourth.says("Your watch fired")
    fourth.says(f"You watch your predecessor, {second.name}")
    assert second.leads()

    # A page is closed. After its session has expired, it finds itself at the end of the line.
    *_, sleeper, last = others
    sleeper.tab.goto("about:blank")
    last.says("Your watch fired")
    sleeper.tab.goto(f"{lecturer.base_url}/phone")
    sleeper.says(f"You watch your predecessor, {last.name}")
    sleeper.says("You have a new session")
    expect(sleeper.title).to_contain_text(f"You are {sleeper.name}")

    # The lecturer closes the class, and sends all away.
    lecturer.button("Close the class").click()
    expect(lecturer.find(".wall-join")).to_contain_text("The class is closed")
    late = open_page(None, SCREEN)
    late.tab.goto(link)
    expect(late.find("main")).to_contain_text("no more phones can join")
    late.tab.goto("about:blank")  # it would join as soon as the class is open again
    lecturer.button("End the class").click()
    lecturer.find("dialog[open]").get_by_role("button", name="End the class").click()
    for phone in phones:
        phone.says("The class is over")
