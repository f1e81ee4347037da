// Draws the visible part of the tree, and decides when it must be laid out again.
import { render } from "lit";
import { repeat } from "lit/directives/repeat.js";
import type { TreeLayout } from "./layout";
import { getPrefetchRanges, PrefetchScheduler } from "./prefetch";
import { getRowId, type RowContext } from "./row_element";
import { type NumberedLine, RowList } from "./row_list";
import type { TreeModel } from "./tree_model";
import { ROW_HEIGHT_PX, type Viewport } from "./viewport";

/** Nobody can read a row that is moving, so data changes are applied less often during scrolling. */
const SCROLLING_UPDATE_INTERVAL_MS = 250;
/** During fast scrolling, changes are applied even less often, because applying them can repaint every row. */
const FAST_SCROLLING_UPDATE_INTERVAL_MS = 1_000;

/**
 * Decides when the znode tree rebuilds its layout, which is the mapping from line numbers to znodes.
 *
 * The tree reads `isDue` whenever it renders. If that is true, it rebuilds the layout and calls `markBuilt`.
 */
class LayoutScheduler {
  /** Whether any rendered row is still waiting for its data. Rebuilds are then not throttled. */
  hasPlaceholders = false;
  /**
   * The layout is "stale" after a data change, which can wait while the user scrolls. It is "invalid" after a user
   * action, which the next render must show.
   */
  private state: "current" | "stale" | "invalid" = "invalid";
  private builtAt = -Infinity;
  private isFrameRequested = false;

  constructor(
    private readonly scrollSpeed: Pick<PrefetchScheduler, "isScrolling" | "isFast">,
    private readonly tree: { canRender(): boolean; render(): void },
  ) {}

  /** Whether to rebuild the layout now. */
  get isDue(): boolean {
    if (this.state === "current") return false;
    if (this.state === "invalid") return true;
    const now = performance.now();
    const intervalMs = this.scrollSpeed.isFast(now) ? FAST_SCROLLING_UPDATE_INTERVAL_MS : SCROLLING_UPDATE_INTERVAL_MS;
    const isThrottled = this.scrollSpeed.isScrolling(now) && now - this.builtAt < intervalMs;
    return this.hasPlaceholders || !isThrottled;
  }

  /** Makes the next render rebuild the layout, even during scrolling. */
  invalidate(): void {
    this.state = "invalid";
  }

  markBuilt(): void {
    this.state = "current";
    this.builtAt = performance.now();
  }

  /** Marks the layout as stale, and renders the tree in the first animation frame in which `isDue` is true. */
  schedule(): void {
    if (this.state === "current") this.state = "stale";
    if (this.isFrameRequested || !this.tree.canRender()) return;
    this.isFrameRequested = true;
    requestAnimationFrame(this.renderIfDue);
  }

  private readonly renderIfDue = (): void => {
    if (this.isDue) {
      this.isFrameRequested = false;
      this.tree.render();
    } else if (this.state === "stale" && this.tree.canRender()) {
      // The rebuild is throttled, so try again in the next frame.
      requestAnimationFrame(this.renderIfDue);
    } else {
      // Another render has already rebuilt the layout, or the tree has been removed from the page.
      this.isFrameRequested = false;
    }
  };
}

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
class TreeDom {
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

/** Changing the previews takes two messages, and the server accepts 20 per second, including those for pages. */
const PREVIEW_DELAY_MS = 250;
const TICK_INTERVAL_MS = 1_000;
/**
 * How long scrolling must have stopped before `correctDrift` sets the scroll offset. Setting it can interrupt a
 * gesture, and a short pause in scroll events may be just a slow frame.
 */
const DRIFT_CORRECTION_DELAY_MS = 1_000;

/** The methods of `VirtualTree` that rendering needs. */
export interface RenderableTree {
  /** Rebuilds `model.layout`, the mapping from line numbers to znodes, and reports that to `layoutScheduler`. */
  buildLayout(): void;
  buildRowContext(): RowContext;
  readonly showsPreviews: boolean;
  readonly renderToolbar: (line: NumberedLine) => unknown;
  /** Scrolls to a requested znode if its line has become known. Returns whether it did. */
  revealPendingPath(): boolean;
  cancelReveal(): void;
  readonly finder: { readonly isGoingToPath: boolean };
}

/**
 * Renders the lines of the znode tree that are near the viewport, and loads their data. Rendering never measures the
 * DOM, so it does not force a reflow.
 *
 * When lines are inserted or removed above the viewport, the visible znodes must stay in place on screen. The viewport
 * therefore saves them as anchors, and follows them to their new lines without scrolling the element. The element's
 * scroll offset then no longer matches the position in the list. That difference is the drift, and is corrected later.
 */
export class TreeRenderer {
  /** Measures the scroll speed, and throttles the loading of children. */
  readonly prefetcher = new PrefetchScheduler((now) => this.loadPages(now));
  /** Decides when a render rebuilds the layout. That happens less often during scrolling. */
  readonly layoutScheduler = new LayoutScheduler(this.prefetcher, {
    canRender: () => this.dom !== null,
    render: () => this.render(),
  });
  /** Null while the tree is not attached. */
  dom: TreeDom | null = null;
  private previewTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly tree: RenderableTree,
    private readonly model: TreeModel,
    private readonly viewport: Viewport,
  ) {}

  /** Makes `scroller` the target of rendering. Returns a function that detaches it. */
  attach(scroller: HTMLElement): () => void {
    const dom = new TreeDom(scroller, this.viewport, this.tree.renderToolbar);
    this.dom = dom;
    const tickTimer = setInterval(this.tick, TICK_INTERVAL_MS);
    return () => {
      this.dom = null;
      dom.treeElement.replaceChildren();
      clearInterval(tickTimer);
      this.prefetcher.cancel();
    };
  }

