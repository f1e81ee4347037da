import { diffLines } from "diff";
import { hexDump } from "../../format/bytes";
import { detectContent } from "../../format/content";

const DIFF_TIMEOUT_MS = 100;
const CONTEXT_LINE_COUNT = 1;

export interface DiffLine {
  /** Whether the line was added ("+"), removed ("-") or unchanged (" "). "…" stands for omitted lines. */
  sign: "+" | "-" | " " | "…";
  text: string;
}

/**
 * Compares two base64 values line by line. JSON is formatted first, and binary data becomes a hex dump.
 *
 * Returns no lines if nothing changed. If there is no old value or the comparison times out, returns all lines of the
 * new value, marked as unchanged.
 */
export function diffValues(oldValue: string | null, newValue: string): DiffLine[] {
  const newText = toText(newValue);
  const parts = oldValue === null ? null : diffLines(toText(oldValue), newText, { timeout: DIFF_TIMEOUT_MS });
  if (!parts) return newText === "" ? [] : toLines(newText, " ");
  if (!parts.some(({ added, removed }) => added || removed)) return [];
  return parts.flatMap(({ added, removed, value }, index) => {
    if (added || removed) return toLines(value, added ? "+" : "-");
    return keepContext(toLines(value, " "), { followsChange: index > 0, precedesChange: index < parts.length - 1 });
  });
}

/** Shortens a block of unchanged lines to those next to a change. "…" marks an omission between two changes. */
function keepContext(
  lines: readonly DiffLine[],
  { followsChange, precedesChange }: { followsChange: boolean; precedesChange: boolean },
): DiffLine[] {
  const leading = followsChange ? lines.slice(0, CONTEXT_LINE_COUNT) : [];
  const remaining = lines.slice(leading.length);
  const trailing = precedesChange ? remaining.slice(-CONTEXT_LINE_COUNT) : [];
  const hasOmission = followsChange && precedesChange && trailing.length < remaining.length;
  return hasOmission ? [...leading, { sign: "…", text: "" }, ...trailing] : [...leading, ...trailing];
}

function toLines(text: string, sign: DiffLine["sign"]): DiffLine[] {
  return text
    .replace(/\n$/, "")
    .split("\n")
    .map((line) => ({ sign, text: line }));
}

/**
 * Converts a value to text for diffing. Non-empty text always ends with a newline, so that appending a line does not
 * mark the previous line as changed.
 */
function toText(base64: string): string {
  const { json, text, bytes } = detectContent(base64);
  const result = json ?? text ?? formatHexDump(bytes);
  return result === "" || result.endsWith("\n") ? result : `${result}\n`;
}

function formatHexDump(bytes: Uint8Array): string {
  return hexDump(bytes, 0, Infinity)
    .map((columns) => columns.join(" "))
    .join("\n");
}
