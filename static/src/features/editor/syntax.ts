import { json } from "@codemirror/lang-json";
import { xml } from "@codemirror/lang-xml";
import { yaml } from "@codemirror/lang-yaml";
import { StreamLanguage } from "@codemirror/language";
import { properties } from "@codemirror/legacy-modes/mode/properties";
import { EditorState, type Extension } from "@codemirror/state";
import { truncateName } from "../../format/truncated_names";

export const SYNTAXES = ["json", "xml", "yaml", "properties", "text", "hex"] as const;

export type Syntax = (typeof SYNTAXES)[number];

export const SYNTAX_LABELS: Record<Syntax, string> = {
  json: "JSON",
  xml: "XML",
  yaml: "YAML",
  properties: "properties",
  text: "plain text",
  hex: "hex",
};

/** A syntax error. `from` and `to` are character offsets. */
export interface SyntaxIssue {
  from: number;
  to: number;
  message: string;
}

/** `line` and `column` start at 1. */
export interface LocatedIssue extends SyntaxIssue {
  line: number;
  column: number;
}

export function describeDuplicateKey(key: string): string {
  return `The key '${truncateName(key)}' appears twice.`;
}

export type FormatResult = { text: string; error?: undefined } | { text?: undefined; error: string };

/** Makes "\n" the only line separator, so that CodeMirror does not normalize mixed line endings. */
export const newlineSeparator = EditorState.lineSeparator.of("\n");

export function languageSupport(syntax: Syntax): Extension {
  switch (syntax) {
    case "json":
      return json();
    case "xml":
      return xml({ autoCloseTags: false });
    case "yaml":
      return yaml();
    case "properties":
      return StreamLanguage.define(properties);
    default:
      return [];
  }
}
