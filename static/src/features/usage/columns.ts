// The columns of the usage table, which has one row for each subtree. `exists` is false for a deleted subtree.
//
// Growth and writes come from the recorded history, and cover the time from `usage.since` to `usage.at`. `since` is
// absent if there is no history.
import { html, nothing } from "lit";
import type { SubtreeUsage, Usage } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { formatBytes, formatCount, formatRate, pluralize } from "../../format/numbers";

export interface Column {
  id: string;
  heading: string;
  renderCell(subtree: SubtreeUsage, usage: Usage): unknown;
}

export interface SortableColumn extends Column {
  sortLabel: string;
  needsHistory: boolean;
  getValue(subtree: SubtreeUsage): number;
}

/** A znode with at least this many children, none of which was ever deleted, gets a hint that it may be leaking. */
const MIN_CHILDREN_FOR_LEAK_HINT = 100;
const NO_VALUE = "—";

export const SORTABLE_COLUMNS: readonly SortableColumn[] = [
  {
    id: "size",
    heading: "Snapshot size",
    sortLabel: "Largest",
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
    needsHistory: true,
    getValue: ({ writes = 0 }) => writes,
    renderCell({ writes }, { since, at }) {
      if (writes === undefined || since === undefined) return NO_VALUE;
      return valueWithDetail(formatCount(writes), writes > 0 ? formatRate(writes, at - since) : "");
    },
  },
];

export const COLUMNS: readonly Column[] = [
  ...SORTABLE_COLUMNS,
  { id: "writer", heading: "Top writer", renderCell: renderTopWriter },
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
