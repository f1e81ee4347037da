"""Acting on nodes, and what the page then says."""

from __future__ import annotations

import re
import time

import pytest
from playwright.sync_api import StorageState, expect

from tests.browser.conftest import OpenPage
from tests.browser.demo import Demo
from tests.browser.page import Page
from tests.support import latency_targets

TIMEOUT = 4.0
"""Seconds of the nodes' sessions (zkbridge.lab.node)."""


@pytest.fixture
def operator(open_page: OpenPage, operator_state: StorageState) -> Page:
    """An operator's tab with animations, as most people see the page."""
    return open_page(operator_state, reduced_motion="no-preference")


def test_a_node_is_added(operator: Page, demo: Demo) -> None:
    operator.open()
    before = set(operator.nodes())
    operator.button("Add node").click()
    new = operator.wait_until("a new node is alive", lambda: set(operator.nodes_in_state("alive")) - before).pop()
    with demo.zookeeper() as client:
        last = max(client.get_children("/election"), key=lambda name: int(name[-10:]))
    operator.wait_until("its znode is told", lambda: last in operator.nodes()[new]["label"])
    expect(operator.row(last)).to_contain_text(new)
    operator.wait_until("the story tells of it", lambda: new in operator.headline())


@pytest.mark.thorough
def test_after_stop_the_next_leads_within_500_ms(operator: Page) -> None:
    operator.open()
    before = operator.wait_until("somebody leads", operator.leader)
    operator.node(before).click()
    operator.find(".act .do button", "Stop").first.click()
    dialog = operator.find("dialog[open]")
    expect(dialog).to_contain_text(f"Stop {before}?")
    operator.tab.evaluate(WATCH)
    dialog.locator(".btn-grave").click()
    operator.wait_until("another leads", lambda: operator.leader() not in ("", before))
    took = operator.wait_until("the page has measured it", lambda: operator.tab.evaluate("window.took"))
    latency_targets.assert_within("Stop, until the next leads on the page", took / 1000, 0.5)
    operator.wait_until("it is dead", lambda: before in operator.nodes_in_state("dead"))


# Milliseconds from the press on the dialog's button until another node is drawn as the leader.
WATCH = """() => {
    const leader = () => document.querySelector('.node.is-leader .hit')?.getAttribute('aria-label').split(',')[0] ?? '';
    const before = leader();
    let pressed = 0;
    window.took = null;
    document.querySelector('dialog .btn-grave').addEventListener('click', () => { pressed = performance.now(); }, true);
    const look = () => {
        const now = leader();
        if (pressed && now && now !== before) window.took = performance.now() - pressed;
        else requestAnimationFrame(look);
    };
    look();
}"""


def test_after_kill_the_next_leads_when_the_session_ends(operator: Page, demo: Demo) -> None:
    operator.open()
    before = operator.wait_until("somebody leads", operator.leader)
    tick = demo.lab.tick_ms / 1000
    operator.node(before).click()
    operator.find(".act .do button", "Kill").first.click()
    expect(operator.find("dialog[open]")).to_contain_text(f"Kill {before}?")
    operator.tab.evaluate(WATCH)
    operator.find("dialog[open] .btn-grave").click()
    operator.wait_until("its session lives on, and counts down", lambda: " left" in operator.nodes()[before]["label"])
    operator.wait_until("another leads", lambda: operator.leader() not in ("", before), TIMEOUT + tick + 5)
    took = operator.wait_until("the page has measured it", lambda: operator.tab.evaluate("window.took")) / 1000
    latency_targets.assert_within("Kill, until the next leads on the page", took, TIMEOUT + tick + 1)
    operator.wait_until("it is dead", lambda: before in operator.nodes_in_state("dead"))
    told = (f"{before} was killed", operator.leader(), "leads")
    operator.wait_until("the story tells it whole", lambda: all(part in operator.headline() for part in told))
    # Its numerals stand where it happened.
    places = operator.wait_until(
        "numerals are everywhere", lambda: all((found := operator.marker_numbers()).values()) and found
    )
    assert places["story"] == {str(number + 1) for number in range(len(places["story"]))}
    for place in ("stage", "tree", "timeline"):
        assert places[place] <= places["story"], place


@pytest.mark.thorough
@pytest.mark.skip_in_ha_deployment("a bridge that has begun again has little to tell")
def test_the_story_steps_back_and_forward(operator: Page) -> None:
    operator.open()
    newest = operator.wait_until("a story is told", operator.headline)
    operator.button("Previous event").click()
    older = operator.wait_until("an older one", lambda: (text := operator.headline()) != newest and text)
    operator.tab.keyboard.press("[")
    oldest = operator.wait_until(
        "an older one still", lambda: (text := operator.headline()) not in (newest, older) and text
    )
    operator.wait_until(
        "numerals follow", lambda: operator.marker_numbers()["stage"] <= operator.marker_numbers()["story"]
    )
    operator.button("Next event").click()
    operator.wait_until("back again", lambda: operator.headline() == older)
    operator.tab.keyboard.press("]")
    # Its words may have changed meanwhile: a story grows.
    operator.wait_until("the newest", lambda: not operator.find(".to-now").count())
    assert oldest != newest


def test_a_tombstone_can_be_dismissed(operator: Page) -> None:
    operator.open()
    dead = operator.wait_until("somebody is dead", lambda: operator.nodes_in_state("dead"))
    for name in dead:
        operator.node(name).click()
        operator.find(".act .do button", "Dismiss").first.click()
        operator.wait_until(f"{name} left the stage", lambda name=name: name not in operator.nodes())  # type: ignore[misc]


@pytest.mark.thorough
def test_a_paused_node_loses_its_session_and_comes_back_with_a_new_number(operator: Page, demo: Demo) -> None:
    operator.open()
    name = operator.any_follower()
    before = re.search(r"c_\d{10}", operator.nodes()[name]["label"])
    assert before
    at = operator.run_action(operator.node(name), "Pause")
    operator.wait_until("it is paused", lambda: name in operator.nodes_in_state("paused"))
    operator.wait_until("its time runs out in words", lambda: "left" in operator.nodes()[name]["label"])
    operator.wait_until("its session has expired", lambda: name in operator.nodes_in_state("frozen"), TIMEOUT + 8)
    assert time.monotonic() - at > TIMEOUT / 2
    with demo.zookeeper() as client:
        operator.wait_until("its znode is gone", lambda: before.group() not in client.get_children("/election"))
    operator.run_action(operator.node(name), "Resume")
    operator.wait_until("it is back", lambda: name in operator.nodes_in_state("alive"), 20)
    after = operator.wait_until("it has a znode", lambda: re.search(r"c_\d{10}", operator.nodes()[name]["label"]))
    assert int(after.group()[2:]) > int(before.group()[2:])
