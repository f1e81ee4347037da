// Presents a znode's data as lines of text, and explains names that are encoded.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import type { DecodedData } from "../../api/decoded_data";
import { fromHex, HEX_DUMP_ROW_BYTES, hexDump } from "../../format/bytes";
import {
  type DataContent,
  type DataFormat,
  findMatch,
  type LineRun,
  type SearchMatch,
  splitLines,
} from "../../format/content";
import { escapeInvisible, renderEscaped, renderTextRun } from "../../format/names";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import { nameOf } from "../../format/paths";
import { Component } from "../../ui/component";
import { LOCAL_DECODERS } from "./decoders";
import "./data_viewer.css";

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

const INITIAL_LINE_LIMIT = 400;

/** Displays text with line numbers, or bytes as a hex dump. */
@customElement("zs-data-viewer")
export class DataViewer extends Component {
  @property({ attribute: false }) value: string | Uint8Array = "";
  /** A search match to highlight and scroll to. */
  @property({ attribute: false }) match: SearchMatch | null = null;
  @state() private isExpanded = false;
  /** The match that was last scrolled into view. */
  private revealedMatch: SearchMatch | null = null;

  protected override render(): TemplateResult {
    return typeof this.value === "string" ? this.renderText(this.value) : this.renderHex(this.value);
  }

  /**
   * Scrolls to the search match once. This is checked after every render, because the match may appear only when the
   * complete value replaces the preview.
   */
  protected override updated(): void {
    const mark = this.match === this.revealedMatch ? null : this.querySelector("mark");
    if (!mark) return;
    this.revealedMatch = this.match;
    requestAnimationFrame(() => {
      const box = mark.closest(".code");
      if (!box) return;
      // Center the match in the box, and then scroll the page if the match is still out of view.
      box.scrollTop += mark.getBoundingClientRect().top - box.getBoundingClientRect().top - box.clientHeight / 2;
      mark.scrollIntoView({ block: "nearest" });
    });
  }

  private renderText(text: string): TemplateResult {
    // Each line is a list of runs. A run is a piece of text with uniform styling, such as the search match.
    const lines = splitLines(text, this.match && findMatch(this.match, text));
    const matchLineIndex = lines.findIndex((line) => line.some((run) => run.isMatch));
    const visibleLines =
      this.isExpanded || matchLineIndex >= INITIAL_LINE_LIMIT ? lines : lines.slice(0, INITIAL_LINE_LIMIT);
    const content = visibleLines.map((line) => html`<span>${line.map(renderRun)}</span>`);
    return html`<pre class="code" tabindex="0" aria-label="Data">${content}</pre>
      ${this.renderExpandButton(lines.length - visibleLines.length, "line")}`;
  }

  private renderHex(bytes: Uint8Array): TemplateResult {
    const rowCount = Math.ceil(bytes.length / HEX_DUMP_ROW_BYTES);
    const rows = hexDump(bytes, 0, this.isExpanded ? rowCount : INITIAL_LINE_LIMIT);
    const content = rows.map(
      ([offset, digits, ascii]) => html`<span><i>${offset}</i> ${digits} <b>${ascii}</b></span>`,
    );
    return html`<pre class="code hex" tabindex="0" aria-label="Data in hex">${content}</pre>
      ${this.renderExpandButton(rowCount - rows.length, "row")}`;
  }

  private renderExpandButton(hiddenCount: number, noun: string): TemplateResult | typeof nothing {
    if (hiddenCount <= 0) return nothing;
    return html`<button type="button" class="btn-text" @click=${() => (this.isExpanded = true)}>
      Show ${formatCount(hiddenCount)} more ${noun}${hiddenCount === 1 ? "" : "s"}
    </button>`;
  }
}

function renderRun(run: LineRun): unknown {
  return run.isMatch ? html`<mark>${renderTextRun(run)}</mark>` : renderTextRun(run);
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
