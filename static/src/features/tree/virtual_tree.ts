import { ROOT } from "../../format/paths";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import type { ChildQuery } from "./child_page_cache";
import { childToolbar } from "./child_toolbar";
import type { TreeLayout } from "./layout";
import { LayoutScheduler } from "./layout_scheduler";
import { PathFinder } from "./path_finder";
import { getPrefetchRanges } from "./prefetch_ranges";
import { PrefetchScheduler } from "./prefetch_scheduler";
import { RowContextBuilder } from "./row_context_builder";
import type { NumberedLine } from "./row_list";
import { ROW_HEIGHT_PX } from "./scroll_scale";
import { TreeDom } from "./tree_dom";
import { TreeModel } from "./tree_model";
import { Viewport } from "./viewport";

declare module "../../ui/services" {
  interface Services {
    readonly tree: VirtualTree;
  }
}

const TICK_INTERVAL_MS = 1_000;
/**
 * How long scrolling must have stopped before `correctDrift` sets the scroll offset. Setting it can interrupt a
 * gesture, and a short pause in scroll events may be just a slow frame.
 */
const DRIFT_CORRECTION_DELAY_MS = 1_000;
const FILTER_DEBOUNCE_MS = 180;
/** The assumed height of the viewport while the tree is hidden. */
const FALLBACK_HEIGHT_PX = 600;

/**
 * Scrolls and renders the znode tree. The tree is a flat list of numbered lines, and only the lines near the viewport
 * have a row in the DOM. The rows are updated directly rather than through a component, so nothing else re-renders.
 *
 * User input renders at once. Data changes are coalesced into one render per animation frame. Rendering never measures
 * the DOM, so it does not force a reflow.
 */
export class VirtualTree {
  /** Asks the backend for a znode's position among its siblings, and then calls `reveal`. */
  readonly finder: PathFinder;

  private readonly model: TreeModel;
  private readonly rowContext: RowContextBuilder;
  private readonly viewport = new Viewport();
  /** Measures the scroll speed, and throttles the loading of children. */
  private readonly prefetcher = new PrefetchScheduler((now) => this.loadPages(now));
  /** Decides when a render rebuilds `layout`. That happens less often during scrolling. */
  private readonly layoutScheduler = new LayoutScheduler(this.prefetcher, {
    canRender: () => this.dom !== null,
    render: () => this.render(),
  });
  /** Null while the tree is not attached. */
  private dom: TreeDom | null = null;
  private view: ViewState | null = null;

