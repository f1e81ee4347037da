// Tests the search in the znode tree. A search is one subscription for paths and one for data. It covers only the first
// 1,024 bytes of each znode's data, unless the user asks for more.
import { expect, onTestFinished, test, vi } from "vitest";
import { ApiClient } from "../../../src/api/client";
import { searchTopic } from "../../../src/live/topics";
import { mountTree, numberedPaths } from "./search_harness";

const DEFAULT_HIT_LIMIT = 200;

test("starts 200 ms after the last keystroke", async () => {
  const page = await mountTree();
  page.type("c");
  await page.advance(100);
  page.type("c_0");
  await page.advance(100);
  expect(page.searchSubscriptions).toEqual([]);
  await page.advance(200);
  expect(page.searchSubscriptions).toEqual([
    searchTopic("c_0", "path", "substring", DEFAULT_HIT_LIMIT),
    searchTopic("c_0", "data", "substring", DEFAULT_HIT_LIMIT),
  ]);
});

test("shows progress and early hits, and then the result", async () => {
  const page = await mountTree(["/c_00", "/c_01", "/c_02", ...numberedPaths("/other-", 97)]);
  page.type("c_0");
  // At this point, the fake backend has searched the first 40% of the znodes.
  await page.waitForSearchStart();
  expect(page.statusText).toBe("3 in paths, none in data, searched 40 of 100 Cancel");
  await page.waitForSearchEnd();
  expect(page.statusText).toContain("3 in paths, none in the first 1,024 bytes of data.");
  expect(page.hitPaths).toEqual(["/c_00", "/c_01", "/c_02"]);
  expect(page.root.querySelector(".search-hit mark")?.textContent).toBe("c_0");
  expect(page.field.getAttribute("aria-expanded")).toBe("true");
});

test("does not trim the search text", async () => {
  const page = await mountTree(["/two words", "/two"]);
  page.type("two ");
  await page.waitForSearchEnd();
  expect(page.hitPaths).toEqual(["/two words"]);
});

test("rejects text that is too long", async () => {
  const page = await mountTree();
  page.type("x".repeat(1_001));
  await page.waitForSearchStart();
  expect(page.statusText).toContain("1,001 characters");
  expect(page.searchSubscriptions).toEqual([]);
});

test("a new search replaces the previous one, and Escape ends it", async () => {
  const page = await mountTree(["/item-3"]);
  page.type("item");
  await page.waitForSearchEnd();
  page.type("item-3");
  await page.waitForSearchEnd();
  expect(page.searchSubscriptions).toEqual([
    searchTopic("item-3", "path", "substring", DEFAULT_HIT_LIMIT),
    searchTopic("item-3", "data", "substring", DEFAULT_HIT_LIMIT),
  ]);
  await page.press("Escape");
  expect(page.searchSubscriptions).toEqual([]);
  expect(page.field.value).toBe("");
  expect(page.root.querySelector(".search-hit")).toBeNull();
});

test("offers to show 1,000 hits if the results are truncated", async () => {
  const page = await mountTree(numberedPaths("/item-", 400));
  page.type("item");
  await page.waitForSearchEnd();
  expect(page.statusText).toContain("First 200 in paths, none in the first 1,024 bytes of data. Show 1,000");
  await page.click("Show 1,000");
  await page.waitForSearchEnd();
  expect(page.hitPaths).toHaveLength(400);
});

test("can be canceled and restarted", async () => {
  const page = await mountTree(numberedPaths("/item-", 100));
  page.tree.searchDurationMs = 60_000;
  page.type("item");
  // At this point, the fake backend has searched the first 40% of the znodes.
  await page.waitForSearchStart();
  expect(page.statusText).toContain("searched 40 of 100");
  await page.click("Cancel");
  expect(page.searchSubscriptions).toEqual([]);
  expect(page.statusText).toContain("canceled: searched 40 of 100");
  // The hits found before the cancellation remain.
  expect(page.hitPaths).toHaveLength(40);
  await page.click("Search again");
  expect(page.searchSubscriptions).toHaveLength(2);
});

test("treats a path as a pattern in glob mode", async () => {
  const page = await mountTree();
  page.type("/wide/item-?9");
  await page.waitForSearchStart();
  await page.click("Match options");
  await page.click("glob");
  await page.waitForSearchEnd();
  expect(page.searchSubscriptions).toContain(searchTopic("/wide/item-?9", "path", "glob", DEFAULT_HIT_LIMIT));
});

test("searches paths and data together, and groups the hits", async () => {
  const page = await mountTree(["/never"]);
  page.tree.add("/config", {}, "retry = <b>never</b>");
  page.type("never");
  await page.waitForSearchEnd();
  expect(page.statusText).toContain("1 in paths, 1 in the first 1,024 bytes of data.");
  expect([...page.root.querySelectorAll(".hit-heading")].map((element) => element.textContent?.trim())).toEqual([
    "In paths",
    "In data",
  ]);
  expect(page.hitPaths).toEqual(["/never", "/config"]);
  // The buttons "data" and "all" choose where to search.
  await page.click("Match options");
  await page.click("data");
  expect(page.hitPaths).toEqual(["/config"]);
  await page.click("all");
  expect(page.hitPaths).toHaveLength(2);
  // The tree is still shown along with the hits, under its own heading.
  expect(page.root.querySelector(".tree-heading")?.textContent).toBe("All znodes");
});

