// In `page.fakeTree`, `add` sets up a znode silently, whereas `create` and `remove` are live changes
// that the pane is notified of.
import { afterEach, expect, it, vi } from "vitest";
import { CodeViewer } from "../../../src/features/editor/code_viewer";
import type { ChildRow } from "../../../src/live/protocol";
import { mountAsOperator } from "./fixture";

// The pane remembers the chosen data format in localStorage.
afterEach(() => localStorage.clear());

// ZooKeeper also uses the ephemeralOwner field to mark container and TTL znodes, but those values are not sessions.
it.each<[Partial<ChildRow>, string[]]>([
  [{ kind: "persistent", owner: "0x0" }, []],
  [{ kind: "container", owner: "0x8000000000000000" }, []],
  [{ kind: "ttl", owner: "0xff00000000002710" }, []],
  [{ kind: "ephemeral", owner: "0x200003a7c5e0004" }, ["Owned by session 0x200003a7c5e0004"]],
])("names an owner only for an ephemeral znode: %j", async (row, expected) => {
  const page = await mountAsOperator();
  page.fakeTree.add("/app", row);
  await page.showPane("/app");
  expect(page.text(".znode-tabs")).toContain("Data"); // The pane has loaded.
  expect(page.texts(".znode-owner")).toEqual(expected);
});

/** Returns the text of the ACL tab for a znode that only this identity can read. */
async function getAclTabText(reader: { scheme: string; id: string }): Promise<string> {
  const page = await mountAsOperator(({ pathname }) =>
    pathname === "/api/acl" ? { acl: [{ ...reader, perms: "r" }], aversion: 0 } : undefined,
  );
  page.fakeTree.add("/app");
  await page.showPane("/app");
  await page.click("ACL");
  return page.text(".znode-panel");
}

it("warns that every Zooscope user can see data that the ACL restricts to one user", async () => {
  const text = await getAclTabText({ scheme: "digest", id: "alice:•••" });
  expect(text).toContain("can read its data");
  expect(text).toContain("every Zooscope user with access to this cluster");
});

it("does not warn about Zooscope's users if the ACL lets anyone read the data", async () => {
  const text = await getAclTabText({ scheme: "world", id: "anyone" });
  expect(text).toContain("can read its data");
  expect(text).not.toContain("every Zooscope user with access to this cluster");
});

it("replaces the edit button with the reason if Zooscope cannot write the data", async () => {
  let denial: object | null = { code: "acl-denied", message: "The ACL does not let Zooscope write.", hint: "" };
  const page = await mountAsOperator(({ pathname }) =>
    pathname === "/api/acl" ? { acl: [], aversion: 0, data_problem: denial } : undefined,
  );
  const openEditor = vi.fn();
  page.services.editor.open = openEditor;
  page.fakeTree.add("/app", {}, "hello");
  await page.showPane("/app");
  expect(page.text(".znode-meta")).toContain("not let Zooscope write");
  expect(page.texts(".znode-edit")).toEqual([]);
  await page.runAction("edit", "/app");
  expect(openEditor).not.toHaveBeenCalled();

  // The button returns once the ACL allows writing and has been read again.
  denial = null;
  page.services.znodeActions.inspectedAcl.invalidate();
  await page.settle();
  await page.click("Edit");
  expect(openEditor).toHaveBeenCalledWith("/app");
});

it("keeps the tab in the URL and across znodes, without showing the previous znode's data", async () => {
  const page = await mountAsOperator();
  page.fakeTree.add("/a", {}, "first");
  page.fakeTree.add("/b", {}, "second");
  await page.showPane("/a");
  await page.click("Stat");
  expect(location.search).toContain("znode-tab=stat");
  await page.showPane("/b");
  expect(page.text("[aria-selected=true]")).toBe("Stat");
  await page.click("Data");
  expect(page.text(".code")).toBe("second");
});

it("detects and indents JSON", async () => {
  const page = await mountAsOperator();
  page.fakeTree.add("/app", {}, '{"a":1}');
  await page.showPane("/app");
  expect(page.text()).toContain("JSON, UTF-8, 7 bytes");
  expect(page.find(".code").textContent).toBe('{\n  "a": 1\n}');
});

it("shows JSON unformatted if the text format is chosen", async () => {
  const page = await mountAsOperator();
  page.fakeTree.add("/app", {}, '{"a":1}');
  await page.showPane("/app");
  const select = page.find<HTMLSelectElement>(".znode-select");
  select.value = "text";
  select.dispatchEvent(new Event("change"));
  await page.settle();
  expect(page.text(".code")).toBe('{"a":1}');
});

it("keeps the last value of a deleted znode until the znode is re-created", async () => {
  const page = await mountAsOperator();
  page.fakeTree.add("/app", {}, "hello");
  await page.showPane("/app");

  page.fakeTree.remove("/app");
  await page.settle();
  await page.setView({ now: page.view.now + 3_000 });
  expect(page.text()).toContain("Deleted 3 s ago");
  expect(page.find(".znode-pane").className).toContain("past");
  expect(page.text(".code")).toBe("hello");
  await page.click("Stat");
  expect(page.text()).not.toContain("0 children");

  page.fakeTree.create("/app", {}, "[]");
  await page.settle();
  expect(page.text()).not.toContain("Deleted");
  expect(page.text()).toContain("with 0 children");
});

it("hides redacted data", async () => {
  const page = await mountAsOperator();
  page.fakeTree.add("/keys", { redacted: true }, "opensesame");
  await page.showPane("/keys");
  expect(page.text(".znode-panel")).toContain("is redacted");
  expect(page.texts(".code, .znode-edit")).toEqual([]);
});

it("escapes hostile names and data", async () => {
  const path = "/<img src=x onerror=alert(1)>";
  const page = await mountAsOperator();
  page.fakeTree.add(path, {}, "<script>alert(1)</script>");
  await page.showPane(path);
  expect(page.text(".code")).toBe("<script>alert(1)</script>");
  expect(page.texts("img, script")).toEqual([]);
});

it("unsubscribes when it is removed", async () => {
  const page = await mountAsOperator();
  page.fakeTree.add("/app");
  await page.showPane("/app");
  await page.render(null);
  const subscriptions = [...page.fakeTree.open];
  expect(subscriptions).toEqual([]);
});

it("highlights a search match", async () => {
  const page = await mountAsOperator();
  page.services.editor.loadViewer = async () => CodeViewer;
  page.fakeTree.add("/app", {}, "hello there");
  page.services.navigation.highlightMatch("/app", { before: "hello ", match: "there", after: "" });
  await page.showPane("/app");
  expect(page.find(".code").shadowRoot!.querySelector("mark")?.textContent).toBe("there");
});

it.each([
  ["in the viewer", async () => CodeViewer],
  ["if the viewer fails to load", () => Promise.reject(new Error("offline"))],
])("shows invisible characters %s", async (_, loadViewer) => {
  const page = await mountAsOperator();
  page.services.editor.loadViewer = loadViewer;
  page.fakeTree.add("/app", {}, "a\u202e b\u{e0041}\rc\r\n");
  await page.showPane("/app");
  const code = page.find(".code");
  const content = code.shadowRoot?.querySelector(".cm-content") ?? code;
  expect(content.textContent.trim()).toBe(String.raw`a\u202E b\u{E0041}\u000Dc`);
});
