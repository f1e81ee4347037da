// Markup that is shared by the lists of ZooKeeper watches. `Watches` is the result of asking every server for them.
import { html, nothing, type TemplateResult } from "lit";
import type { Watches } from "../../api/endpoints";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { ErrorInfo } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import "./watches.css";

export function formatWatchSummary(watches: Watches, nowMs: number): string {
  const { watches: watchCount, znodes: znodeCount } = watches;
  const counts = `${pluralize(watchCount, "watch", "watches")} on ${pluralize(znodeCount, "znode")}`;
  return `${counts}, as of ${formatTimeOfDay(watches.at)}, ${formatTimeAgo(Math.max(0, nowMs - watches.at))}.`;
}

export function renderQueryProblem(problem: ErrorInfo | null): TemplateResult | typeof nothing {
  if (!problem) return nothing;
  return html`<p class="watch-problem" role="alert">
    ${icon("i-warn")}<span><b>${problem.message}</b> ${problem.hint ?? ""}</span>
  </p>`;
}

export function renderFailedServers({ servers }: Watches): TemplateResult | typeof nothing {
  const items = servers.flatMap(({ server, problem }) => {
    if (!problem) return [];
    // Show a numeric server ID as "server 2", and any other ID as it is.
    const name = /^\d+$/.test(server) ? `server ${server}` : escapeInvisible(server);
    return html`<li>
      ${icon("i-warn")}<span><b>${name}</b> did not respond: ${escapeInvisible(problem)}</span>
    </li>`;
  });
  if (!items.length) return nothing;
  return html`<ul class="watch-failures">
    ${items}
  </ul>`;
}

export function renderWatchNotes({ notes }: Watches): TemplateResult | typeof nothing {
  return notes?.length ? html`<p class="watch-notes">${notes.join(" ")}</p>` : nothing;
}

export function renderEmptyMessage(message: string): TemplateResult {
  return html`<p class="watch-empty">${message}</p>`;
}

export function renderWatcherName(view: ViewState, watches: Watches, sessionId: string): TemplateResult {
  // `node` is the ID of the session's client process in the diagram, if any. `own` marks Zooscope's own session.
  const { node, own, name } = watches.sessions[sessionId] ?? {};
  const label = own ? "Zooscope" : escapeInvisible(name || `session ${sessionId}`);
  if (!node) return html`<span class="watcher-name" data-tooltip=${sessionId}>${label}</span>`;
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "node", id: node } });
  return html`<button type="button" class="watcher-name link" data-tooltip=${sessionId} @click=${select}>
    ${label}
  </button>`;
}

export function renderWatchedPath(view: ViewState, path: string): TemplateResult {
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "znode", path } });
  return html`<button type="button" class="znode-link watched-path" @click=${select}>${renderZnodePath(path)}</button>`;
}

export function renderOmittedCount(count: number, pluralNoun = ""): TemplateResult | typeof nothing {
  if (count <= 0) return nothing;
  return html`<small class="sessions-more">${`and ${formatCount(count)} more ${pluralNoun}`.trim()}</small>`;
}
