"""Test creating, editing and deleting znodes in the browser, and the permissions that these actions require."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from kazoo.security import Permissions
from playwright.sync_api import FilePayload, Locator, Route, StorageState, expect

from tests.integration.browser.conftest import OpenPage
from tests.integration.browser.demo import Demo
from tests.integration.browser.page import Page, znode_url
from tests.support.trees import create_znodes, delete_subtree

HOSTILE_NAME = "<img src=x onerror=alert(1)>'\"{{7*7}}<script>alert(1)<\u2215script>a\u202egpj.exe" + "x" * 150
ROOT_PATH = "/changes"


@pytest.fixture(autouse=True)
def root_znode(demo: Demo) -> Iterator[None]:
    with demo.zookeeper() as client:
        client.ensure_path(ROOT_PATH)
        yield
        delete_subtree(client, ROOT_PATH)


def dialog(page: Page) -> Locator:
    return page.find("dialog[open]")


def choose_action(page: Page, item: str) -> None:
    """Choose an item from the Actions menu of the znode that is open in the inspector."""
    page.button("Actions", exact=True).click()
    page.tab.get_by_role("menuitem", name=re.compile(f"^\\s*{re.escape(item)}")).click()


@pytest.mark.thorough
def test_long_dialog_keeps_buttons_in_viewport(operator: Page) -> None:
    operator.open(znode_url(ROOT_PATH))
    for width, height in ((1280, 720), (390, 600)):
        operator.tab.set_viewport_size({"width": width, "height": height})
        operator.button("Actions", exact=True).click()
        operator.find("[data-action=create]").click()
        dialog(operator).locator("summary").click()
        create_button = dialog(operator).get_by_role("button", name=re.compile("^Create"))
        expect(create_button).to_be_in_viewport(ratio=1)
        dialog(operator).get_by_label("Name", exact=True).fill("typed")
        create_button.click(trial=True)
        dialog(operator).get_by_role("button", name="Cancel").click()
        dialog(operator).get_by_role("button", name="Close").click()
        expect(dialog(operator)).to_have_count(0)


@pytest.mark.thorough
def test_error_is_shown_above_dialog_buttons(operator: Page) -> None:
    operator.tab.set_viewport_size({"width": 1280, "height": 720})
    operator.open(znode_url(ROOT_PATH))
    operator.button("New", exact=True).click()
    dialog(operator).get_by_label("Name", exact=True).fill("large")
    dialog(operator).locator("summary").click()
    dialog(operator).get_by_role("button", name="file", exact=True).click()
    large_file = FilePayload(name="large.txt", mimeType="text/plain", buffer=bytes(1_200_000))
    dialog(operator).get_by_label("Data file").set_input_files(large_file)
    expect(dialog(operator)).to_contain_text("1,200,000 bytes. ZooKeeper accepts about 1 MiB")
    operator.expected_errors = {"413"}
    dialog(operator).get_by_role("button", name=re.compile("^Create")).click()
    error = dialog(operator).get_by_role("alert")
    expect(error).to_contain_text("would reject it (jute.maxbuffer)")

    def is_error_above_buttons() -> bool:
        error_box = error.bounding_box()
        buttons_box = dialog(operator).locator(".button-row").bounding_box()
        return bool(error_box and buttons_box) and error_box["y"] + error_box["height"] <= buttons_box["y"]

    operator.wait_until("the error is fully above the buttons", is_error_above_buttons)


def test_create_and_delete_znode_by_keyboard(operator: Page, demo: Demo) -> None:
    operator.open(znode_url(ROOT_PATH))
    tab = operator.tab
    expect(operator.button("Actions", exact=True)).to_be_visible()
    tab.keyboard.press("Shift+N")
    tab.keyboard.type("c_")
    dialog(operator).locator("summary").click()
    dialog(operator).get_by_label("sequential", exact=False).check()
    expect(dialog(operator)).to_contain_text("Expected name: c_0000000000.")
    dialog(operator).get_by_label("Data", exact=True).fill('{"made": "by hand"}')
    dialog(operator).get_by_label("Name", exact=True).press("Enter")
    expect(operator.find(".inspector .znode-name")).to_contain_text("c_0000000000")
    # Wait for the znode's data, because the UI does not know that the znode exists until the data arrives.
    expect(operator.find(".inspector .code")).to_contain_text("by hand")
    expect(dialog(operator)).to_have_count(0)
    with demo.zookeeper() as client:
        assert client.get(f"{ROOT_PATH}/c_0000000000")[0] == b'{"made": "by hand"}'
        tab.keyboard.press("Delete")
        expect(dialog(operator)).to_contain_text("version 0")
        client.set(f"{ROOT_PATH}/c_0000000000", b"newer")
        expect(dialog(operator)).to_contain_text("changed from version 0 to version 1")
        # Cancel has the focus, so that a stray Enter does not delete the znode.
        expect(dialog(operator).get_by_role("button", name="Cancel")).to_be_focused()
        tab.keyboard.press("Tab")
        tab.keyboard.press("Enter")
        expect(operator.find(".znode-deleted")).to_contain_text(", via Zooscope. Showing its last value.")
        assert not client.exists(f"{ROOT_PATH}/c_0000000000")
        operator.find(".znode-deleted button", "Restore").click()
        expect(dialog(operator).get_by_role("button", name="Restore 1 znode")).to_be_focused()
        tab.keyboard.press("Escape")

    deletion = f"delete {ROOT_PATH}/c_0000000000"
    operator.open("/lab?tab=messages").button(deletion).first.click()
    expect(operator.find(".recent-messages h2")).to_contain_text(deletion)
    expect(operator.find(".messages-label")).to_contain_text(["PROPOSAL", "ACK", "COMMIT"])
    expect(operator.find(".messages-log [data-state=committed]", deletion)).to_have_count(len(demo.lab.members))


@pytest.mark.thorough
def test_path_scoped_user_can_write_only_under_granted_path(open_page: OpenPage, demo: Demo) -> None:
    demo.manage("users", "add", "ann", "--role", "viewer", "--password-file", "-", typed="a long sentence for ann\n")
    for permission in ("znode.create", "znode.set", "znode.delete"):
        demo.manage("users", "grant", "ann", permission, "--path", ROOT_PATH)
    ann = open_page(None)
    ann.tab.goto(f"{ann.base_url}/login")
    ann.find("#username").fill("ann")
    ann.find("#password").fill("a long sentence for ann")
    ann.find("#password").press("Enter")
    ann.wait_until_live()
    ann.open(znode_url(f"{ROOT_PATH}x"))
    with demo.zookeeper() as client:
        client.create(f"{ROOT_PATH}x")
        expect(ann.find(".inspector")).to_contain_text(f"You can change znodes only under {ROOT_PATH}.")
        expect(ann.find(".account-button")).to_have_accessible_name("ann, viewer")
        client.delete(f"{ROOT_PATH}x")
        ann.open(znode_url(ROOT_PATH))
        ann.button("New", exact=True).click()
        dialog(ann).get_by_label("Name", exact=True).fill("anns")
        dialog(ann).get_by_role("button", name="Create").click()
        ann.find(".inspector .znode-edit", "Edit").click()
        expect(ann.find("[data-kind=editor] .cm-content").first).to_be_focused()
        ann.tab.keyboard.type("hers")
        ann.tab.keyboard.press("ControlOrMeta+s")
        expect(ann.find("[data-kind=editor] .edit-choices")).to_be_visible()
        ann.tab.keyboard.press("ControlOrMeta+s")
        expect(ann.find(".inspector .code")).to_contain_text("hers")
        client.sync(ROOT_PATH)
        assert client.get(f"{ROOT_PATH}/anns")[0] == b"hers"
        choose_action(ann, "Delete")
        dialog(ann).get_by_role("button", name="Delete").click()
        expect(ann.find(".znode-deleted")).to_contain_text("Deleted")
        client.sync(ROOT_PATH)
        assert not client.exists(f"{ROOT_PATH}/anns")


@pytest.mark.thorough
def test_acl_is_described_and_editable(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        client.create(f"{ROOT_PATH}/acl")
        operator.open(znode_url(f"{ROOT_PATH}/acl"))
        operator.tab.get_by_role("tab", name="ACL").click()
        expect(operator.find(".acl")).to_contain_text("Anyone has all permissions.")
        choose_action(operator, "Edit ACL")
        form = dialog(operator)
        form.get_by_role("button", name="Add entry").click()
        form.get_by_label("Username of entry 2").fill("bob")
        form.get_by_label("Password of entry 2").fill("secret")
        form.get_by_role("button", name="Save ACL").click()
        expect(operator.find(".acl")).to_contain_text("User bob can read its data and list its children.")
        expect(operator.find(".acl")).to_contain_text("digest:bob:•••")
        client.sync(ROOT_PATH)
        acl, _ = client.get_acls(f"{ROOT_PATH}/acl")
        assert [(entry.id.scheme, entry.id.id.partition(":")[0], entry.perms) for entry in acl] == [
            ("world", "anyone", Permissions.ALL),
            ("digest", "bob", Permissions.READ),
        ]


def test_acl_tab_follows_a_recursive_change(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        client.ensure_path(f"{ROOT_PATH}/acl-tree/child")
    operator.open(znode_url(f"{ROOT_PATH}/acl-tree"))
    operator.tab.get_by_role("tab", name="ACL").click()
    expect(operator.find(".acl")).to_contain_text("Anyone has all permissions.")
    choose_action(operator, "Edit ACL")
    form = dialog(operator)
    form.get_by_role("button", name="Add entry").click()
    form.get_by_label("Username of entry 2").fill("bob")
    form.get_by_label("Password of entry 2").fill("secret")
    form.get_by_label("Apply recursively").check()
    form.get_by_label("To confirm").fill(f"{ROOT_PATH}/acl-tree")
    operator.button("Dry run").click()
    operator.button("Change 2 ACLs").click()
    expect(operator.find(".inspector .acl")).to_contain_text("digest:bob")


def test_acl_tab_follows_a_lockout(operator: Page, demo: Demo) -> None:
    path = f"{ROOT_PATH}/locked"
    with demo.zookeeper() as client:
        client.create(path)
        operator.expected_errors.add("403")
        operator.open(znode_url(path) + "&znode-tab=acl")
        expect(operator.find(".inspector")).to_contain_text("Anyone has all permissions.")
        acl = [{"scheme": "ip", "id": "192.0.2.1", "perms": "cdrwa"}]
        assert operator.request("PUT", f"/api/acl?path={path}", {"acl": acl, "aversion": 0}).ok
        expect(operator.find(".inspector")).not_to_contain_text("Anyone has all permissions.")
        client.delete(path)


def test_enter_renames_while_the_znodes_are_being_counted(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        client.ensure_path(f"{ROOT_PATH}/counted")
        counts: list[Route] = []
        operator.open(znode_url(f"{ROOT_PATH}/counted")).tab.route(
            "**/api/subtree?*", lambda route: counts.append(route)
        )
        choose_action(operator, "Rename or move")
        expect(dialog(operator)).to_contain_text("Counting…")
        operator.tab.keyboard.type("renamed\n")
        operator.wait_until("the count is requested", lambda: counts)[0].continue_()
        operator.wait_until("the znode is renamed", lambda: client.exists(f"{ROOT_PATH}/renamed"))


@pytest.mark.thorough
def test_bulk_delete_removes_selected_znodes(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        for name in "abc":
            # These names sort first, so their rows do not shift when the UI removes znodes that other tests deleted.
            client.create(f"{ROOT_PATH}/0-{name}")
        operator.open(znode_url(ROOT_PATH))
        operator.row(ROOT_PATH).locator("[data-expander]").click()
        operator.row("0-a").click()
        operator.row("0-b").click(modifiers=["Control"])
        expect(operator.find(".bulk-actions")).to_contain_text("2 selected")
        operator.row("0-a").click()
        operator.row("0-c").click(modifiers=["Shift"])
        expect(operator.find(".bulk-actions")).to_contain_text("3 selected")
        operator.row("0-b").click(modifiers=["Control"])
        operator.row("0-a").click(button="right")
        expect(operator.find(".menu .menu-title")).to_have_text("2 znodes")
        operator.tab.keyboard.press("Escape")
        expect(operator.tab.get_by_role("tree")).to_be_focused()
        operator.tab.keyboard.press("Delete")
        dialog(operator).get_by_role("button", name="Delete 2 znodes").click()
        toast = operator.find(".toast", "Deleted 2 znodes.")
        expect(toast).to_be_visible()
        client.sync(ROOT_PATH)
        assert [name for name in client.get_children(ROOT_PATH) if name.startswith("0-")] == ["0-b"]
        client.delete(f"{ROOT_PATH}/0-b")
        toast.get_by_role("button", name="Undo").click()
        dialog(operator).get_by_role("button", name="Restore 2 znodes").click()
        operator.finish_job("Restored 2 of 2 znodes")
        client.sync(ROOT_PATH)
        assert {name for name in client.get_children(ROOT_PATH) if name.startswith("0-")} == {"0-a", "0-c"}


@pytest.mark.thorough
def test_bulk_delete_does_not_exceed_confirmed_count(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        for name, child_count in (("1-a", 30), ("1-b", 20), ("1-c", 0)):
            client.ensure_path(f"{ROOT_PATH}/{name}")
            for number in range(child_count):
                client.create(f"{ROOT_PATH}/{name}/{number}", b"x" * 10)
        client.create(f"{ROOT_PATH}/1-a/held", ephemeral=True)
        operator.open(znode_url(ROOT_PATH))
        operator.row(ROOT_PATH).locator("[data-expander]").click()
        operator.row("1-a").click()
        for name in ("1-b", "1-c"):
            operator.row(name).click(modifiers=["Control"])
        operator.find(".bulk-actions").get_by_role("button", name="Delete").click()
        expect(dialog(operator)).to_contain_text("54 znodes with 500 B of data")
        expect(dialog(operator)).to_contain_text("1 is ephemeral, owned by these sessions")
        delete_button = dialog(operator).get_by_role("button", name="Delete 54 znodes")
        expect(delete_button).to_be_disabled()
        dialog(operator).get_by_label("Confirmation").fill("delete 54")
        client.create(f"{ROOT_PATH}/1-b/late")
        delete_button.click()
        expect(dialog(operator)).to_contain_text("2 of 3 done; 1 failed.")
        client.sync(ROOT_PATH)
        names = set(client.get_children(ROOT_PATH))
        assert "1-b" in names
        assert not {"1-a", "1-c"} & names


def test_recursive_delete_requires_typing_the_path(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        for number in range(40):
            client.create(f"{ROOT_PATH}/deep/{number}", b"x" * 10, makepath=True)
        operator.open(znode_url(f"{ROOT_PATH}/deep"))
        choose_action(operator, "Delete…")
        expect(dialog(operator)).to_contain_text("41 znodes with 400 B of data")
        delete_button = dialog(operator).get_by_role("button", name="Delete 41 znodes")
        expect(delete_button).to_be_disabled()
        dialog(operator).get_by_label("To confirm, type the path").fill(f"{ROOT_PATH}/deep")
        delete_button.click()
        operator.finish_job("Deleted all 41 znodes.")
        assert not client.exists(f"{ROOT_PATH}/deep")
    operator.open("/znodes")
    operator.choose_from_account_menu("Jobs")
    expect(operator.find(".tray")).to_contain_text(f"Delete {ROOT_PATH}/deep")


@pytest.mark.thorough
def test_export_import_and_rename_subtree(operator: Page, demo: Demo, tmp_path: Path) -> None:
    with demo.zookeeper() as client:
        client.create(f"{ROOT_PATH}/from/a", b"\x00\xff", makepath=True)
        client.create(f"{ROOT_PATH}/from/b", b"text")
        operator.open(znode_url(f"{ROOT_PATH}/from"))
        choose_action(operator, "Export")
        with operator.tab.expect_download() as download_info:
            dialog(operator).get_by_role("button", name="Download").click()
        file = tmp_path / "export.ndjson"
        download_info.value.save_as(file)
        operator.tab.keyboard.press("Escape")
        client.create(f"{ROOT_PATH}/into")
        operator.open(znode_url(f"{ROOT_PATH}/into"))
        choose_action(operator, "Import…")
        dialog(operator).get_by_label("Choose a file").set_input_files(file)
        expect(dialog(operator).get_by_label("To", exact=True)).to_have_value(f"{ROOT_PATH}/into/from")
        dialog(operator).get_by_label("To", exact=True).fill(f"{ROOT_PATH}/into")
        dialog(operator).get_by_role("button", name="Dry run").click()
        expect(dialog(operator)).to_contain_text("Creates 2 znodes")
        assert client.get_children(f"{ROOT_PATH}/into") == []
        dialog(operator).get_by_role("button", name="Create 2 znodes").click()
        operator.finish_job("Imported 2 of 2 znodes")
        client.sync(ROOT_PATH)
        assert client.get(f"{ROOT_PATH}/into/a")[0] == b"\x00\xff"
        operator.tab.keyboard.press("F2")
        expect(dialog(operator).get_by_label("To", exact=True)).to_be_focused()
        operator.tab.keyboard.type("onto")
        dialog(operator).get_by_role("button", name="Dry run").click()
        dialog(operator).get_by_label("To confirm, type the source path").fill(f"{ROOT_PATH}/into")
        dialog(operator).get_by_role("button", name="Rename").click()
        operator.finish_job("Moved 3 znodes")
        expect(operator.find(".inspector .znode-name")).to_contain_text("onto")
        client.sync(ROOT_PATH)
        assert sorted(client.get_children(f"{ROOT_PATH}/onto")) == ["a", "b"]
        assert not client.exists(f"{ROOT_PATH}/into")


@pytest.mark.thorough
def test_canceled_job_reports_its_progress(operator: Page, demo: Demo) -> None:
    count = 20_000
    # On a busy machine, so many changes can make the bridge briefly unresponsive, which fails background requests.
    operator.expected_errors.add("503")
    with demo.zookeeper() as client:
        create_znodes(
            client,
            ((f"{ROOT_PATH}/lots{suffix}", b"") for suffix in ("", *(f"/{number:05}" for number in range(count)))),
        )
        operator.open(znode_url(f"{ROOT_PATH}/lots"))
        # Wait for the bridge to catch up with the writes. The bridge refuses to count znodes while it is several
        # seconds behind, which can happen on a busy machine.
        expect(operator.row("lots")).to_contain_text("20,000")
        choose_action(operator, "Delete…")
        expect(dialog(operator)).to_contain_text("20,001 znodes")
        dialog(operator).get_by_label("To confirm, type the path").fill(f"{ROOT_PATH}/lots")
        dialog(operator).get_by_role("button", name="Delete 20,001 znodes").click()
        dialog(operator).get_by_role("button", name="Stop").click()
        expect(dialog(operator)).to_contain_text("before the job was canceled")
        match = re.search(r"Deleted ([\d,]+) of 20,001 znodes", dialog(operator).inner_text())
        client.sync(ROOT_PATH)
        remaining = len(client.get_children(f"{ROOT_PATH}/lots"))
        assert match
        assert count - int(match[1].replace(",", "")) == remaining > 0


@pytest.mark.thorough
def test_diff_compares_two_subtrees(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        for path, data in (
            (f"{ROOT_PATH}/left/x", b"1"),
            (f"{ROOT_PATH}/right/x", b"2"),
            (f"{ROOT_PATH}/right/y", b""),
        ):
            client.create(path, data, makepath=True)
    operator.open(znode_url(f"{ROOT_PATH}/left"))
    choose_action(operator, "Diff")
    dialog(operator).get_by_label("Other path").fill(f"{ROOT_PATH}/right")
    dialog(operator).get_by_role("button", name="Diff").click()
    expect(dialog(operator)).to_contain_text(f"1 znode differs, 1 is only in {ROOT_PATH}/right")
    dialog(operator).get_by_role("button", name=f"{ROOT_PATH}/right/y").click()
    expect(dialog(operator).locator(".value-diff-sides")).to_contain_text(f"{ROOT_PATH}/left/y: absent")


@pytest.mark.thorough
def test_diff_copies_all_differences(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        for path, data in (("old/x", b"1"), ("new/x", b"2"), ("new/y/z", b"3")):
            client.create(f"{ROOT_PATH}/{path}", data, makepath=True)
        operator.open(znode_url(f"{ROOT_PATH}/old"))
        choose_action(operator, "Diff")
        dialog(operator).get_by_label("Other path").fill(f"{ROOT_PATH}/new")
        dialog(operator).get_by_role("button", name="Diff").click()
        dialog(operator).get_by_role("button", name=f"Copy to {ROOT_PATH}/old").click()
        dialog(operator).get_by_role("button", name="Overwrite 1, create 2").click()
        operator.finish_job("Copied 3 of 3")
        client.sync(ROOT_PATH)
        assert [client.get(f"{ROOT_PATH}/old/{path}")[0] for path in ("x", "y/z")] == [b"2", b"3"]


def test_viewer_has_no_write_controls(viewer: Page) -> None:
    viewer.open(znode_url(ROOT_PATH))
    expect(viewer.find(".znode-name")).to_contain_text(ROOT_PATH)
    expect(viewer.find(".action-bar, .root-bar, .row-checkbox, zs-job-tray-button button")).to_have_count(0)
    for key in ("Shift+N", "Shift+E", "Shift+M", "F2", "Delete"):
        viewer.tab.keyboard.press(key)
    viewer.row(ROOT_PATH).click(button="right")
    viewer.tab.keyboard.press("Shift+F10")
    expect(dialog(viewer)).to_have_count(0)
    expect(viewer.find(".menu")).to_have_count(0)
    viewer.tab.get_by_role("tab", name="ACL").click()
    expect(viewer.find(".acl")).to_contain_text("Anyone has all permissions.")
    expect(viewer.button(re.compile("Change"))).to_have_count(0)


@pytest.mark.thorough
def test_long_hostile_name_is_escaped_and_fits_every_dialog(operator: Page, demo: Demo) -> None:
    with demo.zookeeper() as client:
        client.create(f"{ROOT_PATH}/{HOSTILE_NAME}", HOSTILE_NAME.encode())
    operator.tab.set_viewport_size({"width": 390, "height": 844})
    operator.open(znode_url(f"{ROOT_PATH}/{HOSTILE_NAME}"))
    operator.button("Actions", exact=True).click()
    expect(operator.find(".menu")).to_be_visible()
    items = operator.find(".menu [role=menuitem]:not([aria-disabled]) b").all_inner_texts()
    dialog_items = [item for item in items if item.endswith("…")]
    assert len(dialog_items) > 3
    operator.expected_errors.add("404")  # Restore finds no change to undo.
    operator.tab.keyboard.press("Escape")
    for item in dialog_items:
        choose_action(operator, item)
        expect(dialog(operator)).to_be_visible()
        operator.tab.wait_for_timeout(50)
        overflows_script = "(element) => element.scrollWidth > element.clientWidth"
        assert not dialog(operator).evaluate(overflows_script), f"the {item} dialog must fit a phone screen"
        assert operator.find("#app img:not(.cm-widgetBuffer), #app script, dialog img").count() == 0
        operator.tab.keyboard.press("Escape")
        expect(dialog(operator)).to_have_count(0)


@pytest.mark.thorough
def test_selection_and_menu_work_by_touch(open_page: OpenPage, operator_state: StorageState) -> None:
    page = open_page(operator_state, viewport={"width": 390, "height": 844}, has_touch=True, is_mobile=True)
    page.open("/znodes")
    box = page.row(ROOT_PATH).locator(".row-checkbox").bounding_box()
    assert box is not None
    assert box["width"] >= 24
    page.row(ROOT_PATH).locator(".row-checkbox").tap()
    expect(page.find(".bulk-actions")).to_contain_text("1 selected")
    page.find(".root-bar button").tap()
    expect(page.find(".menu")).to_be_visible()


def test_diff_with_a_directory_and_a_zoonavigator_export(operator: Page, demo: Demo, tmp_path: Path) -> None:
    with demo.zookeeper() as client:
        client.create(f"{ROOT_PATH}/conf/a", b"old", makepath=True)
        client.create(f"{ROOT_PATH}/sibling")
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf/a").write_text("new value")
    acl = [{"scheme": "world", "id": "anyone", "permissions": ["create", "delete", "read", "write", "admin"]}]
    child = {"h": {"acl": acl, "path": "/conf/a", "data": "b2xk"}, "t": []}
    (tmp_path / "export.json").write_text(json.dumps([{"h": {"acl": acl, "path": "/conf", "data": ""}, "t": [child]}]))
    operator.open(znode_url(f"{ROOT_PATH}/conf"))
    for label, name, result in (("directory", "conf", "new value"), ("file", "export.json", "No differences in 2")):
        choose_action(operator, "Diff…")
        dialog(operator).get_by_label("a file or a directory").check()
        dialog(operator).get_by_label(f"Choose a {label}").set_input_files(tmp_path / name)
        dialog(operator).get_by_role("button", name="Diff").click()
        expect(dialog(operator)).to_contain_text(result)
        operator.tab.keyboard.press("Escape")
