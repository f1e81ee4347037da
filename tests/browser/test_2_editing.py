"""Editing a znode's data: saved over what was seen and nothing else, kept exactly, and not there for a viewer."""

from __future__ import annotations

import gzip
from collections.abc import Iterator

import pytest
from kazoo.client import KazooClient
from kazoo.security import ACL, Id, Permissions
from playwright.sync_api import Locator, expect

from tests.browser.demo import Demo
from tests.browser.page import Page, znode_url
from tests.support.ensemble import TIMEOUT_SCALE

TOP = "/editing"


@pytest.fixture(scope="module")
def client(demo: Demo) -> Iterator[KazooClient]:
    with demo.zookeeper() as client:
        client.ensure_path(TOP)
        yield client
        client.delete(TOP, recursive=True)


def editor(page: Page, path: str, verb: str = "Edit") -> Locator:
    """Open it; every test looks for violations of the Content-Security-Policy, which the browser would log."""
    page.open(znode_url(path))
    page.find(".insp .zn-edit", verb).click()
    dialog = page.find("dialog.edit")
    expect(dialog.locator(".cm-content").first).to_be_focused(timeout=15_000 * TIMEOUT_SCALE)
    return dialog


def at_end(page: Page, text: str) -> None:
    page.tab.keyboard.press("ControlOrMeta+End")
    page.tab.keyboard.type(text)


def button(dialog: Locator, name: str) -> Locator:
    return dialog.get_by_role("button", name=name)


def save(dialog: Locator) -> None:
    """Look at what would be saved, and save it."""
    button(dialog, "Review").click()
    expect(dialog.locator(".edit-choices")).to_be_visible()
    button(dialog, "Save").click()


def test_json_is_laid_out_checked_and_saved(operator: Page, client: KazooClient) -> None:
    path = f"{TOP}/json"
    client.create(path, b'{"id":12345678901234567890,"n":1.10}\r\n')
    dialog = editor(operator, path)
    expect(dialog).to_contain_text("Version 0 · UTF-8, on one line")
    expect(dialog.locator(".cm-line")).to_have_count(5)
    operator.tab.keyboard.press("ControlOrMeta+s")
    expect(dialog).to_contain_text("There are no changes to save.")
    assert client.get(path)[1].version == 0
    at_end(operator, "x")
    expect(dialog.locator(".edit-fault")).to_contain_text("Line 5, column 1 JSON can have only one value")
    operator.tab.keyboard.press("ControlOrMeta+s")
    expect(dialog).to_contain_text("Syntax error in JSON.")
    button(dialog, "Go to error").click()
    operator.tab.keyboard.press("ControlOrMeta+End")
    operator.tab.keyboard.press("Backspace")
    expect(dialog.locator(".edit-fault")).to_have_count(0)
    dialog.get_by_label("Save on one line").uncheck()
    operator.tab.keyboard.press("ControlOrMeta+s")
    expect(dialog.locator(".cm-merge-a .cm-line").first).to_have_text('{"id":12345678901234567890,"n":1.10}')
    operator.tab.keyboard.press("ControlOrMeta+s")
    expect(dialog).to_have_count(0)
    expect(operator.find(".toasts")).to_contain_text("version 1")
    operator.tab.keyboard.press("?")
    notice = operator.find("dialog[open] .toast")
    button(notice, "Dismiss").click()
    expect(notice).to_have_count(0)
    assert client.get(path)[0] == b'{\r\n  "id": 12345678901234567890,\r\n  "n": 1.10\r\n}\r\n'


