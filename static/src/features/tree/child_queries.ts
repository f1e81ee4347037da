import { isValidPath } from "../../format/path_error";
import type { ChildOrder } from "../../live/topics";
import type { QueryParams } from "../../ui/services";
import type { ChildQuery } from "./child_page_cache";

const ORDERS: readonly ChildOrder[] = ["name", "number", "newest", "size"];

/**
 * Remembers how the user has sorted and filtered the children of each znode in the tree. The URL holds only the most
 * recent choice.
 */
export class ChildQueries {
  /** The path of the parent whose sort order and filter are in the URL. */
  parentInUrl: string | null = null;
  private readonly queries = new Map<string, Partial<ChildQuery>>();

  constructor(private readonly params: QueryParams) {
    const path = params.getParam("children");
    if (path && isValidPath(path)) {
      const order = ORDERS.find((candidate) => candidate === params.getParam("children-sort"));
      this.queries.set(path, { ...(order && { order }), filter: params.getParam("children-filter") ?? "" });
      this.parentInUrl = path;
    }
    // Navigating to another page clears the URL's parameters. The tree keeps its state, so write them again.
    params.subscribe(() => this.saveToUrl());
  }

  get(path: string): Partial<ChildQuery> | undefined {
    return this.queries.get(path);
  }

  update(path: string, changes: Partial<ChildQuery>): void {
    this.queries.set(path, { ...this.queries.get(path), ...changes });
    this.parentInUrl = path;
    this.saveToUrl();
  }

  private saveToUrl(): void {
    if (!this.parentInUrl) return;
    const { order, filter } = this.queries.get(this.parentInUrl)!;
    this.params.setParam("children", order || filter ? this.parentInUrl : null);
    this.params.setParam("children-sort", order ?? null);
    this.params.setParam("children-filter", filter || null);
  }
}
