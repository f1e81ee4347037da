import { expect, test } from "vitest";
import { getPathError } from "../../src/format/path_error";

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
