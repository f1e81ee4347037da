import { LayoutScheduler } from "./layout_scheduler";
import { getPrefetchRanges } from "./prefetch_ranges";
import { PrefetchScheduler } from "./prefetch_scheduler";
import type { RowContext } from "./row_element";
import type { NumberedLine } from "./row_list";
import { ROW_HEIGHT_PX } from "./scroll_scale";
import { TreeDom } from "./tree_dom";
import type { TreeModel } from "./tree_model";
import type { Viewport } from "./viewport";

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
  readonly renderToolbar: (line: NumberedLine) => unknown;
  /** Scrolls to a requested znode if its line has become known. Returns whether it did. */
  revealPendingPath(): boolean;
  cancelReveal(): void;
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
    this.tree.cancelReveal();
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
    return this.model.cache.load(ranges, now, { keepsIdlePages: !this.prefetcher.isFast(now) });
  }
}
