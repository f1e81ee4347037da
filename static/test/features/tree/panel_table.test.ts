// Tests the columns of a wide tree.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { TreeHarness } from "./harness";
import { getRow, scrollTreeTo } from "./panel_dom";

let page: TreeHarness;

const getCell = (name: string, column: string) => getRow(name).querySelector(`.tree-cell-${column}`)?.textContent;

function getPreviewedPaths(): string[] {
  const topics = [...page.tree.open].filter((topic) => topic.startsWith("previews"));
  return topics.flatMap((topic) => decodeURIComponent(topic.split("=")[1]!).split("\n"));
}

beforeEach(() => {
  vi.spyOn(HTMLElement.prototype, "offsetWidth", "get").mockReturnValue(1000);
  page = new TreeHarness();
  page.view = { ...page.view, page: "znodes" };
});

afterEach(() => {
  page.unmount();
  vi.restoreAllMocks();
});

test("shows data as text, and nothing about redacted or unreadable data", async () => {
  page.tree.add("/open", { kind: "ephemeral", owner: "0x1a" }, "<img>\u202e");
  page.tree.add("/redacted", { redacted: true }, "secret");
  page.tree.add("/unreadable", { unreadable: true }, "secret");
  await page.advance(600);
  const cells = ["data", "size", "owner"].map((column) => getCell("/open", column));
  expect(cells).toEqual(["<img>\\u202E", "8 B", "0x1a"]);
  expect(getPreviewedPaths()).toEqual(["/open"]);
  expect([getCell("/redacted", "size"), getCell("/unreadable", "size")]).toEqual(["–", "–"]);
});

test("loads previews only for the visible rows, and never shows them in a past view", async () => {
  for (let index = 100; index < 300; index += 1) page.tree.add(`/${index}`, {}, "now");
  await page.advance(600);
  scrollTreeTo(100 * 28);
  await page.advance(600);
  expect(getPreviewedPaths()).toEqual(Array.from({ length: 22 }, (_, index) => `/${200 + index}`));
  expect(getCell("/200", "data")).toBe("now");
  page.tree.store.freeze();
  await page.advance(600);
  expect([getCell("/200", "data"), getPreviewedPaths()]).toEqual([undefined, []]);
});
