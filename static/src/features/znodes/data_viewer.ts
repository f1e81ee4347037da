// Presents a znode's data as text or as a hex dump, and explains names that are encoded.
import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { ref } from "lit/directives/ref.js";
import type { DecodedData } from "../../api/decoded_data";
import { fromHex, HEX_DUMP_ROW_BYTES, hexDump } from "../../format/bytes";
import type { DataContent, DataFormat, SearchMatch } from "../../format/content";
import { escapeInvisible, formatCodePoint, INVISIBLE_IN_TEXT, renderEscaped } from "../../format/names";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import { nameOf } from "../../format/paths";
import { Component } from "../../ui/component";
import type { TextViewer, ViewerLoader } from "../../ui/editor_launcher";
import { LOCAL_DECODERS } from "./decoders";
import "./data_viewer.css";

interface DataPresentation {
  /** Text, or bytes to display as hex. */
  value: string | Uint8Array;
  language: string;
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
    const language = value === content.json ? "json" : "text";
    if (loadedBytes < totalBytes) {
      const loadedSize = formatBytes(loadedBytes);
      const size = `first ${loadedSize} of ${formatBytes(totalBytes)}`;
      return { value, language, format, size, copyLabel: `Copy the first ${loadedSize}` };
    }
    const copyLabel = typeof value === "string" ? "Copy as shown" : "Copy as hex";
    return { value, language, format, size: formatSize(totalBytes), copyLabel };
  }

  /** Presents the server's decoding, which is of the whole value even if the browser has only the beginning. */
  presentServerResult(result: DecodedData, localContent: DataContent, totalBytes: number): DataPresentation {
    // The server returns text, or hex if the result is binary.
    const value = result.text ?? this.parseHex(result.hex ?? "");
    const copyLabel = typeof value === "string" ? "Copy as shown" : "Copy as hex";
    return {
      value,
      language: result.language,
      format: describeServerFormat(result, localContent),
      size: formatSize(totalBytes),
      copyLabel,
    };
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

const INITIAL_HEX_ROWS = 400;

/** Displays text in a read-only editor, or bytes as a hex dump. */
@customElement("zs-data-viewer")
export class DataViewer extends Component {
  @property({ attribute: false }) value: string | Uint8Array = "";
  @property() language = "";
  @property({ type: Boolean }) wrapsLines = true;
  /** A search match to highlight and scroll to. */
  @property({ attribute: false }) match: SearchMatch | null = null;
  /** If it is null or fails, text is shown plain. */
  @property({ attribute: false }) loadViewer: ViewerLoader | null = null;
  @state() private isExpanded = false;

  private viewer: TextViewer | null = null;
  private readonly viewerClass = new Task(this, { args: () => [this.loadViewer], task: ([load]) => load?.() });

  openSearch(): void {
    this.viewer?.openSearch();
  }

  protected override render(): TemplateResult {
    const { value, viewerClass } = this;
    if (typeof value !== "string") return this.renderHex(value);
    if (viewerClass.value) return html`<div class="code code-viewer" ${ref(this.discardViewer)}></div>`;
    const isLoading = this.loadViewer && viewerClass.status !== TaskStatus.ERROR;
    const text = isLoading ? "" : value.replaceAll("\r\n", "\n").replace(INVISIBLE_IN_TEXT, formatCodePoint);
    return html`<pre class="code" tabindex="0" aria-label="Data">${text}</pre>`;
  }

  protected override updated(): void {
    const { value: text, language, wrapsLines, match } = this;
    const container = this.querySelector<HTMLElement>(".code-viewer");
    if (!container || !this.isConnected || typeof text !== "string") return;
    this.viewer ??= new this.viewerClass.value!(container);
    this.viewer.show({ text, language, wrapsLines, match });
  }

  /** Lit calls this when the viewer's container is added or removed. */
  private readonly discardViewer = (): void => {
    this.viewer?.destroy();
    this.viewer = null;
  };

  private renderHex(bytes: Uint8Array): TemplateResult {
    const rowCount = Math.ceil(bytes.length / HEX_DUMP_ROW_BYTES);
    const rows = hexDump(bytes, 0, this.isExpanded ? rowCount : INITIAL_HEX_ROWS);
    const content = rows.map(
      ([offset, digits, ascii]) => html`<span><i>${offset}</i> ${digits} <b>${ascii}</b></span>`,
    );
    const expandButton = html`<button type="button" class="btn-text" @click=${() => (this.isExpanded = true)}>
      Show ${pluralize(rowCount - rows.length, "more row")}
    </button>`;
    return html`<pre class="code hex" tabindex="0" aria-label="Data in hex">${content}</pre>
      ${rowCount > rows.length ? expandButton : nothing}`;
  }
}

interface DecodedName {
  /** The decoded name without its query. */
  text: string;
  /** The parameters of the query, in their order. */
  parameters: { name: string; value: string }[];
}

/**
 * Decodes a percent-encoded znode name. Dubbo, for example, stores whole URLs in names. Returns null if the name is
 * not encoded.
 */
export function decodeName(name: string): DecodedName | null {
  if (!/%[0-9A-Fa-f]{2}/.test(name)) return null;
  const text = tryDecode(name);
  if (text === null || text === name) return null;
  const [url, query] = splitOnce(text, "?");
  const hasScheme = /^[A-Za-z][A-Za-z0-9+.-]*:\/\//.test(url);
  if (query === undefined || !hasScheme) return { text, parameters: [] };
  const parameters = query.split("&").map((pair) => {
    const [key, value = ""] = splitOnce(pair, "=");
    return { name: tryDecode(key) ?? key, value: tryDecode(value) ?? value };
  });
  return { text: url, parameters };
}

function splitOnce(text: string, separator: string): [string, string?] {
  const index = text.indexOf(separator);
  return index < 0 ? [text] : [text.slice(0, index), text.slice(index + 1)];
}

function tryDecode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}

/** Renders the decoded form of a znode's percent-encoded name, such as a Dubbo URL. */
export function renderDecodedName(path: string): TemplateResult | typeof nothing {
  const decoded = decodeName(nameOf(path));
  if (!decoded) return nothing;
  const parameters = decoded.parameters.map(
    ({ name, value }) =>
      html`<div>
        <dt>${renderEscaped(name)}</dt>
        <dd>${renderEscaped(value)}</dd>
      </div>`,
  );
  return html`<section class="znode-decoded-name" aria-label="Decoded name">
    <h3>Decoded name</h3>
    <p class="znode-decoded-name-text">${renderEscaped(decoded.text)}</p>
    ${parameters.length ? html`<dl>${parameters}</dl>` : nothing}
  </section>`;
}
