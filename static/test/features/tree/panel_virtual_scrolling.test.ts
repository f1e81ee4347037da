// Tests that the tree panel renders only the rows near the viewport, and subscribes to children in pages of 200.
// Pages overlap: one starts at every multiple of 100.
// `page.advance(ms)` renders the panel while it advances the fake clock, by 300 ms by default.
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { TreeHarness } from "./harness";
import { clickExpander, getRow, getRowNames, scrollTreeTo } from "./panel_dom";

const ROW_HEIGHT_PX = 28;
/** The row of /wide and its toolbar for sorting and filtering take one line each. */
const LINES_BEFORE_CHILDREN = 2;

const childName = (index: number): string => `n-${String(index).padStart(10, "0")}`;

let page: TreeHarness;

beforeEach(async () => {
  page = new TreeHarness();
  page.tree.add("/wide");
  for (let index = 0; index < 1000; index += 1) page.tree.add(`/wide/${childName(index)}`);
  await page.advance(1000);
});

afterEach(() => page.unmount());

/** Returns the offsets of the pages of /wide to which the panel is subscribed. */
function getSubscribedOffsets(): number[] {
  const topics = [...page.tree.open].filter((topic) => topic.startsWith("children?path=%2Fwide&"));
  return topics.map((topic) => Number(new URLSearchParams(topic).get("offset")));
}

test("subscribes to the children as soon as their parent is expanded", () => {
  clickExpander("/wide");
  expect(getSubscribedOffsets()).not.toEqual([]);
});

test("renders only the visible children, but reserves space for all of them", async () => {
  clickExpander("/wide");
  await page.advance();
  const renderedCount = page.root.querySelectorAll(".row").length;
  // The viewport is 600 px tall, which is about 21 rows. Some more are rendered beyond its edges.
  expect(renderedCount).toBeGreaterThan(20);
  expect(renderedCount).toBeLessThan(60);
  expect(getRow(childName(0)).getAttribute("aria-setsize")).toBe("1000");
  expect(getRow("/wide").querySelector(".row-info")!.textContent).toBe("1,000 children");
  const lineCount = LINES_BEFORE_CHILDREN + 1000;
  expect(page.root.querySelector<HTMLElement>(".tree-canvas")?.style.height).toBe(`${lineCount * ROW_HEIGHT_PX}px`);
});

test("shows placeholders until the page at the scroll position has loaded, and drops the previous page", async () => {
  clickExpander("/wide");
  await page.advance();
  scrollTreeTo(700 * ROW_HEIGHT_PX);
  expect(page.root.querySelectorAll(".row.waiting").length).toBeGreaterThan(0);
  await page.advance();
  expect(page.root.querySelectorAll(".row.waiting").length).toBe(0);
  expect(getRow(childName(710)).getAttribute("aria-posinset")).toBe("711");
  // A page is unsubscribed 1.5 s after it leaves the viewport.
  await page.advance(4000);
  const subscribedTopics = [...page.tree.open].filter((topic) => topic.includes("wide"));
  expect(subscribedTopics).toEqual(["children?path=%2Fwide&offset=600&limit=200"]);
});

test("renders new rows only when scrolling nears the end of the rendered ones", async () => {
  const OVERSCAN_LINES = 12; // Rendered beyond each edge of the viewport.
  clickExpander("/wide");
  await page.advance();
  const getNamesAtLine = (line: number) => {
    scrollTreeTo(line * ROW_HEIGHT_PX);
    return getRowNames();
  };
  const initialNames = getNamesAtLine(60);
  expect(initialNames[0]).toBe(childName(60 - OVERSCAN_LINES - LINES_BEFORE_CHILDREN));
  // New rows are rendered once fewer than 8 remain beyond an edge. At line 64, 8 of the 12 remain. At line 72, none do.
  expect(getNamesAtLine(64)).toEqual(initialNames);
  expect(getNamesAtLine(72)[0]).toBe(childName(72 - OVERSCAN_LINES - LINES_BEFORE_CHILDREN));
  // The new child sorts first, so the child with the number 72 moves from position 73 to 74.
  page.tree.create("/wide/a");
  await page.advance();
  expect(getRowNames()).toHaveLength(initialNames.length);
  expect(getRow(childName(72)).getAttribute("aria-posinset")).toBe("74");
});

describe("during fast scrolling", () => {
  const STEP_COUNT = 40;

  /**
   * Scrolls 200 px and creates a child every 50 ms, for 2 s. That is 4,000 px/s, and more than about 2,000 px/s counts
   * as fast. The viewport ends up at 8,000 px, where it shows about children 285 to 305.
   */
  async function scrollFastWhileCreatingChildren(afterEachStep = (): void => {}): Promise<void> {
    clickExpander("/wide");
    await page.advance();
    for (let step = 1; step <= STEP_COUNT; step += 1) {
      scrollTreeTo(step * 200);
      page.tree.create(`/wide/z-${step}`);
      vi.advanceTimersByTime(50);
      afterEachStep();
    }
  }

  test("prefetches pages, so that no placeholder appears", async () => {
    // A page is requested 450 ms before the viewport reaches it, and the fake backend responds in 1 ms.
    await scrollFastWhileCreatingChildren(() => expect(page.root.querySelector(".row.waiting")).toBeNull());
  });

  test("applies changes about once a second", async () => {
    const heights = new Set<string>();
    await scrollFastWhileCreatingChildren(() => {
      heights.add(page.root.querySelector<HTMLElement>(".tree-canvas")!.style.height);
    });
    // Each update changes the height, so 2 s give about 3 heights instead of 40. The limit is deliberately loose, but
    // rules out the rate of slow scrolling, which is 4 updates a second.
    expect(heights.size).toBeLessThan(7);
  });

  test("unsubscribes from the pages that the viewport has passed", async () => {
    await scrollFastWhileCreatingChildren();
    // Only the pages at the offsets 100, 200 and 300 contain any of the visible children.
    expect(getSubscribedOffsets().length).toBeLessThan(4);
    expect(getSubscribedOffsets()).not.toContain(0);
  });

  test("applies the remaining changes once scrolling stops", async () => {
    await scrollFastWhileCreatingChildren();
    vi.advanceTimersByTime(400); // Scrolling counts as stopped after 150 ms.
    expect(getRow(childName(290)).getAttribute("aria-setsize")).toBe(String(1000 + STEP_COUNT));
  });
});

test("keeps the height of the row container when one child is added", async () => {
  clickExpander("/wide");
  await page.advance();
  // The canvas is as tall as all lines. `.tree-block` contains the rows. Resizing it is slow, so its height is rounded
  // down to a multiple of eight lines, here from 1,002 or 1,003 to 1,000.
  const lineCount = LINES_BEFORE_CHILDREN + 1000;
  const getHeights = (): string[] =>
    [".tree-canvas", ".tree-block"].map((selector) => page.root.querySelector<HTMLElement>(selector)!.style.height);
  expect(getHeights()).toEqual([`${lineCount * ROW_HEIGHT_PX}px`, `${1000 * ROW_HEIGHT_PX}px`]);
  page.tree.create("/wide/new");
  await page.advance();
  expect(getHeights()).toEqual([`${(lineCount + 1) * ROW_HEIGHT_PX}px`, `${1000 * ROW_HEIGHT_PX}px`]);
});
