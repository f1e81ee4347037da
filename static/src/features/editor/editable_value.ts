// The text in the editor, and its conversion to bytes or to another syntax.
import type { EncodingLayer } from "./encodings";
import { formatHexLines, parseHexLines } from "./hex";
import type { Syntax } from "./syntax";
import { decodeText, encodeText, expandSingleLineJson, type TextLayout, toStoredText } from "./text_layout";

export interface EditableValue {
  text: string;
  syntax: Syntax;
  /**
   * How the text is stored, such as its byte order mark (`bom`) and line endings. Null if the syntax is hex.
   * `layout.text` is the text as it was loaded or last converted. For one-line JSON that is indented only for editing,
   * `savesOnOneLine` is true, and `originalLine` holds the stored line, whose spacing is reused on save.
   */
  layout: TextLayout | null;
  /**
   * The encodings, such as base64 or gzip, that were removed for editing and are reapplied on save. Outermost first.
   */
  encodings: readonly EncodingLayer[];
}

type ValueText = Pick<EditableValue, "text" | "syntax" | "layout">;

/**
 * Converts the editor's text to bytes, without applying encodings such as gzip. Returns null if the text is invalid
 * hex, or if it is invalid JSON that must be saved on one line.
 */
export function toContentBytes({ text, syntax, layout }: ValueText): Uint8Array | null {
  if (syntax === "hex") return parseHexLines(text).bytes;
  const storedText = toStoredText(text, layout);
  return storedText === null ? null : encodeText({ text: storedText, bom: layout?.bom ?? false });
}

/** Shows the same bytes in another syntax. Returns null if that is impossible. */
export function convertSyntax(value: ValueText, target: Syntax): Pick<EditableValue, "text" | "layout"> | null {
  const { text, syntax, layout } = value;
  if (syntax === target) return { text, layout };
  if (target === "hex") {
    const bytes = toContentBytes(value);
    return bytes && { text: formatHexLines(bytes), layout: null };
  }
  const stored = toStoredForm(value);
  if (!stored) return null;
  // The JSON syntax indents one-line JSON for editing. Every other syntax shows the text as it is stored.
  const converted = target === "json" ? expandSingleLineJson(stored) : stored;
  // The converted text is the starting point for further edits, so it is both `text` and `layout.text`.
  return { text: converted.text, layout: converted };
}

/** Returns a layout whose `text` is the edited text as it would be stored. Returns null for hex that is not UTF-8. */
function toStoredForm(value: ValueText): TextLayout | null {
  const { text, syntax, layout } = value;
  if (syntax === "hex" || !layout) {
    const bytes = toContentBytes(value);
    return bytes && decodeText(bytes);
  }
  // Join JSON that was indented for editing into one line again. Invalid JSON cannot be joined, so it stays as typed.
  const storedText = toStoredText(text, layout) ?? text;
  // The text is now in its stored form, so saving must not join it again.
  return { ...layout, text: storedText, savesOnOneLine: false, originalLine: "" };
}
