import { expect, test } from "vitest";
import { ancestorsOf, isUnder, joinPath, nameOf, parentOf } from "../../src/format/paths";

test("splits and joins paths", () => {
  expect(parentOf("/a/b")).toBe("/a");
  expect(parentOf("/a")).toBe("/");
  expect(parentOf("/")).toBe("/");
  expect(nameOf("/a/b")).toBe("b");
  expect(joinPath("/", "a")).toBe("/a");
  expect(ancestorsOf("/a/b/c")).toEqual(["/", "/a", "/a/b"]);
  expect(ancestorsOf("/")).toEqual([]);
  expect(isUnder("/ab", "/a")).toBe(false);
  expect(isUnder("/a/b", "/a")).toBe(true);
});
