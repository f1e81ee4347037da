import type { DecodedData } from "../../../src/api/decoded_data";
import { openValue } from "../../../src/features/editor/editable_value";
import type { CharsetEncoder } from "../../../src/features/editor/encodings";

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Stands in for the server, with Latin-1 as the only character set that XML can declare. */
export const encodeCharset: CharsetEncoder = async (text, decoder) =>
  decoder === "xml" || decoder === "text-latin1" ? Uint8Array.from(text, (each) => each.charCodeAt(0)) : utf8(text);

/** Opens a znode's bytes for editing. `decoded` is the server's analysis of their format. */
export const open = (bytes: Uint8Array, decoded: DecodedData | null) => openValue(bytes, decoded, encodeCharset);

/**
 * Builds the server's analysis of a value. `names` are the formats that it found, outermost first.
 */
export const decodedAs = (
  names: string[],
  language: DecodedData["language"],
  { isBinary = false } = {},
): DecodedData => ({
  decoder: names.at(-1) ?? "",
  layers: names.map((name) => ({ name, label: name })),
  language,
  // The editor decodes the bytes itself, so the content of these two fields does not matter.
  text: isBinary ? null : "",
  hex: isBinary ? "" : null,
  truncated: false,
  warning: "",
  choices: [],
  guess: null,
});
