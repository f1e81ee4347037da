// Tests how the editor turns a znode's bytes into editable text. `decodedAs(formats, syntax)` builds the backend's
// analysis of those bytes: their formats, outermost first, and the syntax of the decoded text ("" if there is none).
import { describe, expect, test } from "vitest";
import { decodedAs, open, utf8 } from "./value_fixtures";

describe("a value", () => {
  test("opens indented if it is single-line JSON", async () => {
    expect(await open(utf8('{"a":1}'), decodedAs(["json"], "json"))).toMatchObject({
      text: '{\n  "a": 1\n}',
      syntax: "json",
      layout: { savesOnOneLine: true, originalLine: '{"a":1}' },
      encodings: [],
      notice: "",
    });
  });

  test("opens as hex if it is binary", async () => {
    expect(await open(Uint8Array.of(0xff, 0), decodedAs(["raw"], "", { isBinary: true }))).toMatchObject({
      text: "ff 00",
      syntax: "hex",
      layout: null,
      notice: "",
    });
  });

  test("opens as hex, with a notice, if the editor cannot write its format", async () => {
    // This is {"a":1} in MessagePack.
    expect(await open(Uint8Array.of(0x81, 0xa1, 0x61, 1), decodedAs(["msgpack"], "json"))).toMatchObject({
      syntax: "hex",
      notice: expect.stringContaining("is read-only in decoded form"),
    });
  });

  test("opens decoded if it is JSON in base64", async () => {
    // This is '{"a":1}' in base64.
    expect(await open(utf8("eyJhIjoxfQ=="), decodedAs(["base64", "json"], "json"))).toMatchObject({
      text: '{\n  "a": 1\n}',
      syntax: "json",
      encodings: [{ name: "base64" }],
    });
  });

  test("opens as hex, with a notice, if the editor does not support its compression", async () => {
    expect(await open(Uint8Array.of(1, 2, 3, 0xff), decodedAs(["snappy", "json"], "json"))).toMatchObject({
      syntax: "hex",
      notice: expect.stringContaining("snappy"),
    });
  });

  test("opens as text without a decoding result, unless it has control characters", async () => {
    expect(await open(utf8("a"), null)).toMatchObject({ text: "a", syntax: "text" });
    expect(await open(utf8("a\u0000b"), null)).toMatchObject({ text: "61 00 62", syntax: "hex" });
  });
});

test("explains that base64 with binary content is edited in its encoded form", async () => {
  const { text, notice } = await open(utf8("AAEC"), decodedAs(["base64", "raw"], "", { isBinary: true }));
  expect(text).toBe("AAEC"); // The bytes 0, 1 and 2.
  expect(notice).toContain("Its content is binary");
});
