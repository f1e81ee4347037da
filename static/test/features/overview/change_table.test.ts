import { expect, it } from "vitest";
import { getRenderedRange } from "../../../src/features/overview/change_table";

const ROW_HEIGHT_PX = 24;
/** The number of extra rows that are rendered on each side of the viewport. */
const OVERSCAN_ROWS = 6;
const VISIBLE_ROWS = 10;

function getRange({ rowCount, firstVisibleRow }: { rowCount: number; firstVisibleRow: number }) {
  return getRenderedRange(rowCount, firstVisibleRow * ROW_HEIGHT_PX, VISIBLE_ROWS * ROW_HEIGHT_PX);
}

it("renders only the rows near the viewport", () => {
  expect(getRange({ rowCount: 1_000, firstVisibleRow: 0 })).toEqual({ start: 0, end: VISIBLE_ROWS + OVERSCAN_ROWS });
  expect(getRange({ rowCount: 1_000, firstVisibleRow: 500 })).toEqual({
    start: 500 - OVERSCAN_ROWS,
    end: 500 + VISIBLE_ROWS + OVERSCAN_ROWS,
  });
});

it("starts at an existing row even if the scroll position is beyond the end", () => {
  expect(getRange({ rowCount: 3, firstVisibleRow: 400 }).start).toBeLessThan(3);
});
