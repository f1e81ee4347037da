import { Task, TaskStatus } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { live } from "lit/directives/live.js";
import type { ApplicationTable, TableSummary } from "../../api/endpoints";
import { formatCount, pluralize } from "../../format/numbers";
import { formatTimeOfDay } from "../../format/times";
import type { Group, Problem } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import "../../ui/filter_field";
import { problemNote } from "../../ui/form";
import { icon } from "../../ui/icons";
import { IntervalController } from "../../ui/interval_controller";
import { QueryParam } from "../../ui/query_param";
import { renderStateIcon } from "./application_status";
import { renderRowTable, STATUS_COLUMN } from "./row_table";

const PAGE_ROWS = 50;
/** A table with at most this many rows needs no filter, sort menu or row count. */
const SHORT_TABLE_ROWS = 10;
const MAX_PAGE_NUMBER = 1_000_000;
/** An empty table ID requests the application's default table. */
const DEFAULT_TABLE_ID = "";
/** How long a request waits for the backend to build the table, before it returns with the progress so far. */
const WAIT_SECONDS = 1;
const REFRESH_CHECK_INTERVAL_MS = 250;
const REFRESH_INTERVAL_MS = 3_000;
/** After an interaction, a refresh waits this long, so that rows do not move under the pointer. */
const INTERACTION_PAUSE_MS = 2_000;
/** Even during continuous interaction, the rows are refreshed once they are this old. */
const MAX_REFRESH_DELAY_MS = 8_000;

interface TableQuery {
  table: string;
  filter: string;
  /** Whether to list only the rows that have problems. */
  problems: boolean;
  /** The ID of the column to sort by. A leading "-" reverses the order. */
  sort: string;
  offset: number;
}

/** A response, with the query that it answers. */
interface TableResult {
  /** One page of rows. It has a `progress` while the backend is still building the table. */
  response: ApplicationTable;
  query: TableQuery;
  loadedAt: number;
}

/**
 * Shows the tables that describe an application's state, with a tab for each table. The backend filters, sorts and
 * paginates the rows, so only the visible ones are loaded.
 */
@customElement("zs-application-tables")
export class ApplicationTables extends AppComponent {
  /** The application, which the protocol calls a group. */
  @property({ attribute: false }) group!: Group;
  // These fields are stored in the page's URL. Each takes a parameter name and a default value.
  private readonly tableParam = new QueryParam<string>(this, "table", DEFAULT_TABLE_ID);
  private readonly filterParam = new QueryParam<string>(this, "filter", "");
  private readonly problemsParam = new QueryParam(this, "problems", "no", ["no", "yes"]);
  private readonly sortParam = new QueryParam<string>(this, "sort", STATUS_COLUMN.id);
  private readonly pageNumberParam = new QueryParam<string>(this, "page", "1");

  /** The last result, which stays on screen while another one loads, and after an error. */
  private result: TableResult | null = null;
  /** Why the last request failed. */
  private requestError: Problem | null = null;
  /** When the last request was sent, and the application's status message at that time. */
  private lastRequest = { at: 0, statusMessage: "" };
  private lastInteractionAt = -Infinity;
  /** Whether to show the filters, the sort menu and the row count. Once shown, they stay, as they may have the focus. */
  private showsControls = false;
  private readonly task = new Task(this, {
    // Task compares its arguments by identity, and `query` is a new object every time.
    args: () => [JSON.stringify(this.query)],
    task: (_, { signal }) => this.load(signal),
  });

  constructor() {
    super();
    new IntervalController(this, REFRESH_CHECK_INTERVAL_MS, () => {
      if (this.isRefreshDue) void this.task.run();
    });
  }

  private get query(): TableQuery {
    const pageNumber = Math.min(Math.max(1, Number.parseInt(this.pageNumberParam.value) || 1), MAX_PAGE_NUMBER);
    return {
      table: this.tableParam.value,
      filter: this.filterParam.value.trim(),
      problems: this.problemsParam.value === "yes",
      sort: this.sortParam.value,
      offset: (pageNumber - 1) * PAGE_ROWS,
    };
  }

