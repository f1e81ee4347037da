// Implements virtual scrolling for the znode tree, whose children are loaded in pages. It uses these terms:
// - A line is an entry of the flattened tree. The layout maps line numbers to znodes.
// - A group is a znode that Zooscope recognizes as an election, a lock or a list of members.
// - Drift is a temporary mismatch between the scroll offset and the position in the list. It arises when lines are
//   inserted or removed above the viewport.
// - An anchor is a visible znode that keeps its position on screen when that happens.
import { render } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { ancestorsOf, isUnder, joinPath, nameOf, parentOf, ROOT } from "../../format/paths";
import type { Row } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import { ChildPageCache, type ChildQuery } from "./child_page_cache";
import { ChildQueries } from "./child_queries";
import { childToolbar } from "./child_toolbar";
import { type ChildRange, TreeLayout } from "./layout";
import { PathFinder } from "./path_finder";
import { PrefetchScheduler } from "./prefetch_scheduler";
import { getRowId, type RowContext } from "./row_element";
import { type NumberedLine, RowList } from "./row_list";
import { ROW_HEIGHT_PX } from "./scroll_scale";
import { getStepsByPath, getSummaryChildren, getViewHighlights, type ViewHighlights } from "./view_highlights";
import { Viewport } from "./viewport";

declare module "../../ui/services" {
  interface Services {
    readonly tree: VirtualTree;
  }
}

/** The number of lines that are rendered beyond each edge of the viewport. */
const OVERSCAN_LINES = 12;
/**
 * Scrolling triggers a render when fewer rendered lines than this remain beyond an edge. The value is close to
 * `OVERSCAN_LINES`, so that each render adds only about five rows. Adding ten would take most of an animation frame.
 */
const MIN_OVERSCAN_LINES = 8;
/** Nobody can read a row that is moving, so data changes are applied less often during scrolling. */
const SCROLLING_UPDATE_INTERVAL_MS = 250;
/** During fast scrolling, changes are applied even less often, because applying them can repaint every row. */
const FAST_SCROLLING_UPDATE_INTERVAL_MS = 1_000;
/** Pages around the viewport are requested outward in steps of this many lines. */
const PREFETCH_STEP_LINES = 50;
const TICK_INTERVAL_MS = 1_000;
/**
 * How long scrolling must have stopped before drift is corrected. Setting the scroll offset can interrupt a gesture,
 * and a short pause in scroll events may be just a slow frame.
 */
const DRIFT_CORRECTION_DELAY_MS = 1_000;
const FILTER_DEBOUNCE_MS = 180;
/** The assumed height of the viewport while the tree is hidden. */
const FALLBACK_HEIGHT_PX = 600;
/**
 * The height of the rows' container is rounded down to a multiple of this, because every resize lays out all rows
 * again. The last few rows overflow the container.
 *
 * The step must be shorter than the viewport, so that a part of the container is always visible. Otherwise, the browser
 * would scroll to the container when it receives the focus.
 */
const CONTAINER_STEP_PX = 8 * ROW_HEIGHT_PX;
const MAX_AUTO_EXPANDED_GROUPS = 4;
/** The demo lab's classroom election is not expanded automatically. It has its own page and can be very large. */
const CLASSROOM_GROUP_PATH = "/class";

interface TreeElements {
  scroller: HTMLElement;
  /** As tall as all lines together. */
  canvas: HTMLElement;
  toolbars: HTMLElement;
  rows: RowList;
}

/**
 * The state of the znode tree (expanded parents, scroll position and active line) and the rendering of its rows.
 *
 * Only the rows near the viewport exist in the DOM. They are updated directly rather than through a component, so
 * scrolling and data changes never re-render anything else. User input renders at once. Data changes are coalesced into
 * one render per animation frame. Rendering never measures the DOM, so it does not force a layout.
 */
export class VirtualTree {
  readonly finder: PathFinder;
  layout = new TreeLayout(new Map());

  private readonly cache: ChildPageCache;
  private readonly viewport = new Viewport();
  private readonly prefetcher = new PrefetchScheduler((now) => this.loadPages(now));
  private readonly expandedPaths = new Set([ROOT]);
  /** Paths that have been expanded or collapsed before, and so are not expanded automatically. */
  private readonly toggledPaths = new Set<string>();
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

