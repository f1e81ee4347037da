"""Coming in, and looking at what there is."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from tests.benchmarks.forest import fell, plant
from tests.browser.demo import Demo
from tests.browser.page import Page, znode_url

HOSTILE = [
    "<img src=x onerror=alert(1)>",
    "<script>alert(1)<\u2215script>",
    '"><svg onload=alert(1)>',
    "'-alert(1)-'",
    "javascript:alert(1)",
    "{{7*7}}${7*7}{% debug %}",
    "100%25#?&=;",
    "a\u202egpj.exe",
    "zero\u200bwidth",
    "__proto__",
    "constructor",
    "שלום עולם",
    "x" * 220,
]


def test_the_page_is_live_and_shows_who_leads(operator: Page, demo: Demo) -> None:
    operator.open()
    operator.wait_until(
        "all nodes are on the stage", lambda: len(operator.nodes_in_state("alive", "leader")) == demo.node_count
    )
    with demo.zookeeper() as client:
        first = min(client.get_children("/election"), key=lambda name: int(name[-10:]))
    leader = operator.wait_until("somebody leads", operator.leader)
    assert first in operator.nodes()[leader]["label"]
    expect(operator.row(first)).to_contain_text(leader)
    expect(operator.row(first).locator(".crown")).to_be_visible()
    for number in "123":
        expect(operator.server(number)).to_be_visible()
    assert sum("quorum leader" in (operator.server(number).get_attribute("aria-label") or "") for number in "123") == 1
    expect(operator.find(".slot-stage")).to_contain_text("needs 2 of 3, can lose 1")


def test_a_viewer_sees_the_same_and_can_do_nothing(viewer: Page, demo: Demo) -> None:
    viewer.open()
    leader = viewer.wait_until("somebody leads", viewer.leader)
    expect(viewer.button("Add node")).to_have_count(0)
    viewer.node(leader).click()
    expect(viewer.find(".insp")).to_contain_text(leader)
    expect(viewer.find(".act button")).to_have_count(0)


def test_a_znode_is_shown_with_its_data_and_its_stat_in_words(operator: Page, demo: Demo) -> None:
    operator.open()
    with demo.zookeeper() as client:
        client.ensure_path("/shown")
        client.set("/shown", b'{"b":[1,2],"id":9007199254740993}')
    operator.row("/shown").click()
    pane = operator.find(".insp .zn")
    expect(pane).to_contain_text("JSON, UTF-8, 33 bytes")
    expect(pane.locator(".code")).to_contain_text("9007199254740993")
    pane.get_by_label("Decode as").select_option("raw")
    expect(pane.locator(".code")).to_contain_text("7b 22 62 22")
    pane.get_by_role("tab", name="Stat").click()
    for field in ("czxid", "version", "ephemeralOwner"):
        expect(pane).to_contain_text(field)
    with demo.zookeeper() as client:
        client.set("/shown", b"\xff\xfe\x00")
        pane.get_by_role("tab", name="Data").click()
        expect(pane).to_contain_text("binary (not UTF-8)")
        expect(operator.row("/shown").locator(".ch")).to_have_text("~")
        client.delete("/shown")
        expect(pane).to_contain_text("Deleted")
        expect(pane.locator(".code")).to_contain_text("ff fe 00")
        expect(operator.row("/shown")).to_have_class(re.compile("gone"))


@pytest.mark.thorough
def test_data_longer_than_any_frame_of_a_page(operator: Page, demo: Demo) -> None:
    operator.open()
    with demo.zookeeper() as client:
        client.create("/long", b"0123456789abcde\n" * 12_800)
        operator.row("/long").click()
        # First what a frame holds of it, then, decoded, all of it.
        expect(operator.find(".insp .zn")).to_contain_text("200 KiB (204,800 bytes)")
        operator.button("more line").click()
        expect(operator.find(".insp .code > span")).to_have_count(12_800 + 1)
        client.delete("/long")
    operator.wait_until_live()


@pytest.mark.thorough
def test_go_to_a_path(operator: Page, demo: Demo) -> None:
    operator.open()
    with demo.zookeeper() as client:
        client.ensure_path("/wide/inside")
        for start in range(0, 1000, 250):
            batch = client.transaction()
            for number in range(start, start + 250):
                batch.create(f"/wide/item-{number:04}", b"")
            batch.commit()
    operator.tab.keyboard.press("/")
    box = operator.tab.get_by_role("combobox", name="Search znodes")
    expect(box).to_be_focused()
    for typed, words in (("/wide//x", "//"), ("/wide/none", "/wide/none does not exist")):
        box.fill(typed)
        box.press("Enter")
        expect(operator.find(".goto-said")).to_contain_text(words)
    box.fill("/wide/item-0777")
    box.press("Enter")
    expect(operator.row("item-0777")).to_be_visible()
    expect(operator.row("item-0777")).to_have_attribute("aria-selected", "true")
    assert operator.find(".slot-tree .row").count() < 80
    with demo.zookeeper() as client:
        fell(client, "/wide")


@pytest.mark.thorough
def test_a_link_and_a_reload_open_the_tree_at_their_znode(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        plant(client, [("/linked", b""), ("/linked/to", b""), *((f"/linked/to/{at:04}", b"") for at in range(1000))])
    operator.open(znode_url("/linked/to/0500"))
    row = operator.row("0500")
    for width, height in ((1600, 900), (1280, 720), (390, 844)):
        operator.tab.set_viewport_size({"width": width, "height": height})
        operator.tab.reload()
        expect(row).to_have_attribute("aria-selected", "true")
        expect(row).to_be_in_viewport(ratio=1)
        row.click(trial=True)  # nothing covers it
    with demo.zookeeper() as client:
        fell(client, "/linked")


def test_a_link_to_what_is_shown_is_copied_also_without_https(operator: Page) -> None:
    operator.open(znode_url("/election"))
    operator.tab.evaluate("""() => {
        Object.defineProperty(navigator, 'clipboard', {value: undefined});
        addEventListener('copy', ({target}) => { window.copied = target.value; });
    }""")
    operator.button("Share").click()
    operator.button("Copy link to this page").click()
    expect(operator.button("Copied")).to_be_visible()
    assert operator.tab.evaluate("window.copied") == operator.tab.url


@pytest.mark.thorough
def test_a_name_has_the_first_claim_on_a_narrow_column(operator: Page, demo: Demo) -> None:
    operator.open()
    long, longer = "name-of-28-characters-or-so-", "x" * 100
    with demo.zookeeper() as client:
        plant(client, [(f"/{long}", b""), *((f"/{long}/{at}", b"") for at in range(1000)), (f"/{longer}", b"123")])
    for name, whole in ((long, True), (longer, False)):
        row = operator.row(f"/{name}")
        row.scroll_into_view_if_needed()
        name_is_whole, said = row.evaluate(SHOWN)
        assert name_is_whole == whole
        assert said == [], "a number is whole, or is not there"
    with demo.zookeeper() as client:
        fell(client, f"/{long}")
        client.delete(f"/{longer}")


SHOWN = """(row) => {
    const name = row.querySelector('.nm'), beside = row.querySelector('.rt');
    const box = beside.getBoundingClientRect();
    const range = document.createRange();
    range.selectNodeContents(beside);
    const inSight = ({width, top, bottom}) => width && top < box.bottom && bottom > box.top;
    const cut = [...range.getClientRects()].filter((one) => inSight(one) && one.left < box.left - 1);
    // What is drawn of a long name always fits: how wide is all of it?
    const whole = name.appendChild(document.createElement('span'));
    whole.style.cssText = 'position: absolute; white-space: pre';
    whole.textContent = name.textContent;
    const {width} = whole.getBoundingClientRect();
    whole.remove();
    return [width <= name.clientWidth + 1, cut.map(({width}) => width)];
}"""


@pytest.mark.thorough
def test_escape_closes_one_thing_at_a_time(operator: Page) -> None:
    operator.open(znode_url("/election"))
    selected = operator.find(".insp .zn-name", "election")
    expect(selected).to_be_visible()
    press = operator.tab.keyboard.press
    menu = operator.find(".menu")
    operator.button("Actions", exact=True).click()
    menu.locator(".menu-title").click()  # takes the keyboard out of the menu
    press("Escape")
    expect(menu).to_have_count(0)
    expect(selected).to_be_visible()
    operator.find(".account-button").click()
    expect(operator.find("#account")).to_be_visible()
    press("Escape")
    expect(operator.find("#account")).to_be_hidden()
    expect(selected).to_be_visible()
    operator.find(".account-button").focus()
    press("Escape")
    expect(selected).to_have_count(0)


def test_hostile_names_and_data_are_text(operator: Page, demo: Demo) -> None:
    root = "/hostile"
    with demo.zookeeper() as client:
        client.ensure_path(root)
        for name in HOSTILE:
            client.create(f"{root}/{name}", f"<script>alert(1)</script>{name}".encode())
    operator.open(znode_url(root))
    operator.row(root).locator("[data-twist]").click()
    rows = operator.find(".slot-tree .row[aria-level='2']")
    operator.wait_until("all are listed", lambda: len(set(rows.locator(".nm").all_inner_texts())) >= len(HOSTILE))
    texts = rows.locator(".nm").all_inner_texts()
    assert HOSTILE[0] in texts
    assert "a\\u202Egpj.exe" in texts
    assert "zero\\u200Bwidth" in texts
    for name in (HOSTILE[0], HOSTILE[2], "__proto__"):
        operator.row(name).click()
        expect(operator.find(".insp .zn .code")).to_contain_text("<script>alert(1)</script>")
    assert operator.find("#app img, #app script, #app iframe").count() == 0
    operator.open(znode_url(f"{root}/{HOSTILE[0]}"))
    expect(operator.find(".insp .zn-name")).to_contain_text(HOSTILE[0])
    with demo.zookeeper() as client:
        client.delete(root, recursive=True)


def test_the_keyboard_reaches_a_node_and_its_actions(operator: Page) -> None:
    operator.open()
    name = operator.any_follower()
    tab = operator.tab
    for _ in range(60):
        tab.keyboard.press("Tab")
        if tab.evaluate("!!document.activeElement.closest('.slot-stage .node')"):
            break
    focused = "document.activeElement.getAttribute('aria-label') ?? ''"
    assert tab.evaluate("!!document.activeElement.closest('.slot-stage .node')"), "no node can be reached by Tab"
    for _ in range(12):
        if tab.evaluate(focused).startswith(f"{name},"):
            break
        tab.keyboard.press("ArrowRight")
    tab.keyboard.press("Enter")
    expect(operator.find(".insp .title")).to_contain_text(name)
    for _ in range(40):
        if tab.evaluate(focused) == f"Kill {name}":
            break
        tab.keyboard.press("Tab")
    tab.keyboard.press("Enter")
    dialog = operator.find("dialog[open]")
    expect(dialog).to_contain_text(f"Kill {name}?")
    tab.keyboard.press("Escape")
    expect(dialog).to_have_count(0)
    assert tab.evaluate(focused) == f"Kill {name}", "the focus did not return to the button"
    assert name in operator.nodes_in_state("alive")


@pytest.mark.thorough
def test_the_keyboard_goes_through_the_tree(operator: Page) -> None:
    operator.open()
    tree = operator.tab.get_by_role("tree")
    tree.focus()
    operator.tab.keyboard.press("Home")
    operator.tab.keyboard.type("elec")
    operator.tab.keyboard.press("Enter")
    expect(operator.find(".insp .zn-name")).to_contain_text("/election")
    operator.tab.keyboard.press("ArrowRight")
    expect(tree).to_have_attribute("aria-activedescendant", re.compile("tree-line"))
    operator.tab.keyboard.press("ArrowLeft")
    operator.tab.keyboard.press("ArrowLeft")
    expect(operator.row("/election")).to_have_attribute("aria-expanded", "false")
    assert operator.find(".conn").get_attribute("data-state") == "live", "letters in the tree reached the page's keys"


@pytest.mark.thorough
def test_pause_holds_the_page(operator: Page, demo: Demo) -> None:
    operator.open()
    with demo.zookeeper() as client:
        client.ensure_path("/held")
        expect(operator.row("/held")).to_be_visible()
        operator.button("Pause").click()
        expect(operator.find(".conn")).to_have_attribute("data-state", "past")
        expect(operator.button("Add node")).to_have_count(0)
        client.create("/held-2")
        client.sync("/")
        # What comes now would have been drawn by then.
        operator.tab.wait_for_timeout(500)
        expect(operator.row("/held-2")).to_have_count(0)
        operator.button("Back to live").click()
        operator.wait_until_live()
        expect(operator.row("/held-2")).to_be_visible()
        client.delete("/held-2")
        client.delete("/held")
