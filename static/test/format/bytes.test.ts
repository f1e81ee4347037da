import { expect, test } from "vitest";
import { bytesEqual, fromBase64, toBase64 } from "../../src/format/bytes";

test("base64 round-trips large binary data", () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, index) => (index * 37) & 255);
  expect(bytesEqual(fromBase64(toBase64(bytes)), bytes)).toBe(true);
  expect(bytesEqual(Uint8Array.of(1), Uint8Array.of(2))).toBe(false);
});
