import { expect, it } from "vitest";
import { mayBeTruncated } from "../../../src/features/history/history_controller";
import { change } from "./history_fixture";

it("treats a short page as possibly truncated if its values reach the byte limit", () => {
  const fiveWritesOf = (valueBytes: number) =>
    [1, 2, 3, 4, 5].map((sequence) => change(sequence, { data: btoa("x".repeat(valueBytes)) }));
  // The server ends a page once its values total 4 MB. These pages total 4.5 MB and 0.21 MB.
  expect(mayBeTruncated(fiveWritesOf(900_000))).toBe(true);
  expect(mayBeTruncated(fiveWritesOf(42_000))).toBe(false);
});
