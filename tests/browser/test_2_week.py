"""An operator's week: each test does one task, and says how many clicks and keys it takes."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl
from playwright.sync_api import Browser, Locator, expect

from tests.benchmarks.forest import fell, plant
from tests.browser.conftest import OpenPage, sign_in
from tests.browser.demo import Demo
from tests.browser.page import Page, znode_url
from tests.browser.test_1_access import PHONE, faults
from tests.support.cli import Command
from tests.support.ensemble import TIMEOUT_SCALE
from zkbridge.launcher.readiness import free_ports

PASSWORD = "correct horse battery"  # noqa: S105


class Hands:
    """Does a task on a page, and counts the ``steps``: each click, each key, and each text that is typed as one."""

    def __init__(self, page: Page) -> None:
        self.page, self.steps = page, 0

    def click(self, what: Locator) -> None:
        self.steps += 1
        what.click()

    def press(self, key: str) -> None:
        self.steps += 1
        self.page.tab.keyboard.press(key)

    def write(self, text: str, where: Locator | None = None) -> None:
        """Type ``text`` where the keyboard is, or in a field that the person clicks on."""
        if where is not None:
            self.click(where)
        self.steps += 1
        self.page.tab.keyboard.insert_text(text)

    def choose(self, action: str) -> None:
        """From the menu of the znode that is shown."""
        self.click(self.page.button("Actions", exact=True))
        self.click(self.page.tab.get_by_role("menuitem", name=re.compile(rf"^\s*{re.escape(action)}")))


def log_in(page: Page, name: str) -> Page:
    page.expected_errors |= {"401", "WebSocket"}  # when the login ends
    page.tab.goto(f"{page.base_url}/login")
    page.tab.get_by_label("Username", exact=True).fill(name)
    page.tab.get_by_label("Password", exact=True).fill(PASSWORD)
    page.tab.keyboard.press("Enter")
    page.wait_until_live()
    return page


@pytest.fixture
def admin(open_page: OpenPage, demo: Demo) -> Iterator[Page]:
    """The tab of vera, who manages people."""
    if "vera" not in demo.manage("users", "list"):
        demo.manage("users", "add", "vera", "--role", "admin", typed=PASSWORD)
    yield log_in(open_page(None), "vera")


def test_somebody_comes_and_goes(admin: Page, open_page: OpenPage) -> None:
    hands = Hands(admin)
    hands.click(admin.find(".account-button"))
    hands.click(admin.find("#account").get_by_role("link", name="Users"))
    hands.click(admin.find("summary", "Add user"))
    hands.write("bob", admin.tab.get_by_label("Username", exact=True))
    hands.press("Tab")
    hands.write(PASSWORD)
    hands.press("Enter")
    expect(admin.tab.get_by_role("row", name=re.compile("^bob viewer"))).to_be_visible()
    assert hands.steps == 8
    bob = log_in(open_page(None), "bob")
    expect(bob.find(".account-button")).to_contain_text("viewer")

    hands = Hands(admin)
    hands.click(admin.tab.get_by_role("link", name="bob", exact=True))
    hands.click(admin.button("operator", exact=True))
    expect(bob.find(".account-button")).to_contain_text("operator")  # the page that is open
    assert hands.steps == 2
    hands.click(admin.button("Deactivate"))
    expect(bob.find(".band")).to_contain_text("You have been signed out")
    assert hands.steps == 3
    assert faults(admin) == []


def test_a_link_is_taken_back(admin: Page, demo: Demo, open_page: OpenPage) -> None:
    """Only one that nobody has used: other tests have come by the others."""
    demo.manage("links")
    admin.tab.goto(f"{admin.base_url}/users")
    unused = admin.tab.get_by_role("row", name=re.compile("single use"))
    before = unused.count()
    hands = Hands(admin)
    hands.click(unused.first.get_by_role("button", name="Revoke"))
    expect(unused).to_have_count(before - 1)
    assert hands.steps == 1
    assert faults(admin) == []
    admin.tab.set_viewport_size(PHONE)
    assert admin.tab.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]


def test_the_last_admin_is_told(admin: Page) -> None:
    admin.expected_errors |= {"409"}
    admin.tab.goto(f"{admin.base_url}/users?user=vera")
    hands = Hands(admin)
    hands.click(admin.button("viewer", exact=True))
    expect(admin.find("[role=alert]")).to_contain_text("removes the last administrator")
    hands.click(admin.find("[role=alert]").get_by_role("link", name="Cancel"))
    expect(admin.button("admin", exact=True)).to_have_attribute("aria-pressed", "true")
    assert hands.steps == 2


TOP = "/week"


@pytest.fixture
def top(demo: Demo) -> Iterator[KazooClient]:
    with demo.zookeeper() as client:
        client.ensure_path(TOP)
        yield client
        fell(client, TOP)


def test_what_was_exported_and_deleted_comes_back_to_its_place(
    operator: Page, top: KazooClient, tmp_path: Path
) -> None:
    jobs, sheet = f"{TOP}/app/jobs", operator.find("dialog[open]")
    top.ensure_path(f"{TOP}/app")
    plant(top, ((jobs + below, b"waiting") for below in ("", *(f"/{number:03}" for number in range(300)))))
    operator.open(znode_url(jobs))
    hands = Hands(operator)
    hands.choose("Delete recursively")
    with operator.tab.expect_download() as downloading:
        hands.click(operator.button("Export a backup first"))
    name = downloading.value.suggested_filename
    assert re.fullmatch(r".+-week-app-jobs-\d{8}-\d{6}\.ndjson", name)
    downloading.value.save_as(tmp_path / name)
    expect(sheet).to_contain_text("Exported 301 znodes to ")
    hands.write(jobs, operator.tab.get_by_label("To confirm, type the path"))
    hands.press("Enter")
    expect(sheet).to_contain_text("Deleted all 301 znodes.")
    assert hands.steps == 6

    top.delete(f"{TOP}/app")
    operator.open(znode_url(TOP))
    hands = Hands(operator)
    hands.choose("Import here")
    operator.tab.get_by_label("Export file to import").set_input_files(tmp_path / name)
    expect(sheet.get_by_label("To", exact=True)).to_have_value(jobs)
    hands.click(operator.button("Dry run"))
    expect(sheet).to_contain_text(f"Missing parents would also be created: {TOP}/app.")
    expect(sheet).to_contain_text(f"First new znodes: {jobs}, {jobs}/000, {jobs}/001.")
    hands.click(operator.button("Create 301 znodes"))
    expect(sheet).to_contain_text(f"Imported 301 of 301 znodes to {jobs}.")
    assert len(top.get_children(jobs)) == 300
    assert hands.steps == 4


def test_two_people_edit_one_znode_and_both_changes_stay(operator: Page, top: KazooClient) -> None:
    """Nothing is written that was not shown. It stays on one line, as it was."""
    path, value = f"{TOP}/limits", {"orders": 100, "owner": "shop", "region": "north", "timeout": 30}

    def line(**changes: object) -> bytes:
        return json.dumps(value | changes).encode()

    top.create(path, line())
    operator.open(znode_url(path))
    hands = Hands(operator)
    hands.click(operator.find(".insp .zn-edit"))
    dialog = operator.find("dialog.edit")
    expect(dialog.locator(".cm-line")).to_have_count(6)
    hands.click(dialog.locator(".cm-line", has_text="timeout"))
    hands.press("End")
    hands.write("0")
    hands.press("ControlOrMeta+s")
    expect(dialog.locator(".cm-merge-a .cm-changedLine")).to_have_text('  "timeout": 30')
    expect(dialog.locator(".cm-merge-b .cm-changedLine")).to_have_text('  "timeout": 300')
    top.set(path, line(orders=250))
    operator.expected_errors = {"409"}
    hands.press("ControlOrMeta+s")
    expect(dialog).to_contain_text("Version 1 changed line 2. Those changes are merged.")
    expect(dialog.locator(".cm-merge-b")).to_contain_text('"orders": 250')
    assert top.get(path)[0] == line(orders=250), "what was not shown is not written"
    hands.press("ControlOrMeta+s")
    expect(dialog).to_have_count(0)
    assert top.get(path)[0] == line(orders=250, timeout=300)
    assert hands.steps == 7


def test_a_rule_of_alerts_is_added_and_checked(admin: Page) -> None:
    admin.open("/alerts")
    hands = Hands(admin)
    hands.click(admin.button("Edit rules…"))
    hands.click(admin.button("Add rule"))
    hands.write("spare")
    hands.click(admin.button("Evaluate now"))
    expect(admin.find(".dialog")).to_contain_text("The condition is not met.")
    hands.click(admin.button("Save rule"))
    expect(admin.find(".dialog .rules")).to_contain_text("One more failure would break the quorum for at least 10 s")
    assert hands.steps == 5
    admin.button("Reset to configured rules").click()
    expect(admin.find(".dialog .rules")).not_to_contain_text("spare")
    assert faults(admin) == []


def test_all_servers_are_restarted(admin: Page) -> None:
    admin.open("/servers")
    hands = Hands(admin)
    hands.click(admin.button("Rolling restart"))
    hands.press("Enter")
    expect(admin.find(".restart")).to_contain_text("Rolling restart")
    expect(admin.find(".ens-page")).to_contain_text("Servers 1, 2 and 3 were restarted.", timeout=90_000)
    assert hands.steps == 2
    admin.wait_until_live()


@pytest.fixture
def guarded(demo: Demo) -> Iterator[None]:
    """/pay, which eve may write and everybody may read, with a znode for eve alone and one for root alone."""
    with demo.zookeeper() as client:
        client.add_auth("digest", "root:secret")
        root, anyone = make_digest_acl("root", "secret", all=True), make_acl("world", "anyone", read=True)
        client.create("/pay", b"7", acl=[anyone, make_digest_acl("eve", "secret", read=True, write=True), root])
        client.create("/pay/eve", b"for eve", acl=[make_digest_acl("eve", "secret", all=True)])
        client.create("/pay/root", b"for root", acl=[root])
        yield
        client.add_auth("digest", "eve:secret")
        client.delete("/pay", recursive=True)


def test_an_acl_is_checked_as_the_user_whom_it_is_for(operator: Page, guarded: None) -> None:
    operator.open(znode_url("/pay"))
    hands = Hands(operator)
    hands.choose("View as another identity")
    hands.write("eve")
    hands.press("Tab")
    hands.write("secret")
    dialog = operator.find("dialog[open]")
    expect(dialog.get_by_role("button", name=re.compile("^View"))).to_be_enabled()
    hands.press("Enter")
    expect(dialog.get_by_role("heading", level=2)).to_have_text("Viewing as eve")
    expect(dialog).to_contain_text("eve can read its data, list its children and write its data.")
    assert hands.steps == 6
    assert faults(operator, "dialog[open]") == []
    hands.click(dialog.get_by_role("button", name="eve", exact=True))
    expect(dialog.locator(".code")).to_have_text("for eve")
    hands.press("Escape")
    expect(dialog).to_have_count(0)
    assert hands.steps == 8
    # The password is known as long as the page is open.
    hands = Hands(operator)
    hands.choose("View as another identity")
    expect(dialog).to_contain_text("Viewing as eve")
    hands.click(dialog.get_by_role("button", name=re.compile("^root")))
    expect(dialog).to_contain_text("eve cannot list the children.")
    hands.click(dialog.get_by_role("button", name="Switch identity"))
    expect(dialog.get_by_label("Username")).to_be_focused()
    hands.write("eve")
    hands.press("Tab")
    hands.write("guess")
    expect(dialog.get_by_role("button", name=re.compile("^View"))).to_be_enabled()
    hands.press("Enter")
    hands.click(dialog.get_by_role("button", name="pay"))
    expect(dialog).to_contain_text("The ACL has an entry for eve with a different password.")
    hands.press("Escape")
    assert hands.steps == 10


def test_a_text_is_found_in_names_and_data_and_a_script_finds_the_same(operator: Page, top: KazooClient) -> None:
    """One value has it after the bytes that Zooscope keeps."""
    top.create(f"{TOP}/mailhost", b"")
    top.create(f"{TOP}/shop", b"smtp = mailhost:25")
    top.create(f"{TOP}/report", b"# all about reports\n" * 100 + b"smtp = mailhost:25")
    operator.open()
    hands, found = Hands(operator), operator.find(".found")
    hands.press("/")
    hands.write("mailhost")
    expect(found.locator(".found-path")).to_have_text([f"{TOP}/mailhost", f"{TOP}/shop"])
    expect(operator.find(".found-in")).to_have_text(["In paths", "In data"])
    hands.click(operator.button("Search all data"))
    expect(found.locator(".found-path").last).to_have_text(f"{TOP}/report")
    expect(operator.find(".seek-told")).to_contain_text("1 in paths, 2 in data. Searched all data.")
    for _ in range(3):
        hands.press("ArrowDown")
    hands.press("Enter")
    expect(operator.row("report")).to_have_attribute("aria-selected", "true")
    assert hands.steps == 7

    for whole, paths in (("false", ["mailhost", "shop"]), ("true", ["mailhost", "shop", "report"])):
        answer = operator.request("GET", f"/api/search?q=mailhost&full_data={whole}").value
        assert [(hit["path"], hit["matched_in"]) for hit in answer["hits"]] == [
            (f"{TOP}/{name}", "name" if name == "mailhost" else "data") for name in paths
        ]
        assert answer["partial_count"] == (0 if whole == "true" else 1)


def test_what_differs_between_two_places_is_seen_and_taken_over(operator: Page, top: KazooClient) -> None:
    """The report stays open. A value of one line is compared laid out."""
    for place, pool in (("staging", 20), ("production", 50)):
        top.create(f"{TOP}/{place}", b"")
        top.create(f"{TOP}/{place}/db", b'{"host":"db","pool":%d}' % pool)
        top.create(f"{TOP}/{place}/same", b"1")
    top.create(f"{TOP}/staging/flags", b"checkout=new")
    top.create(f"{TOP}/staging/flags/beta", b"on")
    operator.open(znode_url(f"{TOP}/staging"))
    hands, sheet = Hands(operator), operator.find("dialog[open]")
    hands.choose("Diff")
    hands.write(f"{TOP}/production", operator.tab.get_by_label("Other path"))
    expect(sheet.get_by_role("button", name="Diff")).to_be_enabled()
    hands.press("Enter")
    hands.click(sheet.get_by_role("button", name="db"))
    expect(sheet.locator(".cm-merge-a .cm-changedLine")).to_have_text('  "pool": 20')
    expect(sheet.locator(".cm-merge-b .cm-changedLine")).to_have_text('  "pool": 50')
    hands.click(sheet.get_by_role("button", name=f"Write to {TOP}/production/db"))
    expect(sheet.locator(".report li[data-what]", has_text="db")).to_have_count(0)
    expect(sheet.locator(".report-counts")).to_contain_text("0 differ")
    assert top.get(f"{TOP}/production/db")[0] == b'{"host":"db","pool":20}'
    hands.press("Enter")  # the next one has the keyboard
    hands.click(sheet.get_by_role("button", name=f"Copy recursively to {TOP}/production/flags"))
    expect(sheet.locator(".report-counts")).to_contain_text("0 only on the left")
    assert top.get(f"{TOP}/production/flags/beta")[0] == b"on"
    assert hands.steps == 9


def test_who_loads_the_ensemble_is_found_with_its_znodes(operator: Page, top: KazooClient) -> None:
    first, over = operator.find(".ss-row").first, threading.Event()
    for number in range(30):
        top.create(f"{TOP}/mine-{number:02}", ephemeral=True)
    top.get(TOP, watch=lambda event: None)

    def load() -> None:
        while not over.is_set():
            top.get(f"{TOP}/mine-00")

    with ThreadPoolExecutor(1) as pool:
        loading = pool.submit(load)
        try:
            operator.open("/znodes")
            hands = Hands(operator)
            hands.click(operator.tab.get_by_role("link", name="Sessions"))
            hands.click(operator.button("Requests/s"))
            session = f"0x{top.client_id[0]:x}"
            expect(first).to_contain_text(session, timeout=15_000 * TIMEOUT_SCALE)
            hands.click(operator.button("Count watches"))
            expect(first.locator("[data-name=Watches]")).to_have_text("1")
            expect(first.locator("[data-name=Ephemerals]")).to_have_text("30")
            hands.click(first.get_by_role("button", name=session))
            hands.click(operator.find(".ss-owns").get_by_role("button", name="mine-07"))
            assert hands.steps == 5

            operator.open(znode_url(f"{TOP}/mine-07"))
            hands = Hands(operator)
            hands.click(operator.button(f"session {session}"))
            expect(operator.find(".ss-detail")).to_contain_text(f"{TOP}/mine-07")
            expect(operator.find(".ss-row")).to_have_count(1)
            assert hands.steps == 1
            operator.tab.go_back()
            expect(operator.find(".zn-name")).to_contain_text("mine-07")
        finally:
            over.set()
            loading.result()


CLUSTERS = """
[clusters.prod]
zookeeper = "{hosts}{top}/prod"

