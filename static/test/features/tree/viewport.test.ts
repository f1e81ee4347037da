// The "canvas" is the content of the tree's scroll container. If the list is too tall for an element, the canvas is
// shorter than the list, and `ScrollScale` converts between the scroll offset and the position in the list.
// The viewport tracks two positions: `top` in the list of lines, and `scrollTop` of the element that scrolls. When
// lines are added or removed above the viewport, only `top` changes. The difference between the two is the "drift".
import { expect, test } from "vitest";
import { type ChildSource, TreeLayout } from "../../../src/features/tree/layout";
import { ROW_HEIGHT_PX, ScrollScale, Viewport } from "../../../src/features/tree/viewport";
import { ROOT } from "../../../src/format/paths";

const VIEWPORT_HEIGHT = 600;

test("a short list is not scaled", () => {
  const rowCount = 100;
  const scale = new ScrollScale(rowCount, VIEWPORT_HEIGHT);
  expect(scale.canvasHeight).toBe(rowCount * ROW_HEIGHT_PX);
  expect(scale.toListTop(123)).toBe(123);
});

test("a list that is too tall for an element scrolls to its last line", () => {
  const rowCount = 1_000_000;
  const scale = new ScrollScale(rowCount, VIEWPORT_HEIGHT);
  // Firefox limits the height of an element to about 17.8 million pixels.
  expect(scale.canvasHeight).toBeLessThan(17_000_000);
  const maxScrollTop = scale.canvasHeight - VIEWPORT_HEIGHT;
  expect(scale.toListTop(maxScrollTop)).toBeCloseTo(rowCount * ROW_HEIGHT_PX - VIEWPORT_HEIGHT, 3);
  expect(scale.toListTop(scale.toScrollTop(987_654))).toBeCloseTo(987_654, 3);
});

/** The children of the root, one per line. Tests edit this list and then call `applyChanges`. */
let names: string[];

function layout(): TreeLayout {
  const source: ChildSource = {
    total: names.length,
    hasToolbar: false,
    note: "",
    tombstones: [],
    at: (index) => (names[index] === undefined ? undefined : { name: names[index], kind: "persistent" }),
    indexOf: (name) => (names.includes(name) ? names.indexOf(name) : undefined),
  };
  return new TreeLayout(new Map([[ROOT, source]]));
}

/** Resets `names` to "n000000" to "n000999", and returns a viewport of 20 lines that is scrolled to `topLine`. */
function createViewport({ topLine }: { topLine: number }): Viewport {
  names = Array.from({ length: 1000 }, (_, number) => `n${String(number).padStart(6, "0")}`);
  const viewport = new Viewport();
  viewport.height = 20 * ROW_HEIGHT_PX;
  viewport.setLineCount(names.length);
  viewport.handleScroll(topLine * ROW_HEIGHT_PX);
  viewport.saveAnchors(layout());
  return viewport;
}

/** Moves the viewport along with the znodes that were at its top (its anchors), after `names` has changed. */
function applyChanges(viewport: Viewport): void {
  viewport.followAnchors(layout());
  viewport.setLineCount(names.length);
  viewport.saveAnchors(layout());
}

test("changes above the viewport move neither the visible rows nor the scroll offset", () => {
  const viewport = createViewport({ topLine: 500 });
  names.splice(100, 0, "a", "b", "c");
  applyChanges(viewport);
  expect(viewport.top).toBe(503 * ROW_HEIGHT_PX);
  expect(viewport.scrollTop).toBe(500 * ROW_HEIGHT_PX);
  // The first visible row is now on line 503, but rows are drawn with the offset `shift`, so it has not moved.
  expect(503 * ROW_HEIGHT_PX + viewport.shift).toBe(500 * ROW_HEIGHT_PX);
  expect(viewport.needsSync).toBe(false);
});

