import type { AppComponent } from "../../ui/app_component";
import { QueryParam } from "../../ui/query_param";
import { STATUS_COLUMN } from "./row_table";

export const ROWS_PER_PAGE = 50;
const MAX_PAGE_NUMBER = 1_000_000;
/** An empty table ID requests the application's default table. */
export const DEFAULT_TABLE_ID = "";
export const DEFAULT_SORT = STATUS_COLUMN.id;

/** Selects one page of rows from one of an application's tables. */
export interface TableQuery {
  table: string;
  filter: string;
  /** Whether to list only the rows that have problems. */
  problems: boolean;
  /** The ID of the column to sort by. A leading "-" reverses the order. */
  sort: string;
  offset: number;
}

/** Stores a `TableQuery` in the page's URL. Changing the table, a filter or the sort order returns to the first page. */
export class TableQueryParams {
  private readonly table: QueryParam;
  private readonly filter: QueryParam;
  private readonly problems: QueryParam<"no" | "yes">;
  private readonly sort: QueryParam;
  private readonly pageNumber: QueryParam;

  constructor(host: AppComponent) {
    // Each takes the parameter's name, its default value and, optionally, the allowed values.
    this.table = new QueryParam<string>(host, "table", DEFAULT_TABLE_ID);
    this.filter = new QueryParam<string>(host, "filter", "");
    this.problems = new QueryParam(host, "problems", "no", ["no", "yes"]);
    this.sort = new QueryParam<string>(host, "sort", DEFAULT_SORT);
    this.pageNumber = new QueryParam<string>(host, "page", "1");
  }

  get query(): TableQuery {
    const pageNumber = Math.min(Math.max(1, Number.parseInt(this.pageNumber.value) || 1), MAX_PAGE_NUMBER);
    return {
      table: this.table.value,
      filter: this.filter.value.trim(),
      problems: this.problems.value === "yes",
      sort: this.sort.value,
      offset: (pageNumber - 1) * ROWS_PER_PAGE,
    };
  }

  /** The filter as the user typed it, including any surrounding spaces. */
  get filterText(): string {
    return this.filter.value;
  }

  setFilter(text: string): void {
    this.filter.value = text;
    this.goToPage(1);
  }

  setProblemsOnly(isEnabled: boolean): void {
    this.problems.value = isEnabled ? "yes" : "no";
    this.goToPage(1);
  }

  setSort(sort: string): void {
    this.sort.value = sort;
    this.goToPage(1);
  }

  /** Switches to a table. The sort order and the filter are reset, because each table has different columns. */
  openTable(id: string, filter = ""): void {
    this.sort.value = DEFAULT_SORT;
    this.filter.value = filter;
    this.table.value = id;
    this.goToPage(1);
  }

  /** Switches to a table and lists all rows that match `filter`, whether or not they have problems. */
  openMatchingRows(tableId: string, filter: string): void {
    this.problems.value = "no";
    this.openTable(tableId, filter);
  }

  goToPage(pageNumber: number): void {
    this.pageNumber.value = String(Math.max(1, pageNumber));
  }
}
