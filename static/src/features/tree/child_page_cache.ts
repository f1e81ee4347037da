// Subscribes to the pages of children near the viewport, and evicts those that are no longer needed.
//
// A page is a batch of consecutive children of one znode. Each page is a separate topic, which is a value that the
// backend keeps up to date for its subscribers. A list's primary page is the one in the viewport. A page is idle if the
// latest call to `load` did not need it.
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
}

interface PageLocation {
  list: ChildList;
  offset: number;
}

/** Holds the child list of every expanded parent, and subscribes to the pages near the viewport. */
export class ChildPageCache {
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
    for (const [path, { order, filter }] of parents) {
      const previous = this.lists.get(path);
      if (previous?.order === order && previous.filter === filter) continue;
      const list = new ChildList(path, order, filter);
      this.lists.set(path, list);
      if (!previous) continue;
      closePages(previous);
      // Keep the height of the list while the new pages load.
      list.unfilteredTotal = previous.unfilteredTotal;
      list.total = filter === "" ? previous.unfilteredTotal : previous.total;
    }
  }

  /** Tells each list which of its children are visible. Returns true if the primary page of any list changed. */
  setVisibleRanges(ranges: readonly ChildRange[]): boolean {
    const changes = ranges.map(({ parent, from, to }) => this.lists.get(parent)?.setVisibleRange(from, to));
    return changes.includes(true);
  }

  /**
   * Subscribes to `ranges`, given in order of priority, and evicts idle pages. Returns true if anything changed.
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
    const idlePages = [...this.lists.values()]
      .flatMap((list) => [...list.pages].map(([offset, page]) => ({ list, offset, page })))
      .filter(({ page }) => page.lastNeededAt < now)
      .sort((a, b) => b.page.lastNeededAt - a.page.lastNeededAt);
    const evicted = idlePages.filter(
      ({ page }, index) => index >= maxIdlePages || now - page.lastNeededAt > PAGE_RETENTION_MS,
    );
    for (const { list, offset, page } of evicted) {
      page.unsubscribe();
      list.pages.delete(offset);
    }
    return evicted.length;
  }

  private subscribe(list: ChildList, offset: number, now: number): void {
    const page: ChildPage = { value: null, unsubscribe: () => {}, lastNeededAt: now };
    list.pages.set(offset, page);
    page.unsubscribe = this.topics.subscribe(childrenTopic(list.path, offset, list.order, list.filter), (value) => {
      page.value = value;
      this.onChange();
    });
  }
}

function closePages(list: ChildList): void {
  for (const page of list.pages.values()) page.unsubscribe();
  list.pages.clear();
}
