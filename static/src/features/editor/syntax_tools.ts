// Validates and formats the editor's text according to its syntax.
import { ensureSyntaxTree, syntaxTree } from "@codemirror/language";
import type { EditorState } from "@codemirror/state";
import type { SyntaxNode } from "@lezer/common";
import type { ApiClient } from "../../api/client";
import { parseDecodedData } from "../../api/decoded_data";
import { formatJson } from "../../format/content";
import { formatHexLines, parseHexLines } from "./hex";
import { findJsonIssue } from "./json";
import type { FormatResult, Syntax, SyntaxIssue } from "./syntax";

const MAX_XML_ISSUES = 20;
const XML_PARSE_TIMEOUT_MS = 500;
const MAX_EXCERPT_LENGTH = 40;

/** Returns the syntax errors in document order. For JSON and hex, it returns only the first. */
export async function findSyntaxIssues(state: EditorState, syntax: Syntax): Promise<SyntaxIssue[]> {
  const text = state.doc.toString();
  switch (syntax) {
    case "json":
      return text.trim() ? toList(findJsonIssue(text)) : [];
    case "hex":
      return toList(parseHexLines(text).issue);
    case "properties":
      return findPropertiesIssues(text);
    case "yaml":
      return (await import("./yaml")).findYamlIssues(text);
    case "xml":
      return text.trim() ? findXmlIssues(state) : [];
    default:
      return [];
  }
}

/** Finds malformed Unicode escapes, which are the only errors that Java's `Properties.load` rejects. */
export function findPropertiesIssues(text: string): SyntaxIssue[] {
  // Match each backslash together with the next character, so that an escaped backslash does not start an escape.
  return [...text.matchAll(/\\[^]/g)]
    .filter((match) => match[0] === "\\u" && !/^[0-9A-Fa-f]{4}/.test(text.slice(match.index + 2)))
    .map(({ index }) => ({ from: index, to: index + 2, message: "\\u needs four hex digits." }));
}

/** Finds XML errors in CodeMirror's syntax tree. Entities and declarations are never resolved. */
function findXmlIssues(state: EditorState): SyntaxIssue[] {
  const tree = ensureSyntaxTree(state, state.doc.length, XML_PARSE_TIMEOUT_MS) ?? syntaxTree(state);
  const issues: SyntaxIssue[] = [];
  let hasRoot = false;
  tree.iterate({
    enter: ({ node, name, from, to }) => {
      if (issues.length >= MAX_XML_ISSUES) return false;
      if (name === "Element" && node.parent?.name === "Document") {
        const excerptEnd = Math.min(to, from + MAX_EXCERPT_LENGTH);
        if (hasRoot) issues.push({ from, to: excerptEnd, message: "A document can have only one root element." });
        hasRoot = true;
      }
      const message = describeXmlError(state, node);
      if (message) issues.push({ from, to: Math.max(to, from), message });
      return true;
    },
  });
  if (!hasRoot && !issues.length) issues.push({ from: 0, to: 0, message: "The root element is missing." });
  return issues;
}

/** Returns the error message for a node of the syntax tree, or "" if the node is valid. */
function describeXmlError(state: EditorState, node: SyntaxNode): string {
  switch (node.name) {
    case "MismatchedCloseTag": {
      const tag = findOpenTag(state, node);
      return tag ? `Expected a closing tag for ${tag}.` : "The closing tag does not match the open element.";
    }
    case "MissingCloseTag":
      return `${findOpenTag(state, node) ?? "An element"} is never closed.`;
    case "UnmatchedCloseTag":
      return "Closing tag without an opening tag.";
    case "InvalidEntity":
      return "Write &amp; instead of '&'.";
    default:
      return node.type.isError ? "Unexpected content." : "";
  }
}

/** Returns the opening tag of the element that contains `node`, such as "<item>", for use in a message. */
function findOpenTag(state: EditorState, node: SyntaxNode): string | null {
  const name = node.parent?.getChild("OpenTag")?.getChild("TagName");
  return name ? `<${state.sliceDoc(name.from, Math.min(name.to, name.from + MAX_EXCERPT_LENGTH))}>` : null;
}

function toList(issue: SyntaxIssue | null): SyntaxIssue[] {
  return issue ? [issue] : [];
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
  const issue = findJsonIssue(text);
  if (issue) return { error: issue.message };
  // `formatJson` returns null for a scalar, which only needs trimming, and for a value that exceeds its limits.
  const isScalar = !/^\s*[[{]/.test(text);
  const formatted = formatJson(text) ?? (isScalar ? text.trim() : null);
  return formatted === null ? { error: "The data is nested too deeply." } : { text: formatted };
}

/** Formats XML with the backend's XML decoder, which pretty-prints its input. */
async function formatXml(text: string, api: ApiClient): Promise<FormatResult> {
  const { ok, value, error } = await api.request("POST", "/api/decode", {
    body: { data: { encoding: "text", value: text }, as: "xml" },
  });
  if (!ok) return { error: error?.message ?? "Zooscope did not respond." };
  const decoded = parseDecodedData(value);
  if (decoded?.decoder !== "xml" || decoded.text === null || decoded.warning)
    return { error: decoded?.warning || "The formatter returned no result." };
  return { text: decoded.text + (text.endsWith("\n") ? "\n" : "") };
}
