import type { TreeLine } from "./layout";
import { type RowContext, RowElement } from "./row_element";
import { ROW_HEIGHT_PX } from "./viewport";

export type NumberedLine = readonly [lineNumber: number, line: TreeLine];

/**
 * Keeps the row elements of a container in sync with the visible part of the znode tree.
 *
 * A line is the data for one entry of the flattened tree, and a row is the element that displays it.
 *
 * A line keeps its element while it is rendered, and a new line reuses the element of a line that has scrolled out of
 * view. Lit's `repeat` would create a new element for each new line instead, which makes scrolling slower.
 */
export class RowList {
  private rowsByKey = new Map<string, RowElement>();

  constructor(readonly container: HTMLElement) {}

  /** Renders the lines in document order, as screen readers require. `shiftPx` is added to every position. */
  render(lines: readonly NumberedLine[], context: RowContext, shiftPx: number): void {
    const linesByKey = indexByKey(lines);
    // Rows whose line is no longer rendered are free to be reused.
    const freeRows = new Map<Element, RowElement>();
    for (const [key, row] of this.rowsByKey) if (!linesByKey.has(key)) freeRows.set(row.element, row);

    const rowsByKey = new Map<string, RowElement>();
    // The cursor is the first element that has not been processed. All elements before it are in their final order.
    let cursor = this.container.firstElementChild;
    for (const [key, [lineNumber, line]] of linesByKey) {
      let row = this.rowsByKey.get(key);
      if (row) {
        // Clear the way, so that the row can stay where it is. Moving it would make the browser lay it out again.
        cursor = detachFreeRows(cursor, freeRows);
      } else {
        row = takeFreeRow(cursor, freeRows) ?? new RowElement();
      }
      if (row.element === cursor) cursor = cursor.nextElementSibling;
      else this.container.insertBefore(row.element, cursor);
      row.update(line, lineNumber, lineNumber * ROW_HEIGHT_PX + shiftPx, context);
      rowsByKey.set(key, row);
    }
    for (const element of freeRows.keys()) element.remove();
    this.rowsByKey = rowsByKey;
  }
}

/** Removes a row from `freeRows` and returns it. Prefers the row at the cursor, which does not have to be moved. */
function takeFreeRow(cursor: Element | null, freeRows: Map<Element, RowElement>): RowElement | undefined {
  const row = (cursor && freeRows.get(cursor)) ?? [...freeRows.values()].at(-1);
  if (row) freeRows.delete(row.element);
  return row;
}

/** Detaches the consecutive free rows that begin at `start`, which remain reusable. Returns the element after them. */
function detachFreeRows(start: Element | null, freeRows: ReadonlyMap<Element, RowElement>): Element | null {
  let element = start;
  while (element && freeRows.has(element)) {
    const next: Element | null = element.nextElementSibling;
    element.remove();
    element = next;
  }
  return element;
}

/** Gives each line a unique key, and keeps their order. */
function indexByKey(lines: readonly NumberedLine[]): Map<string, NumberedLine> {
  const linesByKey = new Map<string, NumberedLine>();
  for (const numberedLine of lines) {
    const line = numberedLine[1];
    let key = getKey(line);
    // Children are loaded in batches. Two batches that were updated at different times can contain the same znode.
    while (linesByKey.has(key)) key += " duplicate";
    linesByKey.set(key, numberedLine);
  }
  return linesByKey;
}

/** Returns a line's path, or a substitute if it has none. Substitutes never start with a slash, unlike paths. */
function getKey(line: TreeLine): string {
  if (line.kind === "deleted") return line.path;
  // A znode's path is null until the znode is loaded.
  if (line.kind === "znode") return line.path ?? `${line.index} ${line.parent}`;
  return `${line.kind} ${line.parent}`;
}
