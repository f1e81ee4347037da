// Without these limits, the indentation of deeply nested JSON could exhaust the memory.
const MAX_DEPTH = 200;
const MAX_OUTPUT_LENGTH = 16_000_000;

/** Matches one JSON token: a string, a punctuation character, or a literal such as a number. */
const TOKEN = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g;

/**
 * Pretty-prints a JSON object or array. Returns null for any other text, or if the result would exceed the limits.
 *
 * Unlike `JSON.stringify`, it keeps every string and number exactly as written, so large integers lose no precision.
 */
export function formatJson(text: string): string | null {
  if (!/^\s*[[{]/.test(text)) return null;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let output = "";
  let depth = 0;
  let previous = "";
  for (const token of text.match(TOKEN) ?? []) {
    const isClosing = token === "}" || token === "]";
    const followsOpening = previous === "{" || previous === "[";
    if (isClosing) depth -= 1;
    // Break the line after an opening bracket and before a closing one, except between the two in "{}" or "[]".
    const isEmptyPair = followsOpening && isClosing;
    const startsLine = previous === "," || ((followsOpening || isClosing) && !isEmptyPair);
    if (startsLine) output += `\n${"  ".repeat(depth)}`;
    if (token === "{" || token === "[") depth += 1;
    if (depth > MAX_DEPTH || output.length > MAX_OUTPUT_LENGTH) return null;
    output += token === ":" ? ": " : token;
    previous = token;
  }
  return output;
}
