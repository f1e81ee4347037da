// One row of the tree: its markup, description, tooltip and highlight.
import { html, nothing, render, type TemplateResult } from "lit";
import { decodeUrlName, escapeInvisible, renderZnodeName } from "../../format/names";
import { formatBytes, formatCount, pluralize } from "../../format/numbers";
import { parentOf } from "../../format/paths";
import { parseSequentialName } from "../../format/sequential_names";
import { formatPointInTime } from "../../format/times";
import { renderTruncatedName } from "../../format/truncated_names";
import { formatZnodeKind } from "../../format/znode_labels";
import { OPEN_ELECTION } from "../../live/overview";
import type { ChildRow, Preview, Previews } from "../../live/protocol";
import { glyph, icon } from "../../ui/icons";
import { formatStep, renderStepMarker } from "../../ui/step_marker";
import type { Tombstone, TreeLine } from "./layout";
import "./row_element.css";
import "./columns.css";

const LARGE_CHILD_COUNT = 1_000;
const UNKNOWN_VALUE = "–";

/** Truncation can keep the part of a name that differs from its siblings, but a row is rendered without them. */
const NO_SIBLING_NAMES: readonly string[] = [];

/** The signs that mark a row as recently changed, with their descriptions for screen readers. */
const CHANGE_LABELS = { "": "", "+": "just created", "~": "data just changed", "±": "children just changed" } as const;
type ChangeSign = keyof typeof CHANGE_LABELS;

interface RowContent {
  template: TemplateResult;
  /** Tells screen readers what the icons and signs mean. The accessible name is the visible text. */
  description?: string;
  tooltip?: string;
}

interface RowDetails {
  path: string;
  depth: number;
  isExpanded: boolean;
  changeSign: ChangeSign;
  /** The numbers of the summary's steps that refer to this znode. */
  steps: readonly number[];
  /** What a screen reader calls a row with a crown, such as "leader". */
  leaderLabel: string;
  /** See `getRemark`. */
  remark?: string;
  /** Set if the row has columns. */
  cells?: Cells | undefined;
}

interface Cells {
  /** Null if the table has no previews, and undefined if this one has not loaded. */
  preview: Preview | null | undefined;
  modified: string;
}

const LOCK_ICON = html`<svg class="glyph" aria-hidden="true" viewBox="0 0 16 16">
  <rect x="3" y="7" width="10" height="7" rx="1.5" fill="currentColor" />
  <path d="M5.2 7V5a2.8 2.8 0 0 1 5.6 0V7" fill="none" stroke="currentColor" stroke-width="1.8" />
</svg>`;

const CROWN_ICON = html`<svg class="crown" aria-hidden="true"><use href="#i-crown"></use></svg>`;

const PLACEHOLDER_CONTENT: RowContent = {
  template: html`<span class="placeholder-bar"></span><span class="visually-hidden">Not loaded yet</span>`,
};

/** Returns the markup and description of the row for an existing znode. */
function znodeContent(row: ChildRow, details: RowDetails): RowContent {
  const { path, depth, isExpanded, changeSign, steps, leaderLabel, cells } = details;
  const kind = row.unreadable ? "unreadable" : formatZnodeKind(row.kind, row.sequential);
  const facts = [
    kind,
    row.redacted && "data redacted",
    row.children && pluralize(row.children, "child", "children"),
    row.owner_name && `owned by ${escapeInvisible(row.owner_name)}`,
    row.is_leader && leaderLabel,
    CHANGE_LABELS[changeSign],
    formatSteps(steps),
  ];
  const expander = row.children
    ? html`<span class="row-expander" data-expander>${icon(isExpanded ? "i-down" : "i-right")}</span>`
    : nothing;
  const template = html`${changeSign ? html`<span class="row-change" aria-hidden="true">${changeSign}</span>` : nothing}${expander}
  ${row.unreadable ? LOCK_ICON : glyph(row.kind, { sequential: row.sequential })}
  ${renderName(row.name, path, depth, row.sequential ?? false)}
  ${cells ? renderCells(row, cells) : renderCompactInfo(row, steps, details.remark)}`;
  return { template, description: facts.filter(Boolean).join(", ") };
}

