"""Undo accidents in the browser, and compare the result with what a ZooKeeper client read before."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from kazoo.client import KazooClient
from playwright.sync_api import expect

from tests.integration.browser.demo import Demo
from tests.integration.browser.page import Page, znode_url
from tests.support.recorded_acls import read_subtree
from tests.support.trees import delete_subtree

DELETED = "/accidents/deleted"
OVERWRITTEN = "/accidents/overwritten"


@pytest.fixture
def client(demo: Demo) -> Iterator[KazooClient]:
    with demo.zookeeper() as client:
        for root in (DELETED, OVERWRITTEN):
            for number in range(20):
                client.create(f"{root}/{number}", b"value %d" % number, makepath=True)
        yield client
        delete_subtree(client, "/accidents")


@pytest.mark.thorough
def test_half_finished_deletion_and_bulk_overwrite_are_undone(operator: Page, client: KazooClient) -> None:
    original = read_subtree(client, "/accidents")
    for number in range(12):
        client.delete(f"{DELETED}/{number}")
        client.set(f"{OVERWRITTEN}/{number}", b"wrong")
    dialog = operator.find("dialog[open]")

    operator.open(znode_url(DELETED))
    operator.button("Actions", exact=True).click()
    operator.tab.get_by_role("menuitem", name="Restore…").click()
    dialog.get_by_label("12 deletions").check()
    dialog.get_by_role("button", name="Restore 12 znodes").click()
    expect(dialog).to_contain_text(f"Restored 12 of 12 znodes to {DELETED}, as of")

    operator.open(znode_url(OVERWRITTEN))
    operator.tab.get_by_role("tab", name="History").click()
    operator.button("Include descendants").click()
    operator.find(".history [data-kind=data]").nth(3).get_by_role("button", name="Restore").click()
    dialog.get_by_role("button", name="Undo the whole burst").click()
    dialog.locator("[name=existing][value=overwrite]").check()
    submit = dialog.get_by_role("button", name="Restore 12 znodes")
    expect(submit).to_be_enabled()
    client.set(f"{OVERWRITTEN}/19", b"value 19")  # Like a heartbeat, this is a conflict.
    submit.click()
    dialog.get_by_role("button", name="Leave out 1 znode").click()
    expect(dialog).to_contain_text("1 znode will be skipped: left out")
    dialog.get_by_label("Also leave out").fill(f"{OVERWRITTEN}/18*")
    expect(submit).to_be_disabled()
    dialog.get_by_role("button", name="Preview without this").click()
    expect(dialog).to_contain_text("2 znodes will be skipped: left out")
    client.set(f"{OVERWRITTEN}/18", b"value 18")
    submit.click()
    expect(dialog).to_contain_text("Restored 12 of 12 znodes")
    assert read_subtree(client, "/accidents") == original
