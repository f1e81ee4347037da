import { html, nothing, type TemplateResult } from "lit";
import { classMap } from "lit/directives/class-map.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { Server, ServerDetail, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { sortServers } from "../overview";
import { renderMissingMetrics } from "./missing_metrics";
import { SERVER_COLUMNS, type ServerColumn } from "./server_columns";
import { formatServerProblem, isServerSelected, renderServerName } from "./server_name";
import { getServerState } from "./server_state";
import "./server_table.css";

/** Renders a table with the role and metrics of each server, followed by a note about missing metrics. */
export function renderServerTable(view: ViewState, details: Servers["details"]): TemplateResult {
  const servers = sortServers(view.ensemble?.servers ?? {});
  const serverIds = servers.map(({ id }) => id);
  const version = getCommonVersion(servers);
  const allReportVersion = servers.length > 1 && servers.every((server) => server.version);
  return html`<section aria-labelledby="server-table-title">
    <header class="status-header">
      <h2 id="server-table-title">${servers.length ? pluralize(servers.length, "server") : "Servers"}</h2>
      ${version ? html`<p>${allReportVersion ? "all " : ""}ZooKeeper ${escapeInvisible(version)}</p>` : nothing}
    </header>
    ${servers.length ? renderTable(view, servers, details) : html`<p class="status-note">No servers are known yet.</p>`}
    ${renderMissingMetrics(serverIds, details)}
  </section>`;
}

/** Returns the version if all servers that report one agree, or "" otherwise. */
export function getCommonVersion(servers: readonly Server[]): string {
  const versions = new Set(servers.flatMap(({ version }) => version || []));
  return versions.size === 1 ? [...versions][0]! : "";
}

/** Returns the columns in which at least one server has a value. */
export function getVisibleColumns(
  servers: readonly Server[],
  details: Servers["details"],
  now: number,
): ServerColumn[] {
  return SERVER_COLUMNS.filter(({ getCell }) =>
    servers.some((server) => getCell(server, details[server.id] ?? {}, now).value !== ""),
  );
}

/**
 * Renders the table with explicit ARIA roles, because browsers drop the implicit ones when CSS turns rows into cards.
 */
function renderTable(view: ViewState, servers: readonly Server[], details: Servers["details"]): TemplateResult {
  const columns = getVisibleColumns(servers, details, view.now);
  const showsVersions = getCommonVersion(servers) === "";
  const headers = columns.map(
    ({ label, description }) =>
      html`<th role="columnheader" scope="col" aria-description=${description} data-tooltip=${description}>
        <span class="metric-label">${label}</span>
      </th>`,
  );
  const rows = repeat(
    servers,
    (server) => server.id,
    (server) => renderRow(view, server, details[server.id] ?? {}, columns, showsVersions),
  );
  return html`<table class="servers" role="table">
    <thead role="rowgroup">
      <tr role="row">
        <th role="columnheader" scope="col">Server</th>
        ${headers}
      </tr>
    </thead>
    <tbody role="rowgroup">
      ${rows}
    </tbody>
  </table>`;
}

function renderRow(
  view: ViewState,
  server: Server,
  detail: ServerDetail,
  columns: readonly ServerColumn[],
  showsVersion: boolean,
): TemplateResult {
  const select = () => view.dispatch({ type: "select", selection: { kind: "server", id: server.id } });
  const status = formatStatus(server, detail, view.now);
  // `renderServerName` renders a button for keyboard users. Its click bubbles up to the row.
  return html`<tr
    role="row"
    class="is-${getServerState(server)}"
    data-server=${server.id}
    ?data-selected=${isServerSelected(view, server)}
    @click=${select}
  >
    <th role="rowheader" scope="row">${renderServerName(view, server, status, { showsVersion })}</th>
    ${columns.map((column) => renderCell(column, server, detail, view.now))}
  </tr>`;
}

function formatStatus(server: Server, { followers, observers }: ServerDetail, now: number): string {
  const problem = formatServerProblem(server, now);
  const reportsFollowers = server.role === "leading" && followers !== undefined;
  if (problem || !reportsFollowers) return problem;
  return `${pluralize(followers, "follower")}${observers ? `, ${pluralize(observers, "observer")}` : ""} in sync`;
}

function renderCell(column: ServerColumn, server: Server, detail: ServerDetail, now: number): TemplateResult {
  const { value, secondLine, isWarning = false } = column.getCell(server, detail, now);
  // A source is a monitoring command, such as mntr. `detail.missing` lists those that this server does not provide.
  const isSourceMissing = !value && detail.missing?.some(({ source }) => source === column.requires);
  return html`<td
    role="cell"
    class=${classMap({ "is-warning": isWarning, "is-empty": !value })}
    data-column=${column.key}
    data-label=${column.label}
    data-tooltip=${isSourceMissing ? "Not reported: see “Missing metrics”" : nothing}
  >
    <span class="metric-value"
      >${value || html`<span aria-hidden="true">·</span><span class="visually-hidden">unknown</span>`}</span
    >
    ${secondLine ? html`<span class="metric-detail">${secondLine}</span>` : nothing}
  </td>`;
}
