import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import type { DataDirectory } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { QueryParam } from "../../ui/query_param";
import { TopicController } from "../../ui/topic_controller";
import { renderDataDirectorySummary } from "../data_directory";
import "./key_metrics";
import "./recent_events";
import { renderServerList } from "./server_list";
import { renderStatusBanner } from "./status_banner";
import "../../ui/styles/status_page.css";
import "./page.css";

/**
 * The Overview page of a production cluster. It shows the most severe problem, key metrics, applications, servers and
 * recent events. The demo lab has a different overview.
 */
@customElement("zs-production-overview")
export class ProductionOverview extends AppComponent {
  /** Subscribes to the server metrics. Returning null skips the subscription when there are no servers. */
  private readonly servers = new TopicController(this, () =>
    this.view.status?.data_directory ? null : ("servers" as const),
  );
  /** Whether the full change log replaces the tables and the recent events. */
  private readonly changes = new QueryParam(this, "changes", "hidden", ["shown", "hidden"]);

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const directory = this.view.status?.data_directory;
    if (directory) return this.renderDataDirectory(directory);
    const { ensemble, connection } = this.view;
    const isOutage = !connection.stale && ensemble?.quorum.has_quorum === false;
    const details = this.servers.value?.details ?? {};
    const showsChangeLog = this.changes.value === "shown";
    const title = showsChangeLog ? "Change log" : "Recent events";
    const tables = html`<div class="overview-tables">
      <zs-application-list></zs-application-list>${renderServerList(this, details)}
    </div>`;
    return html`<div class="production-overview ${isOutage ? "is-outage" : ""}">
      <h1 class="visually-hidden">Overview</h1>
      ${renderStatusBanner(this)}
      <zs-key-metrics .details=${details}></zs-key-metrics>
      ${showsChangeLog || isOutage ? nothing : html`<zs-recent-events latestOnly></zs-recent-events>`}
      <div class="overview-columns">
        ${showsChangeLog ? nothing : tables}
        <section class="overview-events" aria-label=${title}>
          <header class="status-header">
            <h2>${title}</h2>
            <button class="overview-action" @click=${() => (this.changes.value = showsChangeLog ? "hidden" : "shown")}>
              ${showsChangeLog ? "Close change log" : "Change log"}
            </button>
          </header>
          ${showsChangeLog ? html`<div class="overview-log"><zs-change-table></zs-change-table></div>` : html`<zs-recent-events></zs-recent-events>`}
        </section>
      </div>
    </div>`;
  }

  /** Renders the overview of snapshot and log files viewed offline. There are no servers, metrics or events. */
  private renderDataDirectory(directory: DataDirectory): TemplateResult {
    return html`<div class="production-overview is-directory">
      <h1 class="visually-hidden">Overview</h1>
      ${renderDataDirectorySummary(this.view, directory)}
      <zs-application-list></zs-application-list>
      <section aria-label="Change log">
        <header class="status-header"><h2>Change log</h2></header>
        <div class="overview-log"><zs-change-table></zs-change-table></div>
      </section>
    </div>`;
  }
}