  readonly handleScroll = (): void => {
    const { dom, viewport } = this;
    if (!dom) return;
    const hasMoved = viewport.handleScroll(dom.scroller.scrollTop);
    if (!hasMoved) return;
    if (!this.tree.finder.isGoingToPath) this.tree.cancelReveal();
    this.prefetcher.recordScroll(viewport.top / ROW_HEIGHT_PX);
    viewport.saveAnchors(this.model.layout);
    // Browsers limit an element's height. A longer list is compressed to fit, so its rows must move on every scroll.
    if (dom.needsMoreRows || viewport.isCompressed || this.layoutScheduler.isDue) this.render();
    else this.prefetcher.schedule();
  };

  /** Scrolls to `top`, which is in pixels from the start of the list. This also removes any drift. */
  scrollTo(top: number): void {
    const { viewport, dom, model } = this;
    viewport.setLineCount(model.layout.length);
    viewport.moveTo(top);
    // Save the anchors now, because the render may insert lines above the target.
    viewport.saveAnchors(model.layout);
    if (!dom) return;
    // Render first: the browser clamps the scroll offset to the current height of the content.
    this.render();
    dom.scroller.scrollTop = viewport.scrollTop;
  }

  /** Shows a change of the data in a later animation frame. */
  readonly scheduleRender = (): void => this.layoutScheduler.schedule();

  /** Shows a change of the data at once, even during scrolling. */
  rebuildAndRender(): void {
    this.layoutScheduler.invalidate();
    this.render();
  }

  render(): void {
    const { dom, viewport, model } = this;
    if (!dom) return;
    if (this.layoutScheduler.isDue) this.buildLayoutInPlace();
    else viewport.setLineCount(model.layout.length);

    // Revealing a znode calls `scrollTo`, which has then already rendered the new position.
    const didReveal = this.tree.revealPendingPath();
    if (didReveal) return;

    // Children are loaded in pages, and the layout is built around the page that is in view. If scrolling has brought
    // another page into view, the layout may lack its rows, so rebuild it.
    const { from, to } = viewport.getLineRange();
    const hasVisiblePageChanged = model.cache.setVisibleRanges(model.layout.getRangesByParent(from, to));
    if (hasVisiblePageChanged) this.buildLayoutInPlace();

    this.writeDom(dom);
    viewport.saveAnchors(model.layout);
    this.prefetcher.schedule();
  }

  /** Rebuilds the layout, and keeps the visible znodes in place on screen. */
  private buildLayoutInPlace(): void {
    this.tree.buildLayout();
    this.viewport.followAnchors(this.model.layout);
    this.viewport.setLineCount(this.model.layout.length);
  }

  private writeDom(dom: TreeDom): void {
    const { viewport } = this;
    // Drift normally waits for `correctDrift`, unless it could keep the user from scrolling to an end of the list.
    const mustCorrectDrift = viewport.needsSync;
    // The rows are positioned for the corrected offset, so compute it before rendering, and apply it afterward.
    if (mustCorrectDrift) viewport.syncScrollTop();
    dom.render(this.model.layout, this.tree.buildRowContext());
    if (mustCorrectDrift) dom.scroller.scrollTop = viewport.scrollTop;
    // Rebuilds are not throttled while a row is a placeholder, so that its data appears as soon as it arrives.
    this.layoutScheduler.hasPlaceholders = dom.hasPlaceholders;
  }

  private readonly tick = (): void => {
    // Loading also unsubscribes from the children that have been out of view for a while.
    this.prefetcher.loadNow();
    this.correctDrift();
    // The highlights of recently changed rows fade over time.
    this.scheduleRender();
  };

  private correctDrift(): void {
    const isAtRest = !this.prefetcher.isScrolling(performance.now(), DRIFT_CORRECTION_DELAY_MS);
    if (this.viewport.hasDrift && isAtRest) this.scrollTo(this.viewport.top);
  }

  /** Subscribes to the pages of children in and around the viewport. Returns true if any subscription changed. */
  private loadPages(now: number): boolean {
    if (!this.dom) return false;
    const visible = this.viewport.getLineRange();
    const ranges = getPrefetchRanges(
      this.model.layout,
      this.model.cache.lists,
      visible,
      this.prefetcher.getMargins(now),
    );
    // Fast scrolling leaves many pages behind, so unsubscribe from those at once instead of keeping them for a while.
    const hasChangedPages = this.model.cache.load(ranges, now, { keepsIdlePages: !this.prefetcher.isFast(now) });
    this.schedulePreviews();
    return hasChangedPages;
  }

  /** Loads the previews once scrolling has stopped, because each new one costs the ensemble a read. */
  private schedulePreviews(): void {
    const { model } = this;
    if (this.previewTimer !== undefined) return;
    this.previewTimer = setTimeout(() => {
      this.previewTimer = undefined;
      if (!this.dom || !this.tree.showsPreviews) model.previews.close();
      else if (this.prefetcher.isScrolling(performance.now())) this.schedulePreviews();
      else model.previews.load(this.getVisibleRows());
    }, PREVIEW_DELAY_MS);
  }

  private getVisibleRows() {
    const { from, to } = this.viewport.getLineRange();
    const lines = Array.from({ length: to - from }, (_, index) => this.model.layout.at(from + index));
    return lines.flatMap((line) =>
      line?.kind === "znode" && line.path && line.row ? [[line.path, line.row] as const] : [],
    );
  }
}
