import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import {
  formatRole,
  formatRoleDuration,
  formatServerAddress,
  getServerState,
  isServing,
  sortServers,
} from "../../format/servers";
import { formatList } from "../../format/text";
import { formatTimeOfDay } from "../../format/times";
import type { DataDirectory, Server, Servers } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { openTarget, renderLink } from "../../ui/links";
import { type Column, renderTable } from "../../ui/table";
import { TopicController } from "../../ui/topic_controller";
import { renderDataDirectorySummary } from "../data_directory";
import { SERVER_COLUMNS } from "../ensemble";
import "../events";
import { NO_VALUE } from "./key_metrics";
import "../../ui/styles/status_page.css";
import "./page.css";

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

  constructor() {
    super();
    // Renders the page every second, so that ages and durations stay current.
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const directory = this.view.status?.data_directory;
    return directory ? this.renderDataDirectory(directory) : this.renderCluster();
  }

  private renderCluster(): TemplateResult {
    const { ensemble, connection } = this.view;
    // If the data is stale, the ensemble may have regained its quorum in the meantime.
    const isOutage = !connection.stale && ensemble?.quorum.has_quorum === false;
    const serverDetails = this.servers.value?.details ?? {};
    const tables = html`<div class="overview-tables">
      <zs-application-list></zs-application-list>${renderServerList(this, serverDetails)}
    </div>`;
    // CSS shows this only on narrow screens, where the list of events is far down the page.
    const latestEvent = isOutage ? nothing : html`<zs-event-feed latestOnly></zs-event-feed>`;
    return html`<div class="production-overview ${isOutage ? "is-outage" : ""}">
      <h1 class="visually-hidden">Overview</h1>
      <zs-key-metrics .details=${serverDetails}></zs-key-metrics>
      ${latestEvent}
      <div class="overview-columns">
        ${tables}
        <section class="overview-events" aria-label="Recent events">
          <header class="status-header">
            <h2>Recent events</h2>
            ${renderLink(this, { page: "activity" }, "All activity", "text-link")}
          </header>
          <zs-event-feed></zs-event-feed>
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

/** The overview shows only these columns of the table on the Servers page. */
const COLUMN_KEYS = ["lag", "latency", "outstanding", "connections", "watches", "uptime"];
const COLUMNS = SERVER_COLUMNS.filter(({ key }) => COLUMN_KEYS.includes(key));

/** Renders one row per server. A click anywhere in a row opens the server's details. */
function renderServerList(host: AppComponent, details: Servers["details"]): TemplateResult {
  const { ensemble, connection, now } = host.view;
  const servers = sortServers(ensemble?.servers ?? {});
  const versions = getDistinctVersions(servers).map(escapeInvisible);
  const versionNote = versions.length ? `ZooKeeper ${formatList(versions)}` : "";
  return html`<section class="server-list ${connection.stale ? "is-stale" : ""}" aria-label="Servers">
    <header class="status-header">
      <h2>Servers</h2>
      <p>${connection.stale ? `As of ${formatTimeOfDay(now)}` : versionNote}</p>
      ${renderLink(host, { page: "servers" }, "All metrics", "text-link")}
    </header>
    ${renderServerTable(host, servers, details)}
  </section>`;
}

/** Returns the versions without their build suffix, so "3.9.4-7246445" becomes "3.9.4". */
function getDistinctVersions(servers: readonly Server[]): string[] {
  const versions = servers.map(({ version }) => version?.split("-")[0] ?? "");
  return [...new Set(versions.filter(Boolean))];
}

function renderServerTable(
  host: AppComponent,
  servers: readonly Server[],
  details: Servers["details"],
): TemplateResult {
  const { now, selection } = host.view;
  const metricColumns = COLUMNS.map(({ key, label, getCell }): Column<Server> => {
    const getMetric = (server: Server) => getCell(server, details[server.id] ?? {}, now);
    return {
      label,
      isNumeric: true,
      className: `column-${key}`,
      getCellClass: (server) => (getMetric(server).isWarning ? "is-warning" : ""),
      render: (server) => getMetric(server).value || NO_VALUE,
      hasValue: (server) => getMetric(server).value !== "",
    };
  });
  return renderTable({
    label: "Servers",
    columns: [
      { label: "Server", render: (server) => renderLink(host, { server: server.id }, renderName(server)) },
      {
        label: "Role",
        getCellClass: (server) => `is-${getServerState(server)}`,
        render: (server) => renderRole(server, now),
      },
      ...metricColumns,
    ],
    rows: servers,
    getRowClasses: ({ id }) => ({ "is-selected": selection?.kind === "server" && selection.id === id }),
    onRowClick: ({ id }, event) => {
      // The link handles its own clicks, including those that open a new tab.
      if (!(event.target as Element).closest("a")) openTarget(host, { server: id });
    },
  });
}

function renderRole(server: Server, now: number): TemplateResult {
  const state = getServerState(server);
  const hasFailed = state === "down" || state === "not-serving";
  // The reason, such as "connection refused", is also shown if the state is unknown, which is not a failure.
  const reason = isServing(server) ? "" : escapeInvisible(server.reason ?? "");
  return html`${formatRole(server)} ${hasFailed ? html`<small>${formatRoleDuration(server, now)}</small>` : nothing}
  ${reason ? html`<small class="server-list-reason">${reason}</small>` : nothing}`;
}

/** Renders the ID and the address. A server whose `myid` is unknown has its address as its ID, which is shown once. */
function renderName(server: Server): TemplateResult {
  const id = server.id === server.address ? nothing : html`<b>${escapeInvisible(server.id)}</b>`;
  const address = formatServerAddress(server);
  return html`${id} <span class="mono" data-tooltip=${address}>${address}</span>`;
}
