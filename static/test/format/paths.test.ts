import { expect, test } from "vitest";
import { ancestorsOf, getPathError, isUnder, joinPath, nameOf, parentOf } from "../../src/format/paths";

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

test.each(["/", "/a", "/a b/ü", "/..."])("accepts %j", (path) => expect(getPathError(path)).toBe(""));

test.each([
  ["", "Enter a path"],
  ["a", "must start with"],
  ["/a/", "must not end"],
  ["/a//b", "'//'"],
  ["/a/../b", "relative"],
  ["/.", "relative"],
  ["/a\u0000b", "\\u0000"],
  ["/a\ue000", "\\uE000"],
  // The limit is 16,000 characters after percent-encoding, which turns the slash into three characters.
  [`/${"x".repeat(15_998)}`, "16,001 characters"],
])("rejects %j", (path, message) => expect(getPathError(path)).toContain(message));
