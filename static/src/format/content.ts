import { fromBase64 } from "./bytes";
import { formatJson } from "./json";

export type DataFormat = "json" | "text" | "hex";

export interface DataContent {
  bytes: Uint8Array;
  /** Null if the bytes are not valid UTF-8. */
  text: string | null;
  /** The pretty-printed text, or null if it is not JSON. */
  json: string | null;
  /** The formats in which the data can be displayed, the most readable first. */
  formats: DataFormat[];
  /** For example "JSON, UTF-8" or "binary (not UTF-8)". */
  description: string;
}

/** Matches a control character other than a tab, a line feed or a carriage return. */
// oxlint-disable-next-line no-control-regex
export const CONTROL_CHARACTER = /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/;

/** Detects whether znode data is JSON, text or binary. */
export function detectContent(base64: string, { isTruncated = false } = {}): DataContent {
  const bytes = fromBase64(base64);
  const text = decodeUtf8(bytes, isTruncated);
  if (text === null) return { bytes, text, json: null, formats: ["hex"], description: "binary (not UTF-8)" };

  const hasByteOrderMark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf;
  const suffix = hasByteOrderMark ? " with a byte order mark" : "";
  const json = isTruncated ? null : formatJson(text);
  if (json !== null) {
    return { bytes, text, json, formats: ["json", "text", "hex"], description: `JSON, UTF-8${suffix}` };
  }
  if (CONTROL_CHARACTER.test(text)) {
    return { bytes, text, json, formats: ["hex", "text"], description: "binary (control characters)" };
  }
  return { bytes, text, json, formats: ["text", "hex"], description: `UTF-8 text${suffix}` };
}

/** Returns the text without its byte order mark, or null if it is not UTF-8. */
function decodeUtf8(bytes: Uint8Array, isTruncated: boolean): string | null {
  // Truncation can leave up to three bytes of an incomplete character at the end, so try decoding without them.
  const maxDroppedBytes = isTruncated ? 3 : 0;
  for (let droppedBytes = 0; droppedBytes <= maxDroppedBytes; droppedBytes += 1) {
    try {
      return new TextDecoder("utf-8", { fatal: true }).decode(bytes.subarray(0, bytes.length - droppedBytes));
    } catch {
      continue;
    }
  }
  return null;
}
