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
  // `content` is null if an encoding cannot be reproduced.
  const content = await removeEncodings(data, encodingLayers, encodeCharset);

  // First choice: the content as text. An encoded binary format does not qualify, even if it happens to be printable.
  const isBinaryFormat = formatLayer !== undefined && !TEXT_DECODERS.has(formatLayer.name);
  const isEncodedBinaryFormat = isBinaryFormat && encodingLayers.length > 0;
  const contentText = content && decodePrintableText(content.bytes);
  if (contentText && !isEncodedBinaryFormat) {
    const syntax = detectSyntax(decoded);
    const layout = syntax === "json" ? expandSingleLineJson(contentText) : contentText;
    const notice = readOnlyNotice(formatLayer, "the raw text");
    return { text: layout.text, syntax, layout, encodings: content.encodings, notice };
  }

  // Second choice: the still encoded data as text, such as base64.
  const encodedText = decodePrintableText(data);
  if (encodedText) {
    const notice = encodedNotice(encodingLayers);
    return { text: encodedText.text, syntax: "text", layout: encodedText, encodings: [], notice };
  }

  // Last resort: the data as hex.
  const notice = content ? readOnlyNotice(formatLayer, "the raw bytes") : encodedNotice(encodingLayers);
  return { text: formatHexLines(data), syntax: "hex", layout: null, encodings: [], notice };
}

/** Returns the text with its line ending and byte order mark, or null unless `bytes` are printable UTF-8. */
function decodePrintableText(bytes: Uint8Array): TextLayout | null {
  const layout = decodeText(bytes);
  return layout && isPrintable(layout) ? layout : null;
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
