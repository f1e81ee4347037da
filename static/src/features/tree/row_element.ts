import { html, nothing, render } from "lit";
import { icon } from "../../ui/icons";
import { getAgeSeconds, getChangeSign, getHighlightedChangeTime } from "./change_highlight";
import type { TreeLine } from "./layout";
import { PLACEHOLDER_CONTENT, type RowContent, type RowDetails, tombstoneContent, znodeContent } from "./row_content";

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
    this.updateContent(line, { path: path ?? "", depth: line.depth, isExpanded, changeSign, steps }, isChecked);

    const classes = [
      "row",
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
