import { joinPath, nameOf, parentOf, ROOT } from "../../format/paths";
import type { Row } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import { ChildPageCache, type ChildQuery } from "./child_page_cache";
import { ChildQueries } from "./child_queries";
import { childToolbar } from "./child_toolbar";
import { ExpandedPaths } from "./expanded_paths";
import { TreeLayout } from "./layout";
import { LayoutScheduler } from "./layout_scheduler";
import { PathFinder } from "./path_finder";
import { getPrefetchRanges } from "./prefetch_ranges";
import { PrefetchScheduler } from "./prefetch_scheduler";
import type { RowContext } from "./row_element";
import type { NumberedLine } from "./row_list";
import { ROW_HEIGHT_PX } from "./scroll_scale";
import { TreeDom } from "./tree_dom";
import { getStepsByPath, getSummaryChildren, getViewHighlights, type ViewHighlights } from "./view_highlights";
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
 * The znode tree, displayed as a flat list of lines with virtual scrolling.
 *
 * Only the rows near the viewport exist in the DOM. They are updated directly rather than through a component, so
 * scrolling and data changes never re-render anything else. User input renders at once. Data changes are coalesced into
 * one render per animation frame. Rendering never measures the DOM, so it does not force a layout.
 */
export class VirtualTree {
  readonly finder: PathFinder;
  /** Maps line numbers to znodes and back. */
  layout = new TreeLayout(new Map());

  private readonly cache: ChildPageCache;
  private readonly viewport = new Viewport();
  private readonly prefetcher = new PrefetchScheduler((now) => this.loadPages(now));
  private readonly layoutScheduler = new LayoutScheduler(this.prefetcher, {
    canRender: () => this.dom !== null,
    render: () => this.render(),
  });
  private readonly expandedPaths = new ExpandedPaths();
  private readonly childQueries: ChildQueries;
  private active: { lineNumber: number; path: string | null } = { lineNumber: -1, path: null };
  /** A znode to scroll to as soon as its line is known. */
  private pendingRevealPath: string | null = null;
  /** The selected path that the tree last scrolled to, so that it scrolls only once for each selection. */
  private lastRevealedSelection: string | null = null;

  private view: ViewState | null = null;
  private viewReceivedAt = 0;
  private viewFingerprint = "";
  private highlights: ViewHighlights = { selectedPath: null, ownedPaths: [], summaryZnodes: [] };

