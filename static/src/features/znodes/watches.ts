// Asks every server for its watches, and lists the watches of one session or one znode.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { ApiClient } from "../../api/client";
import type { Watches } from "../../api/endpoints";
import { escapeInvisible, renderZnodePath } from "../../format/names";
import { formatCount, pluralize } from "../../format/numbers";
import { formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { ErrorInfo } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { icon } from "../../ui/icons";
import "./watches.css";

/** Asks the ZooKeeper servers for their watches. The query is expensive for them, so it runs only on request. */
export class WatchQuery {
  isLoading = false;
  value: Watches | null = null;
  error: ErrorInfo | null = null;
  private latestRequestId = 0;

  constructor(readonly onChange: () => void) {}

  async load(api: ApiClient, scope: { path?: string; session?: string } = {}): Promise<void> {
    if (this.isLoading) return;
    const requestId = ++this.latestRequestId;
    this.isLoading = true;
    this.onChange();
    const outcome = await api.request("GET", "/api/watches", { query: scope });
    if (requestId !== this.latestRequestId) return;
    this.isLoading = false;
    this.error = outcome.error;
    if (outcome.ok) this.value = outcome.value;
    this.onChange();
  }

  /** Discards the result and any pending request. */
  reset(): void {
    this.latestRequestId += 1;
    this.isLoading = false;
    this.value = null;
    this.error = null;
  }
}

function hasAnyAnswer({ servers }: Watches): boolean {
  return servers.some(({ problem }) => !problem);
}

/** Whether every server listed its watches, and none of the watches was left out. */
function isComplete(watches: Watches): boolean {
  return hasAnyAnswer(watches) && !watches.is_incomplete && watches.servers.every(({ problem }) => !problem);
}

/** Explains an empty list. Only a complete answer shows that there are no watches. */
export function renderNoWatches(watches: Watches, noun: "watches" | "watchers"): TemplateResult {
  if (!hasAnyAnswer(watches)) return renderEmptyMessage(`The ${noun} are unknown, because no server listed them.`);
  return renderEmptyMessage(
    isComplete(watches) ? `The servers report no ${noun}.` : `No ${noun} are listed, but the list is incomplete.`,
  );
}

export function formatWatchSummary(watches: Watches, nowMs: number): string {
  const { watches: watchCount, znodes: znodeCount } = watches;
  const counts = `${pluralize(watchCount, "watch", "watches")} on ${pluralize(znodeCount, "znode")}`;
  const time = `${formatTimeOfDay(watches.at)}, ${formatTimeAgo(Math.max(0, nowMs - watches.at))}`;
  if (!hasAnyAnswer(watches)) return `The query failed at ${time}.`;
  return `${isComplete(watches) ? "" : "Incomplete: "}${counts}, as of ${time}.`;
}

export function renderQueryError(error: ErrorInfo | null): TemplateResult | typeof nothing {
  if (!error) return nothing;
  return html`<p class="watch-problem" role="alert">
    ${icon("i-warn")}<span><b>${error.message}</b> ${error.hint ?? ""}</span>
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
  // `node` is the ID of the session's client process in the diagram, if any. `is_zooscope` marks Zooscope's own
  // session.
  const { node, is_zooscope: own, name } = watches.sessions[sessionId] ?? {};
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

/** Lists the paths that one session watches. */
export function renderSessionWatches(
  view: ViewState,
  query: WatchQuery,
  sessionId: string,
): TemplateResult | typeof nothing {
  const watches = query.value;
  if (!watches) return renderQueryError(query.error);
  const session = watches.sessions[sessionId];
  const list = session
    ? html`<ul class="watched-paths">
          ${session.paths.map((path) => html`<li>${renderWatchedPath(view, path)}</li>`)}
        </ul>
        ${renderOmittedCount(session.count - session.paths.length)}`
    : renderNoWatches(watches, "watches");
  return html`${list}
    <p class="watch-summary">${formatWatchSummary(watches, view.now)}</p>
    ${renderFailedServers(watches)}`;
}

/**
 * A button that queries the servers for the sessions that watch a znode, and the resulting list.
 *
 * The element does not clear its result when `path` changes, so render it with `keyed(path, …)`.
 */
@customElement("zs-znode-watchers")
export class ZnodeWatchers extends AppComponent {
  @property() path = "";
  private readonly query = new WatchQuery(() => this.requestUpdate());

  constructor() {
    super();
    // Update the age of the result every second. An interval of 0 stops the clock while there is no result.
    new ClockController(this, () => (this.query.value ? 1_000 : 0));
  }

  protected override render(): TemplateResult {
    const { value, error, isLoading } = this.query;
    const label = value ? "Refresh" : "List watchers";
    return html`<div class="znode-watchers">
      <h3>Watchers</h3>
      <button
        type="button"
        class="btn-quiet"
        ?disabled=${this.view.connection.stale}
        aria-busy=${isLoading}
        @click=${() => void this.query.load(this.services.api, { path: this.path })}
      >
        ${icon("i-bolt")}${isLoading ? "Querying…" : label}
      </button>
      ${renderQueryError(error)} ${value ? this.renderResult(value) : nothing}
    </div>`;
  }

  private renderResult(watches: Watches): TemplateResult {
    const sessionIds = watches.paths[this.path]?.sessions;
    const list = sessionIds
      ? html`<ul class="watcher-list">
          ${sessionIds.map((sessionId) => html`<li>${renderWatcherName(this.view, watches, sessionId)}</li>`)}
        </ul>`
      : renderNoWatches(watches, "watchers");
    return html`${list}
      <p class="watch-summary">${formatWatchSummary(watches, this.view.now)}</p>
      ${renderFailedServers(watches)} ${renderWatchNotes(watches)}`;
  }
}
