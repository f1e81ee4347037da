import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import type { Watches } from "../../api/endpoints";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import {
  renderEmptyMessage,
  renderFailedServers,
  formatWatchSummary,
  renderQueryProblem,
  renderWatcherName,
  renderWatchNotes,
} from "./watch_parts";
import { WatchQuery } from "./watch_query";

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
    const { value, problem, isLoading } = this.query;
    const label = value ? "Refresh" : "List watchers";
    return html`<div class="znode-watchers">
      <button
        type="button"
        class="btn-quiet"
        ?disabled=${this.view.connection.stale}
        aria-busy=${isLoading}
        @click=${() => void this.query.load(this.services.api, { path: this.path })}
      >
        ${icon("i-bolt")}${isLoading ? "Querying…" : label}
      </button>
      ${renderQueryProblem(problem)} ${value ? this.renderResult(value) : nothing}
    </div>`;
  }

  private renderResult(watches: Watches): TemplateResult {
    const sessionIds = watches.paths[this.path]?.sessions;
    const list = sessionIds
      ? html`<ul class="watcher-list">
          ${sessionIds.map((sessionId) => html`<li>${renderWatcherName(this.view, watches, sessionId)}</li>`)}
        </ul>`
      : renderEmptyMessage("The servers report no watchers.");
    return html`${list}
      <p class="watch-summary">${formatWatchSummary(watches, this.view.now)}</p>
      ${renderFailedServers(watches)} ${renderWatchNotes(watches)}`;
  }
}
