// The Usage page, whose table has one row for each subtree. `exists` is false for a deleted subtree.
//
// Growth and writes come from the recorded history, and cover the time from `usage.since` to `usage.at`. `since` is
// absent if there is no history.
import { initialState, Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { SubtreeUsage, Usage } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount, formatRate, pluralize } from "../../format/numbers";
import { formatDuration, formatPointInTime } from "../../format/times";
import { isOnDemand } from "../../live/on_demand";
import type { ErrorInfo } from "../../live/protocol";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { IntervalController } from "../../ui/clock";
import { errorNote } from "../../ui/form";
import { QueryParam } from "../../ui/query_param";
import { renderTable } from "../../ui/table";
import { timeRangeButtons } from "../../ui/time_range_buttons";
import "./scan";
import { renderSubtreeLink } from "./subtree_link";
import "./page.css";

interface SortableColumn {
  id: string;
  heading: string;
  sortLabel: string;
  needsHistory: boolean;
  /** On small screens, a card shows only the sorted column and the one with this ID. */
  relatedId: string;
  getValue(subtree: SubtreeUsage): number;
  renderCell(subtree: SubtreeUsage, usage: Usage): unknown;
}

/** A znode with at least this many children, none of which was ever deleted, gets a hint that it may be leaking. */
const MIN_CHILDREN_FOR_LEAK_HINT = 100;
const NO_VALUE = "—";

const SORTABLE_COLUMNS: readonly SortableColumn[] = [
  {
    id: "size",
    heading: "Snapshot size",
    sortLabel: "Largest",
    relatedId: "children",
    needsHistory: false,
    getValue: ({ bytes = 0 }) => bytes,
    renderCell({ exists, bytes = 0, znodes = 0 }, { root }) {
      if (exists === false) return html`<small>deleted</small>`;
      return valueWithDetail(formatBytes(bytes), `${formatPercent(bytes, root.bytes)}, ${pluralize(znodes, "znode")}`);
    },
  },
  {
    id: "children",
    heading: "Children",
    sortLabel: "Most children",
    relatedId: "size",
    needsHistory: false,
    getValue: ({ children = 0 }) => children,
    renderCell({ exists, children = 0, children_created }) {
      if (exists === false) return NO_VALUE;
      // `children_created` counts the children that were ever created.
      const mayLeak = children >= MIN_CHILDREN_FOR_LEAK_HINT && children_created === children;
      return valueWithDetail(formatCount(children), mayLeak ? "none ever deleted" : "");
    },
  },
  {
    id: "growth",
    heading: "Growth",
    sortLabel: "Growing",
    relatedId: "size",
    needsHistory: true,
    getValue: ({ growth_bytes = 0 }) => growth_bytes,
    renderCell({ writes, growth_bytes = 0, created = 0, deleted = 0 }, { since }) {
      if (writes === undefined || since === undefined) return NO_VALUE;
      const detail =
        created > 0 || deleted > 0 ? `${formatCount(created)} created, ${formatCount(deleted)} deleted` : "";
      return valueWithDetail(formatGrowth(growth_bytes), detail);
    },
  },
  {
    id: "writes",
    heading: "Writes",
    sortLabel: "Most writes",
    relatedId: "writer",
    needsHistory: true,
    getValue: ({ writes = 0 }) => writes,
    renderCell({ writes }, { since, at }) {
      if (writes === undefined || since === undefined) return NO_VALUE;
      return valueWithDetail(formatCount(writes), writes > 0 ? formatRate(writes, at - since) : "");
    },
  },
];

function renderTopWriter({ writers = [], writes = 0 }: SubtreeUsage): unknown {
  const [top] = writers;
  if (!top || writes === 0) return NO_VALUE;
  const clientName = top.name || top.client;
  const name = top.session ? escapeInvisible(clientName || `session ${top.session}`) : "unknown";
  const tooltip = top.session ? `Session ${top.session}` : "The writing session was not recorded";
  const share = writers.length > 1 ? html`<small>${formatPercent(top.writes, writes)} of writes</small>` : nothing;
  return html`<span tabindex="0" data-tooltip=${tooltip}>${name}</span>${share}`;
}

