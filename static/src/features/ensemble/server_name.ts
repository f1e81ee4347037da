import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Quorum, Server } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { formatRole, formatRoleDuration, formatServerAddress, ROLE_LABELS } from "../overview";
import { renderLastSeen } from "./server_facts";
import { formatShortServerId, isNumericServerId } from "./server_id";
import { getServerState, isServing } from "./server_state";
import "./server_name.css";
import "./server_icon.css";

/**
 * Renders a button with the server's ID, role and address, and `status` below them. The enclosing table row or card
 * handles the click, and has the class for the server's state.
 */
export function renderServerName(
  view: ViewState,
  server: Server,
  status: unknown,
  { showsVersion = false } = {},
): TemplateResult {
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

export function isServerSelected({ selection }: ViewState, server: Server): boolean {
  return selection?.kind === "server" && selection.id === server.id;
}

/** Describes what is wrong with a server and, unless it is serving, for how long. Returns "" for a healthy server. */
export function formatServerProblem(server: Server, now: number): string {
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
