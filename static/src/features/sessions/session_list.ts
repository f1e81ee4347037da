import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { formatCount } from "../../format/numbers";
import { formatTimeAgo } from "../../format/times";
import { isOnDemand } from "../../live/on_demand";
import type { ErrorInfo, Sessions } from "../../live/protocol";
import {
  SESSION_ORDERS,
  SESSION_SUBSETS,
  type SessionOrder,
  SESSIONS_PER_PAGE,
  type SessionsQuery,
  sessionsTopic,
  type SessionSubset,
} from "../../live/topics";
import { AppComponent } from "../../ui/app_component";
import "../../ui/filter_field";
import { icon } from "../../ui/icons";
import { QueryParam } from "../../ui/query_param";
import { renderTable } from "../../ui/table";
import { TopicController } from "../../ui/topic_controller";
import type { WatchQuery } from "../znodes";
import { buildSessionRows, type CellContext, getSessionColumns, type SessionRow } from "./columns";
import { renderMissingDataNotice } from "./labels";
import "./session_list.css";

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

const NEW_SESSION_HIGHLIGHT_MS = 6_000;

const EMPTY_MESSAGES: Record<SessionSubset, string> = {
  all: "No sessions found.",
  owning: "No session owns a visible ephemeral znode.",
  members: "No session is a member of a detected group.",
  unconnected: "All sessions are connected.",
};

/** Loads and renders one page of sessions. The backend sorts, filters and paginates them. */
export class SessionList {
  /** The last result, which stays on screen while another query loads. */
  private result: { topic: string; sessions: Sessions; rows: SessionRow[] } | null = null;
  private readonly subscription: { readonly error: ErrorInfo | null };

  constructor(
    private readonly host: AppComponent,
    private readonly params: SessionListParams,
    private readonly onShowWrites: (sessionId: string) => void,
  ) {
    this.subscription = new TopicController(host, () => sessionsTopic(params.query), {
      onValue: (sessions) => sessions && this.handleSessions(sessions),
    });
  }

  get sessions(): Sessions | undefined {
    return this.result?.sessions;
  }

  get error(): ErrorInfo | null {
    return this.subscription.error;
  }

  private handleSessions(sessions: Sessions): void {
    const { result } = this;
    const { query } = this.params;
    const topic = sessionsTopic(query);
    // The row of an ended session stays for a few seconds, but only while the query is unchanged.
    const isSameQuery = result?.topic === topic;
    const previousRows = (result?.rows ?? []).filter(({ ended }) => isSameQuery || !ended);
    this.result = { topic, sessions, rows: buildSessionRows(sessions, previousRows) };
    // If the list has become too short for the current page, go to its last page.
    const isPastLastPage = query.offset > 0 && query.offset >= sessions.matching;
    if (isPastLastPage) this.params.goToPage(Math.ceil(sessions.matching / SESSIONS_PER_PAGE));
  }

  render(): unknown {
    if (!this.result) return nothing;
    const { sessions, rows } = this.result;
    const content = rows.length
      ? this.renderTable(sessions, rows)
      : html`<p class="sessions-empty">${this.getEmptyMessage(sessions)}</p>`;
    // The limitations are about live servers, so they do not apply when Zooscope reads a data directory instead.
    const limitations = this.host.view.status?.data_directory ? nothing : renderLimitations(sessions);
    return html`${limitations} ${content} ${this.renderPagination(sessions)}`;
  }

  private renderTable(sessions: Sessions, rows: readonly SessionRow[]): TemplateResult {
    const { order, reverse } = this.params.query;
    const columns = getSessionColumns(this.host.view.status);
    const startsDescending = columns.some(({ sortKey, isNumeric }) => sortKey === order && isNumeric);
    return renderTable({
      label: "Sessions",
      className: "sessions-table has-cards",
      columns,
      rows: rows.map((row) => this.buildCellContext(row, sessions)),
      sort: {
        key: order,
        isAscending: startsDescending ? reverse : !reverse,
        onSort: (key) => this.params.sortBy(key as SessionOrder, { reverse: key === order && !reverse }),
      },
      getKey: ({ session }) => session.id,
      getRowClasses: ({ session, ended, isNew }) => ({
        "sessions-row": true,
        "is-ended": ended !== null,
        "is-new": isNew,
        "is-disconnected": session.connected === false,
      }),
      renderDetails: ({ session, isExpanded }) =>
        isExpanded
          ? html`<zs-session-details
              .session=${session}
              .onShowWrites=${() => this.onShowWrites(session.id)}
            ></zs-session-details>`
          : null,
    });
  }

  private buildCellContext({ session, ended }: SessionRow, sessions: Sessions): CellContext {
    const { view } = this.host;
    return {
      session,
      ended,
      view,
      hasLeader: sessions.has_leader !== false,
      isNew: !ended && session.since !== undefined && view.now - session.since < NEW_SESSION_HIGHLIGHT_MS,
      isExpanded: !ended && this.params.expandedId.value === session.id,
      onToggle: () => this.toggleDetails(session.id),
    };
  }

  private toggleDetails(sessionId: string): void {
    const { expandedId } = this.params;
    expandedId.value = expandedId.value === sessionId ? "" : sessionId;
  }

  private getEmptyMessage(sessions: Sessions): string {
    const { filter, show: subset } = this.params.query;
    if (sessions.total === 0) return EMPTY_MESSAGES.all;
    if (isOnDemand(this.host.view) && (subset === "owning" || subset === "members"))
      return "Unknown in on-demand mode.";
    if (filter) return "No session matches.";
    const { lists_connections: allServersListConnections } = sessions;
    if (subset === "unconnected" && allServersListConnections === false)
      return "Unknown: not every server lists its connections.";
    if (subset === "unconnected" && sessions.listed_at !== undefined) return "None found, but the list is not current.";
    return EMPTY_MESSAGES[subset];
  }

