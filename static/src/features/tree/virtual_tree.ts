import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { escapeInvisible } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { ROOT } from "../../format/paths";
import { isOnDemand } from "../../live/on_demand";
import type { ChildOrder } from "../../live/topics";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import { styles } from "../../ui/styles_directive";
import type { ChildList } from "./child_list";
import type { ChildQuery } from "./child_page_cache";
import type { TreeLayout } from "./layout";
import { askToListAll } from "../../ui/list_all_dialog";
import { PathFinder } from "./path_finder";
import { RowContextBuilder } from "./row_context";
import { MAX_INDENT_LEVEL, type RowContext } from "./row_element";
import type { NumberedLine } from "./row_list";
import { TreeModel } from "./tree_model";
import { type RenderableTree, TreeRenderer } from "./tree_renderer";
import { ROW_HEIGHT_PX, Viewport } from "./viewport";

const MAX_FILTER_LENGTH = 200;

const ORDER_LABELS: Record<ChildOrder, string> = {
  name: "by name",
  number: "by sequence number",
  newest: "newest first",
  size: "largest first",
};

interface ChildToolbarOptions extends ChildQuery {
  /** The path of the znode whose children are sorted and filtered. */
  parent: string;
  /** The depth of those children. The children of the root have depth 1, and are not indented. */
  depth: number;
  topPx: number;
  orders: readonly ChildOrder[];
  /** See `ChildList.withheldCount`. */
  withheldCount: number;
  onListAll: () => void;
  onOrderChange: (order: ChildOrder) => void;
  onFilterInput: (filter: string) => void;
}

declare module "../../ui/services" {
  interface Services {
    readonly tree: VirtualTree;
  }
}

const FILTER_DEBOUNCE_MS = 180;
/** The assumed height of the viewport while the tree is hidden. */
const FALLBACK_HEIGHT_PX = 600;
/** A narrower tree has no columns, and shows only the most relevant fact about each znode. See also columns.css. */
const MIN_TABLE_WIDTH_PX = 600;

/**
 * Navigates the znode tree: expands znodes, tracks the line with the keyboard focus, and scrolls to znodes.
 *
 * The tree is a flat list of numbered lines. `viewport.top` and `renderer.scrollTo` use pixels from the start of that
 * list. User input renders at once, and data changes wait for an animation frame.
 */
export class VirtualTree implements RenderableTree {
  readonly renderer: TreeRenderer;
  /** Asks the backend for a znode's position among its siblings, and then calls `reveal`. */
  readonly finder: PathFinder;

  private readonly model: TreeModel;
  private readonly rowContext: RowContextBuilder;
  private readonly viewport = new Viewport();
  private view: ViewState | null = null;
  private widthPx = 0;