test("says where it has searched if nothing matches", async () => {
  const page = await mountTree(["/config"]);
  page.type("nowhere");
  await page.waitForSearchEnd();
  expect(page.statusText).toContain("No matches in paths or the first 1,024 bytes of data.");
});

test("does not interpret HTML in znode data", async () => {
  const page = await mountTree();
  page.tree.add("/config", {}, "retry = <b>never</b>");
  page.type("<b>never");
  await page.waitForSearchEnd();
  expect(page.root.querySelector(".hit-text")?.textContent?.trim()).toBe("retry = <b>never</b>");
  expect(page.root.querySelector(".search-hit mark")?.textContent).toBe("<b>never");
  expect(page.root.querySelector(".search-hit b")).toBeNull();
});

test("searches all data on request, and reports what was skipped", async () => {
  const page = await mountTree();
  page.tree.add("/config", {}, "never ends");
  // The full search is a REST request. Only its data hits are used, because path hits still come from the subscription.
  const response = {
    hits: [
      { path: "/never", matched_in: "name", start: 0, end: 5, text: "" }, // Ignored.
      { path: "/config", matched_in: "data", start: 0, end: 5, text: "never ends" },
      { path: "/long", matched_in: "data", start: 0, end: 5, text: "never ends" },
    ],
    partial_count: 2, // The number of znodes that could not be read in time.
  };
  page.api.handlers.push(({ pathname, query }) => {
    const isFullSearch = pathname === "/api/search" && query.get("full_data") === "true";
    return isFullSearch && query.get("q") === "never" ? [200, response] : undefined;
  });
  page.type("never");
  await page.waitForSearchEnd();
  expect(page.statusText).toContain("in the first 1,024 bytes of data.");
  await page.click("Search all data");
  await page.advance(200);
  expect(page.hitPaths).toEqual(["/config", "/long"]);
  expect(page.statusText).toContain(
    "None in paths, 2 in data. The search timed out. For 2 znodes, only the first 1,024 bytes were searched",
  );
});

test("aborts the search of all data on Cancel, and when the query changes", async () => {
  const page = await mountTree();
  page.type("never");
  await page.waitForSearchEnd();
  const request = vi.spyOn(ApiClient.prototype, "request").mockReturnValue(new Promise<never>(() => undefined));
  onTestFinished(() => request.mockRestore());
  for (const stop of [() => page.click("Cancel"), () => Promise.resolve(page.type(""))]) {
    await page.click("Search all data");
    const { signal } = request.mock.lastCall![2] as { signal: AbortSignal };
    expect(signal.aborted).toBe(false);
    await stop();
    expect(signal.aborted).toBe(true);
  }
});

test("renders hostile names as text, and escapes invisible characters", async () => {
  const page = await mountTree(["/h-a\u202e<img src=x>"]);
  page.type("h-a");
  await page.waitForSearchEnd();
  expect(page.hitPaths).toEqual(["/h-a\\u202E<img src=x>"]);
  expect(page.root.querySelector("img")).toBeNull();
});

test("reports an invalid regular expression", async () => {
  const page = await mountTree(["/c_00", "/c_01", "/c_02"]);
  expect(page.root.querySelector(".search-options")).toBeNull();
  await page.click("Match options");
  await page.click("regex");
  page.type("(");
  await page.waitForSearchEnd();
  // The message comes from the backend.
  expect(page.statusText).toContain("missing )");
  expect(page.field.getAttribute("aria-invalid")).toBe("true");
  // The error does not prevent the next search.
  page.type("c_0+[12]$");
  await page.waitForSearchEnd();
  expect(page.hitPaths).toEqual(["/c_01", "/c_02"]);
});

test("keeps searching while the page is paused", async () => {
  const page = await mountTree(["/c_00", "/c_01", "/c_02"]);
  page.tree.store.freeze();
  page.type("c_0");
  await page.waitForSearchEnd();
  expect(page.statusText).toContain("3 in paths");
  page.tree.store.unfreeze();
});

test("keeps reporting that the data search failed after the path search finishes", async () => {
  const page = await mountTree(["/item-3"]);
  page.type("item");
  await page.waitForSearchStart();
  const dataTopic = searchTopic("item", "data", "substring", DEFAULT_HIT_LIMIT);
  page.tree.store.handleFrame({
    type: "error",
    topic: dataTopic,
    problem: { code: "failed", message: "The search failed." },
  });
  const pathTopic = searchTopic("item", "path", "substring", DEFAULT_HIT_LIMIT);
  const pathResult = { ...page.tree.store.value(pathTopic), done: true };
  page.tree.store.handleFrame({ type: "snapshot", topic: pathTopic, epoch: 1, seq: 1, data: pathResult });
  await page.advance(20);
  expect(page.statusText).toContain("The search failed.");
});
