import { expect, test } from "vitest";
import { decodeName } from "../../src/features/znodes/data_viewer";
import { getNameError, isInSubtree, subtreeRoots } from "../../src/format/paths";

test("subtreeRoots and isInSubtree compare whole segments", () => {
  expect(subtreeRoots(["/a", "/a/b", "/ab", "/c/d"])).toEqual(["/a", "/ab", "/c/d"]);
  expect(isInSubtree("/a", "/a/b")).toBe(true);
  expect(isInSubtree("/a", "/ab")).toBe(false);
});

// The last column is part of the expected error message, or "" if the name is valid.
// The option `parents` means that missing parents are created, so the name may contain slashes.
test.each([
  ["", {}, "Enter a name."],
  ["", { sequential: true }, ""],
  ["/a", {}, "cannot start with '/'"],
  ["a/b", {}, "cannot contain '/'"],
  ["a/b", { parents: true }, ""],
  ["a//b", { parents: true }, "Names cannot be empty"],
  ["..", {}, "'..' cannot be a name"],
  ["a\u0000", {}, "does not allow"],
  ["<img src=x onerror=alert(1)>", {}, ""],
])("getNameError checks %j with %o", (name, options, expected) => {
  const error = getNameError("/p", name, options);
  if (expected) expect(error).toContain(expected);
  else expect(error).toBe("");
});

test("decodeName splits a percent-encoded URL", () => {
  expect(decodeName("dubbo%3A%2F%2F10.0.0.1%3A20880%2Forg.Foo%3Fside%3Dprovider%26methods%3Da%252Cb")).toEqual({
    text: "dubbo://10.0.0.1:20880/org.Foo",
    parameters: [
      { name: "side", value: "provider" },
      { name: "methods", value: "a,b" },
    ],
  });
  expect(decodeName("a%20b")).toEqual({ text: "a b", parameters: [] });
});

test("decodeName returns null for a name that is not validly percent-encoded", () => {
  for (const name of ["node-1", "100%", "%zz", "%ff", ""]) expect(decodeName(name)).toBeNull();
});
