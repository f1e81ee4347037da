import { describe, expect, test } from "vitest";
import { decodeText, describeLayout, encodeText, isPrintable } from "../../../src/features/editor/text_layout";

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
const layoutOf = (text: string) => decodeText(utf8(text))!;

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
    const layout = layoutOf(text);
    expect(encodeText(layout)).toEqual(utf8(text));
    const removedBom = layout.bom ? "\ufeff" : "";
    expect(removedBom + layout.text).toBe(text);
  });
  test("rejects invalid UTF-8", () => {
    // An invalid byte, an overlong encoding, a surrogate and a truncated sequence.
    for (const bytes of [[0xff], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xe2, 0x82]])
      expect(decodeText(Uint8Array.from(bytes))).toBeNull();
  });
  test("detects the byte order mark and CRLF line endings", () => {
    expect(describeLayout(layoutOf("\ufeffa\r\nb"))).toBe("UTF-8 with a byte order mark, CRLF line endings");
  });
  test("treats mixed line endings as LF and leaves the text unchanged", () => {
    expect(decodeText(utf8("a\r\nb\n"))).toMatchObject({ eol: "\n", text: "a\r\nb\n" });
  });
  test("treats tabs and line endings as printable, but not other control characters", () => {
    expect(isPrintable(layoutOf("a\tb\r\n"))).toBe(true);
    expect(isPrintable(layoutOf("a\u0001"))).toBe(false);
  });
});