/** Renders the column headers. An ARIA tree has no columns, so screen readers skip them. */
export function renderColumnHeaders(dataLabel: string): TemplateResult {
  return html`<div class="tree-header" aria-hidden="true">
    <div class="tree-header-clip">
      <div>
        <span class="tree-cell-name">Name</span>
        <span class="tree-cell tree-cell-data">${dataLabel}</span>
        <span class="tree-cell tree-cell-size">Size</span>
        <span class="tree-cell tree-cell-children">Children</span>
        <span class="tree-cell tree-cell-modified">Modified</span>
        <span class="tree-cell tree-cell-owner">Owner</span>
      </div>
    </div>
  </div>`;
}

function renderCells(row: ChildRow, { preview, modified }: Cells): TemplateResult {
  const { children = 0, unreadable } = row;
  // Servers since 3.8.4 withhold the Stat of an unreadable znode, so it may have children.
  const count = children ? formatCount(children) : unreadable ? UNKNOWN_VALUE : "";
  const owner = escapeInvisible(row.owner_name || row.owner || "");
  // prettier-ignore
  return html`${renderDataCell(row, preview)}<span class="tree-cell tree-cell-size">${formatSize(row) ?? UNKNOWN_VALUE}</span
    ><span class="tree-cell tree-cell-children ${children >= LARGE_CHILD_COUNT ? "large-count" : ""}">${count}</span
    ><span class="tree-cell tree-cell-modified">${modified || UNKNOWN_VALUE}</span
    ><bdi class="tree-cell tree-cell-owner" dir="ltr" data-tooltip=${owner || nothing}
    >${row.is_leader ? CROWN_ICON : nothing}${owner}</bdi>`;
}

function renderDataCell(row: ChildRow, preview: Cells["preview"]): TemplateResult | typeof nothing {
  if (row.unreadable || row.redacted)
    return html`<i class="tree-cell tree-cell-data">${row.unreadable ? "unreadable" : "redacted"}</i>`;
  if (!row.size || preview === null) return nothing;
  const classes = `tree-cell tree-cell-data ${preview?.is_binary ? "is-binary" : ""}`;
  return html`<bdi class=${classes} dir="ltr">${escapeInvisible(preview?.text ?? "")}</bdi>`;
}

/** Returns "" for a znode without data, and null if its data is not visible. */
function formatSize({ size, unreadable, redacted }: ChildRow): string | null {
  if (unreadable || redacted) return null;
  return size ? formatBytes(size) : "";
}

function renderCompactInfo(row: ChildRow, steps: readonly number[], remark = ""): TemplateResult {
  const info = remark || (row.redacted ? renderRedactedInfo(row) : renderInfo(row));
  return html`<span class="row-info">${info}${steps.map((step) => renderStepMarker(step))}</span>`;
}

/** Returns the markup and description of the row for a deleted znode. */
export function tombstoneContent(tombstone: Tombstone, { path, depth, steps, remark }: RowDetails): RowContent {
  const { name, kind, owner_name: ownerName } = tombstone;
  const isSequential = parseSequentialName(name) !== null;
  const owner = ownerName && `was owned by ${escapeInvisible(ownerName)}`;
  const facts = ["deleted", owner, remark, formatSteps(steps)];
  const template = html`<span class="row-change" aria-hidden="true">−</span
    >${kind ? glyph(kind, { sequential: isSequential }) : html`<span class="glyph"></span>`}
    ${renderName(name, path, depth, isSequential)}
    <span class="row-info">${remark || "deleted"}${steps.map((step) => renderStepMarker(step))}</span>`;
  const description = facts.filter(Boolean).join(", ");
  if (!remark) return { template, description };
  return { template, description, tooltip: "Its owner deleted this entry, because the leader is no longer a worker." };
}