  private get isRefreshDue(): boolean {
    if (this.task.status === TaskStatus.PENDING || document.hidden) return false;
    const ageMs = performance.now() - this.lastRequest.at;
    if (this.requestError) return ageMs >= REFRESH_INTERVAL_MS;
    const isTableBeingBuilt = this.result?.response.progress !== undefined;
    if (isTableBeingBuilt) return true;
    const isUserInteracting = performance.now() - this.lastInteractionAt < INTERACTION_PAUSE_MS;
    if (isUserInteracting) return ageMs >= MAX_REFRESH_DELAY_MS;
    // Refresh at once if the application's status has changed, so that the rows agree with it.
    const hasStatusChanged = (this.group.message ?? "") !== this.lastRequest.statusMessage;
    return hasStatusChanged || ageMs >= REFRESH_INTERVAL_MS;
  }

  private async load(signal: AbortSignal): Promise<void> {
    const { query, group } = this;
    this.lastRequest = { at: performance.now(), statusMessage: group.message ?? "" };
    const outcome = await this.services.api.request("GET", "/api/applications/table", {
      query: { path: group.path, ...query, limit: PAGE_ROWS, wait: WAIT_SECONDS },
      signal,
    });
    if (signal.aborted) return;
    this.requestError = outcome.problem;
    if (!outcome.ok) return;
    const response = outcome.value;
    const isFiltered = Boolean(query.filter) || query.problems;
    // A later click on a column header does not count, because the controls would move the header from under the pointer.
    const isInitiallySorted = !this.result && query.sort !== STATUS_COLUMN.id;
    this.showsControls ||= response.matching > SHORT_TABLE_ROWS || isFiltered || isInitiallySorted;
    const isPastLastPage = query.offset > 0 && !response.rows.length && response.progress === undefined;
    // `matching` counts the rows that match the query, on all pages.
    const lastPageNumber = Math.ceil(response.matching / PAGE_ROWS);
    if (isPastLastPage) this.goToPage(lastPageNumber);
    else this.result = { response, query, loadedAt: this.view.serverNow };
  }

  private goToPage(pageNumber: number): void {
    this.pageNumberParam.value = String(Math.max(1, pageNumber));
  }

  private changeQuery<Value extends string>(param: QueryParam<Value>, value: Value): void {
    param.value = value;
    this.goToPage(1);
  }

  /** Switches to a table. The sort order and the filter are reset, because each table has different columns. */
  private openTable(id: string, filter = ""): void {
    this.sortParam.value = STATUS_COLUMN.id;
    this.filterParam.value = filter;
    this.changeQuery(this.tableParam, id);
  }

  /** Follows a link from a row to the related rows of another table. */
  private showDetails(id: string, filter: string): void {
    this.problemsParam.value = "no";
    this.openTable(id, filter);
    // Move the focus to the table's tab, because the clicked link is about to disappear.
    this.querySelector<HTMLElement>(`[data-table="${CSS.escape(id)}"]`)?.focus();
  }

  protected override render(): TemplateResult {
    const { result, requestError } = this;
    const openDefault = () => this.openTable(DEFAULT_TABLE_ID);
    // The URL may name a table or a column that does not exist, which causes a "bad-request" error.
    const resetButton = html`<button class="btn-quiet" @click=${openDefault}>Show the default table</button>`;
    const error = html`${problemNote(requestError)} ${requestError?.code === "bad-request" ? resetButton : nothing}`;
    if (!result) return requestError ? error : html`<p class="table-note">Loading…</p>`;
    const { response, loadedAt } = result;
    // The rows are out of date if the backend says so, or if the last refresh failed.
    const staleSince = response.stale_since ?? (requestError ? loadedAt : null);
    return html`${this.renderToolbar(response)} ${error}
      ${staleSince === null ? nothing : html`<p class="table-note">These rows are from ${formatTimeOfDay(staleSince)}.</p>`}
      ${response.warning ? html`<p class="table-note">${icon("i-warn")}${response.warning}</p>` : nothing}
      ${response.progress === undefined ? nothing : renderProgress(response.progress)}
      <div
        class="table-frame"
        data-table-id=${response.table}
        data-stale=${staleSince !== null}
        @pointermove=${this.recordInteraction}
        @keydown=${this.recordInteraction}
      >
        ${this.renderRows(result)}
      </div>
      ${this.renderPagination(result)}`;
  }

