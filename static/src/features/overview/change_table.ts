import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { ref } from "lit/directives/ref.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { renderTruncatedName } from "../../format/render_truncated";
import { formatZxid } from "../../format/numbers";
import { formatDuration, formatPointInTime, formatTimeOfDay } from "../../format/times";
import { describeChangeSource } from "../../live/cluster_status";
import type { Change, Changes } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { TopicController } from "../../ui/topic_controller";
import { ChangeBuffer } from "./change_buffer";
import { describeChange } from "./describe_change";
import "./change_table.css";

const ROW_HEIGHT_PX = 24;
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

/** The ID of every change that was not observed, but inferred from a znode's modification time. */
const INFERRED_CHANGE_ID = 0;

/** Returns a row's unique key. Inferred changes share an ID, but there is at most one per path. */
function getRowKey({ id, path }: Change): number | string {
  return id === INFERRED_CHANGE_ID ? path : id;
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
      return html`${this.renderSource(value)}
      ${this.view.status?.data_directory?.loading ? nothing : html`<p class="log-empty">No changes recorded.</p>`}`;
    }
    return html`<div
      class="log"
      tabindex="0"
      role="region"
      aria-label="Changes, newest first"
      @scroll=${this.handleScroll}
      ${ref(this.observeViewport)}
    >
      ${this.renderSource(value)} ${this.renderTable(changes)}
    </div>`;
  }

  /** Explains how Zooscope observes changes. If it cannot stream transactions, `problem` says why. */
  private renderSource({ problem }: Changes): TemplateResult {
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
    const rows = repeat(
      visibleChanges,
      getRowKey,
      // `aria-rowindex` starts at 1 and includes the header.
      (change, index) => this.renderRow(change, visiblePaths, start + index + 2),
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

  private renderRow(change: Change, visiblePaths: readonly string[], rowIndex: number): TemplateResult {
    const { view } = this;
    const isReadFromLogFiles = Boolean(view.status?.data_directory);
    const { symbol, action, details } = describeChange(change, isReadFromLogFiles);
    // Only the recent changes have positive IDs. Their times are shown with milliseconds.
    const isRecent = change.id > 0;
    const time = isRecent ? formatTimeOfDay(change.at, 3) : formatPointInTime(change.at, view.now);
    const select = () => view.dispatch({ type: "select", selection: { kind: "znode", path: change.path } });
    // A "gap" row stands for a period in which changes were not observed, so it has no znode to select.
    const pathButton =
      change.path && change.kind !== "gap"
        ? html`<button @click=${select}>${renderTruncatedName(change.path, visiblePaths)}</button>`
        : nothing;
    return html`<tr class="is-${change.kind}" aria-rowindex=${rowIndex}>
      <td class="log-time">${timeTravelLink(view, change.at, time, { exact: true })}</td>
      <td class="log-delta">${change.delta === undefined ? "" : `+${formatDuration(change.delta)}`}</td>
      ${renderZxidCell(change)}
      <td>
        <div class="log-description">
          <b aria-hidden="true">${symbol}</b> ${pathButton} <span>${action}</span>
          ${details ? html`<i>${details}</i>` : nothing}
        </div>
      </td>
    </tr>`;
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

/** Renders a change's zxid. If `certain` is false, the zxid is only an upper bound. */
function renderZxidCell({ zxid, certain = true }: Change): TemplateResult {
  if (!zxid) return html`<td class="log-zxid"></td>`;
  return html`<td class="log-zxid" data-tooltip=${certain ? zxid : `${zxid}, at most`}>
    ${certain ? "" : "≤ "}${formatZxid(zxid)}
  </td>`;
}
