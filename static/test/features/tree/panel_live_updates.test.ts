// Tests how the tree panel applies changes to znodes while it is scrolled or scrolling.
// `page.advance(ms)` renders the panel while it advances the fake clock, by 300 ms by default.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { TreeHarness } from "./harness";
import { clickExpander, getRow, getScroller, scrollTreeTo } from "./panel_dom";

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
  clickExpander("/wide");
  await page.advance(1000);
});

afterEach(() => page.unmount());

test("keeps the visible rows in place while children are inserted above", async () => {
  scrollTreeTo(30 * ROW_HEIGHT_PX);
  await page.advance();
  const trackedName = childName(40);
  const getScreenY = (): number => {
    const translateY = Number(/translateY\((-?[\d.]+)px\)/.exec(getRow(trackedName).style.transform)?.[1]);
    return translateY - getScroller().scrollTop;
  };
  const initialY = getScreenY();
  const displacements: number[] = [];
  // The tree first compensates for an insertion by shifting its rows. Once per second, it replaces that shift with a
  // change of the scroll position. This loop takes 2.1 s, so it covers both mechanisms.
  for (let index = 0; index < 300; index += 1) {
    page.tree.create(`/wide/${childName(3)}-${index}`);
    vi.advanceTimersByTime(7);
    if (getScreenY() !== initialY) displacements.push(getScreenY() - initialY);
  }
  expect(displacements).toEqual([]);
  // The scroll position started at line 30. Each second brings about 140 insertions.
  expect(getScroller().scrollTop, "the scroll position must have followed the insertions").toBeGreaterThan(
    100 * ROW_HEIGHT_PX,
  );
});

test("rows follow the scroll distance exactly when frames are slow and children are inserted above", async () => {
  // Each step is longer than the viewport, and each frame takes 300 ms.
  const linesPerStep = 25;
  const stepCount = 6;
  const insertionsPerStep = 10;
  for (let step = 1; step <= stepCount; step += 1) {
    const scrollTop = step * linesPerStep * ROW_HEIGHT_PX;
    scrollTreeTo(scrollTop);
    // Names that start with "a" sort before all existing children.
    for (let index = 0; index < insertionsPerStep; index += 1) page.tree.create(`/wide/a-${step}-${index}`);
    vi.advanceTimersByTime(300);
    expect(getScroller().scrollTop).toBe(scrollTop);
    // The row at the top is the one that would be there without insertions.
    const topRow = getRow(childName(step * linesPerStep - LINES_BEFORE_CHILDREN));
    expect(topRow.style.transform).toBe(`translateY(${scrollTop}px)`);
  }
  // Once scrolling has stopped, the scroll position is corrected for the inserted children.
  vi.advanceTimersByTime(2000);
  expect(getScroller().scrollTop).toBe(stepCount * (linesPerStep + insertionsPerStep) * ROW_HEIGHT_PX);
});

test("throttles data changes while scrolling, and shows the latest one afterwards", async () => {
  const displayedTexts = new Set<string | null>();
  // In each frame, scroll by one pixel and make the data one byte longer. The row displays the size of the data.
  for (let index = 0; index < 60; index += 1) {
    scrollTreeTo(100 * ROW_HEIGHT_PX + (index % 2));
    page.tree.write(`/wide/${childName(100)}`, "x".repeat(index));
    vi.advanceTimersByTime(17);
    displayedTexts.add(getRow(childName(100)).textContent);
  }
  // The loop takes about a second, and changes are applied every 250 ms while scrolling.
  expect(displayedTexts.size).toBeGreaterThan(3);
  expect(displayedTexts.size).toBeLessThan(7);
  vi.advanceTimersByTime(400);
  // The last write had 59 bytes.
  expect(getRow(childName(100)).textContent).toContain("59 B");
});

test("does not fade highlights while scrolling, and catches up afterwards", async () => {
  const name = childName(2);
  page.tree.write(`/wide/${name}`, "x");
  await page.advance(100);
  // `--age` is the number of seconds since the change. The highlight fades as it grows.
  const getAge = (): number => Number(getRow(name).style.getPropertyValue("--age"));
  const initialAge = getAge();
  // Scroll for 3 s.
  for (let step = 1; step <= 30; step += 1) {
    scrollTreeTo(step);
    await page.advance(100);
  }
  expect(getAge()).toBe(initialAge);
  await page.advance(1200);
  expect(getAge()).toBeGreaterThanOrEqual(initialAge + 3);
});
