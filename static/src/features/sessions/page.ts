import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { live } from "lit/directives/live.js";
import { formatCount } from "../../format/numbers";
import type { Sessions } from "../../live/protocol";
import {
  SESSION_ORDERS,
  SESSION_ROWS,
  SESSION_SUBSETS,
  type SessionOrder,
  type SessionsQuery,
  sessionsTopic,
  type SessionSubset,
} from "../../live/session_topics";
import { liveOnlyNotice } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { QueryParam } from "../../ui/query_param";
import { TopicController } from "../../ui/topic_controller";
import "../tracing";
import { renderWatchesPanel, WatchQuery } from "../znodes";
import { getSessionColumns } from "./columns";
import "../../ui/filter_field";
import { renderMissingDataNotice } from "./fragments";
import { formatAge, formatChurn, formatSessionTotals } from "./labels";
import { buildSessionRows, type SessionRow } from "./session_rows";
import { renderSessionsTable } from "./sessions_table";
import { filterTopWriters } from "./top_writers";
import "./page.css";
import "./session_details";
import "./cards.css";

const TABS = ["sessions", "writers", "watches", "tracing"] as const;
type SessionsTab = (typeof TABS)[number];

const TAB_LABELS: Record<SessionsTab, string> = {
  sessions: "Sessions",
  writers: "Top writers",
  watches: "Watches",
  tracing: "Client tracing",
};

const SUBSET_LABELS: Record<SessionSubset, { label: string; emptyMessage: string }> = {
  all: { label: "All", emptyMessage: "No sessions found." },
  owning: { label: "With ephemerals", emptyMessage: "No session owns a visible ephemeral znode." },
  members: { label: "In groups", emptyMessage: "No session is a member of a detected group." },
  unconnected: { label: "Disconnected", emptyMessage: "All sessions are connected." },
};

const DATA_DIRECTORY_NOTE = "Sessions without ephemeral znodes appear only under Top writers.";

/** Lists the sessions. The backend sorts, filters and paginates them, so only the visible rows are loaded. */
@customElement("zs-sessions-page")
export class SessionsPage extends AppComponent {
  private readonly tab = new QueryParam<SessionsTab>(this, "tab", "sessions", TABS);
  private readonly filter = new QueryParam<string>(this, "filter", "");
  private readonly subset = new QueryParam<SessionSubset>(this, "show", "all", SESSION_SUBSETS);
  private readonly order = new QueryParam<SessionOrder>(this, "sort", "name", SESSION_ORDERS);
  private readonly reverse = new QueryParam(this, "reverse", "no", ["no", "yes"]);
  private readonly pageNumber = new QueryParam<string>(this, "page", "1");
  private readonly expandedId = new QueryParam<string>(this, "session", "");
  private readonly watchListParams = {
    filter: new QueryParam<string>(this, "watches", ""),
    groupBy: new QueryParam(this, "watches-by", "znode", ["znode", "session"]),
  };

  /** The last result, which stays on screen while another query loads. */
  private result: { topic: string; sessions: Sessions; rows: SessionRow[] } | null = null;
  private readonly subscription = new TopicController(this, () => sessionsTopic(this.query), {
    onValue: (sessions) => sessions && this.handleSessions(sessions),
  });
  private readonly tracing = new TopicController(this, () => "tracing");
  private readonly watchQuery = new WatchQuery(() => this.requestUpdate());

  constructor() {
    super();
    new ClockController(this);
    this.observe(() => this.services.navigation);
  }

  /** The page number, starting at 1. An invalid value in the URL selects the first page. */
  private get currentPage(): number {
    return Math.max(1, Number.parseInt(this.pageNumber.value) || 1);
  }

  private get query(): SessionsQuery {
    return {
      offset: (this.currentPage - 1) * SESSION_ROWS,
      order: this.order.value,
      reverse: this.reverse.value === "yes",
      filter: this.filter.value.trim(),
      show: this.subset.value,
    };
  }

  private get canReadWatches(): boolean {
    return this.view.permissions.has("watches.read");
  }

  /** Opens the session that a link on another page asked for. */
  protected override willUpdate(): void {
    const request = this.services.navigation.takeSessionRequest();
    if (!request) return;
    const { id } = request;
    // `history` asks for the session's writes instead of its details.
    if (request.history) return this.showWrites(id);
    this.tab.value = "sessions";
    this.subset.value = "all";
    this.expandedId.value = id;
    this.changeQuery(this.filter, id);
  }

