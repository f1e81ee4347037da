import { expect, test } from "vitest";
import { parseSequentialName, sequenceNumber } from "../../src/format/sequential_names";

test("splits a sequential name into its prefix, its zero padding and its digits", () => {
  expect(parseSequentialName("c_0000000003")).toEqual({ prefix: "c_", zeros: "000000000", digits: "3" });
  expect(parseSequentialName("c_0000000000")).toEqual({ prefix: "c_", zeros: "000000000", digits: "0" });
  // ZooKeeper's counter overflows to negative numbers. The minus sign then counts as part of the padding.
  expect(parseSequentialName("c_-2147483648")).toEqual({ prefix: "c_", zeros: "-", digits: "2147483648" });
  expect(parseSequentialName("lock-0000000003")).toEqual({ prefix: "lock-", zeros: "000000000", digits: "3" });
  // A sequence number has at least 10 characters.
  expect(parseSequentialName("c_003")).toBeNull();
});

test("returns the sequence number at the end of a name", () => {
  expect(sequenceNumber("_c_1f-latch-0000000012")).toBe(12);
  expect(sequenceNumber("c_-2147483648")).toBe(-2147483648);
  expect(sequenceNumber("c_-000000001")).toBe(-1);
  expect(sequenceNumber("config")).toBeNull();
});
