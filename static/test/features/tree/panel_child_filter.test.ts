// Tests the toolbar that sorts and filters the children of a parent with many children.
// `page.advance(ms)` renders the panel while it advances the fake clock, by 300 ms by default.
import { afterEach, beforeEach, expect, test } from "vitest";
import { TreeHarness } from "./harness";
import { clickExpander, getRow, getRowNames } from "./panel_dom";

const childName = (index: number): string => `n-${String(index).padStart(10, "0")}`;

let page: TreeHarness;

beforeEach(async () => {
  page = new TreeHarness();
  page.tree.add("/wide");
  for (let index = 0; index < 1000; index += 1) page.tree.add(`/wide/${childName(index)}`);
  await page.advance();
  clickExpander("/wide");
  await page.advance();
});

afterEach(() => page.unmount());

function getFilterInput(): HTMLInputElement {
  return page.root.querySelector<HTMLInputElement>(".tree-tools input")!;
}

/** Types a filter, and waits until it has been applied. */
async function enterFilter(filter: string): Promise<void> {
  getFilterInput().value = filter;
  getFilterInput().dispatchEvent(new Event("input", { bubbles: true }));
  await page.advance(600);
}

test("sorts the newest children first, and keeps that order when filtering", async () => {
  // The first row is /wide itself.
  const getChildNames = (): string[] => getRowNames().slice(1);
  const select = page.root.querySelector<HTMLSelectElement>(".tree-tools select")!;
  select.value = "newest";
  select.dispatchEvent(new Event("change", { bubbles: true }));
  await page.advance();
  expect(getChildNames()[0]).toBe(childName(999));
  await enterFilter("77");
  const matches = [977, 877, 779, 778, 777, 776, 775, 774, 773, 772, 771, 770, 677, 577, 477, 377, 277, 177, 77];
  expect(getChildNames()).toEqual(matches.map(childName));
});

test("says so if no child matches the filter", async () => {
  await enterFilter("no such");
  expect(page.root.querySelector(".row-note")?.textContent).toContain("No matching children");
});

test.each([
  { filter: "77", remainingFilter: "" },
  { filter: "7", remainingFilter: "" }, // Like the first case, but the matches exceed one page of 200.
  { filter: "9", remainingFilter: "9" },
])("going to child 990 clears the filter $filter only if it hides that child", async ({ filter, remainingFilter }) => {
  await enterFilter(filter);
  void page.services.tree.finder.goTo(`/wide/${childName(990)}`);
  await page.advance(1000);
  expect(getRow(childName(990)).getAttribute("aria-selected")).toBe("true");
  expect(page.services.tree.getChildQuery("/wide").filter).toBe(remainingFilter);
});

test("keeps a filter that hides a selection made elsewhere, such as in the URL", async () => {
  await enterFilter("7");
  void page.services.tree.finder.show(`/wide/${childName(990)}`);
  await page.advance(1000);
  expect(page.services.tree.getChildQuery("/wide").filter).toBe("7");
});

test("empties the filter field when going to a znode clears the filter", async () => {
  await enterFilter("77");
  void page.services.tree.finder.goTo(`/wide/${childName(1)}`);
  await page.advance(1000);
  expect(getFilterInput().value).toBe("");
});
