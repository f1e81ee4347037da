// A search starts 200 ms after the last keystroke, as one subscription for paths and one for data. The fake tree at
// once reports the hits in the first 40% of its znodes (162 of 406), and the rest after another 300 ms. It says that it
// has searched only the first 1,024 bytes of each znode's data.
import { html, render } from "lit";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { formatSequence, type FakeTree } from "../../../gallery/fake_tree";
import { ROW_HEIGHT_PX } from "../../../src/features/tree/scroll_scale";
import { searchTopic } from "../../../src/live/topics";
import { TreeHarness } from "./harness";
import { waitFor } from "../../support/clock";

const DEFAULT_HIT_LIMIT = 200;

let page: TreeHarness;
let tree: FakeTree;
let root: HTMLElement;

beforeEach(async () => {
  page = new TreeHarness();
  tree = page.tree;
  root = page.root;
  // The tree has 406 znodes: 3 at the top level, 3 under /election and 400 under /wide.
  tree.add("/election", {}, "");
  tree.add("/wide", {}, "");
  tree.add("/config", {}, "retry = <b>never</b>");
  for (let at = 0; at < 3; at += 1) tree.add(`/election/c_${formatSequence(at)}`, { kind: "ephemeral" });
  for (let at = 0; at < 400; at += 1) tree.add(`/wide/item-${at}`);
  await page.advance(100);
});

afterEach(() => {
  render(html``, root);
  expect([...tree.open], "removing the panel must end all subscriptions").toEqual([]);
});

const field = (): HTMLInputElement => root.querySelector<HTMLInputElement>(".search-field input")!;
function type(text: string): void {
  field().value = text;
  field().dispatchEvent(new Event("input", { bubbles: true }));
}
async function press(key: string): Promise<void> {
  field().dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
  await page.advance(50);
}
async function click(label: string): Promise<void> {
  const match = [...root.querySelectorAll<HTMLElement>(".tree-search button")].find(
    (element) => element.textContent?.trim() === label,
  );
  if (!match) throw new Error(`no button ${label}`);
  match.click();
  await page.advance(50);
}
/** Waits until the search has reported its early hits, but has not finished. */
const waitForSearchStart = (): Promise<void> => page.advance(400);
const waitForSearchEnd = (): Promise<void> => page.advance(800);
const submit = (): boolean =>
  root.querySelector("form")!.dispatchEvent(new Event("submit", { bubbles: true, cancelable: true }));
const statusText = (): string => (root.querySelector(".search-status")?.textContent ?? "").replace(/\s+/g, " ").trim();
const hits = (): string[] =>
  [...root.querySelectorAll(".search-hit")].map((hit) => hit.querySelector(".hit-path")!.textContent!.trim());
/** Returns the keys of the active search subscriptions. */
const searches = (): string[] => [...tree.open].filter((topic) => topic.startsWith("search"));

/** Returns a deletion as the history API reports it. */
const recordedDeletion = (path: string, { minutesAgo = 0, author = "" } = {}): object => ({
  id: path,
  zxid: "0x1",
  at: page.view.serverNow - minutesAgo * 60_000,
  kind: "deleted",
  path,
  session: "",
  author,
  writes: 1,
  missing_reason: "",
});

test("starts after a pause in typing, and shows progress and early hits", async () => {
  type("c");
  await page.advance(100);
  type("c_0");
  await page.advance(100);
  expect(searches()).toEqual([]);
  await page.advance(200);
  expect(searches()).toEqual([
    searchTopic("c_0", "path", "substring", DEFAULT_HIT_LIMIT),
    searchTopic("c_0", "data", "substring", DEFAULT_HIT_LIMIT),
  ]);
  expect(statusText()).toBe("3 in paths, none in the first 1,024 bytes of data, searched 162 of 406 Cancel");
  await waitForSearchEnd();
  expect(statusText()).toContain("3 in paths, none in the first 1,024 bytes of data.");
  expect(hits()).toEqual([0, 1, 2].map((at) => `/election/c_${formatSequence(at)}`));
  expect(root.querySelector(".search-hit mark")?.textContent).toBe("c_0");
  expect(field().getAttribute("aria-expanded")).toBe("true");
});

test("does not trim the search text", async () => {
  tree.add("/two words");
  type("two ");
  await waitForSearchEnd();
  expect(hits()).toEqual(["/two words"]);
});

test("rejects text that is too long", async () => {
  type("x".repeat(1_001));
  await waitForSearchStart();
  expect(statusText()).toContain("1,001 characters. The limit is 1,000");
  expect(searches()).toEqual([]);
});

