import type { DecodedData } from "../../../src/api/decoded_data";
import { openValue } from "../../../src/features/editor/editable_value";

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Opens a znode's bytes for editing. `decoded` is the server's analysis of their format. */
export const open = (bytes: Uint8Array, decoded: DecodedData | null) =>
  openValue(bytes, decoded, async (text) => utf8(text));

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
