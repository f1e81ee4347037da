// The text in the editor, and its conversion to bytes or to another syntax.
import type { EncodingLayer } from "./encodings";
import { formatHexLines, parseHexLines } from "./hex";
import type { Syntax } from "./syntax";
import { decodeText, encodeText, expandSingleLineJson, type TextLayout, toStoredText } from "./text_layout";

export interface EditableValue {
  text: string;
  syntax: Syntax;
  /**
   * The text as it was opened, with the details needed to turn `text` back into bytes: the byte order mark (`bom`), the
   * line endings, and whether it is one-line JSON that is indented only for editing. Null if the syntax is hex.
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
  const savedLayout = toSavedTextLayout(value);
  if (!savedLayout) return null;
  const converted = target === "json" ? expandSingleLineJson(savedLayout) : savedLayout;
  return { text: converted.text, layout: converted };
}

/** Returns the text as it would be saved, with its layout. Returns null for hex that does not decode to UTF-8 text. */
function toSavedTextLayout(value: ValueText): TextLayout | null {
  const { text, syntax, layout } = value;
  if (syntax === "hex" || !layout) {
    const bytes = toContentBytes(value);
    return bytes && decodeText(bytes);
  }
  // Invalid JSON cannot be joined into one line, so it stays as typed.
  return { ...layout, text: toStoredText(text, layout) ?? text, savesOnOneLine: false, originalLine: "" };
}