  private elements: TreeElements | null = null;
  /** The lines that exist in the DOM. `to` is exclusive. */
  private renderedRange = { from: 0, to: 0 };
  /** Whether any rendered row is still waiting for its data. */
  private hasPlaceholders = false;
  /**
   * The current time for fading the highlights of changed rows. It stands still during scrolling, because each step of
   * the fade repaints the rows.
   */
  private highlightTime = 0;
  /**
   * Whether `layout` is up to date. It is "stale" after a data change, which can wait while the user scrolls. It is
   * "invalid" after a user action, which the next render must show.
   */
  private layoutState: "current" | "stale" | "invalid" = "invalid";
  private layoutBuiltAt = -Infinity;
  private isRenderScheduled = false;
  private filterTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly services: Pick<Services, "store" | "query" | "permissions" | "znodeSelection">) {
    this.cache = new ChildPageCache(services.store, this.scheduleRender);
    this.finder = new PathFinder(services.store, this);
    this.childQueries = new ChildQueries(services.query);
    const { parentInUrl } = this.childQueries;
    if (parentInUrl) for (const path of [...ancestorsOf(parentInUrl), parentInUrl]) this.expandedPaths.add(path);
  }

  /** The line that has the keyboard focus, or -1. */
  get activeLine(): number {
    return this.active.lineNumber;
  }

  get linesPerPage(): number {
    return Math.max(1, Math.floor(this.viewport.height / ROW_HEIGHT_PX) - 1);
  }

  get treeElement(): HTMLElement | null {
    return this.elements?.rows.container ?? null;
  }

  /** Starts rendering into the panel's scroll container. Returns a function that stops it. */
  attach(scroller: HTMLElement): () => void {
    const find = (selector: string): HTMLElement => scroller.querySelector(selector)!;
    const rows = new RowList(find("[role=tree]"));
    this.elements = {
      scroller,
      canvas: find(".tree-canvas"),
      toolbars: find(".tree-toolbars"),
      rows,
    };
    const resizeObserver = new ResizeObserver(this.handleResize);
    resizeObserver.observe(scroller);
    const tickTimer = setInterval(this.tick, TICK_INTERVAL_MS);
    const { permissions, znodeSelection } = this.services;
    const subscriptions = [permissions, znodeSelection].map((service) => service.subscribe(this.scheduleRender));
    this.handleResize();
    this.scrollTo(this.viewport.top);
    return () => {
      this.elements = null;
      rows.container.replaceChildren();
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
    const haveGroupsChanged = view.groups !== this.view?.groups;
    this.view = view;
    this.viewReceivedAt = performance.now();
    this.highlights = getViewHighlights(view, isSummaryVisible);
    // During playback, highlights fade with the playback time, so each new second needs a render.
    const playbackSecond = view.playback && Math.floor(view.now / 1000);
    const fingerprint = JSON.stringify([this.highlights, playbackSecond]);
    if (haveGroupsChanged) this.expandNewGroups(view);
    if (haveGroupsChanged || fingerprint !== this.viewFingerprint) this.scheduleRender();
    this.viewFingerprint = fingerprint;
    const hasViewLoaded = view.status !== null;
    if (hasViewLoaded) this.revealSelection();
  }

  readonly handleScroll = (): void => {
    const { elements, viewport } = this;
    if (!elements) return;
    const hasMoved = viewport.handleScroll(elements.scroller.scrollTop);
    if (!hasMoved) return;
    this.cancelReveal();
    this.prefetcher.recordScroll(viewport.top / ROW_HEIGHT_PX);
    viewport.saveAnchors(this.layout);
    const { from, to } = viewport.getLineRange(MIN_OVERSCAN_LINES);
    const isAlreadyRendered = from >= this.renderedRange.from && to <= this.renderedRange.to;
    // A list that exceeds the maximum element height is "compressed". Its rows must be moved on every scroll event.
    if (!isAlreadyRendered || viewport.isCompressed || this.isLayoutDue) return this.render();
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

  readonly isExpanded = (path: string): boolean => this.expandedPaths.has(path);

  /** Expands or collapses a znode. Collapsing it also collapses its descendants. */
  toggle(path: string, { expand = !this.isExpanded(path) } = {}): void {
    if (path === ROOT) return;
    if (expand) {
      this.expandedPaths.add(path);
    } else {
      for (const other of this.expandedPaths) {
        if (other === path || isUnder(other, path)) this.expandedPaths.delete(other);
      }
    }
    this.toggledPaths.add(path);
    this.layoutState = "invalid";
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
    this.layoutState = "invalid";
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
    for (const ancestor of ancestorsOf(path)) this.expandedPaths.add(ancestor);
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

  /**
   * Expands groups automatically, but skips those that have been toggled before. It stops once
   * `MAX_AUTO_EXPANDED_GROUPS` paths have been toggled, whether automatically or by the user.
   */
  private expandNewGroups({ groups, status }: ViewState): void {
    const paths = Object.values(groups?.groups ?? {}).map(({ path }) => path);
    for (const path of paths.sort()) {
      if (this.toggledPaths.size >= MAX_AUTO_EXPANDED_GROUPS) return;
      if (this.toggledPaths.has(path) || (path === CLASSROOM_GROUP_PATH && status?.lab)) continue;
      this.toggledPaths.add(path);
      for (const ancestor of [...ancestorsOf(path), path]) this.expandedPaths.add(ancestor);
    }
  }

  private scrollTo(top: number): void {
    const { viewport, elements } = this;
    viewport.setLineCount(this.layout.length);
    viewport.moveTo(top);
    // The next render may insert lines above the target. Anchors keep the target in place.
    viewport.saveAnchors(this.layout);
    if (!elements) return;
    // Render first: the browser clamps the scroll offset to the current height of the canvas.
    this.render();
    elements.scroller.scrollTop = viewport.scrollTop;
  }

  private readonly handleResize = (): void => {
    const wasActiveVisible = this.active.path !== null && this.isVisible(this.active.path);
    this.viewport.height = this.elements?.scroller.clientHeight || FALLBACK_HEIGHT_PX;
    if (wasActiveVisible) this.moveActiveLine(this.activeLine);
    else this.render();
  };

  /** Runs every second to fade highlights, unsubscribe from unused pages and correct the drift. */
  private readonly tick = (): void => {
    this.prefetcher.loadNow();
    const isAtRest = !this.prefetcher.isScrolling(performance.now(), DRIFT_CORRECTION_DELAY_MS);
    if (this.viewport.hasDrift && isAtRest) this.scrollTo(this.viewport.top);
    this.scheduleRender();
  };

  /** Marks the layout as stale, and renders in the first animation frame in which `isLayoutDue` is true. */
  private readonly scheduleRender = (): void => {
    if (this.layoutState === "current") this.layoutState = "stale";
    if (this.isRenderScheduled || !this.elements) return;
    this.isRenderScheduled = true;
    const renderIfDue = (): void => {
      if (this.isLayoutDue) {
        this.isRenderScheduled = false;
        this.render();
      } else if (this.layoutState === "stale" && this.elements) {
        requestAnimationFrame(renderIfDue);
      } else {
        // A scroll event has already rendered in this frame.
        this.isRenderScheduled = false;
      }
    };
    requestAnimationFrame(renderIfDue);
  };

  /**
   * Whether to rebuild the layout now. During scrolling this is throttled, unless visible rows are waiting for data.
   */
  private get isLayoutDue(): boolean {
    if (this.layoutState === "current") return false;
    if (this.layoutState === "invalid") return true;
    const now = performance.now();
    const { prefetcher } = this;
    const intervalMs = prefetcher.isFast(now) ? FAST_SCROLLING_UPDATE_INTERVAL_MS : SCROLLING_UPDATE_INTERVAL_MS;
    const isThrottled = prefetcher.isScrolling(now) && now - this.layoutBuiltAt < intervalMs;
    return this.hasPlaceholders || !isThrottled;
  }

  private buildLayout(): void {
    this.cache.setParents(new Map([...this.expandedPaths].map((path) => [path, this.getChildQuery(path)])));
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
    this.layoutState = "current";
    this.layoutBuiltAt = performance.now();
  }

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
    const { elements, viewport, pendingRevealPath } = this;
    if (!elements) return;
    if (this.isLayoutDue) this.updateLayout();
    else viewport.setLineCount(this.layout.length);
    const canRevealNow = pendingRevealPath !== null && this.layout.find(pendingRevealPath) !== undefined;
    // `reveal` clears the pending path, and then renders at the new scroll position.
    if (canRevealNow) return this.reveal(pendingRevealPath);
    const visible = viewport.getLineRange();
    // Scrolling can change which pages provide the rows, and then the layout must be rebuilt.
    const havePagesChanged = this.cache.setVisibleRanges(this.layout.getRangesByParent(visible.from, visible.to));
    if (havePagesChanged) this.updateLayout();
    // `needsSync` means that the drift must be corrected now, because it could make an end of the list unreachable.
    const { needsSync } = viewport;
    if (needsSync) viewport.syncScrollTop();
    this.writeDom(elements);
    if (needsSync) elements.scroller.scrollTop = viewport.scrollTop;
    viewport.saveAnchors(this.layout);
    this.prefetcher.schedule();
  }

  private writeDom({ canvas, rows, toolbars }: TreeElements): void {
    // `shift` is the distance from a line's position in the list to its position on the canvas.
    const { canvasHeight, shift } = this.viewport;
    this.renderedRange = this.viewport.getLineRange(OVERSCAN_LINES);
    const { from, to } = this.renderedRange;
    const lines: NumberedLine[] = [];
    for (let lineNumber = from; lineNumber < to; lineNumber += 1) lines.push([lineNumber, this.layout.at(lineNumber)!]);
    this.hasPlaceholders = lines.some(([, line]) => line.kind === "znode" && !line.row);

    canvas.style.height = `${canvasHeight}px`;
    const roundedHeight = canvasHeight - (canvasHeight % CONTAINER_STEP_PX);
    rows.container.style.height = `${roundedHeight > 0 ? roundedHeight : canvasHeight}px`;
    rows.render(lines, this.getRowContext(), shift);
    const activeId = this.activeLine >= from && this.activeLine < to ? getRowId(this.activeLine) : "";
    if (rows.container.getAttribute("aria-activedescendant") !== activeId)
      rows.container.setAttribute("aria-activedescendant", activeId);
    const toolbarLines = lines.filter(([, line]) => line.kind === "toolbar");
    render(
      repeat(toolbarLines, ([, line]) => line.parent, this.renderToolbar),
      toolbars,
    );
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
    if (!this.elements) return false;
    const { from, to } = this.viewport.getLineRange();
    const { above, below } = this.prefetcher.getMargins(now);
    // Returns the children that would be visible after scrolling down by `lineCount`, or up if that is negative.
    const getRangesAfterScroll = (lineCount: number): ChildRange[] =>
      this.layout.getRangesByParent(from + lineCount, to + lineCount);
    // The number of subscriptions is limited, so list the visible ranges first, and then move outward in steps.
    const ranges = getRangesAfterScroll(0);
    for (let distance = 0; distance < below; distance += PREFETCH_STEP_LINES)
      ranges.push(...getRangesAfterScroll(Math.min(distance + PREFETCH_STEP_LINES, below)));
    for (let distance = 0; distance < above; distance += PREFETCH_STEP_LINES)
      ranges.push(...getRangesAfterScroll(-Math.min(distance + PREFETCH_STEP_LINES, above)));
    // An expanded parent with no known children has no child lines, so no range includes it. Request its first page if
    // the parent is near the viewport.
    for (const [path, list] of this.cache.lists) {
      if (list.total > 0) continue;
      const lineNumber = path === ROOT ? from : this.layout.find(path);
      if (lineNumber !== undefined && lineNumber >= from - above && lineNumber < to + below)
        ranges.push({ parent: path, from: 0, to: 1 });
    }
    return this.cache.load(ranges, now, { keepsIdlePages: !this.prefetcher.isFast(now) });
  }
}
