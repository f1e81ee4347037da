// The buttons that inject faults into the simulated network links of a node (a client process of the lab) or a server.
// They appear in the inspector, the side panel for the selected item.
//
// An endpoint is a node or a server, and its peers are the servers to which it has network links. A link is "open" if
// it is healthy, and "cut" if it is partitioned.

import { html, nothing, type TemplateResult } from "lit";
import type { ViewState } from "../../live/view";
import { icon, severityMeter } from "../../ui/icons";
import { type Action, LINK_ACTIONS } from "../overview";
import { renderActionButton } from "./action_button";
import { ALL_SERVERS, getLinkId, getPeers, isServer } from "./endpoints";
import { getLinkState, type LinkState } from "./link_state";
import { getQuorumWarning } from "./partitions";

/** The latency that the inspector's Slow button adds. The form on the lab page allows other values. */
const LATENCY_MS = 200;
/** Link faults can be undone, so they fill only one bar of the severity meter. */
const REVERSIBLE_SEVERITY = 1;

/** Renders the inspector's buttons that partition, slow down or heal all links of a node or server. */
export function renderLinkActions(view: ViewState, endpoint: string): TemplateResult | typeof nothing {
  // `network` is true if the lab simulates the network.
  if (!view.lab?.network) return nothing;
  const peers = getPeers(view, endpoint);
  const actions = LINK_ACTIONS.filter((action) => view.permissions.has(action.method));
  if (!actions.length || !peers.length) return nothing;
  const state = getLinkState(view.lab, endpoint, peers);
  const title = isServer(endpoint) ? "Links to the other servers" : "Link to the ensemble";
  return html`<div class="action-group" data-impact="undo">
    <h3>${severityMeter(REVERSIBLE_SEVERITY)}${title}</h3>
    ${actions.map((action) => renderAction(view, endpoint, action, state))}
  </div>`;
}

function renderAction(view: ViewState, endpoint: string, action: Action, state: LinkState): TemplateResult {
  const { method } = action;
  const link = { from: endpoint, to: ALL_SERVERS, both: true }; // In both directions.
  const disabled = (method === "link.heal" && state === "open") || (method === "link.cut" && state === "cut");
  const warning = method === "link.cut" && !disabled ? getQuorumWarning(view.lab, link) : "";
  // An action with a warning asks for confirmation, which the ellipsis in its label indicates.
  const button = renderActionButton(
    view,
    {
      method,
      id: getLinkId(endpoint, ALL_SERVERS),
      body: method === "link.slow" ? { ...link, latency: LATENCY_MS } : link,
      className: "btn-line",
      ariaLabel: `${action.label} the link of ${endpoint}`,
      disabled,
    },
    html`${icon(action.icon)}${action.label}${warning ? "…" : nothing}`,
  );
  return html`<div class="action-row" aria-disabled=${disabled || view.connection.stale}>
    ${button}
    <span>${warning || describeEffect(endpoint, method, state)}</span>
  </div>`;
}

function describeEffect(endpoint: string, method: string, state: LinkState): string {
  if (method === "link.cut") return describePartition(endpoint, state);
  if (method === "link.slow") return `Adds ${LATENCY_MS} ms of latency in each direction for one minute.`;
  return state === "open" ? "The link is healthy." : "Heals the link and delivers delayed packets.";
}

function describePartition(endpoint: string, state: LinkState): string {
  if (state === "cut") return "Already partitioned.";
  return isServer(endpoint)
    ? "Isolates it from the other servers for one minute. Clients can still reach it."
    : "Blocks all traffic for one minute. Its session may expire.";
}
