import type { ApiClient } from "../../api/client";
import { parseDecodedData } from "../../api/decoded_data";
import { formatJson } from "../../format/json";
import { formatHexLines, parseHexLines } from "./hex";
import type { FormatResult, Syntax } from "./syntax";
import { findJsonIssue } from "./json_issue";

export const FORMATTABLE_SYNTAXES: readonly Syntax[] = ["json", "xml", "yaml", "hex"];

/** Formats text without changing its meaning, or explains why it cannot. */
export async function formatText(text: string, syntax: Syntax, api: ApiClient): Promise<FormatResult> {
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
  const { ok, value, problem } = await api.request("POST", "/api/decode", {
    body: { data: { encoding: "text", value: text }, as: "xml" },
  });
  if (!ok) return { error: problem?.message ?? "Zooscope did not respond." };
  const decoded = parseDecodedData(value);
  if (decoded?.decoder !== "xml" || decoded.text === null || decoded.warning)
    return { error: decoded?.warning || "The formatter returned no result." };
  return { text: decoded.text + (text.endsWith("\n") ? "\n" : "") };
}
