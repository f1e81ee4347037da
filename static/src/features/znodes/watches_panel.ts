import { html, nothing, type TemplateResult } from "lit";
import type { ApiClient } from "../../api/client";
import type { Watches } from "../../api/endpoints";
import { pluralize } from "../../format/numbers";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import type { QueryParam } from "../../ui/query_param";
import {
  formatWatchSummary,
  renderEmptyMessage,
  renderFailedServers,
  renderNoWatches,
  renderOmittedCount,
  renderQueryError,
  renderWatchedPath,
  renderWatcherName,
  renderWatchNotes,
  type WatchQuery,
} from "./watches";

/** Longer lists are cut off. The user can find the remaining rows with the filter. */
const MAX_ROWS = 200;

const COST_WARNING = "Queries each server once. This is expensive on servers with many watches.";

interface WatchListParams {
  filter: QueryParam;
  groupBy: QueryParam<"znode" | "session">;
}

/** Lists all watches in the ensemble, grouped by znode or by session. */
export function renderWatchesPanel(
  view: ViewState,
  query: WatchQuery,
  api: ApiClient,
  params: WatchListParams,
): TemplateResult {
  const { value, error, isLoading } = query;
  const label = value ? "Refresh" : "List watches";
  return html`<section class="watches-panel" aria-label="Watches">
    <div class="watch-query">
      <button
        type="button"
        class="btn-main"
        ?disabled=${view.connection.stale}
        aria-busy=${isLoading}
        @click=${() => void query.load(api)}
      >
        ${icon("i-bolt")}${isLoading ? "Querying servers…" : label}
      </button>
      <p>${value ? formatWatchSummary(value, view.now) : COST_WARNING}</p>
    </div>
    ${renderQueryError(error)} ${value ? renderResult(view, value, params) : nothing}
  </section>`;
}

function renderResult(view: ViewState, watches: Watches, { filter, groupBy }: WatchListParams): TemplateResult {
  const servers = watches.servers.filter(({ problem }) => !problem);
  if (!servers.length) return html`${renderFailedServers(watches)} ${renderNoWatches(watches, "watches")}`;
  const sources = [...new Set(servers.map(({ source }) => source))].join(" and ");
  const groupButtons = (["znode", "session"] as const).map(
    (key) =>
      html`<button type="button" aria-pressed=${groupBy.value === key} @click=${() => (groupBy.value = key)}>
        By ${key}
      </button>`,
  );
  const renderList = groupBy.value === "znode" ? renderByZnode : renderBySession;
  return html`${renderFailedServers(watches)}
    <div class="sessions-tools">
      <label class="filter-field">
        ${icon("i-search")}<span class="visually-hidden">Filter watches</span>
        <input
          type="search"
          placeholder="Path, name or session ID"
          .value=${filter.value}
          @input=${(event: Event) => (filter.value = (event.target as HTMLInputElement).value)}
        />
      </label>
      <div class="segments sessions-segments" role="group" aria-label="Group by">${groupButtons}</div>
      <small class="watch-source">Source: ${sources} on ${pluralize(servers.length, "server")}</small>
    </div>
    ${renderList(view, watches, filter.value.toLowerCase())} ${renderWatchNotes(watches)}`;
}

function renderByZnode(view: ViewState, watches: Watches, filter: string): TemplateResult {
  const matches = Object.entries(watches.paths).filter(
    ([path, { sessions }]) =>
      containsIgnoringCase(path, filter) || sessions.some((id) => sessionMatches(watches, id, filter)),
  );
  if (!matches.length) return filter ? renderEmptyMessage("No matching watches.") : renderNoWatches(watches, "watches");
  const rows = matches.slice(0, MAX_ROWS).map(
    ([path, { count, sessions }]) =>
      html`<li>
        <div>${renderWatchedPath(view, path)}</div>
        <div>
          ${sessions.map((id) => renderWatcherName(view, watches, id))}${renderOmittedCount(count - sessions.length)}
        </div>
      </li>`,
  );
  const { znodes: watchedZnodeCount } = watches;
  return renderRows(rows, filter ? matches.length : watchedZnodeCount, "znodes");
}

function renderBySession(view: ViewState, watches: Watches, filter: string): TemplateResult {
  const matches = Object.entries(watches.sessions).filter(
    ([id, { paths }]) =>
      sessionMatches(watches, id, filter) || paths.some((path) => containsIgnoringCase(path, filter)),
  );
  if (!matches.length) return renderEmptyMessage("No matching sessions.");
  const rows = matches.slice(0, MAX_ROWS).map(
    ([id, { count, paths }]) =>
      html`<li>
        <div>${renderWatcherName(view, watches, id)}</div>
        <div class="watch-stack">
          ${paths.map((path) => renderWatchedPath(view, path))}${renderOmittedCount(count - paths.length)}
        </div>
      </li>`,
  );
  const { watchers: watchingSessionCount } = watches;
  return renderRows(rows, filter ? matches.length : watchingSessionCount, "sessions");
}

function renderRows(rows: readonly TemplateResult[], totalCount: number, pluralNoun: string): TemplateResult {
  return html`<ul class="watch-list">
      ${rows}
    </ul>
    ${renderOmittedCount(totalCount - rows.length, pluralNoun)}`;
}

function sessionMatches(watches: Watches, sessionId: string, filter: string): boolean {
  return (
    containsIgnoringCase(sessionId, filter) || containsIgnoringCase(watches.sessions[sessionId]?.name ?? "", filter)
  );
}

function containsIgnoringCase(text: string, lowercaseFilter: string): boolean {
  return text.toLowerCase().includes(lowercaseFilter);
}