  private handleSessions(sessions: Sessions): void {
    const { query, result } = this;
    const topic = sessionsTopic(query);
    // The row of an ended session stays for a few seconds, but only while the query is unchanged.
    const isSameQuery = result?.topic === topic;
    const previousRows = (result?.rows ?? []).filter(({ ended }) => isSameQuery || !ended);
    this.result = { topic, sessions, rows: buildSessionRows(sessions, previousRows) };
    const isPastLastPage = query.offset > 0 && query.offset >= sessions.matching;
    if (isPastLastPage) this.goToPage(Math.ceil(sessions.matching / SESSION_ROWS));
  }

  private goToPage(pageNumber: number): void {
    this.pageNumber.value = String(Math.max(1, pageNumber));
  }

  private changeQuery<Value extends string>(param: QueryParam<Value>, value: Value): void {
    param.value = value;
    this.goToPage(1);
  }

  private sortBy(order: SessionOrder, { reverse }: { reverse: boolean }): void {
    this.reverse.value = reverse ? "yes" : "no";
    this.changeQuery(this.order, order);
  }

  private showWrites(sessionId: string): void {
    this.tab.value = "writers";
    filterTopWriters(this.services.query, sessionId);
  }

  protected override render(): TemplateResult {
    return html`<div class="sessions-page">
      <header class="sessions-header">
        <div>
          <h1 class="title">Sessions</h1>
          ${this.renderSummary()}
        </div>
        ${this.renderTabs()}
      </header>
      ${this.renderCurrentTab()}
    </div>`;
  }

  private renderSummary(): TemplateResult {
    const { problem } = this.subscription;
    if (!this.result)
      return html`<p class="explanation">${problem ? `${problem.message} ${problem.hint ?? ""}` : "Loading…"}</p>`;
    const { sessions } = this.result;
    const totals = html`<p class="explanation">${formatSessionTotals(sessions)}</p>`;
    const isDataDirectory = Boolean(this.view.status?.data_directory);
    // Churn is the rate at which sessions end, and only the leader counts it. If it is missing because there is no
    // leader, omit the note that would blame the configuration.
    if (!isDataDirectory && !sessions.churn && sessions.has_leader === false) return totals;
    return html`${totals}
      <p class="explanation">${isDataDirectory ? DATA_DIRECTORY_NOTE : formatChurn(sessions.churn)}</p>`;
  }

  private renderTabs(): TemplateResult {
    const availability = {
      sessions: true,
      writers: true,
      watches: this.canReadWatches,
      tracing: Boolean(this.tracing.value?.address),
    };
    const buttons = TABS.filter((tab) => availability[tab]).map(
      (tab) =>
        html`<button type="button" aria-pressed=${this.tab.value === tab} @click=${() => (this.tab.value = tab)}>
          ${TAB_LABELS[tab]}
        </button>`,
    );
    return html`<div class="segments sessions-segments" role="group" aria-label="View">${buttons}</div>`;
  }

  private renderCurrentTab(): TemplateResult {
    const tab = this.tab.value;
    if (tab === "writers")
      return this.view.playback ? liveOnlyNotice(this.view) : html`<zs-top-writers></zs-top-writers>`;
    if (tab === "watches" && this.canReadWatches)
      return renderWatchesPanel(this.view, this.watchQuery, this.services.api, this.watchListParams);
    if (tab === "tracing") return html`<zs-traced-clients></zs-traced-clients>`;
    return html`${this.renderToolbar()} ${this.renderList()}`;
  }

  private renderToolbar(): TemplateResult {
    const isDataDirectory = Boolean(this.view.status?.data_directory);
    // When Zooscope reads a data directory instead of a live cluster, no session is connected and every listed session
    // has ephemeral znodes, so those two filters would be useless.
    const subsets = isDataDirectory ? (["all", "members"] as const) : SESSION_SUBSETS;
    return html`<div class="sessions-tools">
      <zs-filter-field
        .label=${"Search sessions"}
        .placeholder=${isDataDirectory ? "Name, session ID or path" : "Name, address, session ID or path"}
        .value=${this.filter.value}
        .onChange=${(text: string) => this.changeQuery(this.filter, text)}
      ></zs-filter-field>
      <div class="segments sessions-segments" role="group" aria-label="Session filter">
        ${subsets.map((subset) => this.renderSubsetButton(subset))}
      </div>
      ${this.renderSortMenu()} ${this.canReadWatches ? this.renderCountWatchesButton() : nothing}
    </div>`;
  }

