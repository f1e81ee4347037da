// Validates and formats the editor's text according to its syntax.
import type { ApiClient } from "../../api/client";
import { parseDecodedData } from "../../api/decoded_data";
import { formatJson } from "../../format/content";
import { formatHexLines, parseHexLines } from "./hex";
import { findJsonIssues } from "./json";
import { describeDuplicateKey, type FormatResult, type LocatedIssue, type Syntax, type SyntaxIssue } from "./syntax";

const MAX_ISSUES = 100;

/** Parses the text, and returns its first errors. Offsets count a line ending as one character, as the editor does. */
export async function findSyntaxIssues(text: string, syntax: Syntax, eol = "\n"): Promise<LocatedIssue[]> {
  const source = text.replaceAll(eol, "\n");
  const issues = source.trim() ? await runParser(source, syntax) : [];
  return issues.slice(0, MAX_ISSUES).map((issue) => {
    const [from, to] = [Math.min(issue.from, source.length), Math.min(issue.to, source.length)];
    const lines = source.slice(0, from).split("\n");
    return { ...issue, from, to, line: lines.length, column: lines.at(-1)!.length + 1 };
  });
}

async function runParser(text: string, syntax: Syntax): Promise<SyntaxIssue[]> {
  switch (syntax) {
    case "json":
      return findJsonIssues(text);
    case "hex":
      return [parseHexLines(text).issue].filter((issue) => issue !== null);
    case "properties":
      return findPropertiesIssues(text);
    case "yaml":
      return (await import("./yaml")).findYamlIssues(text);
    case "xml":
      return (await import("./xml")).findXmlIssues(text);
    default:
      return [];
  }
}

/** Matches a comment, or a property with its continuation lines. The group is the key. */
const PROPERTY = /^[ \t]*(?:[#!].*|((?:\\.|[^\s=:\\])+)(?:\\\r?[^]|.)*)/gm;

/** Finds malformed Unicode escapes, which Java's `Properties.load` rejects, and duplicate keys, of which it drops one. */
export function findPropertiesIssues(text: string): SyntaxIssue[] {
  const issues: SyntaxIssue[] = [];
  const keys = new Set<string>();
  for (const { 0: property, 1: key, index: start } of text.matchAll(PROPERTY)) {
    if (key === undefined) continue;
    if (keys.has(key)) issues.push({ from: start, to: start + key.length, message: describeDuplicateKey(key) });
    keys.add(key);
    // Match each backslash together with the next character, so that an escaped backslash does not start an escape.
    for (const { 0: escape, index } of property.matchAll(/\\(?:u[0-9A-Fa-f]{4}|[^])/g))
      if (escape === "\\u")
        issues.push({ from: start + index, to: start + index + 2, message: "\\u needs four hex digits." });
  }
  return issues;
}

export const FORMATTABLE_SYNTAXES: readonly Syntax[] = ["json", "xml", "yaml", "hex"];

/** Formats text without changing its meaning, or explains why it cannot. */
export async function formatText(text: string, syntax: Syntax, api: ApiClient): Promise<FormatResult> {
  const result = await runFormatter(text, syntax, api);
  // Hex is only a view of the bytes.
  if (result.text === undefined || syntax === "hex") return result;
  const [before, after] = [text, result.text].map((each) => each.replace(/[ \t\r\n]+/g, ""));
  return before === after ? result : { error: "The result would differ in more than whitespace." };
}

async function runFormatter(text: string, syntax: Syntax, api: ApiClient): Promise<FormatResult> {
  switch (syntax) {
    case "json":
      return formatJsonText(text);
    case "hex": {
      const { bytes, issue } = parseHexLines(text);
      return bytes ? { text: formatHexLines(bytes) } : { error: issue.message };
    }
    case "yaml":
      return (await import("./yaml")).formatYaml(text);
    case "xml":
      return formatXml(text, api);
    default:
      return { error: "This syntax has no formatter." };
  }
}

function formatJsonText(text: string): FormatResult {
  const [issue] = findJsonIssues(text, { allowsDuplicates: true });
  if (issue) return { error: issue.message };
  // `formatJson` returns null for a scalar, which only needs trimming, and for a value that exceeds its limits.
  const isScalar = !/^\s*[[{]/.test(text);
  const formatted = formatJson(text) ?? (isScalar ? text.trim() : null);
  return formatted === null ? { error: "The data is nested too deeply." } : { text: formatted };
}

/** Formats XML with the backend's XML decoder, which pretty-prints its input. */
async function formatXml(text: string, api: ApiClient): Promise<FormatResult> {
  if (text.includes("<!DOCTYPE"))
    return { error: "In XML with a DOCTYPE, the whitespace between elements can be significant." };
  const { ok, value, error } = await api.request("POST", "/api/decode", {
    body: { data: { encoding: "text", value: text }, as: "xml" },
  });
  if (!ok) return { error: error?.message ?? "Zooscope did not respond." };
  const decoded = parseDecodedData(value);
  if (decoded?.decoder !== "xml" || decoded.text === null || decoded.warning)
    return { error: decoded?.warning || "The formatter returned no result." };
  return { text: decoded.text + (text.endsWith("\n") ? "\n" : "") };
}