def test_a_change_meanwhile_is_told_and_both_values_are_shown(operator: Page, client: KazooClient) -> None:
    path = f"{TOP}/conflict"
    client.create(path, b"first")
    dialog = editor(operator, path)
    at_end(operator, " mine")
    client.set(path, b"theirs")
    expect(dialog).to_contain_text("Changed to version 1")
    expect(dialog.locator(".cm-line")).to_have_text("first mine")
    button(dialog, "Review").click()
    expect(dialog.locator(".cm-merge-a .cm-line")).to_have_text("theirs")
    expect(dialog.locator(".cm-merge-b .cm-line")).to_have_text("first mine")
    assert client.get(path)[0] == b"theirs"
    operator.tab.keyboard.press("Escape")
    expect(dialog).to_contain_text("Merged the changes from version 1.")
    expect(dialog).not_to_contain_text("Close without saving?")
    client.set(path, b"others")
    expect(dialog).to_contain_text("Changed to version 2")
    button(dialog, "Show diff").click()
    expect(dialog.locator(".cm-merge-a .cm-line")).to_have_text("others")
    button(dialog, "Use version 2").click()
    expect(dialog.locator(".cm-line")).to_have_text("others")
    operator.tab.keyboard.press("ControlOrMeta+z")
    expect(dialog.locator(".cm-line")).to_have_text("first mine")
    client.set(path, b"again")
    expect(dialog).to_contain_text("Changed to version 3")
    button(dialog, "Show diff").click()
    expect(dialog).to_contain_text("Conflict at line 1:")
    button(dialog, "Save my changes").click()
    expect(dialog).to_have_count(0)
    data, stat = client.get(path)
    assert (data, stat.version) == (b"first mine", 4)


@pytest.mark.thorough
def test_bytes_are_edited_in_hex_and_kept_exactly(operator: Page, client: KazooClient) -> None:
    data = bytes(range(256)) + b"\r\n\xef\xbb\xbf"
    client.create(f"{TOP}/bytes", data)
    dialog = editor(operator, f"{TOP}/bytes")
    expect(dialog.locator(".edit-tools select")).to_have_value("hex")
    expect(dialog.locator(".cm-line").nth(4)).to_contain_text("@ABCDEFGHIJKLMNO")
    at_end(operator, "\n0")
    expect(dialog.locator(".edit-fault")).to_contain_text("A hex digit is missing")
    at_end(operator, "0 FF")
    operator.tab.keyboard.press("ControlOrMeta+Home")
    for _ in range(3):
        operator.tab.keyboard.press("Delete")
    expect(dialog.locator(".edit-fault")).to_have_count(0)
    save(dialog)
    expect(dialog).to_have_count(0)
    assert client.get(f"{TOP}/bytes")[0] == data[1:] + b"\x00\xff"


@pytest.mark.thorough
def test_what_was_packed_is_saved_packed(operator: Page, client: KazooClient) -> None:
    client.create(f"{TOP}/packed", gzip.compress(b'{"a": 1}'))
    dialog = editor(operator, f"{TOP}/packed")
    expect(dialog.locator(".cm-line")).to_have_text(["{", '  "a": 1', "}"])
    at_end(operator, "\n")
    save(dialog)
    expect(dialog).to_have_count(0)
    assert gzip.decompress(client.get(f"{TOP}/packed")[0]) == b'{"a": 1}\n'


@pytest.mark.thorough
def test_text_that_is_not_utf_8_is_read_as_chosen_and_saved_so(operator: Page, client: KazooClient) -> None:
    path = f"{TOP}/encoded/gbk"
    client.create(path, "服务器 北京\r\n".encode("gbk"), makepath=True)
    operator.open(znode_url(path))
    shown = operator.find(".insp .code")
    expect(shown).to_contain_text("b7 fe")
    expect(operator.find(".insp")).to_contain_text("This may be text in another encoding: ")
    operator.find(".insp .zn-select").select_option(label="GBK")
    expect(shown).to_contain_text("服务器 北京")
    operator.tab.reload()
    expect(shown).to_contain_text("服务器 北京")
    dialog = editor(operator, path)
    expect(dialog).to_contain_text("Version 0 · GBK · text, CRLF line endings")
    at_end(operator, "😀")
    operator.expected_errors = {"400"}
    button(dialog, "Review").click()
    expect(dialog).to_contain_text("Cannot save: The character at line 2, column 1 cannot be encoded in GBK.")
    operator.tab.keyboard.press("Backspace")
    at_end(operator, "上海")
    save(dialog)
    expect(dialog).to_have_count(0)
    assert client.get(path)[0] == "服务器 北京\r\n上海".encode("gbk")


