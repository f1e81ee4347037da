// Validates and compacts JSON without changing how its strings and numbers are written.
import { diffTokens } from "./merge";
import type { FormatResult, SyntaxIssue } from "./syntax";

const MAX_DEPTH = 500;
/** The number of characters that are examined at once when scanning a number or a literal such as `true`. */
const MAX_TOKEN_LENGTH = 400;

/** Matches the text up to the next whitespace, quote or JSON punctuation. */
const UNQUOTED_TOKEN = /^[^\s,:[\]{}"]+/;
const LITERAL_OR_NUMBER = /^(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)$/;
const VALID_ESCAPE = /^(?:["\\/bfnrt]|u[0-9A-Fa-f]{4})/;

/** Returns the first syntax error, or null. `JSON.parse` is not used, because its errors vary among browsers. */
export function findJsonIssue(text: string): SyntaxIssue | null {
  try {
    new JsonScanner(text).scanDocument();
    return null;
  } catch (error) {
    if (error instanceof JsonScanError) return error.issue;
    throw error;
  }
}

class JsonScanError extends Error {
  constructor(readonly issue: SyntaxIssue) {
    super(issue.message);
  }
}

/** Validates JSON strictly according to RFC 8259, and throws `JsonScanError` at the first error. */
class JsonScanner {
  private position = 0;

  constructor(private readonly text: string) {}

  scanDocument(): void {
    this.scanValue(0);
    this.skipWhitespace();
    if (!this.isAtEnd()) this.fail("JSON can have only one value.");
  }

  private scanValue(depth: number): void {
    this.skipWhitespace();
    if (depth > MAX_DEPTH) this.fail("Nested too deeply to validate.");
    const next = this.text[this.position];
    if (next === undefined) this.fail("Expected a value here.");
    else if (next === "{") this.scanObject(depth);
    else if (next === "[") this.scanArray(depth);
    else if (next === '"') this.scanString();
    else this.scanScalar();
  }

  private scanObject(depth: number): void {
    this.position += 1;
    this.skipWhitespace();
    if (this.consume("}")) return;
    for (;;) {
      this.skipWhitespace();
      if (this.text[this.position] === "}") this.fail("Remove the comma before '}'.");
      if (this.text[this.position] !== '"') this.fail("Expected a property name in double quotes.");
      this.scanString();
      this.skipWhitespace();
      if (!this.consume(":")) this.fail("Expected ':' after the property name.");
      this.scanValue(depth + 1);
      const valueEnd = this.position;
      this.skipWhitespace();
      if (this.consume("}")) return;
      if (this.isAtEnd()) this.fail("The '}' is missing.", valueEnd);
      if (!this.consume(",")) this.fail("Expected ',' or '}'.", valueEnd);
    }
  }

  private scanArray(depth: number): void {
    this.position += 1;
    this.skipWhitespace();
    if (this.consume("]")) return;
    for (;;) {
      this.skipWhitespace();
      if (this.text[this.position] === "]") this.fail("Remove the comma before ']'.");
      this.scanValue(depth + 1);
      const valueEnd = this.position;
      this.skipWhitespace();
      if (this.consume("]")) return;
      if (this.isAtEnd()) this.fail("The ']' is missing.", valueEnd);
      if (!this.consume(",")) this.fail("Expected ',' or ']'.", valueEnd);
    }
  }

  private scanString(): void {
    const start = this.position;
    this.position += 1;
    for (;;) {
      const character = this.text[this.position];
      if (character === undefined) this.fail("The closing quote of this string is missing.", start);
      if (character === '"') break;
      if (character === "\n" || character === "\r") this.fail("A string cannot contain a line break. Write \\n.");
      // Control characters sort before the space.
      if (character < " ") this.fail("A string cannot contain a control character. Write an escape.");
      if (character === "\\") {
        // The longest escape, \uXXXX, has five characters after the backslash.
        const escape = VALID_ESCAPE.exec(this.text.slice(this.position + 1, this.position + 6));
        if (!escape) this.fail(`Invalid escape. Use one of " \\ / b f n r t, or u and four hex digits.`);
        this.position += escape[0].length;
      }
      this.position += 1;
    }
    this.position += 1;
  }

  private scanScalar(): void {
    const token = UNQUOTED_TOKEN.exec(this.text.slice(this.position, this.position + MAX_TOKEN_LENGTH))?.[0] ?? "";
    if (LITERAL_OR_NUMBER.test(token)) {
      this.position += token.length;
      // An integer can be longer than `MAX_TOKEN_LENGTH`, so skip its remaining digits.
      while (/[0-9]/.test(this.text[this.position] ?? "")) this.position += 1;
      return;
    }
    if (!token) this.fail("Expected a value.");
    this.fail(describeInvalidToken(token), this.position, this.position + token.length);
  }

  private isAtEnd(): boolean {
    return this.position >= this.text.length;
  }

  private skipWhitespace(): void {
    while (!this.isAtEnd() && " \t\n\r".includes(this.text.charAt(this.position))) this.position += 1;
  }

  private consume(character: string): boolean {
    if (this.text[this.position] !== character) return false;
    this.position += 1;
    return true;
  }

  private fail(message: string, from = this.position, to = from + 1): never {
    throw new JsonScanError({ from, to: Math.min(Math.max(to, from), this.text.length), message });
  }
}

function describeInvalidToken(token: string): string {
  if (token.startsWith("'")) return "Strings need double quotes.";
  if (/^[+-]?\.?\d/.test(token)) return "This is not a valid number.";
  return `'${token.slice(0, 20)}' is not a JSON value. Strings need double quotes.`;
}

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
