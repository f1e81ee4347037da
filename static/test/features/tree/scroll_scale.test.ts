// The "canvas" is the content of the tree's scroll container. If the list is too tall for an element, the canvas is
// shorter than the list, and `ScrollScale` converts between the scroll offset and the position in the list.
import { expect, test } from "vitest";
import { ROW_HEIGHT_PX, ScrollScale } from "../../../src/features/tree/scroll_scale";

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
