// Converts between the bytes of a znode and the text in the editor.
import type { DecodedData } from "../../api/decoded_data";
import { capitalize } from "../../format/text";
import { type CharsetEncoder, describeEncodings, type EncodingLayer, removeEncodings } from "./encodings";
import { formatHexLines, parseHexLines } from "./hex";
import { type Syntax, SYNTAXES } from "./syntax";
import {
  decodeText,
  encodeText,
  expandSingleLineJson,
  isPrintable,
  type TextLayout,
  toStoredText,
} from "./text_layout";

export interface EditableValue {
  text: string;
  syntax: Syntax;
  /** The line endings and other details needed to turn `text` back into bytes. Null if the syntax is hex. */
  layout: TextLayout | null;
  /**
   * The encodings, such as base64 or gzip, that were removed for editing and are reapplied on save. Outermost first.
   */
  encodings: readonly EncodingLayer[];
}

export interface OpenedValue extends EditableValue {
  /** If the editor cannot show the decoded form that the Data tab shows, this explains why. Otherwise it is "". */
  notice: string;
}

type ValueText = Pick<EditableValue, "text" | "syntax" | "layout">;

/** The decoders that only format or classify text, so that the underlying text can be edited directly. */
const TEXT_DECODERS = new Set(["json", "xml", "yaml", "properties", "text", "url", "number"]);

/**
 * Returns the most readable form of `data` that can be converted back to bytes.
 *
 * `decoded` lists the layers of the data from the outside in, such as base64, gzip and JSON. The last layer is the
 * format of the content, and the others are encodings. In order of preference, the result is the content as text,
 * the still encoded data as text, or the data as hex.
 */
export async function openValue(
  data: Uint8Array,
  decoded: DecodedData | null,
  encodeCharset: CharsetEncoder,
): Promise<OpenedValue> {
  const encodingLayers = decoded?.layers.slice(0, -1) ?? [];
  const formatLayer = decoded?.layers.at(-1);
  // `content` is null if an encoding cannot be reproduced.
  const content = await removeEncodings(data, encodingLayers, encodeCharset);
  const contentLayout = content && decodePrintableText(content.bytes);
  // Encodings are removed only if the content is a text format. Without encodings, any printable data can be edited.
  const isTextFormat = !formatLayer || TEXT_DECODERS.has(formatLayer.name);
  const allowsTextEditing = isTextFormat || encodingLayers.length === 0;
  if (content && contentLayout && allowsTextEditing) {
    const syntax = detectSyntax(decoded);
    const layout = syntax === "json" ? expandSingleLineJson(contentLayout) : contentLayout;
    const notice = readOnlyNotice(formatLayer, "the raw text");
    return { text: layout.text, syntax, layout, encodings: content.encodings, notice };
  }
  // The content cannot be edited as text, so show the stored data instead: as text if possible, or else as hex.
  const layout = decodePrintableText(data);
  if (layout) {
    return { text: layout.text, syntax: "text", layout, encodings: [], notice: encodedNotice(encodingLayers) };
  }
  const notice = content ? readOnlyNotice(formatLayer, "the raw bytes") : encodedNotice(encodingLayers);
  return { text: formatHexLines(data), syntax: "hex", layout: null, encodings: [], notice };
}

/** Returns null unless `bytes` are printable UTF-8 text. */
function decodePrintableText(bytes: Uint8Array): TextLayout | null {
  const layout = decodeText(bytes);
  return layout && isPrintable(layout) ? layout : null;
}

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
  const storedLayout = toStoredLayout(value);
  if (!storedLayout) return null;
  const converted = target === "json" ? expandSingleLineJson(storedLayout) : storedLayout;
  return { text: converted.text, layout: converted };
}

/** Returns the text as it would be saved, with its layout. Returns null for hex that does not decode to UTF-8 text. */
function toStoredLayout(value: ValueText): TextLayout | null {
  const { text, syntax, layout } = value;
  if (syntax === "hex" || !layout) {
    const bytes = toContentBytes(value);
    return bytes && decodeText(bytes);
  }
  // Invalid JSON cannot be joined into one line, so it stays as typed.
  return { ...layout, text: toStoredText(text, layout) ?? text, savesOnOneLine: false, originalLine: "" };
}

function detectSyntax(decoded: DecodedData | null): Syntax {
  const language = decoded?.decoder === "url" ? "text" : decoded?.language;
  return SYNTAXES.find((syntax) => syntax === language) ?? "text";
}

/**
 * Explains that a format's decoded form cannot be edited. Returns "" for text formats and for "raw", the plain hex
 * dump, because the editor shows those as the Data tab does.
 */
function readOnlyNotice(layer: DecodedData["layers"][number] | undefined, editedForm: string): string {
  if (!layer || layer.name === "raw" || TEXT_DECODERS.has(layer.name)) return "";
  return `${capitalize(layer.label)} is read-only in decoded form. You are editing ${editedForm}.`;
}

function encodedNotice(layers: DecodedData["layers"]): string {
  if (!layers.length) return "";
  return (
    `The data is encoded as ${describeEncodings(layers)}. ` +
    "Zooscope cannot reproduce that encoding exactly, so you are editing the encoded data."
  );
}
