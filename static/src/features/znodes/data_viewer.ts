import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { HEX_DUMP_ROW_BYTES, hexDump } from "../../format/bytes";
import { findMatch, type LineRun, type SearchMatch, splitLines } from "../../format/lines";
import { renderTextRun } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { Component } from "../../ui/component";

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
