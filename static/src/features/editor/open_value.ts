import type { DecodedData } from "../../api/decoded_data";
import { capitalize } from "../../format/text";
import type { EditableValue } from "./editable_value";
import { type CharsetEncoder, describeEncodings, removeEncodings } from "./encodings";
import { formatHexLines } from "./hex";
import { type Syntax, SYNTAXES } from "./syntax";
import { decodeText, expandSingleLineJson, isPrintable, type TextLayout } from "./text_layout";

export interface OpenedValue extends EditableValue {
  /** If the editor cannot show the decoded form that the Data tab shows, this explains why. Otherwise it is "". */
  notice: string;
}

/** The decoders that only format or classify text, so that the underlying text can be edited directly. */
const TEXT_DECODERS = new Set(["json", "xml", "yaml", "properties", "text", "url", "number"]);

/**
 * Converts a znode's data to the most readable text that can be converted back to bytes.
 *
 * `decoded` lists the layers of the data from the outside in, such as base64, gzip and JSON. The last layer is the
 * format of the content, and the others are encodings.
 */
export async function openValue(
  data: Uint8Array,
  decoded: DecodedData | null,
  encodeCharset: CharsetEncoder,
): Promise<OpenedValue> {
  const encodingLayers = decoded?.layers.slice(0, -1) ?? [];
  const formatLayer = decoded?.layers.at(-1);
  const content = await removeEncodings(data, encodingLayers, encodeCharset);
  if (!content) {
    // The editor could not apply one of the encodings again when saving.
    const notice = encodedNotice(encodingLayers, "Zooscope cannot reproduce that encoding exactly");
    return openAsPlainText(data, notice) ?? openAsHex(data, notice);
  }

  // The content of an encoded binary format is never edited as text, even if it happens to be printable.
  const isEncodedBinaryFormat = encodingLayers.length > 0 && formatLayer && !TEXT_DECODERS.has(formatLayer.name);
  const contentText = isEncodedBinaryFormat ? null : decodePrintableText(content.bytes);
  if (!contentText) {
    // The data may still be text in its encoded form, such as base64.
    const encodedText = openAsPlainText(data, encodedNotice(encodingLayers, "Its content is binary"));
    return encodedText ?? openAsHex(data, readOnlyNotice(formatLayer, "the raw bytes"));
  }

  const syntax = detectSyntax(formatLayer?.name, decoded?.language);
  const layout = syntax === "json" ? expandSingleLineJson(contentText) : contentText;
  const notice = readOnlyNotice(formatLayer, "the raw text");
  return { text: layout.text, syntax, layout, encodings: content.encodings, notice };
}

/** Opens the data as it is stored, without removing encodings. Returns null unless it is printable text. */
function openAsPlainText(data: Uint8Array, notice: string): OpenedValue | null {
  const layout = decodePrintableText(data);
  return layout && { text: layout.text, syntax: "text", layout, encodings: [], notice };
}

function openAsHex(data: Uint8Array, notice: string): OpenedValue {
  return { text: formatHexLines(data), syntax: "hex", layout: null, encodings: [], notice };
}

/** Returns the text with its line ending and byte order mark, or null unless `bytes` are printable UTF-8. */
function decodePrintableText(bytes: Uint8Array): TextLayout | null {
  const layout = decodeText(bytes);
  return layout && isPrintable(layout) ? layout : null;
}

function detectSyntax(formatName: string | undefined, language: string | undefined): Syntax {
  // `language` describes the decoded form, but a URL is edited in its original form.
  if (formatName === "url") return "text";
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

function encodedNotice(layers: DecodedData["layers"], reason: string): string {
  if (!layers.length) return "";
  return `The data is encoded as ${describeEncodings(layers)}. ${reason}, so you are editing the encoded data.`;
}
