"""Each page with a screen reader, with the keyboard and on a phone."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from playwright.sync_api import StorageState, ViewportSize, expect

from tests.browser.conftest import ROOT, OpenPage
from tests.browser.demo import Demo
from tests.browser.page import Page, znode_url

AXE = ROOT / "static/node_modules/axe-core/axe.min.js"
COLOURS = {"runOnly": ["color-contrast"]}
# One rule is held by `NAMES` instead: it wants every digit that is drawn in a node or a row in what that is called.
NAMED = {"label-content-name-mismatch": {"enabled": False}}
FAULTS = """async ([within, which]) => {
    // What still appears has not its own contrast yet.
    const lasting = (one) => one.effect.getComputedTiming().endTime === Infinity;
    await Promise.allSettled(document.getAnimations().filter((one) => !lasting(one)).map((one) => one.finished));
    const {violations} = await axe.run(within, {resultTypes: ['violations'], ...which});
    return violations.filter(({impact}) => impact === 'serious' || impact === 'critical')
        .map(({id, nodes}) => [id, ...nodes.map((one) => one.html.slice(0, 200) + one.failureSummary)].join(' '));
}"""
# Who speaks to the page says what they read: a name begins with the one that is seen, or has a button's words in it.
NAMES = """() => {
    const words = (text) => text.toLowerCase().match(/[\\p{L}\\p{N}_-]{2,}/gu) ?? [];
    const pieces = (one) => one.nodeType === Node.TEXT_NODE ? one.data : [...one.childNodes].map(pieces).join(' ');
    const faults = [];
    for (const one of document.querySelectorAll('[aria-label]:is(button, a, [role=button], [role=treeitem])')) {
        const name = one.getAttribute('aria-label').toLowerCase();
        const seen = one.querySelector('.nm, .name');
        const text = seen ? seen.textContent.replace(/^\\//, '') : one.matches('svg *') ? '' : pieces(one);
        const begins = seen && !text.endsWith('…');
        const said = begins ? name.startsWith(text.toLowerCase()) : words(text).every((word) => name.includes(word));
        if (!said) faults.push(`'${text}' is called '${name}'`);
    }
    return faults;
}"""
PHONE: ViewportSize = {"width": 390, "height": 844}
PAGES = [
    "/?znode=%2Felection",
    "/znodes?znode=%2Fservice_registry",
    "/servers",
    "/sessions",
    "/alerts",
    "/usage",
    "/lab",
    "/classroom",
]
STANDING = ".node .hit, .row[aria-label], h1:not(.sr)"
PLAIN = ["/tokens", "/audit"]


# What has the keyboard now, '' while that is the document; and whether it can be seen: by a ring around it or around
# what it stands in, in a drawing by what lies in it.
STANDS = """() => {
    const one = document.activeElement;
    if (!one || one === document.body) return ['', true];
    const ringed = (it) => {
        const {outlineStyle, outlineWidth} = getComputedStyle(it);
        return outlineStyle !== 'none' && parseFloat(outlineWidth) >= 1.5;
    };
    const drawn = one.ownerSVGElement ? [...one.querySelectorAll('*')] : [];
    const ink = getComputedStyle(document.documentElement).getPropertyValue('--worker');
    const probe = Object.assign(document.createElement('i'), {style: `color: ${ink}`});
    document.body.append(probe);
    const worker = getComputedStyle(probe).color;
    probe.remove();
    const around = [one, one.parentElement, one.parentElement?.parentElement].filter(Boolean);
    const seen = around.some(ringed) || drawn.some((it) => getComputedStyle(it).stroke === worker)
        || [...one.querySelectorAll('.active')].some(ringed);
    return [one.outerHTML.slice(0, 160), seen];
}"""


def unseen_stops(page: Page) -> list[str]:
    """Elements that get the focus by Tab but do not show it."""
    unseen, stops = [], 0
    for _ in range(40):
        page.tab.keyboard.press("Tab")
        stands, seen = page.tab.evaluate(STANDS)
        if not stands:
            break
        stops += 1
        if not seen:
            unseen.append(f"the focus is not visible on {stands}")
    assert stops > 5
    return unseen


def faults(page: Page, within: str = "html", *, colours: bool = True) -> list[str]:
    """The faults that axe finds on the page. ``colours``: also texts with too little contrast, in both themes."""
    page.tab.evaluate(AXE.read_text())
    page.tab.emulate_media(color_scheme="dark")
    rules = {"rules": NAMED | {"color-contrast": {"enabled": colours}}}
    found = page.tab.evaluate(NAMES) + page.tab.evaluate(FAULTS, [within, rules])
    if colours:
        page.tab.emulate_media(color_scheme="light")
        found += [f"light: {fault}" for fault in page.tab.evaluate(FAULTS, [within, COLOURS])]
    return found


def shown(page: Page, path: str) -> Page:
    """Open ``path`` and wait for its content."""
    if path in PLAIN:
        page.tab.goto(page.base_url + path)
    else:
        page.open(path)
        page.wait_until("what is asked for stands", lambda: page.find(STANDING).count())
    return page


@pytest.mark.parametrize(
    "path", [PAGES[0], *(pytest.param(path, marks=pytest.mark.thorough) for path in (*PAGES[1:], *PLAIN))]
)
def test_every_page(operator: Page, path: str) -> None:
    shown(operator, path)
    assert operator.find("main:visible, [role=main]:visible").count() == 1
    assert operator.tab.get_by_role("heading", level=1).count() == 1
    assert faults(operator) == []
    assert unseen_stops(operator) == []
    operator.tab.set_viewport_size(PHONE)
    operator.wait_until("it fits a phone", lambda: operator.tab.evaluate("document.documentElement.scrollWidth") <= 390)


@pytest.mark.thorough
@pytest.mark.parametrize("path", [*PAGES, *PLAIN])
def test_every_page_on_a_phone(open_page: OpenPage, operator_state: StorageState, path: str) -> None:
    phone = shown(open_page(operator_state, PHONE, has_touch=True), path)
    assert faults(phone, colours=False) == []
    assert phone.tab.evaluate("document.documentElement.scrollWidth") <= 390


@pytest.mark.thorough
def test_the_door(open_page: OpenPage, demo: Demo) -> None:
    page = open_page(None)
    page.expected_errors |= {"401", "403", "404"}
    found = {}
    for path in ("/", "/login", "/invite/nonsense", "/nonsense"):
        page.tab.goto(demo.base_url + path)
        found[path] = faults(page)
    assert found == {path: [] for path in found}


def create(page: Page) -> None:
    page.open(znode_url("/election"))
    page.button("Create child…").click()


def remove(page: Page) -> None:
    page.open(znode_url("/election"))
    page.find(".insp").get_by_role("button", name="Actions").click()
    page.tab.get_by_role("menuitem", name="Delete").first.click()


def kill(page: Page) -> None:
    page.open()
    page.node(page.any_follower()).click()
    page.find(".act .do button", "Kill").first.click()


def keys(page: Page) -> None:
    page.open()
    page.tab.keyboard.press("?")


def share(page: Page) -> None:
    page.open()
    page.button("Share").click()


def members(page: Page) -> None:
    page.open("/servers")
    page.button("Reconfigure…").click()


@pytest.mark.parametrize(
    "opens",
    [create, *(pytest.param(one, marks=pytest.mark.thorough) for one in (kill, members, remove, keys, share))],
    ids=lambda one: one.__name__,
)
def test_every_sheet(operator: Page, opens: Callable[[Page], None]) -> None:
    """Nothing hinders in it; the keyboard stays in it, and is where it was when it closes."""
    page = operator
    opens(page)
    sheet = page.find("dialog[open]")
    expect(sheet).to_be_visible()
    assert faults(page, "dialog[open]") == []
    focused = "document.activeElement"
    inside = f"document.querySelector('dialog[open]').contains({focused}) || {focused} === document.body"
    for _ in range(20):
        page.tab.keyboard.press("Tab")
        assert page.tab.evaluate(inside), page.tab.evaluate("document.activeElement.outerHTML.slice(0, 200)")
    page.tab.keyboard.press("Escape")
    expect(sheet).to_have_count(0)
    if opens is not remove:
        assert page.tab.evaluate("document.activeElement !== document.body") or opens is keys
