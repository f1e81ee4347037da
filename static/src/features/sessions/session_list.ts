import { html, nothing, type TemplateResult } from "lit";
import { formatCount } from "../../format/numbers";
import type { ErrorInfo, Sessions } from "../../live/protocol";
import { type SessionOrder, SESSIONS_PER_PAGE, sessionsTopic, type SessionSubset } from "../../live/topics";
import type { AppComponent } from "../../ui/app_component";
import { icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import { renderMissingDataNotice } from "./fragments";
import type { SessionListParams } from "./list_params";
import { buildSessionRows, type SessionRow } from "./session_rows";
import { renderSessionsTable } from "./sessions_table";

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
  private readonly subscription: { readonly problem: ErrorInfo | null };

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

  get problem(): ErrorInfo | null {
    return this.subscription.problem;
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
    return renderSessionsTable({
      view: this.host.view,
      rows,
      query: this.params.query,
      hasLeader: sessions.has_leader !== false,
      expandedId: this.params.expandedId.value,
      renderDetails: ({ session }) =>
        html`<zs-session-details
          .session=${session}
          .onShowWrites=${() => this.onShowWrites(session.id)}
        ></zs-session-details>`,
      onToggle: (id) => this.toggleDetails(id),
      onSort: (order) => this.sortByColumn(order),
    });
  }

  private toggleDetails(sessionId: string): void {
    const { expandedId } = this.params;
    expandedId.value = expandedId.value === sessionId ? "" : sessionId;
  }

  /** Sorts by a column. If the list is already sorted by it, the direction flips. */
  private sortByColumn(order: SessionOrder): void {
    const current = this.params.query;
    const reverse = order === current.order ? !current.reverse : false;
    this.params.sortBy(order, { reverse });
  }

  private getEmptyMessage(sessions: Sessions): string {
    const { filter, show: subset } = this.params.query;
    if (sessions.total === 0) return EMPTY_MESSAGES.all;
    if (filter) return "No session matches.";
    const { connections: allServersListConnections } = sessions;
    if (subset === "unconnected" && allServersListConnections === false)
      return "Unknown: not every server lists its connections.";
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
  const { has_leader: hasLeader, connections: allServersListConnections, countdowns: leaderReportsExpiry } = sessions;
  // These flags may be absent. Only an explicit `false` reports a limitation.
  const notes = [];
  if (hasLeader === false) notes.push("The ensemble has no leader. Until it has one, no session expires.");
  if (allServersListConnections === false)
    notes.push("Some servers do not list their connections. Sessions without ephemeral znodes may be missing.");
  if (leaderReportsExpiry === false && hasLeader !== false)
    notes.push("The leader does not report when sessions expire. Countdowns are estimated or not shown.");
  return notes.length ? renderMissingDataNotice(notes.join(" "), sessions.missing) : nothing;
}