  private renderSubsetButton(subset: SessionSubset): TemplateResult {
    const count = subset === "unconnected" && this.result?.sessions.unconnected;
    const select = (): void => this.changeQuery(this.subset, subset);
    return html`<button type="button" aria-pressed=${this.subset.value === subset} @click=${select}>
      ${SUBSET_LABELS[subset].label} ${count ? html`<b class="count">${count}</b>` : nothing}
    </button>`;
  }

  /** Renders the "Sort by" menu, which replaces the column headers on phones. */
  private renderSortMenu(): TemplateResult {
    const current = this.order.value;
    const columnOrders = getSessionColumns(this.view.status).flatMap(({ sort }) => sort ?? []);
    const options = [...columnOrders, { order: "newest", label: "newest" }].map(
      ({ order, label }) => html`<option value=${order} ?selected=${order === current}>${label}</option>`,
    );
    const handleChange = (event: Event): void =>
      this.sortBy((event.target as HTMLSelectElement).value as SessionOrder, { reverse: false });
    return html`<label class="sessions-sort">
      <span>Sort by</span>
      <select .value=${live(current)} @change=${handleChange}>
        ${options}
      </select>
    </label>`;
  }

  /** Renders the "Count watches" button. Counting is manual, because each server has to scan all of its watches. */
  private renderCountWatchesButton(): TemplateResult {
    const { isLoading } = this.watchQuery;
    const countedAt = this.result?.sessions.watches_counted_at;
    const age = countedAt === undefined ? "" : formatAge(countedAt, this.view.now);
    return html`<button
        type="button"
        class="btn-quiet"
        data-tooltip="Queries each server once. This is expensive on servers with many watches."
        ?disabled=${this.view.connection.stale}
        aria-busy=${isLoading}
        @click=${() => void this.watchQuery.load(this.services.api)}
      >
        ${icon("i-bolt")}${isLoading ? "Counting…" : "Count watches"}
      </button>
      ${age ? html`<small class="sessions-note">counted ${age}</small>` : nothing}`;
  }

  private renderList(): unknown {
    if (!this.result) return nothing;
    const { sessions, rows } = this.result;
    const content = rows.length
      ? this.renderTable(sessions, rows)
      : html`<p class="sessions-empty">${this.getEmptyMessage(sessions)}</p>`;
    const limitations = this.view.status?.data_directory ? nothing : renderLimitations(sessions);
    return html`${limitations} ${content} ${this.renderPagination(sessions)}`;
  }

  private renderTable(sessions: Sessions, rows: readonly SessionRow[]): TemplateResult {
    return renderSessionsTable({
      view: this.view,
      rows,
      query: this.query,
      hasLeader: sessions.has_leader !== false,
      expandedId: this.expandedId.value,
      renderDetails: ({ session }) =>
        html`<zs-session-details
          .session=${session}
          .onShowWrites=${() => this.showWrites(session.id)}
        ></zs-session-details>`,
      onToggle: (id) => (this.expandedId.value = id === this.expandedId.value ? "" : id),
      onSort: (order) => this.sortBy(order, { reverse: order === this.query.order && !this.query.reverse }),
    });
  }

  private getEmptyMessage(sessions: Sessions): string {
    const { filter, show } = this.query;
    if (sessions.total === 0) return SUBSET_LABELS.all.emptyMessage;
    if (filter) return "No session matches.";
    if (show === "unconnected" && sessions.connections === false)
      return "Unknown: not every server lists its connections.";
    return SUBSET_LABELS[show].emptyMessage;
  }

  private renderPagination({ offset, matching, order: idsOnPage }: Sessions): unknown {
    if (matching <= SESSION_ROWS && offset === 0) return nothing;
    const end = offset + idsOnPage.length;
    const moveBy = (pages: number) => () => this.goToPage(this.currentPage + pages);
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
  const { has_leader: hasLeader, connections: allListConnections, countdowns: leaderReportsExpiry } = sessions;
  const notes = [];
  if (hasLeader === false) notes.push("The ensemble has no leader. Until it has one, no session expires.");
  if (allListConnections === false)
    notes.push("Some servers do not list their connections. Sessions without ephemeral znodes may be missing.");
  if (leaderReportsExpiry === false && hasLeader !== false)
    notes.push("The leader does not report when sessions expire. Countdowns are estimated or not shown.");
  return notes.length ? renderMissingDataNotice(notes.join(" "), sessions.missing) : nothing;
}
