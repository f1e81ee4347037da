import {
  SESSION_ORDERS,
  SESSION_SUBSETS,
  type SessionOrder,
  SESSIONS_PER_PAGE,
  type SessionsQuery,
  type SessionSubset,
} from "../../live/topics";
import { AppComponent } from "../../ui/app_component";
import { QueryParam } from "../../ui/query_param";

/** The state of the session list, which is stored in the URL. */
export class SessionListParams {
  readonly filter: QueryParam;
  readonly subset: QueryParam<SessionSubset>;
  readonly order: QueryParam<SessionOrder>;
  /** The ID of the session whose details are shown, or "". */
  readonly expandedId: QueryParam;
  private readonly reverse: QueryParam<"no" | "yes">;
  private readonly pageNumber: QueryParam;

  constructor(host: AppComponent) {
    this.filter = new QueryParam<string>(host, "filter", "");
    this.subset = new QueryParam<SessionSubset>(host, "show", "all", SESSION_SUBSETS);
    this.order = new QueryParam<SessionOrder>(host, "sort", "name", SESSION_ORDERS);
    this.reverse = new QueryParam(host, "reverse", "no", ["no", "yes"]);
    this.pageNumber = new QueryParam<string>(host, "page", "1");
    this.expandedId = new QueryParam<string>(host, "session", "");
  }

  /** The page number, starting at 1. An invalid value in the URL selects the first page. */
  get currentPage(): number {
    return Math.max(1, Number.parseInt(this.pageNumber.value) || 1);
  }

  get query(): SessionsQuery {
    return {
      offset: (this.currentPage - 1) * SESSIONS_PER_PAGE,
      order: this.order.value,
      reverse: this.reverse.value === "yes",
      filter: this.filter.value.trim(),
      show: this.subset.value,
    };
  }

  goToPage(pageNumber: number): void {
    this.pageNumber.value = String(Math.max(1, pageNumber));
  }

  /** Sets a parameter that changes which sessions are listed, and returns to the first page. */
  changeQuery<Value extends string>(param: QueryParam<Value>, value: Value): void {
    param.value = value;
    this.goToPage(1);
  }

  setFilter(text: string): void {
    this.changeQuery(this.filter, text);
  }

  sortBy(order: SessionOrder, { reverse }: { reverse: boolean }): void {
    this.reverse.value = reverse ? "yes" : "no";
    this.changeQuery(this.order, order);
  }
}