/** Renders a znode's name. A name with invisible characters is not truncated, so that its escapes stay visible. */
function renderName(name: string, path: string, depth: number, isSequential: boolean): TemplateResult {
  // The children of the root are shown with a leading slash.
  const text = decodeUrlName(depth === 1 ? `/${name}` : name);
  const content =
    isSequential || escapeInvisible(text) !== text
      ? renderZnodeName(text, { sequential: isSequential })
      : renderTruncatedName(text, NO_SIBLING_NAMES, "");
  return html`<span class="row-name" data-tooltip=${escapeInvisible(path)} data-tooltip-if-cut>${content}</span>`;
}

/** Renders the most relevant fact about a znode: its owner, its child count or its size. */
function renderInfo(row: ChildRow): TemplateResult | string {
  const { children = 0, size, version } = row;
  // In the lab, a client without a name of its own is named after its znode.
  const ownerName = row.owner_name ?? "";
  const isNamedAfterRow = ownerName.startsWith("…") ? row.name.endsWith(ownerName.slice(1)) : ownerName === row.name;
  const owner = isNamedAfterRow && row.sequential ? "" : ownerName;
  if (row.unreadable) return "unreadable";
  if (row.is_leader || owner)
    return html`${row.is_leader ? CROWN_ICON : nothing}${owner ? html`<bdi>${escapeInvisible(owner)}</bdi>` : nothing}`;
  if (children > 0)
    return html`<span class=${children >= LARGE_CHILD_COUNT ? "large-count" : nothing}
      >${pluralize(children, "child", "children")}</span
    >`;
  if (!size) return "";
  return version ? `${formatBytes(size)}, v${version}` : formatBytes(size);
}

/** Renders the facts about a znode whose data is hidden. The size is omitted, because it describes that data. */
function renderRedactedInfo(row: ChildRow): TemplateResult {
  const notice = html`<span class="redacted-notice">redacted</span>`;
  return row.children || row.is_leader || row.owner_name ? html`${renderInfo(row)} ${notice}` : notice;
}

function formatSteps(steps: readonly number[]): string {
  return steps.length ? `step ${steps.map(formatStep).join(" and ")} of the summary` : "";
}

/** How long a change stays highlighted. The backend keeps listing a deleted child for the same time. */
const CHANGE_HIGHLIGHT_MS = 10_000;

/** Returns the sign for a recent change: "+" if created, "~" if the data changed, "±" if the children did, or "". */
function getChangeSign(row: ChildRow, now: number, isExpanded: boolean): ChangeSign {
  if (row.changed_at == null || now - row.changed_at >= CHANGE_HIGHLIGHT_MS) return "";
  if (row.change === "created") return "+";
  if (row.change === "data") return "~";
  // The children of an expanded parent show their own changes.
  return row.change === "children" && !isExpanded ? "±" : "";
}

/** Returns when the line's znode changed or was deleted, or null if the row is not highlighted. */
function getHighlightedChangeTime(line: TreeLine, changeSign: ChangeSign): number | null {
  if (line.kind === "znode" && changeSign) return line.row?.changed_at ?? null;
  // The tombstone records the deletion. Once it has faded, the znode is still listed, but no longer highlighted.
  if (line.kind === "deleted" && !line.tombstone.isFaded) return line.tombstone.at;
  return null;
}

/**
 * Returns the age of a change in seconds. Both times are rounded down to whole seconds first, so that the ages of all
 * rows increase at the same moment and their highlights fade in the same frame.
 */
function getAgeSeconds(at: number, now: number): number {
  return Math.max(0, Math.floor(now / 1000) - Math.floor(at / 1000));
}

export const MAX_INDENT_LEVEL = 24;

