// Tests JSON merge patches (RFC 7386), in which null removes a key.
import { describe, expect, it } from "vitest";
import { applyPatch, type JsonObject } from "../../src/live/merge_patch";

// Each case is [description, value, patch, expected result]. The Python backend is tested with the same cases.
const CASES: [string, JsonObject, JsonObject, JsonObject][] = [
  ["an empty patch", { a: 1 }, {}, { a: 1 }],
  ["a new key", { a: 1 }, { b: 2 }, { a: 1, b: 2 }],
  ["a changed key", { a: 1 }, { a: 2 }, { a: 2 }],
  ["a removed key", { a: 1, b: 2 }, { a: null }, { b: 2 }],
  ["the removal of a missing key", { a: 1 }, { b: null }, { a: 1 }],
  ["an inner key", { a: { b: 1, c: 2 } }, { a: { b: 3 } }, { a: { b: 3, c: 2 } }],
  ["the removal of an inner key", { a: { b: 1, c: 2 } }, { a: { b: null } }, { a: { c: 2 } }],
  ["an array, as a whole", { a: [1, 2, 3] }, { a: [4] }, { a: [4] }],
  ["an object over a scalar", { a: 1 }, { a: { b: 2 } }, { a: { b: 2 } }],
  ["an object over an array", { a: [1] }, { a: { b: 2 } }, { a: { b: 2 } }],
  ["a scalar over an object", { a: { b: 1 } }, { a: 2 }, { a: 2 }],
  ["nulls inside a new object", {}, { a: { b: null, c: 1 } }, { a: { c: 1 } }],
  ["false, 0 and ''", { a: 1, b: 1, c: 1 }, { a: false, b: 0, c: "" }, { a: false, b: 0, c: "" }],
];

describe("applyPatch", () => {
  it.each(CASES)("applies %s", (_, value, patch, result) => {
    const before = JSON.stringify(value);
    expect(JSON.parse(JSON.stringify(applyPatch(value, patch)))).toEqual(result);
    expect(JSON.stringify(value), "the original value must not be modified").toBe(before);
  });

  it("preserves the identity of unchanged parts", () => {
    const value: JsonObject = { nodes: { a: { x: 1 }, b: { x: 1 } }, order: ["a"] };
    const after = applyPatch(value, { nodes: { a: { x: 2 } } }) as { nodes: { a: object; b: object }; order: object };
    expect(after.order).toBe(value["order"]);
    expect(after.nodes.b).toBe((value["nodes"] as JsonObject)["b"]);
    expect(after.nodes.a).not.toBe((value["nodes"] as JsonObject)["a"]);
  });

  it("treats __proto__ as an ordinary key", () => {
    // In an object literal, "__proto__" would set the prototype. `JSON.parse` creates a real key.
    const patch = JSON.parse(
      '{"rows": {"__proto__": {"name": "__proto__"}, "constructor": {"name": "constructor"}}}',
    ) as JsonObject;
    const after = applyPatch({ rows: {} }, patch) as { rows: JsonObject };
    expect(Object.keys(after.rows).sort()).toEqual(["__proto__", "constructor"]);
    expect(({} as Record<string, unknown>)["name"], "Object.prototype must not be polluted").toBeUndefined();
    const afterRemoval = applyPatch(after, JSON.parse('{"rows": {"__proto__": null}}') as JsonObject);
    expect(Object.keys(afterRemoval["rows"] as object)).toEqual(["constructor"]);
  });
});
