"""Search znodes: in the whole tree, by path and by data, while the page stays live."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from playwright.sync_api import Locator, expect

from tests.benchmarks.forest import fell
from tests.browser.demo import Demo
from tests.browser.page import Page


@pytest.fixture(scope="module", autouse=True)
def znodes(demo: Demo) -> Iterator[None]:
    with demo.zookeeper() as client:
        client.ensure_path("/haystack")
        for start in range(0, 600, 200):
            batch = client.transaction()
            for number in range(start, start + 200):
                batch.create(f"/haystack/straw-{number:04}", b'{"owner": "worker %d"}' % number)
            batch.commit()
        yield
        fell(client, "/haystack")


def field(page: Page) -> Locator:
    page.open()
    page.tab.keyboard.press("/")
    box = page.tab.get_by_role("combobox", name="Search znodes")
    expect(box).to_be_focused()
    return box


def test_what_is_typed_is_found_and_gone_to(viewer: Page) -> None:
    box = field(viewer)
    box.press_sequentially("straw-0042")
    hits = viewer.find(".found")
    expect(hits).to_have_count(1)
    expect(hits.locator("mark")).to_have_text("straw-0042")
    expect(viewer.find(".seek-told")).to_contain_text("1 in paths, none in the first 1,024 bytes of data.")
    box.press("ArrowDown")
    box.press("Enter")
    expect(viewer.row("straw-0042")).to_have_attribute("aria-selected", "true")
    expect(box).to_be_focused()
    box.press("Escape")
    expect(hits).to_have_count(0)
    expect(box).to_have_value("")


def test_a_hit_in_data_is_opened_where_it_is(viewer: Page, demo: Demo) -> None:
    """At the end of data that are longer than what Zooscope keeps, in JSON that the page lays out."""
    rows = ", ".join(f'"row {number}"' for number in range(9_000))
    with demo.zookeeper() as client:
        client.create("/haystack/long", f'{{"rows": [{rows}], "needle":{{"size":7}}}}'.encode())
    box = field(viewer)
    box.fill('"needle":{"size"')
    viewer.button("Search all data").click()
    expect(viewer.find(".found")).to_have_count(1)
    box.press("Enter")
    found = viewer.find(".zn .code mark")
    expect(found).to_have_text(['"needle": {', '"size"'])
    expect(found.first).to_be_in_viewport()


@pytest.mark.thorough
def test_globs_expressions_and_data(viewer: Page) -> None:
    box = field(viewer)
    hits = viewer.find(".found")
    viewer.button("glob", exact=True).click()
    box.fill("straw-00?7")
    expect(hits).to_have_count(10)
    viewer.button("regex", exact=True).click()
    box.fill("straw-0(1|2)00$")
    expect(hits).to_have_count(2)
    box.fill("straw-(")
    expect(viewer.find(".seek-told")).to_contain_text("missing )")
    viewer.button("text", exact=True).click()
    box.fill('"worker 77"')
    expect(hits).to_have_count(1)
    expect(hits).to_contain_text("/haystack/straw-0077")
    expect(hits.locator("mark")).to_have_text('"worker 77"')
    expect(viewer.find(".seek-told")).to_contain_text("in the first 1,024 bytes of data")


@pytest.mark.thorough
def test_results_stay_live_and_can_be_more_than_are_shown(viewer: Page, demo: Demo) -> None:
    box = field(viewer)
    hits = viewer.find(".found")
    box.fill("straw-05")
    expect(hits).to_have_count(100)
    with demo.zookeeper() as client:
        client.create("/haystack/new-straw-05", b"")
        expect(hits).to_have_count(101)
        client.delete("/haystack/new-straw-05")
        expect(hits).to_have_count(100)
    box.fill("straw")
    expect(viewer.find(".seek-told")).to_contain_text("First 200 in paths")
    viewer.button("Show 1,000").click()
    expect(hits).to_have_count(600)