  /** The line that has the keyboard focus. `path` is null if that line shows no znode. */
  private active: { lineNumber: number; path: string | null } = { lineNumber: -1, path: null };
  /** A znode to scroll to as soon as its line is known. */
  private pendingRevealPath: string | null = null;
  /** The selected path that the tree last scrolled to, so that it scrolls only once for each selection. */
  private lastRevealedSelection: string | null = null;
  /** What `select` has selected. Until the next frame, `setView` still gets the previous selection. */
  private pathSelectedInTree: string | null = null;
  private filterTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly services: Pick<Services, "store" | "query" | "dialogs" | "permissions" | "znodeSelection">,
  ) {
    this.finder = new PathFinder(services.store, this);
    this.model = new TreeModel(services, () => this.renderer.scheduleRender());
    this.renderer = new TreeRenderer(this, this.model, this.viewport);
    this.rowContext = new RowContextBuilder(services, this, this.renderer.prefetcher);
  }

  /** Maps line numbers to znodes and back. */
  get layout(): TreeLayout {
    return this.model.layout;
  }

  /** The number of the line that has the keyboard focus, or -1. */
  get activeLine(): number {
    return this.active.lineNumber;
  }

  /** Like `activeLine`, but -1 if the active znode is gone. Keys must not act on the znode that took its place. */
  get markedLine(): number {
    const { lineNumber, path } = this.active;
    const line = this.layout.at(lineNumber);
    return path === null || (line && "path" in line && line.path === path) ? lineNumber : -1;
  }

  /** How far Page Up and Page Down move the active line. */
  get linesPerPage(): number {
    return Math.max(1, Math.floor(this.viewport.height / ROW_HEIGHT_PX) - 1);
  }

  /** The children of each expanded znode. */
  get lists(): ChildList[] {
    return [...this.model.cache.lists.values()];
  }

  private get isTable(): boolean {
    return this.view?.page === "znodes" && this.widthPx >= MIN_TABLE_WIDTH_PX;
  }

  /** Previews come from the mirror and are not recorded, so only the live view has them. */
  get showsPreviews(): boolean {
    return this.isTable && !this.services.store.frozen && !this.model.isOnDemand;
  }

  get treeElement(): HTMLElement | null {
    return this.renderer.dom?.treeElement ?? null;
  }

  /** Starts rendering into the panel's scroll container. Returns a function that stops it. */
  attach(scroller: HTMLElement): () => void {
    const { renderer } = this;
    const detachRenderer = renderer.attach(scroller);
    const resizeObserver = new ResizeObserver(this.handleResize);
    resizeObserver.observe(scroller);
    const { permissions, znodeSelection } = this.services;
    const subscriptions = [permissions, znodeSelection].map((service) => service.subscribe(renderer.scheduleRender));
    this.handleResize();
    // Restore the scroll position from the last time that the tree was attached.
    renderer.scrollTo(this.viewport.top);
    return () => {
      detachRenderer();
      resizeObserver.disconnect();
      for (const unsubscribe of subscriptions) unsubscribe();
      this.finder.reset();
      this.model.cache.close();
      this.model.previews.close();
      this.model.childQueries.withdrawRequests(ROOT);
    };
  }

  /**
   * Stores the new view state, and schedules a render if it affects the rows. `isSummaryVisible` is true while the
   * overview shows its summary of the latest events, whose znodes the tree highlights.
   */
  setView(view: ViewState, isSummaryVisible: boolean): void {
    this.view = view;
    this.model.isOnDemand = isOnDemand(view);
    if (!this.model.isOnDemand) this.model.childQueries.withdrawRequests(ROOT);
    // Applications are the elections, locks and so on that were recognized in the tree.
    const haveApplicationsChanged = this.model.updateApplications(view);
    const haveHighlightsChanged = this.rowContext.update(view, isSummaryVisible);
    if (haveApplicationsChanged || haveHighlightsChanged) this.renderer.scheduleRender();
    const hasViewLoaded = view.status !== null;
    if (hasViewLoaded) this.revealSelection();
  }

  /** When the keyboard brings the focus to the tree, activates the first visible line if the active line is out of view. */
  readonly handleFocus = (): void => {
    if (!this.treeElement?.matches(":focus-visible")) return;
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
    else {
      this.model.expandedPaths.collapse(path);
      this.model.childQueries.withdrawRequests(path);
    }
    this.renderer.rebuildAndRender();
  }

  /** Returns the sort order and filter for a parent's children. */
  getChildQuery(path: string): ChildQuery {
    return this.model.getChildQuery(path);
  }

  setChildQuery(path: string, changes: Partial<ChildQuery>): void {
    this.model.childQueries.update(path, changes);
    this.renderer.rebuildAndRender();
  }

  /** Records a znode's index among its siblings, so that the tree can scroll to it before its page has loaded. */
  rememberIndex(path: string, index: number): void {
    this.model.rememberIndex(path, index);
  }

  /** Shows a znode in the inspector, without scrolling. */
  select(path: string): void {
    this.pathSelectedInTree = path;
    this.active = { lineNumber: this.layout.find(path) ?? this.activeLine, path };
    this.view?.dispatch({ type: "select", selection: { kind: "znode", path } });
  }

  isVisible(path: string): boolean {
    const { from, to } = this.viewport.getLineRange();
    const lineNumber = this.layout.find(path);
    return lineNumber !== undefined && lineNumber >= from && lineNumber < to;
  }

  /** Expands a znode's ancestors and centers it, now or as soon as its line is known. */
  reveal(path: string): void {
    this.model.expandedPaths.expandAncestors(path);
    this.buildLayout();
    const lineNumber = this.layout.find(path);
    this.pendingRevealPath = lineNumber === undefined ? path : null;
    if (lineNumber === undefined) return this.renderer.scheduleRender();
    this.active = { ...this.active, lineNumber };
    const spaceAboveRow = Math.max(0, (this.viewport.height - ROW_HEIGHT_PX) / 2);
    this.renderer.scrollTo(lineNumber * ROW_HEIGHT_PX - spaceAboveRow);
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
    this.renderer.render();
  }

  /** Activates a line, and scrolls just far enough to show it. */
  moveActiveLine(lineNumber: number): void {
    const line = this.layout.at(lineNumber);
    if (!line) return;
    this.active = { lineNumber, path: "path" in line ? line.path : null };
    const { top, height } = this.viewport;
    const lineTop = lineNumber * ROW_HEIGHT_PX;
    if (lineTop < top) this.renderer.scrollTo(lineTop);
    else if (lineTop + ROW_HEIGHT_PX > top + height) this.renderer.scrollTo(lineTop + ROW_HEIGHT_PX - height);
    else this.renderer.render();
  }

  /** Scrolls to the znode that `reveal` is waiting for, if its line is known by now. Returns whether it did. */
  revealPendingPath(): boolean {
    const path = this.pendingRevealPath;
    if (path === null || this.layout.find(path) === undefined) return false;
    this.reveal(path);
    return true;
  }

  /** Rebuilds the layout. The active line follows its znode to the new line number. */
  buildLayout(): void {
    this.model.buildLayout(this.rowContext.highlights);
    const { path, lineNumber } = this.active;
    const movedLine = path === null ? undefined : this.layout.find(path);
    this.active = { path, lineNumber: movedLine ?? Math.min(lineNumber, this.layout.length - 1) };
    this.renderer.layoutScheduler.markBuilt();
  }

  buildRowContext(): RowContext {
    const previews = this.showsPreviews ? this.model.previews.values : null;
    return { ...this.rowContext.build(), table: this.isTable ? { previews } : null };
  }

  /** Renders the sort menu and filter field above a parent's children. */
  readonly renderToolbar = ([lineNumber, { parent, depth }]: NumberedLine): unknown =>
    childToolbar({
      ...this.getChildQuery(parent),
      parent,
      depth,
      // Unlike `scrollTo`, CSS needs a position in the scroll container, which is `shift` away from that in the list.
      // They differ if the list exceeds the browser's height limit, or if lines above the viewport have changed.
      topPx: lineNumber * ROW_HEIGHT_PX + this.viewport.shift,
      orders: this.model.orders,
      withheldCount: this.model.cache.lists.get(parent)?.withheldCount ?? 0,
      onListAll: () => void this.listAll(parent),
      onOrderChange: (order) => this.setChildQuery(parent, { order }),
      onFilterInput: (filter) => {
        clearTimeout(this.filterTimer);
        this.filterTimer = setTimeout(() => this.setChildQuery(parent, { filter }), FILTER_DEBOUNCE_MS);
      },
    });

  /** Reads a very long list of children. The first time, it asks the user. */
  private async listAll(path: string): Promise<void> {
    const list = this.model.cache.lists.get(path);
    const refusal = list?.withheldCount ? list.error : null;
    const detail = "The list is read once, and does not update.";
    if (!refusal || (await askToListAll(this.services.dialogs, refusal, detail)))
      this.setChildQuery(path, { requestedAt: Date.now() });
  }

  /** Scrolls to a znode that was selected outside the tree. */
  private revealSelection(): void {
    const { selectedPath } = this.rowContext.highlights;
    if (selectedPath === this.lastRevealedSelection) return;
    this.lastRevealedSelection = selectedPath;
    const wasSelectedInTree = selectedPath === this.pathSelectedInTree;
    this.pathSelectedInTree = null;
    if (selectedPath === null || wasSelectedInTree) return;
    // Keys act on the active line. After Back, that must not be the znode that the user has left.
    this.active = { lineNumber: this.layout.find(selectedPath) ?? -1, path: selectedPath };
    if (selectedPath !== ROOT) void this.finder.show(selectedPath);
  }

  private readonly handleResize = (): void => {
    const wasActiveVisible = this.active.path !== null && this.isVisible(this.active.path);
    const scroller = this.renderer.dom?.scroller;
    this.widthPx = scroller?.offsetWidth ?? 0;
    this.viewport.height = scroller?.clientHeight || FALLBACK_HEIGHT_PX;
    if (wasActiveVisible) this.moveActiveLine(this.activeLine);
    else this.renderer.render();
  };
}

