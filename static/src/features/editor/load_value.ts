import type { ApiClient } from "../../api/client";
import { AUTO_DECODER, type DecodedData, parseDecodedData } from "../../api/decoded_data";
import type { EncodeRequest } from "../../api/endpoints";
import { fromBase64, toBase64 } from "../../format/bytes";
import { getPreferredDecoder } from "../../ui/decoder_preferences";
import { EncodeError } from "./encodings";
import { type OpenedValue, openValue } from "./open_value";

/** Opens data for editing, with the decoder that the user has chosen for `path`. */
export async function loadValue(api: ApiClient, path: string, data: Uint8Array): Promise<OpenedValue> {
  return openValue(data, await decode(api, path, data), (text, decoder) => encodeCharset(api, text, decoder));
}

/** Decodes `data` on the server. Returns null if the request fails or the chosen decoder does not match the data. */
async function decode(api: ApiClient, path: string, data: Uint8Array): Promise<DecodedData | null> {
  const decoder = getPreferredDecoder(path);
  const { ok, value } = await api.request("POST", "/api/decode", {
    body: { data: { encoding: "base64", value: toBase64(data) }, path, as: decoder },
  });
  const decoded = ok ? parseDecodedData(value) : null;
  // If the chosen decoder does not match the data, the server responds with the "raw" decoder instead of an error.
  const fellBackToRaw = decoded?.decoder === "raw" && decoder !== AUTO_DECODER && decoder !== "raw";
  return fellBackToRaw ? null : decoded;
}

/** Converts text to bytes on the server, because browsers can encode only UTF-8. `decoder` identifies the charset. */
async function encodeCharset(api: ApiClient, text: string, decoder: string): Promise<Uint8Array> {
  const { ok, value, problem } = await api.request("POST", "/api/encode", {
    body: { text, as: decoder as EncodeRequest["as"] },
  });
  if (!ok) throw new EncodeError(problem ? `${problem.message} ${problem.hint}` : "Zooscope did not respond.");
  return fromBase64(value.data);
}
