import { html, nothing, type TemplateResult } from "lit";
import { classMap } from "lit/directives/class-map.js";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import {
  formatRole,
  formatRoleDuration,
  formatServerAddress,
  formatShortServerId,
  getServerState,
  isNumericServerId,
  isServing,
  ROLE_LABELS,
  sortServers,
} from "../../format/servers";
import type { Quorum, Server, ServerDetail, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { renderMissingMetrics } from "../../ui/charts/missing_metrics";
import { SERVER_COLUMNS, type ServerColumn } from "./server_columns";
import { renderLastSeen } from "./server_pane";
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
    <th role="rowheader" scope="row">${renderServerName(view, server, status, showsVersion)}</th>
    ${columns.map((column) => renderCell(column, server, detail, view.now))}
  </tr>`;
}

function formatStatus(
  server: Server,
  { synced_followers: followers, synced_observers: observers }: ServerDetail,
  now: number,
): string {
  const problem = formatServerProblem(server, now);
  const reportsFollowers = server.role === "leading" && followers !== undefined;
  if (problem || !reportsFollowers) return problem;
  return `${pluralize(followers, "follower")}${observers ? `, ${pluralize(observers, "observer")}` : ""} in sync`;
}

function renderCell(column: ServerColumn, server: Server, detail: ServerDetail, now: number): TemplateResult {
  const { value, secondLine, isWarning = false } = column.getCell(server, detail, now);
  // A source is a monitoring command, such as mntr. `detail.missing_sources` lists those that this server does not
  // provide.
  const isSourceMissing = !value && detail.missing_sources?.some(({ source }) => source === column.requires);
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

/**
 * Renders a button with the server's ID, role and address, and `status` below them. The enclosing table row
 * handles the click, and has the class for the server's state.
 */
function renderServerName(view: ViewState, server: Server, status: string, showsVersion: boolean): TemplateResult {
  const version = showsVersion && server.version ? ` · ${escapeInvisible(server.version)}` : "";
  const vote = formatVote(server, view.ensemble?.quorum.unit);
  const { last_seen: lastSeen } = server;
  return html`<button class="server-name" aria-pressed=${isServerSelected(view, server)}>
    ${renderServerIcon(server)}
    <span class="server-text">
      <span class="server-title">
        ${isNumericServerId(server.id) ? html`<span>server ${server.id}</span>` : nothing}
        <b>${formatRole(server, ROLE_LABELS)}</b>
        ${vote ? html`<span class="server-vote">${vote}</span>` : nothing}
      </span>
      <span class="server-address">${formatServerAddress(server)}${version}</span>
      ${status ? html`<span class="server-status">${status}</span>` : nothing}
      ${lastSeen ? html`<span class="server-last-seen">last seen zxid ${renderLastSeen(lastSeen, view.now)}</span>` : nothing}
    </span>
  </button>`;
}

function isServerSelected({ selection }: ViewState, server: Server): boolean {
  return selection?.kind === "server" && selection.id === server.id;
}

/** Describes what is wrong with a server and, unless it is serving, for how long. Returns "" for a healthy server. */
function formatServerProblem(server: Server, now: number): string {
  const reason = escapeInvisible(server.reason ?? "");
  return isServing(server) ? reason : [reason, formatRoleDuration(server, now)].filter(Boolean).join(", ");
}

function renderServerIcon(server: Server): TemplateResult {
  const state = getServerState(server);
  return html`<span class="server-icon is-${state}" aria-hidden="true">
    ${formatShortServerId(server.id)}${state === "leader" ? icon("i-flag") : nothing}
    ${state === "down" ? icon("i-x") : nothing}
  </span>`;
}

/**
 * Describes the server's vote, such as "no vote" or "weight 2". `unit` is what the quorum counts. For a simple
 * majority of servers, a voter needs no description, so the result is "".
 */
function formatVote(server: Server, unit: Quorum["unit"] = "servers"): string {
  if (server.voter === false) return "no vote";
  if (unit === "servers") return "";
  const weight = `weight ${server.weight ?? 1}`;
  return unit === "groups" ? `group ${escapeInvisible(server.group ?? "")}, ${weight}` : weight;
}