test("a new search replaces the previous one, and Escape ends it", async () => {
  type("item");
  await waitForSearchEnd();
  type("item-3");
  await waitForSearchEnd();
  expect(searches()).toEqual([
    searchTopic("item-3", "path", "substring", DEFAULT_HIT_LIMIT),
    searchTopic("item-3", "data", "substring", DEFAULT_HIT_LIMIT),
  ]);
  await press("Escape");
  expect(searches()).toEqual([]);
  expect(field().value).toBe("");
  expect(root.querySelector(".search-hit")).toBeNull();
});

test("offers to show 1,000 hits if the results are truncated", async () => {
  type("item");
  await waitForSearchEnd();
  expect(statusText()).toContain("First 200 in paths, none in the first 1,024 bytes of data. Show 1,000");
  await click("Show 1,000");
  await waitForSearchEnd();
  expect(hits()).toHaveLength(400);
});

test("can be canceled and restarted", async () => {
  tree.searchDurationMs = 60_000;
  type("item");
  await waitForSearchStart();
  expect(statusText()).toContain("searched 162 of 406");
  await click("Cancel");
  expect(searches()).toEqual([]);
  expect(statusText()).toContain("canceled: searched 162 of 406");
  // The hits found before the cancellation remain.
  expect(hits().length).toBeGreaterThan(100);
  await click("Search again");
  expect(searches()).toHaveLength(2);
});

test("arrow keys move through the hits, and Enter opens one", async () => {
  type("c_0");
  await waitForSearchEnd();
  await press("ArrowDown");
  await press("ArrowDown");
  expect(root.querySelector(".search-hit.active")?.id).toBe(field().getAttribute("aria-activedescendant"));
  // Move to the first hit, and back to the second.
  await press("ArrowUp");
  await press("ArrowDown");
  submit();
  await page.advance(1000);
  expect(page.view.selection).toEqual({ kind: "znode", path: `/election/c_${formatSequence(1)}` });
  expect(hits()).toHaveLength(3);
});

test.each(["ArrowUp", "ArrowDown"])("Enter does not open a hit of the previous query after %s", async (key) => {
  type("c_0");
  await waitForSearchEnd();
  // ArrowDown highlights the first hit, and ArrowUp highlights none.
  await press(key);
  type("config");
  submit();
  await page.advance(1000);
  expect(page.view.selection).toBeNull();
  expect(hits()).toEqual(["/config"]);
});

test("reveals a hit under parents that were never expanded", async () => {
  // These 60 znodes sort before /z, so the tree has to scroll past them.
  for (let at = 0; at < 60; at += 1) tree.create(`/a${at}`);
  for (const path of ["/z", "/z/y", "/z/y/x"]) tree.create(path);
  // Unlike `create`, `add` does not notify the panel. That is not needed here, because it has not loaded /z/y/x.
  for (let at = 0; at < 240; at += 1) tree.add(`/z/y/x/leaf-${at}`);
  await page.advance(1000);
  type("leaf-37");
  await waitForSearchEnd();
  submit();
  await page.advance(1000);
  expect(root.querySelector(".row.selected .row-name")?.textContent?.trim()).toBe("leaf-37");
  expect(root.querySelector(".tree-rows")!.scrollTop).toBeGreaterThan(60 * ROW_HEIGHT_PX);
});

test("goes to a path in text mode", async () => {
  type("/config");
  await waitForSearchStart();
  expect(searches(), "data must still be searched for the path").toEqual([
    searchTopic("/config", "data", "substring", DEFAULT_HIT_LIMIT),
  ]);
  expect(root.querySelector(".search-hint")?.textContent).toBe("Press Enter to go to this path.");
  submit();
  await page.advance(1000);
  expect(page.view.selection).toEqual({ kind: "znode", path: "/config" });
  expect(field().value).toBe("");
});

test("treats a path as a pattern in glob mode", async () => {
  type("/wide/item-?9");
  await waitForSearchStart();
  await click("glob");
  await waitForSearchEnd();
  expect(searches()).toContain(searchTopic("/wide/item-?9", "path", "glob", DEFAULT_HIT_LIMIT));
});

test("searches paths and data together, and groups the hits", async () => {
  tree.add("/never");
  type("never");
  await waitForSearchEnd();
  expect(statusText()).toContain("1 in paths, 1 in the first 1,024 bytes of data.");
  expect([...root.querySelectorAll(".hit-heading")].map((element) => element.textContent?.trim())).toEqual([
    "In paths",
    "In data",
  ]);
  expect(hits()).toEqual(["/never", "/config"]);
  await click("data");
  expect(hits()).toEqual(["/config"]);
  await click("all");
  expect(hits()).toHaveLength(2);
  expect(root.querySelector(".tree-heading")?.textContent).toBe("All znodes");
});

