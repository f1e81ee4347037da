import { expect, test } from "vitest";
import {
  formatBytes,
  formatCount,
  formatDecimal,
  formatOrdinal,
  formatZxid,
  pluralize,
  setZxidNotation,
} from "../../src/format/numbers";

test("formats ordinals", () => {
  expect([1, 2, 3, 4, 11, 12, 13, 21, 111, 112].map(formatOrdinal)).toEqual([
    "1st",
    "2nd",
    "3rd",
    "4th",
    "11th",
    "12th",
    "13th",
    "21st",
    "111th",
    "112th",
  ]);
});

test("formats counts with thousands separators", () => {
  expect([formatCount(100_000), pluralize(1, "znode"), pluralize(3_000, "znode")]).toEqual([
    "100,000",
    "1 znode",
    "3,000 znodes",
  ]);
});

test("shows a decimal place only for fractions below 10", () => {
  expect([0, 0.42, 3, 9.96, 34.6, 1_234.5].map(formatDecimal)).toEqual(["0", "0.4", "3", "10", "35", "1,235"]);
});

test.each([
  [0, "0 B"],
  [148, "148 B"],
  [1024, "1 KiB"],
  [1.5 * 1024, "1.5 KiB"],
  [64 * 1024, "64 KiB"],
  [1024 ** 2, "1 MiB"],
  [1_500_000, "1.4 MiB"],
  [412 * 1024 ** 2, "412 MiB"],
  [7.8 * 1024 ** 3, "7.8 GiB"],
])("formats sizes in binary units: %d is %j", (bytes, expected) => expect(formatBytes(bytes)).toBe(expected));

test("a zxid keeps all its digits, and other text is left unchanged", () => {
  expect(["0x500001a2f", "0xffffffffffffffff", "<b>"].map(formatZxid)).toEqual([
    "0x500001a2f",
    "0xffffffffffffffff",
    "<b>",
  ]);
});

test("the lab's notation splits a zxid into its epoch and counter", () => {
  setZxidNotation("epoch:counter");
  const texts = ["0x20000000e", "0x0", "0x1ffffffff"].map(formatZxid);
  setZxidNotation("hexadecimal");
  expect(texts).toEqual(["2:14", "0:0", "1:4294967295"]);
});
