import { describe, expect, test } from "vitest";
import { detectContent, findMatch, formatJson, splitLines } from "../../src/format/content";
import { random, type Random } from "../features/tree/random";

test("formatJson keeps every token as written", () => {
  // Parsing and serializing would change 2.0, round the large integer, and drop one of the two "a" keys.
  expect(formatJson('{"a":[1,2.0,{}],"b":{"c":[]},"id":9007199254740993,"a":null}')).toBe(
    '{\n  "a": [\n    1,\n    2.0,\n    {}\n  ],\n  "b": {\n    "c": []\n  },\n' +
      '  "id": 9007199254740993,\n  "a": null\n}',
  );
  expect(formatJson('{"a":"x, {y}: [\\"z\\"]"}')).toBe('{\n  "a": "x, {y}: [\\"z\\"]"\n}');
});

test("formatJson rejects anything but a valid object or array", () => {
  for (const invalidText of ["{", "{a:1}", "[1,]", "true", '"text"', "", "alert(1)"])
    expect(formatJson(invalidText)).toBeNull();
});

const SCALAR_KINDS = ["number", "string", "boolean", "null"] as const;
const ALL_KINDS = [...SCALAR_KINDS, "array", "object"] as const;

/** Returns a random JSON value. `rng.below(n)` is an integer from 0 to n - 1. */
function createRandomValue(rng: Random, depth: number): unknown {
  const kinds = depth > 3 ? SCALAR_KINDS : ALL_KINDS;
  const kind = kinds[rng.below(kinds.length)];
  if (kind === "number") return rng.below(1e6) / 100;
  // The character codes 1 to 300 include control characters, quotes, backslashes and non-ASCII letters.
  if (kind === "string") return String.fromCharCode(...Array.from({ length: rng.below(6) }, () => 1 + rng.below(300)));
  if (kind === "boolean") return rng.below(2) === 0;
  if (kind === "null") return null;
  const items = Array.from({ length: rng.below(4) }, () => createRandomValue(rng, depth + 1));
  if (kind === "array") return items;
  // The keys contain JSON punctuation, which the formatter must not treat as structure.
  return Object.fromEntries(items.map((item, index) => [`k${index}{},:"`, item]));
}

test("formatJson agrees with JSON.stringify on random values", () => {
  const seed = 4;
  const rng = random(seed);
  for (let round = 0; round < 500; round += 1) {
    const value = [createRandomValue(rng, 0)];
    const inputIndent = rng.below(3);
    expect(formatJson(JSON.stringify(value, null, inputIndent))).toBe(JSON.stringify(value, null, 2));
  }
});

test("formatJson rejects nesting beyond its limit of 200 levels", () => {
  const nestedArrays = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
  for (const depth of [150, 200]) expect(formatJson(nestedArrays(depth))).not.toBeNull();
  for (const depth of [201, 30_000]) expect(formatJson(nestedArrays(depth))).toBeNull();
});

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const base64 = (data: string | Uint8Array): string =>
  btoa(String.fromCharCode(...(typeof data === "string" ? utf8(data) : data)));

test("detectContent lists the formats that fit the data, best first", () => {
  expect(detectContent(base64('{"a":1}'))).toMatchObject({
    formats: ["json", "text", "hex"],
    description: "JSON, UTF-8",
  });
  expect(detectContent(base64("hello"))).toMatchObject({ formats: ["text", "hex"], text: "hello" });
  // A bare number is valid JSON, but is shown as text.
  expect(detectContent(base64("12")).formats[0]).toBe("text");
  expect(detectContent(base64(Uint8Array.of(0xff, 0xfe, 0)))).toMatchObject({ formats: ["hex"], text: null });
  expect(detectContent(base64("a\u0000b")).formats).toEqual(["hex", "text"]);
  expect(detectContent("")).toMatchObject({ text: "" });
});

test("detectContent reports and strips a byte order mark", () => {
  expect(detectContent(base64("\ufeffhello"))).toMatchObject({
    text: "hello",
    description: "UTF-8 text with a byte order mark",
  });
  expect(detectContent(base64('\ufeff{"a":1}'))).toMatchObject({
    formats: ["json", "text", "hex"],
    description: "JSON, UTF-8 with a byte order mark",
  });
});

test("a truncated preview is text even if it ends inside a character, and is never JSON", () => {
  const bytes = utf8('{"name":"naïve 名'); // "名" takes three bytes.
  const withoutLastBytes = (count: number) => base64(bytes.subarray(0, -count));
  for (const count of [1, 2])
    expect(detectContent(withoutLastBytes(count), { isTruncated: true }).text).toMatch(/^\{"name":"naïve /);
  expect(detectContent(base64("{}"), { isTruncated: true }).json).toBeNull();
  // Complete data that ends inside a character is not text.
  expect(detectContent(withoutLastBytes(1)).text).toBeNull();
});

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

  /** Returns the formatted text, with the match in «guillemets». */
  const highlight = (excerpt: { before: string; match: string; after: string }) => {
    const [start, end] = findMatch(excerpt, text)!;
    return `${text.slice(0, start)}«${text.slice(start, end)}»${text.slice(end)}`;
  };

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
  «"port": {
    "to"»: [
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
