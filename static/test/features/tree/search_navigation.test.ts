// Tests going to a znode from the search field of the tree panel.
import { expect, test } from "vitest";
import { ROW_HEIGHT_PX } from "../../../src/features/tree/viewport";
import { searchTopic } from "../../../src/live/topics";
import { mountTree, numberedPaths } from "./search_harness";

const DEFAULT_HIT_LIMIT = 200;

test("arrow keys move through the hits, and Enter opens one", async () => {
  const page = await mountTree(["/c_00", "/c_01", "/c_02"]);
  page.type("c_0");
  await page.waitForSearchEnd();
  await page.press("ArrowDown");
  await page.press("ArrowDown");
  expect(page.root.querySelector(".search-hit.active")?.id).toBe(page.field.getAttribute("aria-activedescendant"));
  // Move to the first hit, and back to the second.
  await page.press("ArrowUp");
  await page.press("ArrowDown");
  page.pressEnter();
  await page.advance(1000);
  expect(page.view.selection).toEqual({ kind: "znode", path: "/c_01" });
  expect(page.hitPaths).toHaveLength(3);
});

test.each(["ArrowUp", "ArrowDown"])("Enter does not open a hit of the previous query after %s", async (key) => {
  const page = await mountTree(["/c_00", "/c_01", "/config"]);
  page.type("c_0");
  await page.waitForSearchEnd();
  // ArrowDown highlights the first hit, and ArrowUp highlights none.
  await page.press(key);
  page.type("config");
  page.pressEnter();
  await page.advance(1000);
  expect(page.view.selection).toBeNull();
  expect(page.hitPaths).toEqual(["/config"]);
});

test("reveals a hit under parents that were never expanded", async () => {
  // The 60 znodes /a0 to /a59 sort before /z, so the tree has to scroll past them.
  const page = await mountTree([
    ...numberedPaths("/a", 60),
    "/z",
    "/z/y",
    "/z/y/x",
    ...numberedPaths("/z/y/x/leaf-", 240),
  ]);
  page.type("leaf-37");
  await page.waitForSearchEnd();
  page.pressEnter();
  await page.advance(1000);
  expect(page.root.querySelector(".row.selected .row-name")?.textContent?.trim()).toBe("leaf-37");
  expect(page.root.querySelector(".tree-rows")!.scrollTop).toBeGreaterThan(60 * ROW_HEIGHT_PX);
});

test("goes to an entered path", async () => {
  const page = await mountTree(["/config"]);
  page.type("/config");
  await page.waitForSearchStart();
  expect(page.searchSubscriptions).toEqual([
    searchTopic("/config", "path", "substring", DEFAULT_HIT_LIMIT),
    searchTopic("/config", "data", "substring", DEFAULT_HIT_LIMIT),
  ]);
  expect(page.root.querySelector(".search-hint")?.textContent).toBe("Press Enter to go to this path.");
  page.pressEnter();
  await page.advance(1000);
  expect(page.view.selection).toEqual({ kind: "znode", path: "/config" });
  expect(page.field.value).toBe("");
});
