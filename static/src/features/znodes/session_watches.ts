import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import {
  renderEmptyMessage,
  renderFailedServers,
  formatWatchSummary,
  renderOmittedCount,
  renderQueryProblem,
  renderWatchedPath,
} from "./watch_parts";
import type { WatchQuery } from "./watch_query";

/** Lists the paths that one session watches. */
export function renderSessionWatches(
  view: ViewState,
  query: WatchQuery,
  sessionId: string,
): TemplateResult | typeof nothing {
  const watches = query.value;
  if (!watches) return renderQueryProblem(query.problem);
  const session = watches.sessions[sessionId];
  const list = session
    ? html`<ul class="watched-paths">
          ${session.paths.map((path) => html`<li>${renderWatchedPath(view, path)}</li>`)}
        </ul>
        ${renderOmittedCount(session.count - session.paths.length)}`
    : renderEmptyMessage("The servers report no watches.");
  return html`${list}
    <p class="watch-summary">${formatWatchSummary(watches, view.now)}</p>
    ${renderFailedServers(watches)}`;
}
