"""Test a post-mortem with ``zooscope datadir open``: find out who deleted a znode and what it contained."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from tests.integration.browser.conftest import DESKTOP_VIEWPORT
from tests.integration.browser.page import Page
from tests.support.post_mortem import DELETED_VALUE, open_directory, write_incident


@pytest.mark.thorough
def test_history_shows_deleting_session_and_last_value_of_znode(chromium: Browser, tmp_path: Path) -> None:
    incident = write_incident(tmp_path / "server")
    (incident.directory / incident.middle_log).unlink()
    last_zxid = incident.checkpoints["end"].znodes["/app/config"][1].mzxid
    with (
        open_directory(tmp_path / "home", incident.directory) as opened,
        chromium.new_context(viewport=DESKTOP_VIEWPORT, reduced_motion="reduce") as context,
    ):
        page = Page(context, opened.base_url)
        page.tab.goto(opened.link("Admin"))
        page.wait_for_status("DATA DIRECTORY")
        banner = page.tab.get_by_role("region", name="Data directory")
        expect(banner).to_contain_text(f"as of zxid {last_zxid:#x}")
        expect(banner).to_contain_text("1 problem")
        expect(page.tab.get_by_role("list", name="Problems")).to_contain_text("missing")
        expect(page.find("main")).to_contain_text("/app/election")
        expect(page.find("#app")).not_to_contain_text(re.compile("LIVE|[Qq]uorum|Ensemble|Servers|History, last"))

        page.tab.get_by_role("link", name="Sessions").first.click()
        expect(page.tab.locator(".sessions-table thead th")).to_have_text(["Session", "Ephemerals", "Roles"])

        page.tab.get_by_role("link", name="Znodes").first.click()
        page.tab.get_by_role("combobox", name="Search znodes").fill("database")
        page.tab.get_by_role("list", name="Deleted znodes").get_by_role("button", name="/app/database").click()
        deletion = page.find('.history li[data-kind="deleted"]')
        expect(deletion).to_contain_text(re.compile(f"session 0x0*{incident.culprit:x}"))
        expect(deletion).to_contain_text(DELETED_VALUE.decode())
        expect(deletion).to_contain_text(re.compile("zxid 0x[0-9a-f]+"))
        expect(page.find('.history li[data-kind="gap"]').first).to_contain_text("changes may be missing")

        page.tab.goto(f"{opened.base_url}/znodes?znode=/app/database&at={incident.checkpoints['before'].at_ms}")
        expect(page.find(".znode-panel")).to_contain_text(DELETED_VALUE.decode())
        page.button("Back to latest").click()
        page.wait_for_status("DATA DIRECTORY")
        expect(page.find(".znode-pane")).to_contain_text("There is no znode at this path.")
        assert not page.errors