@pytest.mark.thorough
def test_nothing_that_was_typed_is_lost(operator: Page, client: KazooClient) -> None:
    path = f"{TOP}/draft"
    client.create(path, b"kept")
    dialog = editor(operator, path)
    at_end(operator, " and typed")
    operator.tab.keyboard.press("Escape")
    expect(dialog).to_contain_text("Close without saving?")
    operator.tab.keyboard.press("Escape")
    expect(dialog).not_to_contain_text("Close without saving?")
    operator.tab.keyboard.press("Escape")
    button(dialog, "Keep draft").click()
    expect(dialog).to_have_count(0)
    client.delete(path)
    acl = [ACL(Permissions.READ | Permissions.WRITE, Id("world", "anyone"))]
    client.create(path, b"made anew", acl=acl)
    dialog = editor(operator, path, "Resume editing")
    expect(dialog.locator(".cm-line")).to_have_text("kept and typed")
    expect(dialog).to_contain_text("your draft")
    expect(dialog).to_contain_text("Deleted and re-created, now at version 0")
    client.delete(path)
    expect(dialog).to_contain_text("This znode was deleted")
    button(dialog, "Re-create znode").click()
    expect(dialog).to_have_count(0)
    assert client.get(path)[0] == b"kept and typed" and client.get_acls(path)[0] == acl


@pytest.mark.thorough
def test_a_viewer_has_no_editor(viewer: Page, client: KazooClient) -> None:
    client.ensure_path(f"{TOP}/seen")
    client.set(f"{TOP}/seen", gzip.compress(b"a: 1\nb: 2\n"))
    viewer.open(znode_url(f"{TOP}/seen"))
    expect(viewer.find(".insp .zn")).to_contain_text("gzip, then YAML")
    expect(viewer.find(".insp .code")).to_contain_text("b: 2")
    expect(viewer.find(".insp .zn-edit")).to_have_count(0)
    viewer.tab.keyboard.press("e")
    expect(viewer.find("dialog[open]")).to_have_count(0)


@pytest.mark.thorough
def test_an_earlier_value_is_put_back(operator: Page, client: KazooClient) -> None:
    path = f"{TOP}/past"
    client.create(path, b'{"pool":20,"host":"a"}')
    client.set(path, b'{"pool":200,"host":"a"}')
    operator.open(znode_url(path))
    operator.tab.get_by_role("tab", name="History").click()
    changes = operator.find(".history")
    expect(changes.locator("[data-kind=data] [data-sign='-']")).to_have_text('  "pool": 20,')
    expect(changes.locator("[data-kind=data] [data-sign='+']")).to_have_text('  "pool": 200,')
    changes.get_by_role("button", name="Revert").click()
    dialog = operator.find("dialog.edit")
    expect(dialog).to_contain_text("Earlier value (unsaved)")
    expect(dialog.locator(".cm-merge-b .cm-changedLine")).to_have_text('  "pool": 20,')
    button(dialog, "Save").click()
    expect(changes.locator("h3").first).to_contain_text("Version 2")
    assert client.get(path)[0] == b'{"pool":20,"host":"a"}'


@pytest.mark.thorough
def test_a_person_finds_who_deleted_a_subtree_and_brings_it_back(operator: Page, client: KazooClient) -> None:
    path = f"{TOP}/orders"
    acl = [ACL(Permissions.READ, Id("world", "anyone")), ACL(Permissions.ALL, Id("ip", "127.0.0.1"))]
    for below, data in (("", b"all"), ("/1", b"one"), ("/2", b"two")):
        client.create(path + below, data, acl=acl)
    client.delete(path, recursive=True)
    operator.open("/znodes")
    operator.tab.get_by_role("combobox", name="Search znodes").fill("orders")
    found = operator.find(".seek-deleted button", path)
    expect(found).to_contain_text("deleted")
    found.click()
    deletion = operator.find(".history [data-kind=deleted]")
    expect(deletion).to_contain_text(f"session 0x{client.client_id[0]:x}")
    button(deletion, "Restore").click()
    dialog = operator.find("dialog[open]")
    expect(button(dialog, "Restore 3 znodes")).to_be_focused()
    operator.tab.keyboard.press("Enter")
    button(dialog, "Show in tree").click()
    expect(operator.find(".insp .zn")).to_contain_text("all")
    assert [client.get(path + below)[0] for below in ("", "/1", "/2")] == [b"all", b"one", b"two"]
    assert client.get_acls(f"{path}/2")[0] == acl