function valueWithDetail(value: string, detail: string): unknown {
  return html`<b>${value}</b>${detail ? html`<small>${detail}</small>` : nothing}`;
}

function formatPercent(part: number, total = 0): string {
  const percent = total > 0 ? (part * 100) / total : 0;
  return percent !== 0 && percent < 1 ? "<1%" : `${Math.round(percent)}%`;
}

function formatGrowth(bytes: number): string {
  if (bytes === 0) return "0";
  return bytes > 0 ? `+${formatBytes(bytes)}` : `−${formatBytes(-bytes)}`;
}

const INITIAL_ROW_COUNT = 30;
const REFRESH_INTERVAL_MS = 60_000;
const REQUEST_TIMEOUT_MS = 60_000;
const HOUR_MS = 3_600_000;
/** A history still counts as complete if it is this much too short for each hour of the selected time range. */
const HISTORY_TOLERANCE_MS = 100_000;
const ALL_TIME = "0";

/** Shows which subtrees use the most storage, and which grow the fastest. */
@customElement("zs-usage-page")
export class UsagePage extends AppComponent {
  @state() private showAllRows = false;
  private readonly sort = new QueryParam<string>(this, "sort", "size");
  /** The selected time range. */
  private readonly hours = new QueryParam<string>(this, "hours", "24", ["1", "24", ALL_TIME]);

  private readonly task = new Task(this, {
    // Zooscope can read a ZooKeeper data directory offline instead of connecting to a cluster. The last argument only
    // serves to rerun the task when that directory has finished loading.
    args: () => [this.hours.value, this.canLoad, this.view.status?.data_directory?.loading] as const,
    task: ([hours, canLoad], { signal }) => (canLoad ? this.load(hours, signal) : initialState),
  });

  constructor() {
    super();
    new IntervalController(this, REFRESH_INTERVAL_MS, () => {
      if (this.task.status !== TaskStatus.PENDING) void this.task.run();
    });
  }

  private get canLoad(): boolean {
    return this.view.playback === null && this.view.status !== null && !isOnDemand(this.view);
  }

  private get sortColumn(): SortableColumn {
    return SORTABLE_COLUMNS.find(({ id }) => id === this.sort.value) ?? SORTABLE_COLUMNS[0]!;
  }

  /** Loads the usage. If the request fails, `error` says why, and the previous result stays on screen. */
  private async load(hours: string, signal: AbortSignal): Promise<{ usage: Usage | null; error: ErrorInfo | null }> {
    const options = { query: { hours: Number(hours) }, timeoutMs: REQUEST_TIMEOUT_MS, signal };
    const { ok, value, error } = await this.services.api.request("GET", "/api/usage", options);
    return { usage: ok ? value : (this.task.value?.usage ?? null), error };
  }

  protected override render(): TemplateResult {
    return html`<div class="usage">
      <h1 class="title">Usage</h1>
      ${this.view.playback ? liveOnlyNotice(this.view) : this.renderResult()}
    </div>`;
  }

  private renderResult(): TemplateResult {
    if (isOnDemand(this.view)) return html`<zs-usage-scan></zs-usage-scan>`;
    const { usage, error = null } = this.task.value ?? {};
    if (!usage)
      return html`<p class="explanation">${error ? nothing : "Calculating…"}</p>
        ${errorNote(error)}`;
    return html`<p class="explanation">${formatSummary(usage)}</p>
      ${errorNote(error)} ${this.renderToolbar(usage)} ${this.renderHistoryNote(usage)} ${this.renderTable(usage)}`;
  }

  private renderToolbar(usage: Usage): TemplateResult {
    const sortButtons = SORTABLE_COLUMNS.map(
      (column) =>
        html`<button type="button" aria-pressed=${column === this.sortColumn} @click=${() => this.sortBy(column)}>
          ${column.sortLabel}
        </button>`,
    );
    const timeRange = html`<div class="segments" role="group" aria-label="Time range">
      ${timeRangeButtons(Number(this.hours.value), (hours) => (this.hours.value = String(hours)))}
    </div>`;
    return html`<div class="usage-toolbar">
      <div class="segments" role="group" aria-label="Sort by">${sortButtons}</div>
      ${hasHistory(usage) ? timeRange : nothing}
    </div>`;
  }

