import { splitEscapedRuns, type TextRun } from "./names";

/** A piece of a line that is styled as a unit. `isMatch` is true if the piece is part of the search match. */
export type LineRun = TextRun & { isMatch?: boolean };

/** A search result in a znode's data, with its surrounding text. */
export interface SearchMatch {
  before: string;
  match: string;
  after: string;
}

export type TextRange = readonly [start: number, end: number];

const PRINTABLE_ASCII = /^[\t -~]*$/;

/**
 * Splits text into lines, and each line into runs. Invisible characters other than spaces and tabs are escaped. The
 * runs within `matchRange` are marked with `isMatch`.
 */
export function splitLines(text: string, matchRange: TextRange | null = null): LineRun[][] {
  if (!matchRange) return toLines(text);
  const [start, end] = matchRange;
  const lines = toLines(text.slice(0, start));
  appendLines(lines, toLines(text.slice(start, end)).map(markAsMatch));
  appendLines(lines, toLines(text.slice(end)));
  return lines;
}

function toLines(text: string): LineRun[][] {
  return text.split(/\r\n|\n/).map(escapeLine);
}

function markAsMatch(line: LineRun[]): LineRun[] {
  return line.map((run) => ({ ...run, isMatch: true }));
}

/** The first of the added lines continues the last existing line. */
function appendLines(lines: LineRun[][], [firstLine = [], ...otherLines]: LineRun[][]): void {
  lines.at(-1)?.push(...firstLine);
  lines.push(...otherLines);
}

/** Locates a search match in a text. Whitespace is ignored, because the text may have been pretty-printed. */
export function findMatch({ before, match, after }: SearchMatch, text: string): TextRange | null {
  const pattern = toPattern(match);
  if (!pattern) return null;
  const lookbehind = `(?<=${toPattern(before)}\\s*)`;
  const lookahead = `(?=\\s*${toPattern(after)})`;
  const result = new RegExp(lookbehind + pattern + lookahead).exec(text);
  return result && [result.index, result.index + result[0].length];
}

/** Builds a regular expression that matches the text with any whitespace between its characters. */
function toPattern(text: string): string {
  const escape = (character: string): string => character.replace(/[\\^$.*+?()[\]{}|]/, "\\$&");
  return Array.from(text.replace(/\s+/g, ""), escape).join("\\s*");
}

function escapeLine(line: string): TextRun[] {
  if (PRINTABLE_ASCII.test(line)) return [{ text: line, isEscaped: false }];
  // `splitEscapedRuns` would escape tabs and repeated spaces, so pass it only the text between them.
  const parts = line.split(/([\t ]+)/).filter(Boolean);
  return parts.flatMap((part) => (/^[\t ]+$/.test(part) ? [{ text: part, isEscaped: false }] : splitEscapedRuns(part)));
}
