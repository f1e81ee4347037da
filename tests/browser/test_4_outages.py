"""The bridge and the web process die under the page."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import expect

from tests.browser.demo import Demo
from tests.browser.page import Page

pytestmark = pytest.mark.skip_in_ha_deployment("another process takes over: test_7_company.py")


def test_a_bridge_that_dies_is_said_and_comes_back(operator: Page, demo: Demo) -> None:
    operator.open()
    operator.expected_errors = {"503"}
    leader = operator.wait_until("somebody leads", operator.leader)
    demo.process("bridge").kill()
    operator.wait_until(
        "it is not called live", lambda: not operator.find(".conn .lbl").inner_text().startswith("LIVE")
    )
    operator.wait_until_live(20)
    operator.wait_until("the same node leads", lambda: operator.leader() == leader)
    with demo.zookeeper() as client:
        client.create("/after-the-bridge")
        expect(operator.row("/after-the-bridge")).to_be_visible()
        client.delete("/after-the-bridge")


@pytest.mark.thorough
def test_what_was_before_a_restart_is_still_told(operator: Page, demo: Demo) -> None:
    operator.open()
    operator.expected_errors = {"503"}
    operator.add_node()
    dead = operator.any_follower()
    operator.run_action(operator.node(dead), "Kill", confirm=True)
    operator.wait_until("its session has expired", lambda: " after " in operator.nodes()[dead]["label"])
    # It writes all that was heard before it answers.
    operator.tab.evaluate("fetch('api/history?path=/').then((answer) => answer.text())")
    demo.process("bridge").kill()
    operator.wait_until(
        "it is not called live", lambda: not operator.find(".conn .lbl").inner_text().startswith("LIVE")
    )
    operator.wait_until_live(20)
    operator.wait_until("when that was", lambda: " after " in operator.nodes()[dead]["label"])
    expect(operator.find(".slot-timeline")).not_to_contain_text("silent")
    operator.find(".timeline-modes").get_by_role("button", name="Log").click()
    expect(operator.find(".log")).to_contain_text("deleted")
    operator.run_action(operator.node(dead), "Dismiss")


def test_a_web_process_that_dies_is_said_and_comes_back(operator: Page, demo: Demo) -> None:
    operator.open()
    operator.expected_errors = {"WebSocket", "ERR_CONNECTION", "500", "502", "503"}
    leader = operator.wait_until("somebody leads", operator.leader)
    demo.process("web").kill()
    operator.wait_for_status("OFFLINE", 10)
    expect(operator.find(".slot-band")).to_contain_text(re.compile("Offline"))
    operator.wait_until_live(30)
    operator.wait_until("the same node leads", lambda: operator.leader() == leader)
    operator.open("/znodes?znode=%2Felection")
    expect(operator.find(".insp .zn-name")).to_contain_text("/election")
