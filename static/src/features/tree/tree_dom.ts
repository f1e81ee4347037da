import { render } from "lit";
import { repeat } from "lit/directives/repeat.js";
import type { TreeLayout } from "./layout";
import { getRowId, type RowContext } from "./row_element";
import { type NumberedLine, RowList } from "./row_list";
import { ROW_HEIGHT_PX } from "./scroll_scale";
import type { Viewport } from "./viewport";

/** The number of lines that are rendered beyond each edge of the viewport. */
const OVERSCAN_LINES = 12;
/**
 * Scrolling triggers a render when fewer rendered lines than this remain beyond an edge. The value is close to
 * `OVERSCAN_LINES`, so that each render adds only about five rows. Adding ten would take most of an animation frame.
 */
const MIN_OVERSCAN_LINES = 8;
/**
 * The height of the rows' container is rounded down to a multiple of this, because every resize lays out all rows
 * again. The last few rows overflow the container.
 *
 * The step must be shorter than the viewport, so that a part of the container is always visible. Otherwise, the browser
 * would scroll to the container when it receives the focus.
 */
const CONTAINER_STEP_PX = 8 * ROW_HEIGHT_PX;

/** Writes the lines of the flattened znode tree to the DOM. Only the lines near the viewport get a row element. */
export class TreeDom {
  /** Whether any rendered row is still waiting for its data. */
  hasPlaceholders = false;
  /** The content of the scroll container. Its height gives the scroll bar its range. */
  private readonly canvas: HTMLElement;
  private readonly rows: RowList;
  /** Holds the toolbars that sort and filter the children of a znode. */
  private readonly toolbars: HTMLElement;
  /** The lines that exist in the DOM. `to` is exclusive. */
  private renderedRange = { from: 0, to: 0 };

  constructor(
    readonly scroller: HTMLElement,
    private readonly viewport: Viewport,
    private readonly renderToolbar: (line: NumberedLine) => unknown,
  ) {
    const find = (selector: string): HTMLElement => scroller.querySelector(selector)!;
    this.canvas = find(".tree-canvas");
    this.rows = new RowList(find("[role=tree]"));
    this.toolbars = find(".tree-toolbars");
  }

  get treeElement(): HTMLElement {
    return this.rows.container;
  }

  /** Whether the viewport has come close to either end of the rendered rows. */
  get needsMoreRows(): boolean {
    const { from, to } = this.viewport.getLineRange(MIN_OVERSCAN_LINES);
    return from < this.renderedRange.from || to > this.renderedRange.to;
  }

  render(layout: TreeLayout, context: RowContext): void {
    this.renderedRange = this.viewport.getLineRange(OVERSCAN_LINES);
    const { from, to } = this.renderedRange;
    const lines: NumberedLine[] = [];
    for (let lineNumber = from; lineNumber < to; lineNumber += 1) lines.push([lineNumber, layout.at(lineNumber)!]);
    this.hasPlaceholders = lines.some(([, line]) => line.kind === "znode" && !line.row);

    // Browsers limit an element's height, so the canvas can be shorter than a huge list. `shift` is then the distance
    // from a line's position in the list to its position on the canvas.
    const { canvasHeight, shift } = this.viewport;
    this.setHeight(canvasHeight);
    this.rows.render(lines, context, shift);
    this.setActiveDescendant(context.activeLine);
    const toolbarLines = lines.filter(([, line]) => line.kind === "toolbar");
    render(
      repeat(toolbarLines, ([, line]) => line.parent, this.renderToolbar),
      this.toolbars,
    );
  }

  private setHeight(canvasHeight: number): void {
    this.canvas.style.height = `${canvasHeight}px`;
    const roundedHeight = canvasHeight - (canvasHeight % CONTAINER_STEP_PX);
    this.rows.container.style.height = `${roundedHeight > 0 ? roundedHeight : canvasHeight}px`;
  }

  private setActiveDescendant(activeLine: number): void {
    const { from, to } = this.renderedRange;
    const activeId = activeLine >= from && activeLine < to ? getRowId(activeLine) : "";
    if (this.treeElement.getAttribute("aria-activedescendant") !== activeId)
      this.treeElement.setAttribute("aria-activedescendant", activeId);
  }
}