  /** Warns if the sorted column needs the change history, and that history is unavailable or too short. */
  private renderHistoryNote({ problem: historyError, since, at }: Usage): unknown {
    if (!this.sortColumn.needsHistory) return nothing;
    if (historyError) return errorNote(historyError);
    if (since === undefined) return nothing;
    // The history covers the period from `since` to `at`, which is when the usage was calculated.
    const historyMs = at - since;
    const hours = this.hours.value;
    const requiredHistoryMs = hours === ALL_TIME ? 0 : Number(hours) * (HOUR_MS - HISTORY_TOLERANCE_MS);
    if (historyMs >= requiredHistoryMs) return nothing;
    return html`<p class="usage-note">The history starts ${formatDuration(historyMs)} ago.</p>`;
  }

  private renderTable(usage: Usage): unknown {
    const { id: sortId, relatedId, getValue, needsHistory } = this.sortColumn;
    if (needsHistory && !hasHistory(usage)) return nothing;
    const subtrees = rankSubtrees(usage, this.sortColumn);
    const [largest] = subtrees;
    if (!largest) return renderEmptyMessage(this.sortColumn);
    const rows = this.showAllRows ? subtrees : subtrees.slice(0, INITIAL_ROW_COUNT);
    const getClass = (id: string) => (id === sortId ? "is-sorted" : id === relatedId ? "" : "usage-secondary");
    const table = renderTable({
      label: "Subtrees",
      className: "usage-table has-cards",
      columns: [
        {
          label: "Subtree",
          render: (subtree) => renderSubtreeLink(this.view, subtree.path, getValue(subtree) / getValue(largest)),
        },
        ...SORTABLE_COLUMNS.map(({ id, heading, renderCell }) => ({
          label: heading,
          sortKey: id,
          isNumeric: true,
          className: getClass(id),
          render: (subtree: SubtreeUsage) => renderCell(subtree, usage),
        })),
        { label: "Top writer", className: `usage-writer ${getClass("writer")}`, render: renderTopWriter },
      ],
      rows,
      sort: { key: sortId, isAscending: false },
      getKey: ({ path }) => path,
    });
    const showMore = html`<button type="button" class="btn-quiet" @click=${() => (this.showAllRows = true)}>
      Show ${formatCount(subtrees.length - rows.length)} more
    </button>`;
    return html`${table} ${rows.length < subtrees.length ? showMore : nothing}`;
  }

  private sortBy(column: SortableColumn): void {
    this.sort.value = column.id;
    this.showAllRows = false;
  }
}

/** `usage.problem` does not mean that the request failed. It says why the change history is unavailable. */
function hasHistory(usage: Usage): boolean {
  return !usage.problem;
}

/** Returns the subtrees that have a positive value in a column, largest first, and then by path. */
function rankSubtrees({ subtrees }: Usage, { getValue }: SortableColumn): SubtreeUsage[] {
  return subtrees
    .filter((subtree) => getValue(subtree) > 0)
    .sort((a, b) => getValue(b) - getValue(a) || (a.path < b.path ? -1 : 1));
}

function renderEmptyMessage({ id, needsHistory }: SortableColumn): TemplateResult {
  if (!needsHistory) return html`<p class="usage-empty">There are no subtrees to show.</p>`;
  const subject = id === "growth" ? "No growth was" : "No writes were";
  return html`<p class="usage-empty">${subject} recorded in this time range.</p>`;
}

function formatSummary({ root, since, at }: Usage): string {
  const { znodes = 0, bytes = 0, writes = 0, created = 0, deleted = 0 } = root;
  const totals = `${pluralize(znodes, "znode")}, ${formatBytes(bytes)} in a snapshot.`;
  if (since === undefined) return totals;
  const writeRate = `${pluralize(writes, "write")} (${formatRate(writes, at - since)})`;
  const churn = `${pluralize(created, "znode")} created, ${formatCount(deleted)} deleted`;
  return `${totals} Since ${formatPointInTime(since, at)}: ${writeRate}, ${churn}.`;
}
