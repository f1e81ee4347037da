// A znode's children are loaded in pages of `CHILD_ROWS` (200). A page can start at any multiple of 100, its offset.
// The functions under test take the start and the exclusive end of a range of children.
import { expect, test } from "vitest";
import { getPageOffset, getPageOffsets } from "../../../src/features/tree/page_offsets";
import { CHILD_ROWS } from "../../../src/live/topics";

test("any 100 children fit in the page that is centered on them", () => {
  for (let from = 0; from < 1200; from += 1) {
    for (const count of [1, 25, 60, 100]) {
      const [offset, ...others] = getPageOffsets(from, from + count);
      expect(others).toEqual([]);
      expect(offset).toBeLessThanOrEqual(from);
      expect(offset! + CHILD_ROWS).toBeGreaterThanOrEqual(from + count);
    }
  }
});

test("a short range gets the page whose center is nearest", () => {
  expect(getPageOffset(0, 25)).toBe(0);
  // The page from 100 to 300 has its center at 200.
  expect(getPageOffset(190, 215)).toBe(100);
});

test("a long range gets consecutive pages that do not overlap", () => {
  expect(getPageOffsets(50, 650)).toEqual([0, 200, 400, 600]);
});
