// Tests how the editor converts its text to another syntax, and to the bytes to save.
import { describe, expect, test } from "vitest";
import { convertSyntax, toContentBytes } from "../../../src/features/editor/editable_value";
import { utf8 } from "./value_fixtures";

/** A value's layout records how its text was stored. This one had a byte order mark and CRLF line endings. */
const bomAndCrlf = { text: "a", bom: true, eol: "\r\n" as const, savesOnOneLine: false, originalLine: "" };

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
