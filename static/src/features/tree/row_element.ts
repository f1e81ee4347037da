// Updates the DOM element of a single row in the tree.
//
// A line is an entry of the flattened tree, and a `RowElement` is the DOM element that shows it. A line is a znode, a
// recently deleted znode, a note, or the space for a toolbar. `line.row` holds the properties of a znode, and is null
// until they have loaded. `line.tombstone` holds what is remembered about a deleted znode.
import { html, nothing, render } from "lit";
import type { Row } from "../../live/protocol";
import { icon } from "../../ui/icons";
import type { TreeLine } from "./layout";
import {
  type ChangeSign,
  PLACEHOLDER_CONTENT,
  type RowContent,
  type RowDetails,
  tombstoneContent,
  znodeContent,
} from "./row_content";

/** How long a change stays highlighted. The backend keeps listing a deleted child for the same time. */
const CHANGE_HIGHLIGHT_MS = 10_000;
export const MAX_INDENT_LEVEL = 24;

/** The state outside the tree's data that affects how rows look. */
export interface RowContext {
  now: number;
  selectedPath: string | null;
  /** The ephemeral znodes of the client process that is selected in the diagram. */
  ownedPaths: ReadonlySet<string>;
  /** The overview's summary numbers the steps of an event. These are the step numbers to show on each znode. */
  stepsByPath: ReadonlyMap<string, readonly number[]>;
  isExpanded: (path: string) => boolean;
  /** The number of the line that has the keyboard focus. */
  activeLine: number;
  /** The znodes that are checked for a bulk action, or null if the user cannot run bulk actions. */
  checkedPaths: { has(path: string): boolean } | null;
}

export function getRowId(lineNumber: number): string {
  return `tree-line-${lineNumber}`;
}

/** A reusable row. It caches what it has written, so updating an unchanged row does not touch the DOM. */
export class RowElement {
  readonly element = document.createElement("div");
  private contentInputs: readonly unknown[] = [];
  private readonly attributes = new Map<string, unknown>();
  private readonly styles = new Map<string, string | null>();

  update(line: TreeLine, lineNumber: number, topPx: number, context: RowContext): void {
    const isItem = line.kind === "znode" || line.kind === "deleted";
    const path = isItem ? line.path : null;
    const znode = line.kind === "znode" ? line : null;
    const row = znode?.row;
    const isSelected = path !== null && path === context.selectedPath;
    const isExpanded = path !== null && context.isExpanded(path);
    // Undefined means that the row has no checkbox.
    const isChecked = row && path !== null ? context.checkedPaths?.has(path) : undefined;
    const changeSign = row ? getChangeSign(row, context.now, isExpanded) : "";
    const changedAt = getHighlightedChangeTime(line, changeSign);
    const steps = context.stepsByPath.get(path ?? "") ?? [];
    this.updateContent(line, { path: path ?? "", depth: line.depth, isExpanded, changeSign, steps }, isChecked);

    const isLoading = znode !== null && !row;
    const classes = [
      "row",
      isLoading && "waiting",
      line.kind === "deleted" && "deleted",
      line.depth === 1 && row?.children && "parent",
      changedAt !== null && "changed",
      row && context.ownedPaths.has(path ?? "") && "owned",
      isSelected && "selected",
      isChecked && "checked",
      isItem && lineNumber === context.activeLine && "active",
    ];
    this.setAttribute("class", classes.filter(Boolean).join(" "));
    this.updateItemAttributes(line, lineNumber);
    this.setAttribute("aria-expanded", row?.children ? isExpanded : undefined);
    this.setAttribute("aria-selected", path === null ? undefined : isSelected);
    this.setAttribute("aria-checked", isChecked);
    this.setAttribute("aria-busy", isLoading ? true : undefined);
    this.setStyle("transform", `translateY(${topPx}px)`);
    this.setStyle("--level", String(Math.min(line.depth - 1, MAX_INDENT_LEVEL)));
    this.setStyle("--age", changedAt === null ? null : String(getAgeSeconds(changedAt, context.now)));
  }

  /** Sets the attributes that identify the row and state its position in the ARIA tree. */
  private updateItemAttributes(line: TreeLine, lineNumber: number): void {
    const isZnode = line.kind === "znode";
    const isItem = isZnode || line.kind === "deleted";
    this.setAttribute("role", isItem ? "treeitem" : "none");
    this.setAttribute("id", isItem ? getRowId(lineNumber) : undefined);
    this.setAttribute("data-line", isItem ? lineNumber : undefined);
    this.setAttribute("aria-level", isItem ? line.depth : undefined);
    this.setAttribute("aria-setsize", isZnode ? line.total : undefined);
    this.setAttribute("aria-posinset", isZnode ? line.index + 1 : undefined);
  }

  private updateContent(line: TreeLine, details: RowDetails, isChecked: boolean | undefined): void {
    const { path, isExpanded, changeSign, steps } = details;
    // Updates from the server reuse the objects of unchanged rows, so comparing references is enough.
    const inputs = [line.kind, getLineData(line), path, isExpanded, changeSign, steps.join(), isChecked];
    if (inputs.every((input, index) => input === this.contentInputs[index])) return;
    this.contentInputs = inputs;
    const { template, label, tooltip } = getContent(line, details);
    const checkbox = html`<span class="row-checkbox">${isChecked ? icon("i-check") : nothing}</span>`;
    render(html`${isChecked === undefined ? nothing : checkbox}${template}`, this.element);
    this.setAttribute("aria-label", label);
    this.setAttribute("data-tooltip", tooltip);
  }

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

/** Returns the sign for a recent change: "+" if created, "~" if the data changed, "±" if the children did, or "". */
function getChangeSign(row: Row, now: number, isExpanded: boolean): ChangeSign {
  if (row.changed_at == null || now - row.changed_at >= CHANGE_HIGHLIGHT_MS) return "";
  if (row.change === "created") return "+";
  if (row.change === "data") return "~";
  // The children of an expanded parent show their own changes.
  return row.change === "children" && !isExpanded ? "±" : "";
}

/** Returns when the line's znode changed or was deleted, or null if the row is not highlighted. */
function getHighlightedChangeTime(line: TreeLine, changeSign: ChangeSign): number | null {
  if (line.kind === "znode" && changeSign) return line.row?.changed_at ?? null;
  // A faded tombstone is still listed, but is no longer highlighted.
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
