// Tests how the editor converts its text to another syntax, and to the bytes to save.
// Tests how the editor turns a znode's bytes into editable text. `decodedAs(formats, syntax)` builds the backend's
// analysis of those bytes: their formats, outermost first, and the syntax of the decoded text ("" if there is none).
import { describe, expect, test } from "vitest";
import { convertSyntax, toContentBytes } from "../../../src/features/editor/editable_value";
import { decodedAs, open, utf8 } from "./value_fixtures";

/** A value's layout records how its text was stored. This one had a byte order mark and CRLF line endings. */
const bomAndCrlf = {
  text: "a",
  bom: true,
  eol: "\r\n" as const,
  savesOnOneLine: false,
  originalLine: "",
  storedText: "a",
};

describe("a value", () => {
  test("converts to hex and back", () => {
    const hex = convertSyntax({ text: "a\r\n", syntax: "text", layout: bomAndCrlf }, "hex");
    // The byte order mark, "a" and CRLF.
    expect(hex?.text).toBe("ef bb bf 61 0d 0a");
    expect(convertSyntax({ text: hex?.text ?? "", syntax: "hex", layout: null }, "text")).toMatchObject({
      text: "a\r\n",
      layout: { bom: true, eol: "\r\n" },
    });
  });

  test("does not convert from hex if the bytes are not text", () => {
    // "ff" is not valid UTF-8, and "f" is not a whole byte.
    expect(convertSyntax({ text: "ff", syntax: "hex", layout: null }, "text")).toBeNull();
    expect(convertSyntax({ text: "f", syntax: "hex", layout: null }, "text")).toBeNull();
  });

  test("keeps its layout when it is converted to JSON", () => {
    // "a" is not valid JSON, so it is not indented either.
    const json = convertSyntax({ text: "a", syntax: "text", layout: bomAndCrlf }, "json");
    expect(json).toEqual({ text: "a", layout: bomAndCrlf });
  });

  test("is saved with its byte order mark", () => {
    expect(toContentBytes({ text: "a", syntax: "text", layout: bomAndCrlf })).toEqual(utf8("\ufeffa"));
  });
});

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
