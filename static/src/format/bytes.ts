// Helpers for byte arrays: base64 and hex conversion, comparison, and hex dumps.

/** `toBase64` converts this many bytes per call, because the number of arguments in a call is limited. */
const CHUNK_BYTES = 8192;

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let offset = 0; offset < bytes.length; offset += CHUNK_BYTES)
    text += String.fromCharCode(...bytes.subarray(offset, offset + CHUNK_BYTES));
  return btoa(text);
}

export function bytesEqual(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, index) => byte === right[index]);
}

export function fromHex(hex: string): Uint8Array {
  const bytes = new Uint8Array(hex.length >> 1);
  for (let index = 0; index < bytes.length; index += 1) {
    bytes[index] = parseInt(hex.slice(index * 2, index * 2 + 2), 16);
  }
  return bytes;
}

export function toHex(bytes: Uint8Array): string {
  let hex = "";
  for (const byte of bytes) hex += byteToHex(byte);
  return hex;
}

export const HEX_DUMP_ROW_BYTES = 8;

export type HexDumpRow = [offset: string, digits: string, ascii: string];

/** Returns the rows of a hex dump from `startRow` up to, but not including, `endRow`. */
export function hexDump(bytes: Uint8Array, startRow: number, endRow: number, width = HEX_DUMP_ROW_BYTES): HexDumpRow[] {
  const rows: HexDumpRow[] = [];
  const endOffset = Math.min(endRow * width, bytes.length);
  for (let offset = startRow * width; offset < endOffset; offset += width) {
    const row = [...bytes.subarray(offset, offset + width)];
    const digits = row.map(byteToHex).join(" ");
    const ascii = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "·")).join("");
    // Pad a short last row. Each byte takes two digits and a space, except that there is no space after the last byte.
    rows.push([offset.toString(16).padStart(5, "0"), digits.padEnd(width * 3 - 1), ascii]);
  }
  return rows;
}

function byteToHex(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}