  /** The line that has the keyboard focus. `path` is null if that line shows no znode. */
  private active: { lineNumber: number; path: string | null } = { lineNumber: -1, path: null };
  /** A znode to scroll to as soon as its line is known. */
  private pendingRevealPath: string | null = null;
  /** The selected path that the tree last scrolled to, so that it scrolls only once for each selection. */
  private lastRevealedSelection: string | null = null;
  private filterTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly services: Pick<Services, "store" | "query" | "permissions" | "znodeSelection">) {
    this.finder = new PathFinder(services.store, this);
    this.model = new TreeModel(services, this.scheduleRender);
    this.rowContext = new RowContextBuilder(services, this, this.prefetcher);
  }

  /** Maps line numbers to znodes and back. */
  get layout(): TreeLayout {
    return this.model.layout;
  }

  /** The number of the line that has the keyboard focus, or -1. */
  get activeLine(): number {
    return this.active.lineNumber;
  }

  get linesPerPage(): number {
    return Math.max(1, Math.floor(this.viewport.height / ROW_HEIGHT_PX) - 1);
  }

  get treeElement(): HTMLElement | null {
    return this.dom?.treeElement ?? null;
  }

  /** Starts rendering into the panel's scroll container. Returns a function that stops it. */
  attach(scroller: HTMLElement): () => void {
    const dom = new TreeDom(scroller, this.viewport, this.renderToolbar);
    this.dom = dom;
    const resizeObserver = new ResizeObserver(this.handleResize);
    resizeObserver.observe(scroller);
    const tickTimer = setInterval(this.tick, TICK_INTERVAL_MS);
    const { permissions, znodeSelection } = this.services;
    const subscriptions = [permissions, znodeSelection].map((service) => service.subscribe(this.scheduleRender));
    this.handleResize();
    this.scrollTo(this.viewport.top);
    return () => {
      this.dom = null;
      dom.treeElement.replaceChildren();
      resizeObserver.disconnect();
      clearInterval(tickTimer);
      for (const unsubscribe of subscriptions) unsubscribe();
      this.prefetcher.cancel();
      this.finder.reset();
      this.model.cache.close();
    };
  }

  /** Stores the new view state. Schedules a render only if something that affects the rows has changed. */
  setView(view: ViewState, isSummaryVisible: boolean): void {
    this.view = view;
    const haveApplicationsChanged = this.model.updateApplications(view);
    const haveHighlightsChanged = this.rowContext.update(view, isSummaryVisible);
    if (haveApplicationsChanged || haveHighlightsChanged) this.scheduleRender();
    const hasViewLoaded = view.status !== null;
    if (hasViewLoaded) this.revealSelection();
  }

  readonly handleScroll = (): void => {
    const { dom, viewport } = this;
    if (!dom) return;
    const hasMoved = viewport.handleScroll(dom.scroller.scrollTop);
    if (!hasMoved) return;
    this.cancelReveal();
    this.prefetcher.recordScroll(viewport.top / ROW_HEIGHT_PX);
    viewport.saveAnchors(this.layout);
    // Browsers limit an element's height. A longer list is compressed to fit, so its rows must move on every scroll.
    if (dom.needsMoreRows || viewport.isCompressed || this.layoutScheduler.isDue) return this.render();
    this.prefetcher.schedule();
  };

  /** When the tree receives the focus, activates the first visible line if the active line is out of view. */
  readonly handleFocus = (): void => {
    const { top, height } = this.viewport;
    const first = Math.ceil(top / ROW_HEIGHT_PX);
    const last = Math.floor((top + height) / ROW_HEIGHT_PX) - 1;
    if (this.activeLine < first || this.activeLine > last) this.moveActiveLine(first);
  };

  focus(): void {
    this.treeElement?.focus({ preventScroll: true });
  }

  readonly isExpanded = (path: string): boolean => this.model.expandedPaths.paths.has(path);

  /** Expands or collapses a znode. Collapsing it also collapses its descendants. */
  toggle(path: string, { expand = !this.isExpanded(path) } = {}): void {
    if (path === ROOT) return;
    if (expand) this.model.expandedPaths.expand(path);
    else this.model.expandedPaths.collapse(path);
    this.layoutScheduler.invalidate();
    this.render();
  }

  /** Returns the sort order and filter for a parent's children. */
  getChildQuery(path: string): ChildQuery {
    return this.model.getChildQuery(path);
  }

  setChildQuery(path: string, changes: Partial<ChildQuery>): void {
    this.model.childQueries.update(path, changes);
    this.layoutScheduler.invalidate();
    this.render();
  }

  /** Records a znode's index among its siblings, so that the tree can scroll to it before its page has loaded. */
  rememberIndex(path: string, index: number): void {
    this.model.rememberIndex(path, index);
  }

  /** Shows a znode in the inspector, without scrolling. */
  select(path: string): void {
    this.lastRevealedSelection = path;
    this.view?.dispatch({ type: "select", selection: { kind: "znode", path } });
  }

  isVisible(path: string): boolean {
    const { from, to } = this.viewport.getLineRange();
    const lineNumber = this.layout.find(path);
    return lineNumber !== undefined && lineNumber >= from && lineNumber < to;
  }

  /** Expands a znode's ancestors, centers it and makes it the active line, now or as soon as its line is known. */
  reveal(path: string): void {
    this.model.expandedPaths.expandAncestors(path);
    this.buildLayout();
    const lineNumber = this.layout.find(path);
    this.pendingRevealPath = lineNumber === undefined ? path : null;
    if (lineNumber === undefined) return this.scheduleRender();
    this.active = { lineNumber, path };
    const spaceAboveRow = Math.max(0, (this.viewport.height - ROW_HEIGHT_PX) / 2);
    this.scrollTo(lineNumber * ROW_HEIGHT_PX - spaceAboveRow);
  }

  /** Cancels any pending scroll to a znode. Call it when the user navigates, so that a slow lookup has no effect. */
  cancelReveal(): void {
    this.pendingRevealPath = null;
    this.finder.cancel();
  }

  /** Activates a visible line. */
  setActiveLine(lineNumber: number, path: string): void {
    this.cancelReveal();
    this.active = { lineNumber, path };
    this.render();
  }

  /** Activates a line, and scrolls just far enough to show it. */
  moveActiveLine(lineNumber: number): void {
    const line = this.layout.at(lineNumber);
    if (!line) return;
    this.active = { lineNumber, path: "path" in line ? line.path : null };
    const { top, height } = this.viewport;
    const lineTop = lineNumber * ROW_HEIGHT_PX;
    if (lineTop < top) this.scrollTo(lineTop);
    else if (lineTop + ROW_HEIGHT_PX > top + height) this.scrollTo(lineTop + ROW_HEIGHT_PX - height);
    else this.render();
  }

  private revealSelection(): void {
    const { selectedPath } = this.rowContext.highlights;
    if (selectedPath === this.lastRevealedSelection) return;
    this.lastRevealedSelection = selectedPath;
    if (selectedPath !== null && selectedPath !== ROOT) void this.finder.show(selectedPath);
  }

  private scrollTo(top: number): void {
    const { viewport, dom } = this;
    viewport.setLineCount(this.layout.length);
    viewport.moveTo(top);
    // The render may insert lines above the target. The visible znodes, saved as anchors, then stay in place on screen.
    viewport.saveAnchors(this.layout);
    if (!dom) return;
    // Render first: the browser clamps the scroll offset to the current height of the content.
    this.render();
    dom.scroller.scrollTop = viewport.scrollTop;
  }

  private readonly handleResize = (): void => {
    const wasActiveVisible = this.active.path !== null && this.isVisible(this.active.path);
    this.viewport.height = this.dom?.scroller.clientHeight || FALLBACK_HEIGHT_PX;
    if (wasActiveVisible) this.moveActiveLine(this.activeLine);
    else this.render();
  };

  private readonly tick = (): void => {
    // Loading also unsubscribes from the children that have been out of view for a while.
    this.prefetcher.loadNow();
    this.correctDrift();
    // The highlights of recently changed rows fade over time.
    this.scheduleRender();
  };

  /**
   * When lines are inserted or removed above the viewport, the visible rows stay in place, so the scroll offset drifts
   * away from their position in the list. This resets the offset once the user has stopped scrolling.
   */
  private correctDrift(): void {
    const isAtRest = !this.prefetcher.isScrolling(performance.now(), DRIFT_CORRECTION_DELAY_MS);
    if (this.viewport.hasDrift && isAtRest) this.scrollTo(this.viewport.top);
  }

  private readonly scheduleRender = (): void => this.layoutScheduler.schedule();

  /** Rebuilds the layout. The active line follows its znode to the new line number. */
  private buildLayout(): void {
    this.model.buildLayout(this.rowContext.highlights);
    const { path, lineNumber } = this.active;
    const movedLine = path === null ? undefined : this.layout.find(path);
    this.active = { path, lineNumber: movedLine ?? Math.min(lineNumber, this.layout.length - 1) };
    this.layoutScheduler.markBuilt();
  }

  /** Rebuilds the layout, and keeps the visible znodes in place on screen. */
  private buildLayoutInPlace(): void {
    this.buildLayout();
    this.viewport.followAnchors(this.layout);
    this.viewport.setLineCount(this.layout.length);
  }

  private render(): void {
    const { dom, viewport, pendingRevealPath } = this;
    if (!dom) return;
    if (this.layoutScheduler.isDue) this.buildLayoutInPlace();
    else viewport.setLineCount(this.layout.length);
    const canRevealNow = pendingRevealPath !== null && this.layout.find(pendingRevealPath) !== undefined;
    // `reveal` clears the pending path, and then renders at the new scroll position.
    if (canRevealNow) return this.reveal(pendingRevealPath);
    const visible = viewport.getLineRange();
    // Children are loaded in pages, and a layout uses the pages that were in view when it was built.
    const havePagesChanged = this.model.cache.setVisibleRanges(this.layout.getRangesByParent(visible.from, visible.to));
    if (havePagesChanged) this.buildLayoutInPlace();
    this.writeDom(dom);
    viewport.saveAnchors(this.layout);
    this.prefetcher.schedule();
  }

  private writeDom(dom: TreeDom): void {
    const { viewport } = this;
    // Drift normally waits for `correctDrift`, unless it could keep the user from scrolling to an end of the list.
    const mustCorrectDrift = viewport.needsSync;
    if (mustCorrectDrift) viewport.syncScrollTop();
    dom.render(this.layout, this.rowContext.build());
    this.layoutScheduler.hasPlaceholders = dom.hasPlaceholders;
    if (mustCorrectDrift) dom.scroller.scrollTop = viewport.scrollTop;
  }

  /** Renders the sort menu and filter field above a parent's children. */
  private readonly renderToolbar = ([lineNumber, { parent, depth }]: NumberedLine): unknown =>
    childToolbar({
      ...this.getChildQuery(parent),
      parent,
      depth,
      // `shift` is the offset with which all rows are drawn, because of drift or compression.
      topPx: lineNumber * ROW_HEIGHT_PX + this.viewport.shift,
      onOrderChange: (order) => this.setChildQuery(parent, { order }),
      onFilterInput: (filter) => {
        clearTimeout(this.filterTimer);
        this.filterTimer = setTimeout(() => this.setChildQuery(parent, { filter }), FILTER_DEBOUNCE_MS);
      },
    });

  /** Subscribes to the pages of children in and around the viewport. Returns true if any subscription changed. */
  private loadPages(now: number): boolean {
    if (!this.dom) return false;
    const visible = this.viewport.getLineRange();
    const ranges = getPrefetchRanges(this.layout, this.model.cache.lists, visible, this.prefetcher.getMargins(now));
    return this.model.cache.load(ranges, now, { keepsIdlePages: !this.prefetcher.isFast(now) });
  }
}
