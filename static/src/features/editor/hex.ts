// Converts between bytes and editable lines of hex digits.
import { BREAKPOINTS } from "../../ui/breakpoints";
import type { SyntaxIssue } from "./syntax";

const WHITESPACE = " \t\r\n";
const INCOMPLETE_BYTE_MESSAGE = "A hex digit is missing. Each byte has two.";

type HexParseResult = { bytes: Uint8Array; issue: null } | { bytes: null; issue: SyntaxIssue };

export function formatHexLines(
  bytes: Uint8Array,
  bytesPerLine = matchMedia(BREAKPOINTS["up-to-medium-phone"]).matches ? 8 : 16,
): string {
  const lines: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += bytesPerLine) {
    const lineBytes = [...bytes.subarray(offset, offset + bytesPerLine)];
    lines.push(lineBytes.map((byte) => byte.toString(16).padStart(2, "0")).join(" "));
  }
  return lines.join("\n");
}

/** Parses pairs of hex digits. Whitespace is allowed between bytes, but not within one. */
export function parseHexLines(text: string): HexParseResult {
  const bytes = new Uint8Array(text.length >> 1);
  let length = 0;
  // The position of the current byte's first digit, while its second digit is still to come.
  let highDigitIndex: number | null = null;
  for (let index = 0; index < text.length; index += 1) {
    const digit = hexDigitAt(text, index);
    if (digit === null) {
      const character = text.charAt(index);
      if (!WHITESPACE.includes(character)) return failAt(index, `'${character}' is not a hex digit.`);
      if (highDigitIndex !== null) return failAt(highDigitIndex, INCOMPLETE_BYTE_MESSAGE);
    } else if (highDigitIndex === null) {
      highDigitIndex = index;
    } else {
      bytes[length++] = hexDigitAt(text, highDigitIndex)! * 16 + digit;
      highDigitIndex = null;
    }
  }
  if (highDigitIndex !== null) return failAt(highDigitIndex, INCOMPLETE_BYTE_MESSAGE);
  return { bytes: bytes.slice(0, length), issue: null };
}

/** Counts the bytes in a line. An incomplete byte counts as one. */
export function countHexBytes(line: string): number {
  let digitCount = 0;
  for (let index = 0; index < line.length; index += 1) {
    if (hexDigitAt(line, index) !== null) digitCount += 1;
  }
  return Math.ceil(digitCount / 2);
}

/** Shows the bytes of a line as ASCII, with "·" for unprintable ones. Returns "" for an invalid line. */
export function hexLineToAscii(line: string): string {
  const bytes = [...(parseHexLines(line).bytes ?? [])];
  return bytes.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "·")).join("");
}

function failAt(index: number, message: string): HexParseResult {
  return { bytes: null, issue: { from: index, to: index + 1, message } };
}

/** Returns the value of the hex digit at `index`, or null for any other character. */
function hexDigitAt(text: string, index: number): number | null {
  const code = text.charCodeAt(index);
  // "0" to "9".
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  // "a" to "f". Setting bit 0x20 converts an ASCII letter to lowercase.
  const lowercaseCode = code | 0x20;
  return lowercaseCode >= 0x61 && lowercaseCode <= 0x66 ? lowercaseCode - 0x61 + 10 : null;
}
