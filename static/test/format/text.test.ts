import { expect, test } from "vitest";
import { formatList } from "../../src/format/text";

test("joins a list with commas and a final 'and'", () => {
  expect([[], ["a"], ["a", "b"], ["a", "b", "c"]].map(formatList)).toEqual(["", "a", "a and b", "a, b and c"]);
});
