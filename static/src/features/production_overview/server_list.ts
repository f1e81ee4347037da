import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatList } from "../../format/text";
import { formatTimeOfDay } from "../../format/times";
import type { Server, ServerDetail, Servers } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";
import { getServerState, isServing, SERVER_COLUMNS } from "../ensemble";
import { formatRole, formatRoleDuration, formatServerAddress, sortServers } from "../overview";
import { openTarget, renderLink } from "../../ui/links";
import { NO_VALUE } from "./tile";
import "./server_list.css";

/** The overview shows only these columns of the table on the Servers page. */
const COLUMN_KEYS = ["lag", "latency", "outstanding", "connections", "watches", "uptime"];
const COLUMNS = SERVER_COLUMNS.filter(({ key }) => COLUMN_KEYS.includes(key));

/** Renders one row per server. A click anywhere in a row opens the server's details. */
export function renderServerList(host: AppComponent, details: Servers["details"]): TemplateResult {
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
    <table>
      <thead>
        <tr>
          <th scope="col">Server</th>
          <th scope="col">Role</th>
          ${COLUMNS.map(({ key, label }) => html`<th scope="col" data-column=${key}>${label}</th>`)}
        </tr>
      </thead>
      <tbody>
        ${servers.map((server) => renderRow(host, server, details[server.id] ?? {}))}
      </tbody>
    </table>
  </section>`;
}

/** Returns the versions without their build suffix, so "3.9.4-7246445" becomes "3.9.4". */
function getDistinctVersions(servers: readonly Server[]): string[] {
  const versions = servers.map(({ version }) => version?.split("-")[0] ?? "");
  return [...new Set(versions.filter(Boolean))];
}

function renderRow(host: AppComponent, server: Server, detail: ServerDetail): TemplateResult {
  const { now, selection } = host.view;
  const linkTarget = { server: server.id };
  const state = getServerState(server);
  const name = renderName(server);
  const hasFailed = state === "down" || state === "not-serving";
  // `formatRole` returns the longer "quorum leader".
  const role = server.role === "leading" ? "leader" : formatRole(server);
  // The reason, such as "connection refused", is also shown if the state is unknown, which is not a failure.
  const reason = isServing(server) ? "" : escapeInvisible(server.reason ?? "");
  const cells = COLUMNS.map(({ key, getCell }) => {
    const { value, isWarning } = getCell(server, detail, now);
    return html`<td data-column=${key} class=${isWarning ? "is-warning" : ""}>${value || NO_VALUE}</td>`;
  });
  const open = (event: Event): void => {
    // The link handles its own clicks, including those that open a new tab.
    if (!(event.target as Element).closest("a")) openTarget(host, linkTarget);
  };
  return html`<tr data-selected=${selection?.kind === "server" && selection.id === server.id} @click=${open}>
    <th scope="row">${renderLink(host, linkTarget, name)}</th>
    <td class="is-${state}">
      ${role} ${hasFailed ? html`<small>${formatRoleDuration(server, now)}</small>` : nothing}
      ${reason ? html`<small class="server-list-reason">${reason}</small>` : nothing}
    </td>
    ${cells}
  </tr>`;
}

/** Renders the ID and the address. A server whose `myid` is unknown has its address as its ID, which is shown once. */
function renderName(server: Server): TemplateResult {
  const id = server.id === server.address ? nothing : html`<b>${escapeInvisible(server.id)}</b>`;
  return html`${id} <span class="mono">${formatServerAddress(server)}</span>`;
}