/** Renders the sort menu and the name filter below a parent with many children. */
function childToolbar(options: ChildToolbarOptions): TemplateResult {
  const { order, filter, depth, topPx, withheldCount, onOrderChange, onFilterInput, onListAll } = options;
  const parent = escapeInvisible(options.parent);
  const indentLevel = String(Math.min(depth - 1, MAX_INDENT_LEVEL));
  const position = styles({ transform: `translateY(${topPx}px)`, "--level": indentLevel });
  const renderListButton = (label: string) => html`<button type="button" @click=${onListAll}>${label}</button>`;
  if (withheldCount) {
    return html`<div class="tree-tools" role="group" aria-label="Children of ${parent}" style=${position}>
      <span>${formatCount(withheldCount)} children are not listed.</span>${renderListButton("List all…")}
    </div>`;
  }
  const orderOptions = options.orders.map(
    (value) => html`<option value=${value} ?selected=${value === order}>${ORDER_LABELS[value]}</option>`,
  );
  return html`<div class="tree-tools" role="group" aria-label="Sort and filter ${parent}" style=${position}>
    <select
      aria-label="Sort the children of ${parent}"
      .value=${live(order)}
      @change=${(event: Event) => onOrderChange((event.target as HTMLSelectElement).value as ChildOrder)}
    >
      ${orderOptions}
    </select>
    <input
      type="search"
      placeholder="Filter by name"
      aria-label="Filter the children of ${parent} by name"
      spellcheck="false"
      autocomplete="off"
      .value=${filter}
      @input=${(event: Event) => onFilterInput((event.target as HTMLInputElement).value.slice(0, MAX_FILTER_LENGTH))}
    />
    ${options.requestedAt ? renderListButton("Reload") : nothing}
  </div>`;
}
