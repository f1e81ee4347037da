// Checks that XML is well-formed. The parser is large, so this module is loaded on demand.
import { parseXmlDocument } from "slimdom";
import { findDeclaredCharset } from "../../format/content";
import type { SyntaxIssue } from "./syntax";

/** Matches a document type with an external subset or a parameter entity. The parser loads neither. */
const EXTERNAL_DECLARATIONS = /<!DOCTYPE\s+[^\s[>]+\s+(?:SYSTEM|PUBLIC)\s|<!ENTITY\s+%/;

/** Returns the first error, if there is one. `DOMParser` is not used, because its errors vary among browsers. */
export function findXmlIssues(text: string): SyntaxIssue[] {
  const charset = findDeclaredCharset(text);
  if (charset && !isKnownCharset(charset)) {
    const from = text.indexOf(charset);
    return [{ from, to: from + charset.length, message: "This encoding is unknown." }];
  }
  const isStandalone = /^<\?xml[^>]*\sstandalone\s*=\s*["']yes/.test(text);
  const mayHaveAnyEntity = !isStandalone && EXTERNAL_DECLARATIONS.test(text.replace(/<!--[^]*?(?:-->|$)/g, ""));
  // A character reference of the same length is valid in the same places as an entity.
  const toCharacter = ({ length }: string): string => `&#${"9".padStart(length - 3, "0")};`;
  const source = mayHaveAnyEntity ? text.replace(/&[\p{L}_][\p{L}\d_.-]*;/gu, toCharacter) : text;
  try {
    parseXmlDocument(source);
    return [];
  } catch (error) {
    const [reason = "", position = ""] = (error as Error).message.split("\n");
    const [line = 1, column = 1] = position.match(/\d+/g)?.map(Number) ?? [];
    const from = text.split("\n", line - 1).reduce((offset, { length }) => offset + length + 1, column - 1);
    const message = text[from] === "&" && reason.startsWith("Parsing") ? "Write &amp; instead of '&'" : reason;
    const detail = message.replace(/^Parsing document failed, |^non-well-formed element: /, "");
    return [{ from, to: from + 1, message: `${detail.charAt(0).toUpperCase()}${detail.slice(1)}.` }];
  }
}

function isKnownCharset(name: string): boolean {
  try {
    return Boolean(new TextDecoder(name));
  } catch {
    return false;
  }
}
