import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import type { DataDirectory } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { QueryParam } from "../../ui/query_param";
import { TopicController } from "../../ui/topic_controller";
import { renderDataDirectorySummary } from "../data_directory";
import "../events";
import "./key_metrics";
import { renderServerList } from "./server_list";
import "../../ui/styles/status_page.css";
import "./page.css";

/** With at most this many applications, the page has space for the latest changes below the servers. */
const FEW_APPLICATIONS = 2;
const LATEST_CHANGES = html`<section class="latest-changes" aria-label="Latest changes">
  <header class="status-header"><h2>Latest changes</h2></header>
  <div class="overview-log"><zs-change-table></zs-change-table></div>
</section>`;

/**
 * The Overview page of a production cluster. It shows key metrics, applications, servers and
 * recent events. The demo lab has a different overview.
 */
@customElement("zs-production-overview")
export class ProductionOverview extends AppComponent {
  /** Subscribes to the server metrics. A data directory that is viewed offline has no servers to subscribe to. */
  private readonly servers = new TopicController(this, () =>
    this.view.status?.data_directory ? null : ("servers" as const),
  );
  /** The URL parameter `?changes=shown` replaces the tables and the recent events with the full change log. */
  private readonly changeLogParam = new QueryParam(this, "changes", "hidden", ["shown", "hidden"]);

  constructor() {
    super();
    // Renders the page every second, so that ages and durations stay current.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const directory = this.view.status?.data_directory;
    return directory ? this.renderDataDirectory(directory) : this.renderCluster();
  }

  private get hasFewApplications(): boolean {
    // The protocol calls an application a group. `groups` is null until they have been loaded.
    const { groups } = this.view;
    return groups !== null && Object.keys(groups.groups).length <= FEW_APPLICATIONS;
  }

  private renderCluster(): TemplateResult {
    const { ensemble, connection } = this.view;
    // If the data is stale, the ensemble may have regained its quorum in the meantime.
    const isOutage = !connection.stale && ensemble?.quorum.has_quorum === false;
    const serverDetails = this.servers.value?.details ?? {};
    const showsChangeLog = this.changeLogParam.value === "shown";
    const toggleChangeLog = () => (this.changeLogParam.value = showsChangeLog ? "hidden" : "shown");
    const title = showsChangeLog ? "Change log" : "Recent events";
    const tables = html`<div class="overview-tables">
      <zs-application-list></zs-application-list>${renderServerList(this, serverDetails)}
      ${this.hasFewApplications ? LATEST_CHANGES : nothing}
    </div>`;
    const events = showsChangeLog
      ? html`<div class="overview-log"><zs-change-table></zs-change-table></div>`
      : html`<zs-event-feed></zs-event-feed>`;
    // CSS shows this only on narrow screens, where the list of events is far down the page.
    const latestEvent = showsChangeLog || isOutage ? nothing : html`<zs-event-feed latestOnly></zs-event-feed>`;
    return html`<div class="production-overview ${isOutage ? "is-outage" : ""}">
      <h1 class="visually-hidden">Overview</h1>
      <zs-key-metrics .details=${serverDetails}></zs-key-metrics>
      ${latestEvent}
      <div class="overview-columns">
        ${showsChangeLog ? nothing : tables}
        <section class="overview-events" aria-label=${title}>
          <header class="status-header">
            <h2>${title}</h2>
            <button class="text-link" @click=${toggleChangeLog}>
              ${showsChangeLog ? "Close change log" : "Change log"}
            </button>
          </header>
          ${events}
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