test("scrolling preserves the drift until syncScrollTop removes it", () => {
  const viewport = createViewport({ topLine: 500 });
  names.splice(100, 0, "a", "b", "c");
  applyChanges(viewport);

  viewport.handleScroll(510 * ROW_HEIGHT_PX);
  expect(viewport.top).toBe(513 * ROW_HEIGHT_PX);
  expect(viewport.shift).toBe(-3 * ROW_HEIGHT_PX);

  viewport.syncScrollTop();
  expect(viewport.scrollTop).toBe(513 * ROW_HEIGHT_PX);
  expect(viewport.shift).toBe(0);
});

test("the viewport stays in place when its first lines are deleted while others are inserted above", () => {
  const viewport = createViewport({ topLine: 500 });
  names = ["a", "b", ...names].filter((name) => name !== "n000500" && name !== "n000501");
  applyChanges(viewport);
  // The viewport follows "n000502", which keeps its line: two lines were inserted and two were deleted above it.
  expect(names[502]).toBe("n000502");
  expect(viewport.top).toBe(500 * ROW_HEIGHT_PX);
});

test("the top of the scroll bar is the start of the list despite drift", () => {
  const viewport = createViewport({ topLine: 500 });
  names.splice(100, 0, ...Array.from({ length: 30 }, (_, at) => `n000099-${at}`));
  applyChanges(viewport);
  expect(viewport.top - viewport.scrollTop).toBe(30 * ROW_HEIGHT_PX);
  viewport.handleScroll(0);
  expect([viewport.top, viewport.shift]).toEqual([0, 0]);
});

test("the bottom of the scroll bar is the end of the list despite drift", () => {
  const viewport = createViewport({ topLine: 500 });
  names.splice(100, 30);
  applyChanges(viewport);
  expect(viewport.top - viewport.scrollTop).toBe(-30 * ROW_HEIGHT_PX);
  viewport.handleScroll(names.length * ROW_HEIGHT_PX - viewport.height);
  expect([viewport.top, viewport.shift]).toEqual([(names.length - 20) * ROW_HEIGHT_PX, 0]);
});

test("drift needs an immediate sync within one viewport height of the start of the list", () => {
  const nearStart = createViewport({ topLine: 10 });
  names.splice(5, 0, "a");
  applyChanges(nearStart);
  expect(nearStart.top).toBe(11 * ROW_HEIGHT_PX);
  expect(nearStart.needsSync).toBe(true);
});

test("drift needs an immediate sync within one viewport height of the end of the list", () => {
  // The viewport shows lines 970 to 989 of 1,000.
  const nearEnd = createViewport({ topLine: 970 });
  names.splice(5, 2);
  applyChanges(nearEnd);
  expect(nearEnd.needsSync).toBe(true);
});

test("the scroll offset needs an immediate sync if the list shrinks to above the viewport", () => {
  const shrunk = createViewport({ topLine: 500 });
  names = names.slice(0, 30);
  applyChanges(shrunk);
  // The viewport now shows the last 20 of 30 lines.
  expect(shrunk.top).toBe(10 * ROW_HEIGHT_PX);
  expect(shrunk.needsSync).toBe(true);
});

test("at the very top, new lines push the others down", () => {
  const viewport = createViewport({ topLine: 0 });
  names.unshift("a");
  applyChanges(viewport);
  expect(viewport.top).toBe(0);
});

test("a list that is too tall for an element scrolls without drift", () => {
  const viewport = createViewport({ topLine: 0 });
  viewport.setLineCount(1_000_000);
  expect(viewport.isCompressed).toBe(true);
  viewport.moveTo(900_000 * ROW_HEIGHT_PX);
  expect(viewport.top).toBe(900_000 * ROW_HEIGHT_PX);
  // The element is at most 12 million pixels tall, so its scroll offset is scaled down.
  expect(viewport.scrollTop).toBeLessThan(12_000_000);
  viewport.handleScroll(viewport.scrollTop + 1);
  expect(viewport.top).toBeGreaterThan(900_000 * ROW_HEIGHT_PX);
  expect(viewport.hasDrift).toBe(false);
});
