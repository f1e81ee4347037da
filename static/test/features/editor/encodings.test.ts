import { describe, expect, test } from "vitest";
import { applyEncodings, EncodeError, removeEncodings } from "../../../src/features/editor/encodings";
import { bytesEqual, fromBase64, toBase64 } from "../../../src/format/bytes";

const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

// The editor removes layers of encoding from a znode's data, outermost first, and reapplies them on saving.
// `removeEncodings` returns null if it cannot remove them, and the data is then edited in its encoded form.
describe("encodings", () => {
  const encodeLatin1 = async (text: string): Promise<Uint8Array> => {
    if (/[\u0100-\uffff]/.test(text)) throw new EncodeError("Latin-1 has no such character.");
    return Uint8Array.from(text, (character) => character.charCodeAt(0));
  };
  const remove = (bytes: Uint8Array, layers: { name: string; label: string }[]) =>
    removeEncodings(bytes, layers, encodeLatin1);
  const content = utf8('{"a":1}');
  const layer = (name: string) => ({ name, label: name });
  test.each([
    [["gzip"]],
    [["zlib"]],
    [["base64"]],
    [["hex"]],
    [["base64", "gzip"]],
    [["gzip", "zlib", "base64", "hex"]],
  ])("%j can be removed and reapplied", async (names) => {
    let encoded: Uint8Array = content;
    for (const name of [...names].reverse()) encoded = await encodeAs(name, encoded);
    const result = await remove(encoded, names.map(layer));
    expect(result?.bytes).toEqual(content);
    const other = utf8('{"a":2}');
    expect((await remove(await applyEncodings(other, result?.encodings ?? []), names.map(layer)))?.bytes).toEqual(
      other,
    );
  });
  test("compresses a value even if the result is too large to save", async () => {
    const result = await remove(await encodeAs("gzip", content), [layer("gzip")]);
    // ZooKeeper's default size limit is about 1 MB.
    const incompressible = Uint8Array.from({ length: 1_200_000 }, () => Math.random() * 256);
    const encoded = await applyEncodings(incompressible, result?.encodings ?? []);
    expect([...encoded.subarray(0, 2)], "the gzip magic number").toEqual([0x1f, 0x8b]);
  });
  test("preserves the alphabet, letter case and padding", async () => {
    for (const [name, text] of [
      ["base64", "_-8"],
      ["base64", "/+8="],
      ["hex", "0AFF"],
      ["hex", "0aff"],
    ] as const) {
      const result = await remove(utf8(text), [layer(name)]);
      expect(
        new TextDecoder().decode(await applyEncodings(result?.bytes ?? new Uint8Array(), result?.encodings ?? [])),
      ).toBe(text);
    }
  });
  test("removes an encoding only if reapplying it reproduces the original bytes", async () => {
    for (const [name, text] of [
      ["base64", "QUJD\nREVG"],
      ["base64", "QQ"],
      ["hex", "0aFF"],
      ["hex", "0a ff"],
      ["snappy", "x"],
      ["gzip", "x"],
    ] as const) {
      const result = await remove(utf8(text), [layer(name)]);
      if (result) expect(await applyEncodings(result.bytes, result.encodings)).toEqual(utf8(text));
    }
    expect(await remove(utf8("x"), [layer("snappy")])).toBeNull();
    expect(await remove(utf8("QUJD\nREVG"), [layer("base64")])).toBeNull();
  });
  test("removes a character set if it round-trips", async () => {
    // These bytes are "Größe" in Latin-1, and 0x72 is "r".
    const bytes = Uint8Array.of(0x47, 0x72, 0xf6, 0xdf, 0x65);
    const result = await remove(bytes, [layer("text-latin1")]);
    expect(new TextDecoder().decode(result?.bytes)).toBe("Größe");
    expect(await applyEncodings(utf8("Größer"), result?.encodings ?? [])).toEqual(Uint8Array.of(...bytes, 0x72));
    await expect(applyEncodings(utf8("中"), result?.encodings ?? [])).rejects.toThrow("no such character");
    await expect(applyEncodings(Uint8Array.of(0xff), result?.encodings ?? [])).rejects.toThrow("not valid text");
    // 0x80 decodes to a Cyrillic letter, which this test's Latin-1 encoder cannot convert back.
    expect(await remove(Uint8Array.of(0x80), [layer("text-windows-1251")])).toBeNull();
  });
  test("does not decompress data to more than 1 MiB", async () => {
    expect(await remove(await encodeAs("gzip", new Uint8Array(3_000_000)), [layer("gzip")])).toBeNull();
  });
});

async function encodeAs(name: string, bytes: Uint8Array): Promise<Uint8Array> {
  if (name === "base64") return utf8(toBase64(bytes));
  if (name === "hex") return utf8([...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join(""));
  const stream = new Blob([bytes as Uint8Array<ArrayBuffer>])
    .stream()
    .pipeThrough(new CompressionStream(name === "gzip" ? "gzip" : "deflate"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

test("base64 round-trips large binary data", () => {
  const bytes = Uint8Array.from({ length: 70_000 }, (_, index) => (index * 37) & 255);
  expect(bytesEqual(fromBase64(toBase64(bytes)), bytes)).toBe(true);
  expect(bytesEqual(Uint8Array.of(1), Uint8Array.of(2))).toBe(false);
});
