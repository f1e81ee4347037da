export interface DecodedName {
  /** The decoded name without its query. */
  text: string;
  /** The parameters of the query, in their order. */
  parameters: { name: string; value: string }[];
}

/**
 * Decodes a percent-encoded znode name. Dubbo, for example, stores whole URLs in names. Returns null if the name is
 * not encoded.
 */
export function decodeName(name: string): DecodedName | null {
  if (!/%[0-9A-Fa-f]{2}/.test(name)) return null;
  const text = tryDecode(name);
  if (text === null || text === name) return null;
  const [url, query] = splitOnce(text, "?");
  const hasScheme = /^[A-Za-z][A-Za-z0-9+.-]*:\/\//.test(url);
  if (query === undefined || !hasScheme) return { text, parameters: [] };
  const parameters = query.split("&").map((pair) => {
    const [key, value = ""] = splitOnce(pair, "=");
    return { name: tryDecode(key) ?? key, value: tryDecode(value) ?? value };
  });
  return { text: url, parameters };
}

function splitOnce(text: string, separator: string): [string, string?] {
  const index = text.indexOf(separator);
  return index < 0 ? [text] : [text.slice(0, index), text.slice(index + 1)];
}

function tryDecode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
