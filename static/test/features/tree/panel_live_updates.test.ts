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
  const initialLine = 30;
  scrollTreeTo(initialLine * ROW_HEIGHT_PX);
  await page.advance();
  const trackedName = childName(40); // Any child in the viewport.
  const getScreenY = (): number => {
    const translateY = Number(/translateY\((-?[\d.]+)px\)/.exec(getRow(trackedName).style.transform)?.[1]);
    return translateY - getScroller().scrollTop;
  };
  const initialY = getScreenY();
  const displacements: number[] = [];
  // Insert 300 children above the viewport, one every 7 ms. The tree first compensates by shifting its rows, and
  // periodically replaces that shift with a change of the scroll position. The 2.1 s cover both mechanisms.
  for (let index = 0; index < 300; index += 1) {
    page.tree.create(`/wide/${childName(3)}-${index}`);
    vi.advanceTimersByTime(7);
    if (getScreenY() !== initialY) displacements.push(getScreenY() - initialY);
  }
  expect(displacements).toEqual([]);
  // The scroll position includes only the insertions up to its last change. The bound is arbitrary and loose: it only
  // shows that such a change has happened.
  const scrolledLines = getScroller().scrollTop / ROW_HEIGHT_PX - initialLine;
  expect(scrolledLines).toBeGreaterThan(70);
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
  const name = childName(100);
  const scrollTopNearRow = 100 * ROW_HEIGHT_PX;
  const displayedTexts = new Set<string | null>();
  // Run 60 frames of 17 ms, or about one second. The row displays the size of its data, which grows in every frame.
  for (let frame = 0; frame < 60; frame += 1) {
    // Scrolling back and forth by one pixel keeps the row in view.
    scrollTreeTo(scrollTopNearRow + (frame % 2));
    page.tree.write(`/wide/${name}`, "x".repeat(frame));
    vi.advanceTimersByTime(17);
    displayedTexts.add(getRow(name).textContent);
  }
  // While scrolling, the tree applies changes only every 250 ms. Expect the first text and four updates, plus or minus
  // one, instead of 60 texts.
  expect(displayedTexts.size).toBeGreaterThanOrEqual(4);
  expect(displayedTexts.size).toBeLessThanOrEqual(6);
  vi.advanceTimersByTime(400);
  // The last frame wrote 59 bytes.
  expect(getRow(name).textContent).toContain("59 B");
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
  // Once scrolling has stopped, the tree updates the age every second.
  await page.advance(1200);
  expect(getAge()).toBeGreaterThanOrEqual(initialAge + 3);
});
