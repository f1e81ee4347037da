import { expect, test } from "vitest";
import { formatJson } from "../../src/format/json";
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
