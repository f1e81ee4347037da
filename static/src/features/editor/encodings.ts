// Decodes a znode's data for editing, and encodes it in the same way for saving.
//
// Encodings can be nested, as in gzip inside base64. Each one is a "layer". The supported layers are gzip, zlib,
// base64, hex, and character sets other than UTF-8.
import { TEXT_DECODER_PREFIX } from "../../api/decoded_data";
import { bytesEqual, fromBase64, fromHex, toBase64, toHex } from "../../format/bytes";
import { findDeclaredCharset } from "../../format/content";
import { decodeText, isAscii, textWithBom } from "./text_layout";

/** Data that decompresses to more than this is edited in its compressed form. This guards against a zip bomb. */
const MAX_DECOMPRESSED_BYTES = 1_048_576;

/** The name of the layer for the character set in an XML declaration. The layer's label names the character set. */
const DECLARED_CHARSET = "xml";

interface LayerName {
  name: string;
  label: string;
}

export interface EncodingLayer extends LayerName {
  encode: (bytes: Uint8Array) => Promise<Uint8Array>;
}

/**
 * Encodes text in a character set, or throws `EncodeError`. `decoder` is the name of the character set's layer. The
 * caller must supply this function, because browsers can encode only UTF-8.
 */
export type CharsetEncoder = (text: string, decoder: string) => Promise<Uint8Array>;

/** Thrown if the edited value cannot be converted to bytes. The message is shown to the user. */
export class EncodeError extends Error {}

/** The decoded bytes and a function that encodes them again, or null if the layer cannot be removed. */
type DecodedLayer = { bytes: Uint8Array; encode: EncodingLayer["encode"] } | null;

/** Decodes layers from the outermost to the innermost. Returns null if one cannot be removed and reapplied. */
export async function removeEncodings(
  data: Uint8Array,
  layers: readonly LayerName[],
  encodeCharset: CharsetEncoder,
): Promise<{ bytes: Uint8Array; encodings: EncodingLayer[] } | null> {
  const encodings: EncodingLayer[] = [];
  let bytes = data;
  for (const layer of layers) {
    const decoded = await decodeLayer(bytes, layer, encodeCharset).catch(() => null);
    if (!decoded) return null;
    encodings.push({ ...layer, encode: decoded.encode });
    bytes = decoded.bytes;
  }
  return { bytes, encodings };
}

export async function applyEncodings(data: Uint8Array, encodings: readonly EncodingLayer[]): Promise<Uint8Array> {
  let bytes = data;
  for (const { encode } of encodings.toReversed()) bytes = await encode(bytes);
  return bytes;
}

/** Returns a description such as "base64 and gzip". */
export function describeEncodings(layers: readonly { label: string }[]): string {
  return layers.map(({ label }) => label).join(" and ");
}

export function isCharset({ name }: LayerName): boolean {
  return name.startsWith(TEXT_DECODER_PREFIX) || name === DECLARED_CHARSET;
}

/** Whether the user can choose to save without this layer. */
export const isOptional = ({ name }: LayerName): boolean => name !== DECLARED_CHARSET;

/** Returns the layer that saves XML in the character set that it declares. */
export function createDeclaredLayer(charset: string, encodeCharset: CharsetEncoder): EncodingLayer {
  return { name: DECLARED_CHARSET, label: charset, encode: createCharsetEncoder(DECLARED_CHARSET, encodeCharset) };
}

async function decodeLayer(data: Uint8Array, layer: LayerName, encodeCharset: CharsetEncoder): Promise<DecodedLayer> {
  const { name } = layer;
  if (name === "gzip") return decompress(data, "gzip");
  if (name === "zlib") return decompress(data, "deflate");
  let decoded: DecodedLayer = null;
  if (name === "base64") decoded = decodeBase64(new TextDecoder("latin1").decode(data));
  else if (name === "hex") decoded = decodeHex(new TextDecoder("latin1").decode(data));
  else if (isCharset(layer)) decoded = decodeCharset(data, layer, encodeCharset);
  // Accept the layer only if encoding it again reproduces the original bytes. Compression is exempt from this check,
  // because different compressors produce different bytes.
  return decoded && bytesEqual(await decoded.encode(decoded.bytes), data) ? decoded : null;
}

