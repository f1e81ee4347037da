"""Test starting the master-worker workload on the Lab page and following its progress in the diagram."""

import re

import pytest
from playwright.sync_api import expect

from tests.integration.browser.conftest import OpenPage
from tests.integration.browser.demo import Demo
from tests.integration.browser.page import Page


# A bridge that starts resumes an unfinished workload. Beside the other bridge, it could create a batch of tasks twice.
@pytest.mark.usefixtures("ready_deployment")
@pytest.mark.thorough
def test_workload_runs_to_completion_and_can_be_cleared(
    operator: Page, demo: Demo, open_page: OpenPage, viewer_state: object
) -> None:
    overview = open_page(viewer_state).open()
    overview.wait_until("two workers are alive", lambda: len(overview.nodes_in_state("alive")) >= 2)
    expect(overview.find(".load")).to_have_count(0)
    operator.open("/lab?tab=workload")
    task_count_field = operator.tab.get_by_label("Tasks", exact=True)
    duration_field = operator.tab.get_by_label("Time per task")
    task_count_field.fill("0")
    expect(operator.find(".workload-hint")).to_have_text("Tasks: a whole number from 1 to 100,000.")
    expect(operator.button("Start", exact=True)).to_be_disabled()
    task_count_field.fill("300")
    duration_field.fill("10")
    operator.button("Start", exact=True).click()
    expect(operator.find(".workload-status")).to_have_text("300 of 300 done, complete")
    expect(operator.find(".workload-check")).to_have_text("300 tasks checked. None was lost or duplicated.")
    expect(overview.find(".load")).to_have_count(0)
    with demo.zookeeper() as client:
        assert client.exists("/lab/status").numChildren == 300
    # The status disappears before the tasks are deleted, so wait for the response too.
    with operator.tab.expect_response(lambda response: response.url.endswith("/api/workload/clear")) as clear_response:
        operator.button("Clear").click()
    assert clear_response.value.ok
    expect(operator.find(".workload-state")).to_have_count(0)
    with demo.zookeeper() as client:
        client.sync("/")
        assert [client.get_children(path) for path in ("/lab/tasks", "/lab/assign", "/lab/status")] == [[], [], []]


@pytest.mark.thorough
def test_workload_shows_its_progress_until_it_is_cleared(
    operator: Page, open_page: OpenPage, viewer_state: object
) -> None:
    overview = open_page(viewer_state).open()
    operator.open("/lab?tab=workload")
    operator.fill({"Tasks": "100"})
    operator.tab.get_by_label("Time per task").fill("10000")
    operator.button("Start", exact=True).click()
    expect(operator.find(".workload-status")).to_contain_text(re.compile(r"^[1-9] of 100 done"))
    # The diagram shows the backlog next to the leader, and the queue length and rate next to each worker.
    expect(overview.find(".load.is-lead + .load-label")).to_have_text(re.compile(r"^\d+ unassigned$"))
    expect(overview.find(".load.is-worker + .load-label").first).to_have_text(re.compile(r"^\d+ queued · [\d.]+/s$"))
    expect(overview.find(".diagram-caption")).to_contain_text(re.compile(r"of 100 tasks are done"))
    operator.button("Clear").dblclick()
    operator.button(re.compile(r"^Clear \d+ unfinished")).click()
    expect(operator.find(".workload-state")).to_have_count(0)
    # The workers must have dropped the slow tasks, or these would wait behind them.
    operator.tab.get_by_label("Time per task").fill("1")
    operator.button("Start", exact=True).click()
    expect(operator.find(".workload-status")).to_have_text("100 of 100 done, complete")
