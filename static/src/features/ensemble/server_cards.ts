import { html, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { formatCount } from "../../format/numbers";
import type { Server } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { sortServers } from "../overview";
import { formatServerProblem, isServerSelected, renderServerName } from "./server_name";
import { getServerState } from "./server_state";
import "./server_cards.css";

/** Renders a compact list of the servers, for the top of the page while the charts push the table out of view. */
export function renderServerCards(view: ViewState): TemplateResult {
  const cards = repeat(
    sortServers(view.ensemble?.servers ?? {}),
    (server) => server.id,
    (server) => renderCard(view, server),
  );
  return html`<ul class="server-cards" aria-label="Servers">
    ${cards}
  </ul>`;
}

function renderCard(view: ViewState, server: Server): TemplateResult {
  const select = () => view.dispatch({ type: "select", selection: { kind: "server", id: server.id } });
  const status = formatServerProblem(server, view.now) || renderLag(server);
  return html`<li
    class="is-${getServerState(server)}"
    ?data-selected=${isServerSelected(view, server)}
    @click=${select}
  >
    ${renderServerName(view, server, status)}
  </li>`;
}

function renderLag(server: Server): TemplateResult | string {
  // Lag is measured against the leader.
  if (getServerState(server) === "leader") return "";
  if (server.lag === undefined) return "lag unknown";
  return server.lag > 0 ? html`<b class="server-lag-warning">lag ${formatCount(server.lag)}</b>` : "lag 0";
}
