// Builds the content of the tree's rows: the markup, the accessible name and the tooltip.
//
// The summary is the description of recent events on the overview page. Its steps are numbered, and the row of a znode
// that a step refers to shows that number.
//
// A znode is "unreadable" if Zooscope has no access to it, and "redacted" if Zooscope hides its data.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible, renderZnodeName } from "../../format/names";
import { parseSequentialName } from "../../format/sequential_names";
import { renderTruncatedName } from "../../format/render_truncated";
import { formatZnodeKind } from "../../format/znode_kind";
import { REDACTED_MESSAGE } from "../../format/missing_value";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import type { Row } from "../../live/protocol";
import { glyph, icon } from "../../ui/icons";
import type { Tombstone } from "./layout";

const LARGE_CHILD_COUNT = 1_000;

/** Truncation can keep the part of a name that differs from its siblings, but a row is rendered without them. */
const NO_SIBLING_NAMES: readonly string[] = [];

/** The signs that mark a row as recently changed, with their descriptions for screen readers. */
const CHANGE_LABELS = { "": "", "+": "just created", "~": "data just changed", "±": "children just changed" } as const;
export type ChangeSign = keyof typeof CHANGE_LABELS;

export interface RowContent {
  template: TemplateResult;
  /** The accessible name. */
  label?: string;
  tooltip?: string;
}

export interface RowDetails {
  path: string;
  depth: number;
  isExpanded: boolean;
  changeSign: ChangeSign;
  /** The numbers of the summary's steps that refer to this znode. */
  steps: readonly number[];
}

const LOCK_ICON = html`<svg class="glyph" aria-hidden="true" viewBox="0 0 16 16">
  <rect x="3" y="7" width="10" height="7" rx="1.5" fill="currentColor" />
  <path d="M5.2 7V5a2.8 2.8 0 0 1 5.6 0V7" fill="none" stroke="currentColor" stroke-width="1.8" />
</svg>`;

const CROWN_ICON = html`<svg class="crown" aria-hidden="true"><use href="#i-crown"></use></svg>`;

export const PLACEHOLDER_CONTENT: RowContent = {
  template: html`<span class="placeholder-bar"></span>`,
  label: "Not loaded yet",
};

/** Returns the markup, accessible name and tooltip of the row for an existing znode. */
export function znodeContent(row: Row, { path, depth, isExpanded, changeSign, steps }: RowDetails): RowContent {
  const kind = row.unreadable ? "unreadable" : formatZnodeKind(row.kind, row.sequential);
  const tooltip = [escapeInvisible(path), kind, row.redacted && REDACTED_MESSAGE].filter(Boolean).join(" · ");
  const labelParts = [
    escapeInvisible(row.name),
    kind,
    row.redacted && "data redacted",
    row.children && pluralize(row.children, "child", "children"),
    row.owner_name && `owned by ${escapeInvisible(row.owner_name)}`,
    row.is_leader && "leads",
    CHANGE_LABELS[changeSign],
    formatSteps(steps),
  ];
  const expander = row.children
    ? html`<span class="row-expander" data-expander>${icon(isExpanded ? "i-down" : "i-right")}</span>`
    : nothing;
  const template = html`${changeSign ? html`<span class="row-change">${changeSign}</span>` : nothing}${expander}
    ${row.unreadable ? LOCK_ICON : glyph(row.kind, { sequential: row.sequential })}
    <span class="row-name">${renderName(row.name, depth, row.sequential ?? false, tooltip)}</span>
    <span class="row-info">${row.redacted ? renderRedactedInfo(row) : renderInfo(row)}${steps.map(renderStep)}</span>
    <span class="row-kind" aria-hidden="true">${row.unreadable ? "" : kind}</span>`;
  return { template, tooltip, label: labelParts.filter(Boolean).join(", ") };
}

/** Returns the markup and accessible name of the row for a deleted znode. */
export function tombstoneContent(tombstone: Tombstone, { path, depth, steps }: RowDetails): RowContent {
  const { name, kind, owner_name: ownerName } = tombstone;
  const isSequential = parseSequentialName(name) !== null;
  const owner = ownerName && `was owned by ${escapeInvisible(ownerName)}`;
  const labelParts = [escapeInvisible(name), "deleted", owner, formatSteps(steps)];
  const template = html`<span class="row-change">−</span
    >${kind ? glyph(kind, { sequential: isSequential }) : html`<span class="glyph"></span>`}
    <span class="row-name">${renderName(name, depth, isSequential, escapeInvisible(path))}</span>
    <span class="row-info">deleted${steps.map(renderStep)}</span>`;
  return { template, label: labelParts.filter(Boolean).join(", ") };
}

/** Renders a znode's name. A name with invisible characters is not truncated, so that its escapes stay visible. */
function renderName(name: string, depth: number, isSequential: boolean, tooltip: string): TemplateResult {
  // The children of the root are shown with a leading slash.
  const text = depth === 1 ? `/${name}` : name;
  if (isSequential || escapeInvisible(text) !== text) return renderZnodeName(text, { sequential: isSequential });
  return renderTruncatedName(text, NO_SIBLING_NAMES, tooltip);
}

/** Renders the most relevant fact about a znode: its owner, its child count or its size. */
function renderInfo(row: Row): TemplateResult | string {
  const { children = 0, owner_name: owner, size, version } = row;
  if (row.unreadable) return "unreadable";
  if (row.is_leader || owner)
    return html`${row.is_leader ? CROWN_ICON : nothing}${owner ? html`<bdi>${escapeInvisible(owner)}</bdi>` : nothing}`;
  if (children >= LARGE_CHILD_COUNT)
    return html`<b class="large-count">${formatCount(children)}</b> <span>children</span>`;
  if (children > 0) return String(children);
  if (!size) return "";
  return version ? `${formatBytes(size)}, v${version}` : formatBytes(size);
}

/** Renders the facts about a znode whose data is hidden. The size is omitted, because it describes that data. */
function renderRedactedInfo(row: Row): TemplateResult {
  const notice = html`<span class="redacted-notice">data hidden</span>`;
  return row.children || row.is_leader || row.owner_name ? html`${renderInfo(row)} ${notice}` : notice;
}

function renderStep(step: number): TemplateResult {
  return html`<span class="step-number" aria-hidden="true" data-tooltip="Step ${step} of the summary">${step}</span>`;
}

function formatSteps(steps: readonly number[]): string {
  return steps.length ? `step ${steps.join(" and ")} of the summary` : "";
}
