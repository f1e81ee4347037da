import { expect, it } from "vitest";
import { getAxisMax } from "../../../src/features/ensemble/value_axis";

it("ends the axis at a round number at least 5% above the data", () => {
  // A round number is 1, 2, 4, 6 or 8 times a power of ten. Without data, the axis ends at 1.
  expect([null, 0, 0.3, 1, 3, 5, 7, 41, 97].map(getAxisMax)).toEqual([1, 1, 0.4, 2, 4, 6, 8, 60, 200]);
});
