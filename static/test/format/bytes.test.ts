import { expect, test } from "vitest";
import { bytesEqual, fromBase64, hexDump, toBase64 } from "../../src/format/bytes";

test("base64 round-trips large binary data", () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, index) => (index * 37) & 255);
  expect(bytesEqual(fromBase64(toBase64(bytes)), bytes)).toBe(true);
  expect(bytesEqual(Uint8Array.of(1), Uint8Array.of(2))).toBe(false);
});

test("hexDump formats a range of rows, with eight bytes in each", () => {
  const bytes = Uint8Array.from([...new TextEncoder().encode("ABCDEFGHI"), 0]);
  // The arguments are the first row and the exclusive end row.
  expect(hexDump(bytes, 0, 2)).toEqual([
    ["00000", "41 42 43 44 45 46 47 48", "ABCDEFGH"],
    ["00008", "49 00                  ", "I·"],
  ]);
  expect(hexDump(bytes, 1, 2)).toHaveLength(1);
});
