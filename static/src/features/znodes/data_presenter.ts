import type { DecodedData } from "../../api/decoded_data";
import { fromHex } from "../../format/bytes";
import type { DataContent, DataFormat } from "../../format/content";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import { LOCAL_DECODERS } from "./decoder_select";

interface DataPresentation {
  /** Text, or bytes to display as hex. */
  value: string | Uint8Array;
  /** Such as "gzip, then JSON" or "JSON, UTF-8". */
  format: string;
  size: string;
  copyLabel: string;
}

/** Prepares a znode's data and its labels for the Data tab, from either the browser's or the server's decoding. */
export class DataPresenter {
  private lastHex = "";
  private lastBytes = fromHex("");

  /** Presents the browser's own decoding, in `selectedFormat` or else in the most readable format. */
  presentLocalContent(
    content: DataContent,
    selectedFormat: DataFormat | undefined,
    { loadedBytes, totalBytes }: { loadedBytes: number; totalBytes: number },
  ): DataPresentation {
    const value = getLocalValue(content, selectedFormat);
    const format = content.description;
    if (loadedBytes < totalBytes) {
      const loadedSize = formatBytes(loadedBytes);
      const size = `first ${loadedSize} of ${formatBytes(totalBytes)}`;
      return { value, format, size, copyLabel: `Copy the first ${loadedSize}` };
    }
    const copyLabel = typeof value === "string" ? "Copy data" : "Copy as hex";
    return { value, format, size: formatSize(totalBytes), copyLabel };
  }

  /** Presents the server's decoding, which is of the whole value even if the browser has only the beginning. */
  presentServerResult(result: DecodedData, localContent: DataContent, totalBytes: number): DataPresentation {
    // The server returns text, or hex if the result is binary.
    const value = result.text ?? this.parseHex(result.hex ?? "");
    const copyLabel = typeof value === "string" ? "Copy as shown" : "Copy as hex";
    return { value, format: describeServerFormat(result, localContent), size: formatSize(totalBytes), copyLabel };
  }

  /** Returns the same array while the input stays the same, so that the data viewer does not re-render. */
  private parseHex(hex: string): Uint8Array {
    if (hex !== this.lastHex) {
      this.lastHex = hex;
      this.lastBytes = fromHex(hex);
    }
    return this.lastBytes;
  }
}

function getLocalValue(content: DataContent, selectedFormat: DataFormat | undefined): string | Uint8Array {
  // `text` is null unless the data is UTF-8, and `json` is the pretty-printed text.
  const { text, json, bytes, formats } = content;
  const mostReadableFormat = formats[0];
  const format = selectedFormat ?? mostReadableFormat;
  if (format === "hex" || text === null) return bytes;
  return format === "json" ? (json ?? text) : text;
}

function describeServerFormat({ decoder, layers }: DecodedData, localContent: DataContent): string {
  // Each layer is one step of the server's decoding, such as decompression.
  const hasNestedFormats = layers.length > 1;
  const browserKnowsFormat = Object.values(LOCAL_DECODERS).includes(decoder);
  if (browserKnowsFormat && !hasNestedFormats) return localContent.description;
  return escapeInvisible(layers.map(({ label }) => label).join(", then "));
}

export function formatSize(bytes: number): string {
  return bytes < 10_000 ? pluralize(bytes, "byte") : `${formatBytes(bytes)} (${formatCount(bytes)} bytes)`;
}