/** The state outside the tree's data that affects how rows look. */
export interface RowContext {
  now: number;
  selectedPath: string | null;
  /** The ephemeral znodes of the node that is selected in the diagram. */
  ownedPaths: ReadonlySet<string>;
  /** The overview's summary numbers the steps of an event. These are the step numbers to show on each znode. */
  stepsByPath: ReadonlyMap<string, readonly number[]>;
  /** See `getLeaderQualifier`. */
  leaderQualifier: string;
  /** The znodes of the clients that hold a lock. */
  lockHolders?: ReadonlySet<string>;
  /** What `getRemark` needs to know about the demo lab. Null for any other cluster. */
  lab?: { registries: readonly string[]; leaderNames: readonly string[] } | null;
  isExpanded: (path: string) => boolean;
  /** The number of the line that has the keyboard focus. */
  activeLine: number;
  /** The znodes that are checked for a bulk action, or null if the user cannot run bulk actions. */
  checkedPaths: { has(path: string): boolean } | null;
  /** Set if the tree is wide enough for columns. `previews` is null if they are unavailable. */
  table: { previews: Previews["previews"] | null } | null;
}

export function getRowId(lineNumber: number): string {
  return `tree-line-${lineNumber}`;
}

/**
 * A reusable DOM element that shows one line of the flattened tree: a znode, a recently deleted znode, a note, or the
 * space for a toolbar. It caches what it has written, so updating an unchanged row does not touch the DOM.
 */
export class RowElement {
  readonly element = document.createElement("div");
  /** The values from which the content was last rendered. */
  private contentInputs: readonly unknown[] = [];
  /** The attributes and styles that were last written to the element. */
  private readonly attributes = new Map<string, unknown>();
  private readonly styles = new Map<string, string | null>();

  update(line: TreeLine, lineNumber: number, topPx: number, context: RowContext): void {
    // A row has no path if it is a note or a toolbar, or if its znode is still loading.
    const path = isTreeItem(line) ? line.path : null;
    const hasPath = path !== null;
    const isSelected = hasPath && path === context.selectedPath;
    const isExpanded = hasPath && context.isExpanded(path);

    // `line.row` holds the znode's properties once they have loaded.
    const znode = line.kind === "znode" ? line.row : null;
    const isLoading = line.kind === "znode" && !znode;
    const hasChildren = Boolean(znode?.children);
    const isTopLevelParent = line.depth === 1 && hasChildren;
    // Undefined means that the row has no checkbox.
    const isChecked = znode && hasPath ? context.checkedPaths?.has(path) : undefined;

    // A recently changed row is highlighted, and has a sign such as "+". For other rows, `changedAt` is null.
    const changeSign = znode ? getChangeSign(znode, context.now, isExpanded) : "";
    const changedAt = getHighlightedChangeTime(line, changeSign);

    const steps = context.stepsByPath.get(path ?? "") ?? [];
    const leaderLabel = context.leaderQualifier + (context.lockHolders?.has(path ?? "") ? "holder" : "leader");
    const cells = znode && hasPath ? getCells(znode, path, context) : undefined;
    const details = {
      path: path ?? "",
      depth: line.depth,
      isExpanded,
      changeSign,
      steps,
      leaderLabel,
      cells,
      remark: getRemark(line, context),
    };
    this.updateContent(line, details, isChecked);

    const classes = [
      "row",
      cells && "has-columns",
      isLoading && "waiting",
      line.kind === "deleted" && "deleted",
      isTopLevelParent && "parent",
      changedAt !== null && "changed",
      znode && context.ownedPaths.has(path ?? "") && "owned",
      isSelected && "selected",
      isChecked && "checked",
      isTreeItem(line) && lineNumber === context.activeLine && "active",
    ];
    this.setAttribute("class", classes.filter(Boolean).join(" "));
    this.updateItemAttributes(line, lineNumber);
    this.setAttribute("aria-expanded", hasChildren ? isExpanded : undefined);
    this.setAttribute("aria-selected", hasPath ? isSelected : undefined);
    this.setAttribute("aria-checked", isChecked);
    this.setAttribute("aria-busy", isLoading ? true : undefined);

    this.setStyle("transform", `translateY(${topPx}px)`);
    // The CSS indents the row by `--level`, and fades its highlight as `--age` grows.
    this.setStyle("--level", String(Math.min(line.depth - 1, MAX_INDENT_LEVEL)));
    this.setStyle("--age", changedAt === null ? null : String(getAgeSeconds(changedAt, context.now)));
  }