  private renderToolbar(response: ApplicationTable): unknown {
    const hasTabs = response.tables.length > 1;
    if (!hasTabs && !this.showsControls) return nothing;
    const tabs = html`<div class="segments" role="group" aria-label="Table">
      ${response.tables.map((summary) => this.renderTab(summary, summary.id === response.table))}
    </div>`;
    return html`<div class="table-toolbar">
      ${hasTabs ? tabs : nothing} ${this.showsControls ? this.renderControls(response) : nothing}
    </div>`;
  }

  private renderControls(response: ApplicationTable): TemplateResult {
    const toggleProblems = (event: Event): void =>
      this.changeQuery(this.problemsParam, (event.target as HTMLInputElement).checked ? "yes" : "no");
    return html`<zs-filter-field
        .label=${"Filter rows"}
        .placeholder=${`Filter by text or ${response.columns[0]?.id}:NAME`}
        .value=${this.filterParam.value}
        .onChange=${(text: string) => this.changeQuery(this.filterParam, text)}
      ></zs-filter-field>
      <label class="table-option">
        <input type="checkbox" .checked=${live(this.problemsParam.value === "yes")} @change=${toggleProblems} />Problems
        only
      </label>
      ${this.renderSortMenu(response)}`;
  }

  private renderTab({ id, title, counts }: TableSummary, isOpen: boolean): TemplateResult {
    const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
    const worstState = (["broken", "attention", "unknown"] as const).find((state) => counts[state]);
    return html`<button data-table=${id} aria-pressed=${isOpen} @click=${() => this.openTable(id)}>
      ${worstState ? renderStateIcon(this.view, { state: worstState }) : nothing}${title}
      ${total ? html`<small>${formatCount(total)}</small>` : nothing}
    </button>`;
  }

  /** Renders the sort menu, which replaces the column headers when the rows are shown as cards. */
  private renderSortMenu({ columns }: ApplicationTable): TemplateResult {
    const current = this.sortParam.value;
    const options = [STATUS_COLUMN, ...columns].map(
      ({ id, title }) =>
        html`<option value=${id} .selected=${live(current === id)}>${title}</option>
          <option value="-${id}" .selected=${live(current === `-${id}`)}>${title}, reversed</option>`,
    );
    return html`<label class="table-option table-sort">
      Sort by
      <select @change=${(event: Event) => this.changeQuery(this.sortParam, (event.target as HTMLSelectElement).value)}>
        ${options}
      </select>
    </label>`;
  }

  private renderRows({ response, query }: TableResult): unknown {
    if (!response.rows.length) {
      if (response.progress !== undefined) return nothing;
      const subject = query.problems ? "rows with problems" : "rows";
      return html`<p class="table-empty">${query.filter ? `No ${subject} match the filter.` : `No ${subject}.`}</p>`;
    }
    return renderRowTable({
      view: this.view,
      page: response,
      sort: query.sort,
      onSort: (sort) => this.changeQuery(this.sortParam, sort),
      onShowDetails: (id, filter) => this.showDetails(id, filter),
    });
  }

  private renderPagination({ response: { matching, rows }, query: { offset } }: TableResult): unknown {
    if (!rows.length || !this.showsControls) return nothing;
    if (matching <= PAGE_ROWS) return html`<p class="table-note" role="status">${pluralize(matching, "row")}</p>`;
    const end = offset + rows.length;
    const pageNumber = offset / PAGE_ROWS + 1;
    // The buttons use `aria-disabled`, because a button that became `disabled` would lose the keyboard focus.
    const renderButton = (label: unknown, targetPageNumber: number, isEnabled: boolean) => {
      const move = (): void => {
        if (!isEnabled) return;
        this.goToPage(targetPageNumber);
        this.querySelector(".table-toolbar")?.scrollIntoView({ block: "nearest" });
      };
      return html`<button class="btn-quiet" aria-disabled=${!isEnabled} @click=${move}>${label}</button>`;
    };
    return html`<nav class="table-pagination" aria-label="Pagination">
      ${renderButton(html`${icon("i-left")}Previous`, pageNumber - 1, offset > 0)}
      <span role="status">${formatCount(offset + 1)}–${formatCount(end)} of ${formatCount(matching)}</span>
      ${renderButton(html`Next${icon("i-right")}`, pageNumber + 1, end < matching)}
    </nav>`;
  }

  private readonly recordInteraction = (): void => {
    this.lastInteractionAt = performance.now();
  };
}

function renderProgress(progress: number): TemplateResult {
  return html`<label class="table-note">Analyzing znodes… <progress value=${progress}></progress></label>`;
}