test("says where it has searched if nothing matches", async () => {
  type("nowhere");
  await waitForSearchEnd();
  expect(statusText()).toContain("No matches in paths or the first 1,024 bytes of data.");
});

test("does not interpret HTML in znode data", async () => {
  type("<b>never");
  await waitForSearchEnd();
  expect(root.querySelector(".hit-text")?.textContent?.trim()).toBe("retry = <b>never</b>");
  expect(root.querySelector(".search-hit mark")?.textContent).toBe("<b>never");
  expect(root.querySelector(".search-hit b")).toBeNull();
});

test("searches all data on request, and reports what was skipped", async () => {
  // The full search is a REST request. `partial_count` is the number of znodes that it could not read in time.
  const nameHit = (path: string) => ({ path, matched_in: "name", start: 0, end: 5, text: "" });
  const dataHit = (path: string) => ({ path, matched_in: "data", start: 0, end: 5, text: "never ends" });
  page.api.handlers.push(({ pathname, query }) =>
    pathname === "/api/search" && query.get("q") === "never" && query.get("full_data") === "true"
      ? [200, { hits: [nameHit("/never"), dataHit("/config"), dataHit("/long")], partial_count: 2 }]
      : undefined,
  );
  type("never");
  await waitForSearchEnd();
  expect(statusText()).toContain("in the first 1,024 bytes of data.");
  await click("Search all data");
  await page.advance(200);
  // The response's name hit is ignored. Path hits still come from the fake tree, which has no /never.
  expect(hits()).toEqual(["/config", "/long"]);
  expect(statusText()).toContain(
    "None in paths, 2 in data. The search timed out. For 2 znodes, only the first 1,024 bytes were searched",
  );
});

test("renders hostile names as text, and escapes invisible characters", async () => {
  tree.add("/h-a\u202e<img src=x>");
  type("h-a");
  await waitForSearchEnd();
  expect(hits()).toEqual(["/h-a\\u202E<img src=x>"]);
  expect(root.querySelector("img")).toBeNull();
});

test("reports an invalid regular expression", async () => {
  await click("regex");
  type("(");
  await waitForSearchEnd();
  expect(statusText()).toContain("missing )");
  expect(field().getAttribute("aria-invalid")).toBe("true");
  // The error does not prevent the next search, which matches the candidates 1 and 2.
  type("c_0+[12]$");
  await waitForSearchEnd();
  expect(hits()).toHaveLength(2);
});

test("keeps searching while the page is paused", async () => {
  tree.store.freeze();
  type("c_0");
  await waitForSearchEnd();
  expect(statusText()).toContain("3 in paths");
  tree.store.unfreeze();
});

test.each([
  ["a part of its name", "orders"],
  ["its whole path", "/app/orders"],
])("finds the root of a deleted subtree by %s, with time and author", async (_, text) => {
  const getDeletions = () => [
    recordedDeletion("/app/orders/1", { minutesAgo: 10 }),
    recordedDeletion("/app/orders", { minutesAgo: 10, author: "anna" }),
  ];
  page.api.handlers.push(({ pathname, query }) =>
    pathname === "/api/history" && query.get("q") === text ? [200, getDeletions()] : undefined,
  );
  type(text);
  // Press Enter to go to a whole path.
  if (text.startsWith("/")) submit();
  await waitForSearchEnd();
  await waitFor(() => {
    expect(
      [...root.querySelectorAll(".search-deleted li")].map((element) =>
        element.textContent.replace(/\s+/g, " ").trim(),
      ),
    ).toEqual(["/app/orders deleted 10 min ago, by anna"]);
  });
  root.querySelector<HTMLElement>(".search-deleted button")?.click();
  expect(page.view.selection).toEqual({ kind: "znode", path: "/app/orders" });
});

test("queries the history again for each search, and shows that it is loading", async () => {
  const deleted: object[] = [];
  page.api.handlers.push(({ pathname }) => (pathname === "/api/history" ? [200, deleted] : undefined));
  const listed = (): string[] =>
    [...root.querySelectorAll(".search-deleted bdi")].map((element) => element.textContent ?? "");
  type("order-0042");
  // Advance the clock synchronously, so that the search starts but the history's response is not processed yet.
  vi.advanceTimersByTime(200);
  await root.querySelector<HTMLElement & { updateComplete: Promise<boolean> }>("zs-tree-search")!.updateComplete;
  expect(root.textContent).toContain("Searching deleted znodes…");
  type("");
  await page.advance(800);
  // The znode is deleted between two searches for the same text.
  deleted.push(recordedDeletion("/orders/order-0042"));
  type("order-0042");
  await waitForSearchEnd();
  await waitFor(() => {
    expect(listed()).toEqual(["/orders/order-0042"]);
  });
  expect(root.textContent).not.toContain("Searching deleted znodes…");
});