  /** Sets the attributes that identify the row and state its position in the ARIA tree. */
  private updateItemAttributes(line: TreeLine, lineNumber: number): void {
    const isZnode = line.kind === "znode";
    const isItem = isTreeItem(line);
    this.setAttribute("role", isItem ? "treeitem" : "none");
    this.setAttribute("id", isItem ? getRowId(lineNumber) : undefined);
    this.setAttribute("data-line", isItem ? lineNumber : undefined);
    this.setAttribute("aria-level", isItem ? line.depth : undefined);
    this.setAttribute("aria-setsize", isZnode ? line.total : undefined);
    this.setAttribute("aria-posinset", isZnode ? line.index + 1 : undefined);
  }

  private updateContent(line: TreeLine, details: RowDetails, isChecked: boolean | undefined): void {
    const { path, isExpanded, changeSign, steps, leaderLabel, cells } = details;
    // Updates from the server reuse the objects of unchanged rows, so comparing references is enough.
    const inputs = [
      line.kind,
      getLineData(line),
      path,
      isExpanded,
      changeSign,
      steps.join(),
      leaderLabel,
      details.remark,
      isChecked,
      cells?.preview,
      cells?.modified,
    ];
    if (inputs.every((input, index) => input === this.contentInputs[index])) return;
    this.contentInputs = inputs;
    const { template, description, tooltip } = getContent(line, details);
    const checkbox = html`<span class="row-checkbox">${isChecked ? icon("i-check") : nothing}</span>`;
    render(html`${isChecked === undefined ? nothing : checkbox}${template}`, this.element);
    this.setAttribute("aria-description", description);
    this.setAttribute("data-tooltip", tooltip);
  }

  /** Sets an attribute, or removes it if the value is undefined. */
  private setAttribute(name: string, value: string | number | boolean | undefined): void {
    if (this.attributes.get(name) === value) return;
    this.attributes.set(name, value);
    if (value === undefined) this.element.removeAttribute(name);
    else this.element.setAttribute(name, String(value));
  }

  private setStyle(name: string, value: string | null): void {
    if (this.styles.get(name) === value) return;
    this.styles.set(name, value);
    this.element.style.setProperty(name, value);
  }
}

/** Explains two rows of the lab that would puzzle a beginner: the empty election, and a new leader's registry entry. */
function getRemark(line: TreeLine, { lab }: RowContext): string {
  if (!lab) return "";
  if (line.kind === "znode") return line.path === OPEN_ELECTION && !line.row?.children ? "for your programs" : "";
  if (line.kind !== "deleted" || !lab.registries.includes(parentOf(line.path))) return "";
  return lab.leaderNames.includes(line.tombstone.owner_name ?? "") ? "owner leads" : "";
}

function getCells({ mtime, unreadable }: ChildRow, path: string, { table, now }: RowContext): Cells | undefined {
  if (!table) return undefined;
  const modified = mtime && !unreadable ? formatPointInTime(mtime, now) : "";
  return { preview: table.previews && table.previews[path], modified };
}

/** Returns whether the line is an existing or deleted znode, as opposed to a note or a toolbar. */
function isTreeItem(line: TreeLine): line is Extract<TreeLine, { kind: "znode" | "deleted" }> {
  return line.kind === "znode" || line.kind === "deleted";
}

/** Returns the object or text that a line displays, to detect when it changes. */
function getLineData(line: TreeLine): unknown {
  if (line.kind === "znode") return line.row;
  if (line.kind === "deleted") return line.tombstone;
  return line.kind === "note" ? line.text : null;
}

function getContent(line: TreeLine, details: RowDetails): RowContent {
  if (line.kind === "znode") return line.row ? znodeContent(line.row, details) : PLACEHOLDER_CONTENT;
  if (line.kind === "deleted") return tombstoneContent(line.tombstone, details);
  // A toolbar's row stays empty, because an ARIA tree may contain only tree items. `VirtualTree` renders the toolbar
  // in a separate element on top of the row.
  return { template: line.kind === "note" ? html`<span class="row-note">${line.text}</span>` : html`` };
}
