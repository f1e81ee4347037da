import { joinPath, nameOf, parentOf, ROOT } from "../../format/paths";
import type { Row } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import type { Services } from "../../ui/services";
import { ChildPageCache, type ChildQuery } from "./child_page_cache";
import { ChildQueries } from "./child_queries";
import { ExpandedPaths } from "./expanded_paths";
import { TreeLayout } from "./layout";
import { getSummaryChildren, type ViewHighlights } from "./view_highlights";

/** The content of the znode tree: the expanded znodes and their children, flattened into a list of lines. */
export class TreeModel {
  /** Maps line numbers to znodes and back. It changes only in `buildLayout`. */
  layout = new TreeLayout(new Map());
  readonly expandedPaths = new ExpandedPaths();
  /** The sort orders and filters that the user has chosen. */
  readonly childQueries: ChildQueries;
  /** Holds a list of children for each expanded znode, and loads those lists in pages. */
  readonly cache: ChildPageCache;
  /** The elections, locks and so on that Zooscope has recognized in the tree. The protocol calls them groups. */
  private applications: ViewState["groups"] | undefined;

  constructor(
    private readonly services: Pick<Services, "store" | "query" | "znodeSelection">,
    onChildrenChange: () => void,
  ) {
    this.cache = new ChildPageCache(services.store, onChildrenChange);
    this.childQueries = new ChildQueries(services.query);
    // If the URL sorts or filters the children of a znode, show those children.
    const { parentInUrl } = this.childQueries;
    if (parentInUrl) this.expandedPaths.expandWithAncestors(parentInUrl);
  }

  /** Stores the view's applications, and expands the znodes of new ones. Returns whether they have changed. */
  updateApplications(view: ViewState): boolean {
    if (view.groups === this.applications) return false;
    this.applications = view.groups;
    this.expandedPaths.expandNewApplications(view);
    return true;
  }

  /**
   * Returns the sort order and filter for a parent's children. Elections and locks are sorted by sequence number by
   * default, because that is the order of their queue.
   */
  getChildQuery(path: string): ChildQuery {
    const kind = Object.values(this.applications?.groups ?? {}).find((group) => group.path === path)?.kind;
    const order = kind === "election" || kind === "lock" ? "number" : "name";
    return { order, filter: "", ...this.childQueries.get(path) };
  }

  /** Records a znode's index among its siblings, so that it can get a line before its page has loaded. */
  rememberIndex(path: string, index: number): void {
    this.cache.lists.get(parentOf(path))?.rememberIndex(nameOf(path), index);
  }

  /**
   * Rebuilds `layout` from the expanded znodes and the children that have loaded so far. `highlights` has the znodes
   * that the summary of recent events mentions.
   */
  buildLayout(highlights: ViewHighlights): void {
    this.cache.setParents(new Map([...this.expandedPaths.paths].map((path) => [path, this.getChildQuery(path)])));
    const { znodeSelection } = this.services;
    for (const [path, list] of this.cache.lists) {
      // Until its first page has loaded, the list takes its length from this count.
      const expectedChildCount = this.findChildCount(path);
      // A deleted child keeps a row, its tombstone, for a while. It stays longer if the event summary mentions it.
      const childrenInSummary = getSummaryChildren(highlights, path);
      list.refresh(expectedChildCount, childrenInSummary);
      if (!znodeSelection.size) continue;
      // Deleted znodes must not stay checked for a bulk action.
      for (const { tombstone } of list.tombstones) znodeSelection.remove(joinPath(path, tombstone.name));
    }
    this.layout = new TreeLayout(this.cache.lists);
  }

  /** Returns the number of children according to a znode's own row, or undefined if no such row has loaded. */
  private findChildCount(path: string): number | undefined {
    if (path === ROOT) return undefined;
    const row = this.findRow(path);
    if (!row) return undefined;
    return row.children ?? 0;
  }

  private findRow(path: string): Row | undefined {
    const siblings = this.cache.lists.get(parentOf(path));
    const index = siblings?.indexOf(nameOf(path));
    return index === undefined ? undefined : siblings?.at(index);
  }
}
