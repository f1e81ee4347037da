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
  const originalTokensWithSpace: string[] = originalLine.match(TOKEN_WITH_WHITESPACE) ?? [];
  // New commas and colons are followed by the same whitespace as the first colon of the original.
  const firstColonWithSpace = originalTokensWithSpace.find((token) => token.startsWith(":"));
  const separatorSpace = firstColonWithSpace?.slice(1) ?? "";
  const addSpace = (token: string): string => (token === "," || token === ":" ? token + separatorSpace : token);
  const originalTokens = originalTokensWithSpace.map((token) => token.trimEnd());
  // The diff consists of runs of added, removed or unchanged tokens. If it times out, treat every token as added.
  const runs = diffTokens(originalTokens, tokens) ?? [{ added: true, removed: false, value: tokens }];
  let line = "";
  let originalIndex = 0;
  for (const { added, removed, value: runTokens } of runs) {
    if (added) {
      line += runTokens.map(addSpace).join("");
    } else if (removed) {
      originalIndex += runTokens.length;
    } else {
      line += originalTokensWithSpace.slice(originalIndex, originalIndex + runTokens.length).join("");
      originalIndex += runTokens.length;
    }
  }
  const trailingWhitespace = text.slice(text.trimEnd().length);
  return { text: line.trimEnd() + trailingWhitespace };
}
