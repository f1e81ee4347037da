import { describe, expect, test } from "vitest";
import { applyEncodings, EncodeError, removeEncodings } from "../../../src/features/editor/encodings";
import { toBase64 } from "../../../src/format/bytes";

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
  const removeOrFail = async (bytes: Uint8Array, layers: { name: string; label: string }[]) => {
    const result = await remove(bytes, layers);
    if (!result) throw new Error(`Cannot remove ${JSON.stringify(layers)}.`);
    return result;
  };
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
    const result = await removeOrFail(encoded, names.map(layer));
    expect(result.bytes).toEqual(content);
    const edited = utf8('{"a":2}');
    const saved = await applyEncodings(edited, result.encodings);
    const reopened = await removeOrFail(saved, names.map(layer));
    expect(reopened.bytes).toEqual(edited);
  });
  test("unchanged content keeps its compressed bytes", async () => {
    const original = await encodeAs("gzip", content);
    original[4] = 1; // The modification time, which a browser leaves at 0.
    const { encodings } = await removeOrFail(original, [layer("gzip")]);
    expect(await applyEncodings(content, encodings)).toEqual(original);
  });
  test("compresses a value even if the result is too large to save", async () => {
    const result = await removeOrFail(await encodeAs("gzip", content), [layer("gzip")]);
    // ZooKeeper's default size limit is about 1 MB.
    let seed = 1;
    const incompressible = Uint8Array.from({ length: 1_200_000 }, () => (seed = (seed * 48_271) % 2_147_483_647));
    const encoded = await applyEncodings(incompressible, result.encodings);
    expect([...encoded.subarray(0, 2)], "the gzip magic number").toEqual([0x1f, 0x8b]);
  });
  test.each([
    { name: "base64", text: "_-8", style: "the URL-safe alphabet" },
    { name: "base64", text: "/+8=", style: "the standard alphabet and padding" },
    { name: "base64", text: "QQ", style: "the lack of padding" },
    { name: "hex", text: "0AFF", style: "uppercase" },
    { name: "hex", text: "0aff", style: "lowercase" },
  ])("preserves $style in $name", async ({ name, text }) => {
    const result = await removeOrFail(utf8(text), [layer(name)]);
    expect(new TextDecoder().decode(await applyEncodings(result.bytes, result.encodings))).toBe(text);
  });
  test.each([
    { name: "base64", text: "QUJD\nREVG", reason: "saving would lose the line break" },
    { name: "hex", text: "0aFF", reason: "saving would lose the mixed case" },
    { name: "hex", text: "0a ff", reason: "saving would lose the space" },
    { name: "snappy", text: "x", reason: "the encoding is not supported" },
    { name: "gzip", text: "x", reason: "the data is not compressed" },
  ])("does not remove $name if $reason", async ({ name, text }) => {
    expect(await remove(utf8(text), [layer(name)])).toBeNull();
  });
  test("removes a character set if it round-trips", async () => {
    // These bytes are "Größe" in Latin-1, and 0x72 is "r".
    const bytes = Uint8Array.of(0x47, 0x72, 0xf6, 0xdf, 0x65);
    const result = await removeOrFail(bytes, [layer("text-latin1")]);
    expect(new TextDecoder().decode(result.bytes)).toBe("Größe");
    expect(await applyEncodings(utf8("Größer"), result.encodings)).toEqual(Uint8Array.of(...bytes, 0x72));
    await expect(applyEncodings(utf8("中"), result.encodings)).rejects.toThrow("no such character");
    await expect(applyEncodings(Uint8Array.of(0xff), result.encodings)).rejects.toThrow("not valid text");
    // 0x80 decodes to a Cyrillic letter, which this test's Latin-1 encoder cannot convert back.
    expect(await remove(Uint8Array.of(0x80), [layer("text-windows-1251")])).toBeNull();
  });
  test("does not decompress data to more than 1 MiB", async () => {
    const removeGzip = async (length: number) =>
      remove(await encodeAs("gzip", new Uint8Array(length)), [layer("gzip")]);
    expect((await removeGzip(2 ** 20))?.bytes.length).toBe(2 ** 20);
    expect(await removeGzip(2 ** 20 + 1)).toBeNull();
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