  private renderPagination({ offset, matching, order: idsOnPage }: Sessions): unknown {
    if (matching <= SESSIONS_PER_PAGE && offset === 0) return nothing;
    const end = offset + idsOnPage.length;
    const moveBy = (pages: number) => () => this.params.goToPage(this.params.currentPage + pages);
    return html`<nav class="sessions-pagination" aria-label="Pagination">
      <button type="button" class="btn-quiet" ?disabled=${offset === 0} @click=${moveBy(-1)}>
        ${icon("i-left")}Previous
      </button>
      <span>${formatCount(offset + 1)}–${formatCount(end)} of ${formatCount(matching)}</span>
      <button type="button" class="btn-quiet" ?disabled=${end >= matching} @click=${moveBy(1)}>
        Next${icon("i-right")}
      </button>
    </nav>`;
  }
}

/** Explains what the servers do not report, and which setting would change that. */
function renderLimitations(sessions: Sessions): unknown {
  const {
    has_leader: hasLeader,
    lists_connections: allServersListConnections,
    reports_expiry: leaderReportsExpiry,
  } = sessions;
  // These flags may be absent. Only an explicit `false` reports a limitation.
  const notes = [];
  if (hasLeader === false) notes.push("No quorum: sessions cannot expire until it is restored.");
  if (allServersListConnections === false) notes.push("Sessions may be missing, or their connection unknown.");
  if (leaderReportsExpiry === false && hasLeader !== false) notes.push("Expiry times are estimated or unknown.");
  return notes.length ? renderMissingDataNotice(notes.join(" "), sessions.limitations) : nothing;
}

const SUBSET_LABELS: Record<SessionSubset, string> = {
  all: "All",
  owning: "With ephemerals",
  members: "In groups",
  unconnected: "Disconnected",
};

/** The controls above the session list, which search, filter and sort it. */
export class SessionListToolbar {
  constructor(
    private readonly host: AppComponent,
    private readonly params: SessionListParams,
    private readonly watchQuery: WatchQuery,
  ) {}

  /** `sessions` is undefined until the list has loaded. */
  render(sessions: Sessions | undefined): TemplateResult {
    const canReadWatches = this.host.view.permissions.has("watches.read");
    const isDataDirectory = Boolean(this.host.view.status?.data_directory);
    const liveSubsets = isOnDemand(this.host.view) ? (["all", "unconnected"] as const) : SESSION_SUBSETS;
    // When Zooscope reads a data directory instead of a live cluster, no session is connected and every listed session
    // has ephemeral znodes, so those two filters would be useless.
    const subsets = isDataDirectory ? (["all", "members"] as const) : liveSubsets;
    return html`<div class="sessions-tools">
      <zs-filter-field
        .label=${"Search sessions"}
        .placeholder=${isDataDirectory ? "Name, session ID or path" : "Name, address, session ID or path"}
        .value=${this.params.filter.value}
        .onChange=${(text: string) => this.params.setFilter(text)}
      ></zs-filter-field>
      <div class="segments sessions-segments" role="group" aria-label="Session filter">
        ${subsets.map((subset) => this.renderSubsetButton(subset, sessions))}
      </div>
      ${this.renderSortMenu()} ${canReadWatches ? this.renderCountWatchesButton(sessions) : nothing}
    </div>`;
  }

  private renderSubsetButton(subset: SessionSubset, sessions: Sessions | undefined): TemplateResult {
    const count = subset === "unconnected" ? sessions?.unconnected : undefined;
    const select = (): void => this.params.changeQuery(this.params.subset, subset);
    return html`<button type="button" aria-pressed=${this.params.subset.value === subset} @click=${select}>
      ${SUBSET_LABELS[subset]} ${count ? html`<b class="count">${count}</b>` : nothing}
    </button>`;
  }

  /** Renders the "Sort by" menu, which replaces the column headers on phones. */
  private renderSortMenu(): TemplateResult {
    const current = this.params.order.value;
    const columnOrders = getSessionColumns(this.host.view.status).flatMap(({ label, sortKey, sortLabel }) =>
      sortKey ? { order: sortKey, label: sortLabel ?? label.toLowerCase() } : [],
    );
    const options = [...columnOrders, { order: "newest", label: "newest" }].map(
      ({ order, label }) => html`<option value=${order} ?selected=${order === current}>${label}</option>`,
    );
    const handleChange = (event: Event): void =>
      this.params.sortBy((event.target as HTMLSelectElement).value as SessionOrder, { reverse: false });
    return html`<label class="sessions-sort">
      <span>Sort by</span>
      <select .value=${live(current)} @change=${handleChange}>
        ${options}
      </select>
    </label>`;
  }

  /** Renders the "Count watches" button. Counting is manual, because each server has to scan all of its watches. */
  private renderCountWatchesButton(sessions: Sessions | undefined): TemplateResult {
    const { isLoading } = this.watchQuery;
    const countedAt = sessions?.watches_counted_at;
    const age = countedAt === undefined ? "" : formatTimeAgo(this.host.view.now - countedAt);
    return html`<button
        type="button"
        class="btn-quiet"
        data-tooltip="Queries each server once. This is expensive on servers with many watches."
        ?disabled=${this.host.view.connection.stale}
        aria-busy=${isLoading}
        @click=${() => void this.watchQuery.load(this.host.services.api)}
      >
        ${icon("i-bolt")}${isLoading ? "Counting…" : "Count watches"}
      </button>
      ${age ? html`<small class="sessions-note">counted ${age}</small>` : nothing}`;
  }
}
