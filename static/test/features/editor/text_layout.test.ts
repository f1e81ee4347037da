import { describe, expect, test } from "vitest";
import { decodeText, describeLayout, encodeText, isPrintable } from "../../../src/features/editor/text_layout";

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

// U+FEFF is the byte order mark (BOM). `decodeText` removes a leading one from the text and sets `bom` instead.
describe("text round trip", () => {
  test.each([
    "",
    "a",
    "a\n",
    "a\r\nb\r\n",
    "a\rb\nc\r\n",
    "\ufeffa",
    "\ufeff",
    "\ufeff\ufeff",
    "ä\u0000\u202e",
    "😀\n",
  ])("preserves the bytes of %j", (text) => {
    const result = decodeText(utf8(text));
    expect(result && encodeText(result)).toEqual(utf8(text));
    expect(result && (result.bom ? "\ufeff" : "") + result.text).toBe(text);
  });
  test("rejects invalid UTF-8", () => {
    // An invalid byte, an overlong encoding, a surrogate and a truncated sequence.
    for (const bytes of [[0xff], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xe2, 0x82]])
      expect(decodeText(Uint8Array.from(bytes))).toBeNull();
  });
  test("detects the byte order mark and CRLF line endings", () => {
    expect(
      describeLayout(
        decodeText(utf8("\ufeffa\r\nb")) ?? {
          text: "",
          bom: false,
          eol: "\n",
          savesOnOneLine: false,
          originalLine: "",
        },
      ),
    ).toBe("UTF-8 with a byte order mark, CRLF line endings");
  });
  test("treats mixed line endings as LF and leaves the text unchanged", () => {
    expect(decodeText(utf8("a\r\nb\n"))).toMatchObject({ eol: "\n", text: "a\r\nb\n" });
  });
  test("treats tabs and line endings as printable, but not other control characters", () => {
    expect(isPrintable({ text: "a\tb\r\n", bom: false, eol: "\n", savesOnOneLine: false, originalLine: "" })).toBe(
      true,
    );
    expect(isPrintable({ text: "a\u0001", bom: false, eol: "\n", savesOnOneLine: false, originalLine: "" })).toBe(
      false,
    );
  });
});