/** Converts text from a character set to UTF-8. The returned encoder converts it back. */
function decodeCharset(data: Uint8Array, { name, label }: LayerName, encodeCharset: CharsetEncoder): DecodedLayer {
  const charset = name === DECLARED_CHARSET ? label : name.slice(TEXT_DECODER_PREFIX.length);
  const text = new TextDecoder(charset, { fatal: true, ignoreBOM: true }).decode(data);
  return { bytes: toUtf8(text), encode: createCharsetEncoder(name, encodeCharset) };
}

function createCharsetEncoder(decoder: string, encodeCharset: CharsetEncoder): EncodingLayer["encode"] {
  return async (bytes) => {
    const decoded = decodeText(bytes);
    if (decoded === null) throw new EncodeError("the bytes are not valid text.");
    // This lets the user insist on a declaration that the server does not know.
    if (decoder === DECLARED_CHARSET && isAscii(decoded.text) && !/^utf/i.test(findDeclaredCharset(decoded.text)))
      return bytes;
    // `decodeText` separates a byte order mark (BOM) from the text. `textWithBom` restores it if there was one.
    return encodeCharset(textWithBom(decoded), decoder);
  };
}

/** Decodes base64. The returned encoder uses the same alphabet and padding style as `text`. */
function decodeBase64(text: string): DecodedLayer {
  const unpadded = text.replace(/=+$/, "");
  const isUrlSafe = /[-_]/.test(unpadded);
  const isPadded = text.length > unpadded.length || unpadded.length % 4 === 0;
  const encode = async (bytes: Uint8Array): Promise<Uint8Array> => {
    const standard = isPadded ? toBase64(bytes) : toBase64(bytes).replace(/=+$/, "");
    return toUtf8(isUrlSafe ? standard.replaceAll("+", "-").replaceAll("/", "_") : standard);
  };
  const padding = "=".repeat((4 - (unpadded.length % 4)) % 4);
  return { bytes: fromBase64(unpadded.replaceAll("-", "+").replaceAll("_", "/") + padding), encode };
}

/** Decodes hex. The returned encoder uses the same letter case as `text`. */
function decodeHex(text: string): DecodedLayer {
  if (!/^(?:[0-9A-Fa-f]{2})+$/.test(text)) return null;
  const isUppercase = /[A-F]/.test(text);
  const encode = async (bytes: Uint8Array) => toUtf8(isUppercase ? toHex(bytes).toUpperCase() : toHex(bytes));
  return { bytes: fromHex(text), encode };
}

async function decompress(data: Uint8Array, format: CompressionFormat): Promise<DecodedLayer> {
  const bytes = await readLimited(toStream(data).pipeThrough(new DecompressionStream(format)));
  if (!bytes) return null;
  // Compressors differ, and a revert must write the earlier bytes.
  return { bytes, encode: async (input) => (bytesEqual(input, bytes) ? data : compress(input, format)) };
}

/** Compresses `data`. The output size is not limited here, because an oversized value is rejected when it is saved. */
async function compress(data: Uint8Array, format: CompressionFormat): Promise<Uint8Array> {
  const compressed = toStream(data).pipeThrough(new CompressionStream(format));
  return new Uint8Array(await new Response(compressed).arrayBuffer());
}

function toStream(data: Uint8Array): ReadableStream<Uint8Array<ArrayBuffer>> {
  return new Blob([data as Uint8Array<ArrayBuffer>]).stream();
}

/** Reads the whole stream. Returns null if it exceeds `MAX_DECOMPRESSED_BYTES`. */
async function readLimited(stream: ReadableStream<Uint8Array>): Promise<Uint8Array | null> {
  const reader = stream.getReader();
  const chunks: Uint8Array[] = [];
  let length = 0;
  for (let result = await reader.read(); !result.done; result = await reader.read()) {
    chunks.push(result.value);
    length += result.value.length;
    if (length > MAX_DECOMPRESSED_BYTES) {
      void reader.cancel().catch(() => {});
      return null;
    }
  }
  const output = new Uint8Array(length);
  let offset = 0;
  for (const chunk of chunks) {
    output.set(chunk, offset);
    offset += chunk.length;
  }
  return output;
}

function toUtf8(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