  /** Null while the tree is not attached. */
  private dom: TreeDom | null = null;
  /**
   * The current time for fading the highlights of changed rows. It stands still during scrolling, because each step of
   * the fade repaints the rows.
   */
  private highlightTime = 0;
  private filterTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly services: Pick<Services, "store" | "query" | "permissions" | "znodeSelection">) {
    this.cache = new ChildPageCache(services.store, this.scheduleRender);
    this.finder = new PathFinder(services.store, this);
    this.childQueries = new ChildQueries(services.query);
    const { parentInUrl } = this.childQueries;
    if (parentInUrl) this.expandedPaths.expandWithAncestors(parentInUrl);
  }

  /** The line that has the keyboard focus, or -1. */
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
      this.cache.close();
    };
  }

  /** Stores the new view state. Schedules a render only if something that affects the rows has changed. */
  setView(view: ViewState, isSummaryVisible: boolean): void {
    // `view.groups` holds the applications, such as elections and locks, that Zooscope has recognized in the tree.
    const haveGroupsChanged = view.groups !== this.view?.groups;
    this.view = view;
    this.viewReceivedAt = performance.now();
    this.highlights = getViewHighlights(view, isSummaryVisible);
    // During playback, highlights fade with the playback time, so each new second needs a render.
    const playbackSecond = view.playback && Math.floor(view.now / 1000);
    const fingerprint = JSON.stringify([this.highlights, playbackSecond]);
    if (haveGroupsChanged) this.expandedPaths.expandNewApplications(view);
    if (haveGroupsChanged || fingerprint !== this.viewFingerprint) this.scheduleRender();
    this.viewFingerprint = fingerprint;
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
    // A list that exceeds the maximum element height is "compressed". Its rows must be moved on every scroll event.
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

  readonly isExpanded = (path: string): boolean => this.expandedPaths.paths.has(path);

  /** Expands or collapses a znode. Collapsing it also collapses its descendants. */
  toggle(path: string, { expand = !this.isExpanded(path) } = {}): void {
    if (path === ROOT) return;
    if (expand) this.expandedPaths.expand(path);
    else this.expandedPaths.collapse(path);
    this.layoutScheduler.invalidate();
    this.render();
  }

  /**
   * Returns the sort order and filter for a parent's children. Elections and locks are sorted by sequence number by
   * default, because that is the order of their queue.
   */
  getChildQuery(path: string): ChildQuery {
    const kind = Object.values(this.view?.groups?.groups ?? {}).find((group) => group.path === path)?.kind;
    const order = kind === "election" || kind === "lock" ? "number" : "name";
    return { order, filter: "", ...this.childQueries.get(path) };
  }

  setChildQuery(path: string, changes: Partial<ChildQuery>): void {
    this.childQueries.update(path, changes);
    this.layoutScheduler.invalidate();
    this.render();
  }

  /** Records a znode's index among its siblings, so that the tree can scroll to it before its page has loaded. */
  rememberIndex(path: string, index: number): void {
    this.cache.lists.get(parentOf(path))?.rememberIndex(nameOf(path), index);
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
    this.expandedPaths.expandAncestors(path);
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
    const { selectedPath } = this.highlights;
    if (selectedPath === this.lastRevealedSelection) return;
    this.lastRevealedSelection = selectedPath;
    if (selectedPath !== null && selectedPath !== ROOT) void this.finder.show(selectedPath);
  }

  private scrollTo(top: number): void {
    const { viewport, dom } = this;
    viewport.setLineCount(this.layout.length);
    viewport.moveTo(top);
    // The next render may insert lines above the target. Anchoring the visible znodes keeps the target in place.
    viewport.saveAnchors(this.layout);
    if (!dom) return;
    // Render first: the browser clamps the scroll offset to the current height of the canvas.
    this.render();
    dom.scroller.scrollTop = viewport.scrollTop;
  }

  private readonly handleResize = (): void => {
    const wasActiveVisible = this.active.path !== null && this.isVisible(this.active.path);
    this.viewport.height = this.dom?.scroller.clientHeight || FALLBACK_HEIGHT_PX;
    if (wasActiveVisible) this.moveActiveLine(this.activeLine);
    else this.render();
  };

  /** Runs every second. Loading unsubscribes from unused pages, and rendering fades the highlights. */
  private readonly tick = (): void => {
    this.prefetcher.loadNow();
    this.correctDrift();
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

  private buildLayout(): void {
    this.cache.setParents(new Map([...this.expandedPaths.paths].map((path) => [path, this.getChildQuery(path)])));
    const { znodeSelection } = this.services;
    for (const [path, list] of this.cache.lists) {
      const parentRow = path === ROOT ? undefined : this.findRow(path);
      // The list uses the child count from its parent's row until its first page has loaded.
      const expectedChildCount = parentRow ? (parentRow.children ?? 0) : undefined;
      list.refresh(expectedChildCount, getSummaryChildren(this.highlights, path));
      if (!znodeSelection.size) continue;
      // A tombstone is the row of a deleted child. Deleted znodes must not stay checked for a bulk action.
      for (const { tombstone } of list.tombstones) znodeSelection.remove(joinPath(path, tombstone.name));
    }
    this.layout = new TreeLayout(this.cache.lists);
    const { path, lineNumber } = this.active;
    const movedLine = path === null ? undefined : this.layout.find(path);
    this.active = { path, lineNumber: movedLine ?? Math.min(lineNumber, this.layout.length - 1) };
    this.layoutScheduler.markBuilt();
  }

  /** Rebuilds the layout, and keeps the visible znodes in place on screen. */
  private updateLayout(): void {
    this.buildLayout();
    this.viewport.followAnchors(this.layout);
    this.viewport.setLineCount(this.layout.length);
  }

  private findRow(path: string): Row | undefined {
    const siblings = this.cache.lists.get(parentOf(path));
    const index = siblings?.indexOf(nameOf(path));
    return index === undefined ? undefined : siblings?.at(index);
  }

  private render(): void {
    const { dom, viewport, pendingRevealPath } = this;
    if (!dom) return;
    if (this.layoutScheduler.isDue) this.updateLayout();
    else viewport.setLineCount(this.layout.length);
    const canRevealNow = pendingRevealPath !== null && this.layout.find(pendingRevealPath) !== undefined;
    // `reveal` clears the pending path, and then renders at the new scroll position.
    if (canRevealNow) return this.reveal(pendingRevealPath);
    const visible = viewport.getLineRange();
    // Scrolling can change which pages provide the rows, and then the layout must be rebuilt.
    const havePagesChanged = this.cache.setVisibleRanges(this.layout.getRangesByParent(visible.from, visible.to));
    if (havePagesChanged) this.updateLayout();
    this.writeDom(dom);
    viewport.saveAnchors(this.layout);
    this.prefetcher.schedule();
  }

  private writeDom(dom: TreeDom): void {
    const { viewport } = this;
    // This cannot wait for `correctDrift` if the drift could make an end of the list unreachable.
    const mustCorrectDrift = viewport.needsSync;
    if (mustCorrectDrift) viewport.syncScrollTop();
    dom.render(this.layout, this.getRowContext());
    this.layoutScheduler.hasPlaceholders = dom.hasPlaceholders;
    if (mustCorrectDrift) dom.scroller.scrollTop = viewport.scrollTop;
  }

  private readonly renderToolbar = ([lineNumber, { parent, depth }]: NumberedLine): unknown =>
    childToolbar({
      ...this.getChildQuery(parent),
      parent,
      depth,
      topPx: lineNumber * ROW_HEIGHT_PX + this.viewport.shift,
      onOrderChange: (order) => this.setChildQuery(parent, { order }),
      onFilterInput: (filter) => {
        clearTimeout(this.filterTimer);
        this.filterTimer = setTimeout(() => this.setChildQuery(parent, { filter }), FILTER_DEBOUNCE_MS);
      },
    });

  private getRowContext(): RowContext {
    const { view, highlights } = this;
    const { permissions, znodeSelection } = this.services;
    // `view.now` is the time at which the view state arrived, so advance it unless the view is frozen.
    const viewAgeMs = view?.frozen ? 0 : performance.now() - this.viewReceivedAt;
    if (!this.prefetcher.isScrolling(performance.now())) this.highlightTime = (view?.now ?? 0) + viewAgeMs;
    return {
      now: this.highlightTime,
      selectedPath: highlights.selectedPath,
      ownedPaths: new Set(highlights.ownedPaths),
      stepsByPath: getStepsByPath(highlights),
      isExpanded: this.isExpanded,
      activeLine: this.activeLine,
      // Null hides the checkboxes, which are useless to a user who can only read.
      checkedPaths: permissions.paths.canDoMoreThanRead ? znodeSelection : null,
    };
  }

  /** Subscribes to the pages in and around the viewport. Returns true if any subscription changed. */
  private loadPages(now: number): boolean {
    if (!this.dom) return false;
    const visible = this.viewport.getLineRange();
    const ranges = getPrefetchRanges(this.layout, this.cache.lists, visible, this.prefetcher.getMargins(now));
    return this.cache.load(ranges, now, { keepsIdlePages: !this.prefetcher.isFast(now) });
  }
}
