import type { TopicSource } from "../../live/store";
import { type ChildOrder, childrenTopic } from "../../live/topics";
import { ChildList, type ChildPage, getPageOffsets } from "./child_list";
import type { ChildRange } from "./layout";

/** A page stays subscribed for this long after it leaves the viewport, because users often scroll back. */
const PAGE_RETENTION_MS = 1_500;

/** The most pages to subscribe to at once. It is low because a user's browser tabs share 400 subscriptions. */
const MAX_PAGES = 44;

export interface ChildQuery {
  order: ChildOrder;
  filter: string;
  /** In on-demand mode, when the user asked to list a very large number of children. A new value reads them again. */
  requestedAt?: number;
}

interface PageLocation {
  list: ChildList;
  offset: number;
}

/**
 * Holds the child list of every expanded znode. Children are loaded in pages, and each page is a separate subscription
 * that the backend keeps up to date. The cache subscribes to the pages near the viewport and evicts the others.
 */
export class ChildPageCache {
  /** The lists by the path of their parent. */
  readonly lists = new Map<string, ChildList>();

  constructor(
    private readonly topics: TopicSource,
    private readonly onChange: () => void,
  ) {}

  /** Creates and removes lists to match `parents`. A list whose order or filter has changed is replaced. */
  setParents(parents: ReadonlyMap<string, ChildQuery>): void {
    for (const [path, list] of this.lists) {
      if (parents.has(path)) continue;
      closePages(list);
      this.lists.delete(path);
    }
    for (const [path, { order, filter, requestedAt = 0 }] of parents) {
      const previous = this.lists.get(path);
      if (previous?.order === order && previous.filter === filter && previous.requestedAt === requestedAt) continue;
      const list = new ChildList(path, order, filter, requestedAt);
      this.lists.set(path, list);
      if (!previous) continue;
      closePages(previous);
      // Estimate the number of children, so that the list keeps its height while the new pages load. The number of
      // matches for a filter is not known yet, so a filtered list keeps its previous length.
      list.unfilteredTotal = previous.unfilteredTotal;
      list.total = filter === "" ? previous.unfilteredTotal : previous.total;
    }
  }

  /** Tells each list which of its children are visible. Returns true if any list has scrolled to another page. */
  setVisibleRanges(ranges: readonly ChildRange[]): boolean {
    const changes = ranges.map(({ parent, from, to }) => this.lists.get(parent)?.setVisibleRange(from, to));
    return changes.includes(true);
  }

  /**
   * Subscribes to `ranges`, given in order of priority. Pages that are subscribed but no longer needed are idle, and
   * are evicted after a short time. Returns true if any page was added or evicted.
   *
   * Fast scrolling leaves many pages behind, and the backend recomputes each one whenever a child changes. Set
   * `keepsIdlePages` to false to evict such pages at once.
   */
  load(ranges: readonly ChildRange[], now: number, { keepsIdlePages = true } = {}): boolean {
    const needed = this.getNeededPages(ranges);
    for (const { list, offset } of needed) {
      const page = list.pages.get(offset);
      if (page) page.lastNeededAt = now;
    }
    const maxIdlePages = keepsIdlePages ? MAX_PAGES - needed.length : 0;
    const evictedCount = this.evict(maxIdlePages, now);
    const missing = needed.filter(({ list, offset }) => !list.pages.has(offset));
    for (const { list, offset } of missing) this.subscribe(list, offset, now);
    return evictedCount + missing.length > 0;
  }

  /** Unsubscribes from all pages. Each list still remembers its length and the indexes of known children. */
  close(): void {
    for (const list of this.lists.values()) closePages(list);
  }

  /** Returns the distinct pages that cover `ranges`, up to `MAX_PAGES`. Earlier ranges take priority. */
  private getNeededPages(ranges: readonly ChildRange[]): PageLocation[] {
    const needed: PageLocation[] = [];
    for (const { parent, from, to } of ranges) {
      const list = this.lists.get(parent);
      if (!list) continue;
      for (const offset of getPageOffsets(from, to)) {
        const isDuplicate = needed.some((page) => page.list === list && page.offset === offset);
        if (!isDuplicate && needed.length < MAX_PAGES) needed.push({ list, offset });
      }
    }
    return needed;
  }

  /**
   * Unsubscribes from idle pages, except for up to `maxIdlePages` that were needed recently. Returns the number
   * of pages that were evicted.
   */
  private evict(maxIdlePages: number, now: number): number {
    // `load` has just set `lastNeededAt` to `now` on every page that is still needed.
    const idlePagesNewestFirst = [...this.lists.values()]
      .flatMap((list) => [...list.pages].map(([offset, page]) => ({ list, offset, page })))
      .filter(({ page }) => page.lastNeededAt < now)
      .sort((a, b) => b.page.lastNeededAt - a.page.lastNeededAt);
    const evicted = idlePagesNewestFirst.filter(({ page }, index) => {
      const isOverLimit = index >= maxIdlePages;
      const hasExpired = now - page.lastNeededAt > PAGE_RETENTION_MS;
      return isOverLimit || hasExpired;
    });
    for (const { list, offset, page } of evicted) {
      page.unsubscribe();
      list.pages.delete(offset);
    }
    return evicted.length;
  }

  private subscribe(list: ChildList, offset: number, now: number): void {
    const page: ChildPage = { value: null, unsubscribe: () => {}, lastNeededAt: now };
    list.pages.set(offset, page);
    page.unsubscribe = this.topics.subscribe(
      childrenTopic(list.path, offset, list.order, list.filter, list.requestedAt),
      (value) => {
        page.value = value;
        this.onChange();
      },
    );
  }
}

function closePages(list: ChildList): void {
  for (const page of list.pages.values()) page.unsubscribe();
  list.pages.clear();
}
