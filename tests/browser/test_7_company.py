"""People go on working in a company's set-up while one process after the other is killed. ``make test-deployment`` runs
other browser tests through it too."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from itertools import count
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Locator, expect

from tests.browser.conftest import DESKTOP_VIEWPORT
from tests.browser.ha_deployment import BRIDGE_NAMES, WEB_NAMES, HaDeployment
from tests.browser.page import Page, znode_url
from tests.support import postgres
from tests.support.ensemble import TIMEOUT_SCALE

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.timeout(300 * TIMEOUT_SCALE),
    pytest.mark.skipif(postgres.find_bin_dir() is None, reason=postgres.NOT_INSTALLED_MESSAGE),
]


@pytest.fixture
def company(tmp_path: Path) -> Iterator[HaDeployment]:
    with HaDeployment(tmp_path, nodes=3) as company:
        yield company


def person(chromium: Browser, company: HaDeployment, name: str, group: str) -> Page:
    company.provider.claims = {"sub": name, "preferred_username": name, "groups": [group]}
    page = Page(chromium.new_context(ignore_https_errors=True, viewport=DESKTOP_VIEWPORT), company.base_url)
    page.expected_errors |= {"502", "WebSocket", "Failed to load resource", "beforeunload"}
    page.tab.goto(f"{company.base_url}/login")
    page.find("a", "Sign in with").click()
    page.wait_until_live()
    page.errors.clear()  # the way led over the identity provider
    return page


def test_people_go_on_working_while_one_process_after_the_other_is_killed(
    chromium: Browser, company: HaDeployment
) -> None:
    ann = person(chromium, company, "ann", "zk-admins")
    bob = person(chromium, company, "bob", "staff")
    bob.open("/znodes")
    for killed in ("nobody", *WEB_NAMES, *BRIDGE_NAMES):
        if killed != "nobody":
            company.kill(killed)
        ann.open(znode_url("/")).button("Create child").click()
        dialog = ann.find("dialog[open]")
        dialog.get_by_label("Name", exact=True).fill(f"without-{killed}")
        dialog.get_by_role("button", name="Create").click()
        expect(bob.row(f"/without-{killed}")).to_be_visible(timeout=15_000 * TIMEOUT_SCALE)
        bob.wait_until_live()
        if killed != "nobody":
            company.begin(killed)
    for page in (ann, bob):
        assert not page.errors, page.errors
        page.tab.context.close()


def is_done(page: Page, form: Locator, button: str) -> bool:
    """Send a form. False if the page says that this was not done, or that it does not know."""
    form.get_by_role("button", name=button).click()
    why = form.locator('.note:is([data-tone="problem"], [data-tone="unknown"])')
    page.wait_until("the form is closed, or says why not", lambda: why.count() or not form.count(), 30)
    return not form.count()


def achieve(what: str, attempt: Callable[[], bool], is_so: Callable[[], object]) -> None:
    """As a person does whose change gets no answer: look whether it happened, and try again if it did not."""
    deadline = time.monotonic() + 120 * TIMEOUT_SCALE
    while not (done := attempt()) and not is_so():
        assert time.monotonic() < deadline, what
    assert not done or is_so(), f"{what}: the page called this done"


def test_whole_tasks_are_done_while_processes_are_killed_all_the_time(chromium: Browser, company: HaDeployment) -> None:
    ann = person(chromium, company, "ann", "zk-admins")
    form = ann.find("dialog[open]")

    def create(name: str) -> bool:
        ann.open(znode_url("/")).button("Create child").click()
        form.get_by_label("Name", exact=True).fill(name)
        return is_done(ann, form, "Create")

    def edit(name: str) -> bool:
        ann.open(znode_url(f"/{name}")).find(".insp .zn-edit", "Edit").click()
        expect(form.locator(".cm-content").first).to_be_focused()
        ann.tab.keyboard.press("ControlOrMeta+a")
        ann.tab.keyboard.type("saved")
        form.get_by_role("button", name="Review").click()
        return is_done(ann, form, "Save")

    def kill(node: str) -> bool:
        ann.open().run_action(ann.node(node), "Kill", confirm=True)
        refused = ann.find('.toast:is([data-tone="problem"], [data-tone="unknown"])')
        ann.wait_until(
            "it is dead, or the page says why not", lambda: node in ann.nodes_in_state("dead") or refused.count(), 30
        )
        return not refused.count()

    def play() -> bool:
        ann.open("/lab").find(".scenario-wish input").uncheck()
        run = ann.button("Run: Znode types")
        expect(run).to_be_enabled(timeout=60_000 * TIMEOUT_SCALE)
        run.click()
        expect(run).to_be_enabled(timeout=60_000 * TIMEOUT_SCALE)
        return ann.find('.play[data-state="passed"]', "Znode types").count() > 0

    with company.restarting_processes() as killed, company.zookeeper() as client:
        ann.wait_until("a scenario that no killed bridge ends", play, 120)
        for number in count():
            name = f"task-{number}"
            achieve("a new znode", lambda name=name: create(name), lambda name=name: client.exists(f"/{name}"))
            achieve("new data", lambda name=name: edit(name), lambda name=name: client.get(f"/{name}")[0] == b"saved")
            ann.open().tab.keyboard.press("/")
            ann.tab.get_by_role("combobox", name="Search znodes").fill(name)
            expect(ann.find(".found")).to_have_count(1)
            if {*WEB_NAMES, *BRIDGE_NAMES} <= set(killed):
                break
        achieve("the end of a node", lambda: kill("node-1"), lambda: not company.is_running("node-1"))
    ann.wait_until_live()
    assert not ann.errors, ann.errors
    ann.tab.context.close()
