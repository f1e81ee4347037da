import { diffTokens } from "./merge";
import type { FormatResult } from "./syntax";
import { findJsonIssue } from "./json_issue";

/** Matches a JSON token: a string, a punctuation character, or a run of other characters such as a number. */
const TOKEN = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g;
const TOKEN_WITH_WHITESPACE = new RegExp(`(?:${TOKEN.source})\\s*`, "g");

/**
 * Joins JSON into one line, changing only whitespace.
 *
 * `originalLine` is the one-line JSON that was pretty-printed for editing. Tokens that are unchanged keep
 * their original spacing, so that saving alters only the bytes that the user edited.
 */
export function compactJson(text: string, originalLine = ""): FormatResult {
  const issue = findJsonIssue(text);
  if (issue) return { error: issue.message };
  const tokens: string[] = text.match(TOKEN) ?? [];
  const originalTokens: string[] = originalLine.match(TOKEN_WITH_WHITESPACE) ?? [];
  // New commas and colons are followed by the same whitespace as the first colon of the original.
  const separatorSpace = originalTokens.find((token) => token.startsWith(":"))?.slice(1) ?? "";
  const addSpace = (token: string): string => (token === "," || token === ":" ? token + separatorSpace : token);
  const trimmedTokens = originalTokens.map((token) => token.trimEnd());
  // If the diff times out, treat every token as new.
  const parts = diffTokens(trimmedTokens, tokens) ?? [{ added: true, removed: false, value: tokens }];
  let line = "";
  let originalIndex = 0;
  for (const { added, removed, value } of parts) {
    if (added) {
      line += value.map(addSpace).join("");
      continue;
    }
    if (!removed) line += originalTokens.slice(originalIndex, originalIndex + value.length).join("");
    originalIndex += value.length;
  }
  const trailingWhitespace = text.slice(text.trimEnd().length);
  return { text: line.trimEnd() + trailingWhitespace };
}
