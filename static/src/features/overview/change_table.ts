import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { ref } from "lit/directives/ref.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { describeChangeSource } from "../../live/cluster_status";
import type { Change, Changes } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { TopicController } from "../../ui/topic_controller";
import { ChangeBuffer } from "./change_buffer";
import { getRowKey, renderChangeRow } from "./change_row";
import "./change_table.css";

const ROW_HEIGHT_PX = 24;
/** This many extra rows are rendered above and below the viewport. */
const OVERSCAN_ROWS = 6;
/** Older changes are loaded when fewer rows than this remain below the viewport. */
const PREFETCH_ROWS = 20;
/** Used until the viewport has been measured. */
const INITIAL_VIEWPORT_HEIGHT_PX = 320;

/** Returns the range of rows to render. `end` is exclusive. */
export function getRenderedRange(rowCount: number, scrollTop: number, height: number): { start: number; end: number } {
  const start = Math.min(Math.floor(scrollTop / ROW_HEIGHT_PX) - OVERSCAN_ROWS, rowCount - 1);
  const end = Math.ceil((scrollTop + height) / ROW_HEIGHT_PX) + OVERSCAN_ROWS;
  return { start: Math.max(0, start), end: Math.min(rowCount, end) };
}

/** A virtualized table of znode changes, newest first. It fills the height of its parent. */
@customElement("zs-change-table")
export class ChangeTable extends AppComponent {
  /** The scroll position, rounded down to a whole row so that not every scroll event causes a render. */
  @state() private scrollOffset = 0;
  @state() private viewportHeight = INITIAL_VIEWPORT_HEIGHT_PX;

  /** A subscription to the recent changes, which the server keeps up to date. */
  private readonly topic = new TopicController(this, () => "changes?limit=1000" as const);
  /** Holds the recent changes, followed by the older ones that have been loaded from the recorded history. */
  private readonly buffer = new ChangeBuffer();
  /** The value of the topic that was last passed to the buffer. */
  private bufferedValue: Changes | null = null;
  private readonly resizeObserver = new ResizeObserver(([entry]) => (this.viewportHeight = entry!.contentRect.height));

  protected override willUpdate(): void {
    const { value } = this.topic;
    if (value && value !== this.bufferedValue) this.buffer.setRecent(value);
    this.bufferedValue = value;
  }

  protected override updated(): void {
    this.loadOlderIfNearEnd();
  }

  private loadOlderIfNearEnd(): void {
    // `recording` is the client for the recorded history, if there is one.
    const { recording } = this.view;
    if (!recording || !this.topic.value || !this.buffer.canLoadOlder) return;
    const remainingRows = this.buffer.changes.length - (this.scrollOffset + this.viewportHeight) / ROW_HEIGHT_PX;
    if (remainingRows <= PREFETCH_ROWS) void this.buffer.loadOlder(recording).then(() => this.requestUpdate());
  }

  protected override render(): TemplateResult {
    const { value, problem } = this.topic;
    if (!value) {
      return html`<p class="log-empty">${problem ? escapeInvisible(problem.message) : "Loading changes."}</p>`;
    }
    // Without a recorded history, the only older changes are those inferred from the znodes' modification times.
    const inferredChanges = value.earlier ?? [];
    const changes = this.view.recording ? this.buffer.changes : [...this.buffer.changes, ...inferredChanges];
    if (!changes.length) {
      // Zooscope can read changes from a ZooKeeper data directory. Until that has loaded, some may still appear.
      const isLoadingFiles = this.view.status?.data_directory?.loading;
      return html`${this.renderSourceNotes(value)}
      ${isLoadingFiles ? nothing : html`<p class="log-empty">No changes recorded.</p>`}`;
    }
    return html`<div
      class="log"
      tabindex="0"
      role="region"
      aria-label="Changes, newest first"
      @scroll=${this.handleScroll}
      ${ref(this.observeViewport)}
    >
      ${this.renderSourceNotes(value)} ${this.renderTable(changes)}
    </div>`;
  }

  /** Explains how Zooscope observes changes. If it cannot stream transactions, `problem` says why. */
  private renderSourceNotes({ problem }: Changes): TemplateResult {
    const source = this.view.status && describeChangeSource(this.view.status);
    const problemNote =
      problem &&
      html`<p class="log-source" role="status"><b>${escapeInvisible(problem.message)}</b> ${problem.hint}</p>`;
    const sourceNote = source && html`<p class="log-source"><b>${source.name}.</b> ${source.detail}</p>`;
    return html`${problemNote} ${sourceNote}`;
  }

  private renderTable(changes: readonly Change[]): TemplateResult {
    const { start, end } = getRenderedRange(changes.length, this.scrollOffset, this.viewportHeight);
    const visibleChanges = changes.slice(start, end);
    const visiblePaths = visibleChanges.map(({ path }) => escapeInvisible(path));
    // `aria-rowindex` starts at 1 and includes the header.
    const firstRowIndex = start + 2;
    const rows = repeat(visibleChanges, getRowKey, (change, index) =>
      renderChangeRow(this.view, change, visiblePaths, firstRowIndex + index),
    );
    return html`<table aria-rowcount=${changes.length + 1}>
      <thead>
        <tr>
          <th scope="col">Time</th>
          <th scope="col" aria-label="Time since the previous change" data-tooltip="Time since the previous change">
            Δ
          </th>
          <th scope="col">Zxid</th>
          <th scope="col">Change</th>
        </tr>
      </thead>
      <tbody>
        ${renderSpacer(start)} ${rows} ${renderSpacer(changes.length - end)}
      </tbody>
    </table>`;
  }

  private readonly handleScroll = (event: Event): void => {
    const { scrollTop } = event.target as Element;
    this.scrollOffset = scrollTop - (scrollTop % ROW_HEIGHT_PX);
  };

  private readonly observeViewport = (viewport?: Element): void => {
    this.resizeObserver.disconnect();
    if (viewport) {
      this.resizeObserver.observe(viewport);
    } else {
      // The viewport was removed. The next one will be a new element, which starts at the top.
      this.scrollOffset = 0;
    }
  };
}

/** Renders an empty row that takes the place of `rowCount` rows outside the viewport. */
function renderSpacer(rowCount: number): unknown {
  if (rowCount === 0) return nothing;
  return html`<tr aria-hidden="true">
    <td colspan="4" height=${rowCount * ROW_HEIGHT_PX}></td>
  </tr>`;
}