[clusters.test]
zookeeper = "{hosts}{top}/test"
allow_changes = true
"""


@pytest.fixture
def several(demo: Demo, top: KazooClient, chromium: Browser, tmp_path: Path) -> Iterator[Page]:
    """The page of somebody who may change the cluster `test`. Nobody may change `prod`."""
    for name in ("prod/app/jobs", "test"):
        top.ensure_path(f"{TOP}/{name}")
    config = tmp_path / "zooscope.toml"
    config.write_text(CLUSTERS.format(hosts=demo.lab.hosts, top=TOP))
    (port,) = free_ports(1)
    command = Command(tmp_path, "serve", "--config", str(config), ZOOSCOPE_PORT=str(port))
    try:
        command.wait_until_ready()
        base = f"http://127.0.0.1:{port}"
        page = Page(chromium.new_context(storage_state=sign_in(chromium, command.link("Operator"), base)), base)
        yield page
        page.tab.context.close()
        assert page.errors == []
    finally:
        command.destroy()


def test_a_subtree_is_copied_to_another_cluster(several: Page, top: KazooClient) -> None:
    several.open(znode_url("/app"))
    hands = Hands(several)
    hands.choose("Copy to")
    sheet = several.find("dialog[open]")
    expect(sheet).to_contain_text("2 znodes")
    hands.click(several.button("Copy Enter"))
    expect(sheet).to_contain_text("Copied 2 of 2 znodes to /app on test.")
    assert hands.steps == 3
    assert top.exists(f"{TOP}/test/app/jobs")
    several.button("Show in tree").click()
    several.tab.wait_for_url("**/c/test/znodes?znode=%2Fapp")
    expect(several.find(".zn-name")).to_contain_text("app")
