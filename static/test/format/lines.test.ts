import { describe, expect, test } from "vitest";
import { formatJson } from "../../src/format/json";
import { findMatch, splitLines } from "../../src/format/lines";

test("splitLines escapes bidirectional controls and keeps whitespace", () => {
  // Each line is a list of pieces of text.
  expect(splitLines("a\n  b\tc\r\n")).toEqual([
    [{ text: "a", isEscaped: false }],
    [{ text: "  b\tc", isEscaped: false }],
    [{ text: "", isEscaped: false }],
  ]);
  expect(
    splitLines("if \u202e x ")
      .flat()
      .filter((piece) => piece.isEscaped),
  ).toEqual([{ text: "\\u202E", isEscaped: true }]);
});

describe("findMatch", () => {
  // A search finds a match, with the text before and after it, in raw data. `findMatch` locates it in formatted text.
  const text = formatJson('{"portal":1,"port":{"to":[80]}}')!;

  /** Returns the formatted text, with each line's part of the match in «guillemets». */
  const highlight = (excerpt: { before: string; match: string; after: string }) =>
    splitLines(text, findMatch(excerpt, text))
      .map((line) => line.map((piece) => (piece.isMatch ? `«${piece.text}»` : piece.text)).join(""))
      .join("\n");

  test("uses the text around a match to choose between occurrences", () => {
    // The context selects the key "port" instead of the start of "portal".
    expect(highlight({ before: '{"portal":1,"', match: "port", after: '":{"' })).toBe(`{
  "portal": 1,
  "«port»": {
    "to": [
      80
    ]
  }
}`);
  });

  test("finds a match that spans the whitespace that formatting added", () => {
    expect(highlight({ before: "", match: '"port":{"to"', after: ":[80]" })).toBe(`{
  "portal": 1,
  «"port": {»
«    "to"»: [
      80
    ]
  }
}`);
  });

  test("returns null for a match that is absent or blank", () => {
    expect(findMatch({ before: "", match: "gone", after: "" }, text)).toBeNull();
    expect(findMatch({ before: "", match: " ", after: "" }, text)).toBeNull();
  });

  test("matches the special characters of regular expressions literally", () => {
    // The result is [start, end].
    expect(findMatch({ before: "(", match: "a.*", after: "[" }, "a.b (a.*[")).toEqual([5, 8]);
  });
});
