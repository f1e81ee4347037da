// Draws the band below the nodes: a box for each server, a caption and the state of the quorum.
import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import { formatZxid, pluralize } from "../../format/numbers";
import { isQuorumLost } from "../../format/quorum";
import { formatRole, formatRoleDuration, formatServerAddress, sortServers } from "../../format/servers";
import { overviewHooks } from "../../live/overview";
import type { Ensemble, Server } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { renderAddServerButton } from "../actions";
import "../ensemble";
import { type LocatedStep, renderSteps } from "../summary";
import "./ensemble_band.css";

export function renderEnsembleBand(
  view: ViewState,
  steps: readonly LocatedStep[],
  showsHeartbeats = false,
): TemplateResult {
  const { ensemble } = view;
  const servers = sortServers(ensemble?.servers ?? {});
  const selectedId = view.selection?.kind === "server" ? view.selection.id : "";
  // Only one server is a tab stop. The arrow keys lead to the others.
  const tabStopId = ensemble?.servers[selectedId] ? selectedId : servers[0]?.id;
  const renderColumn = (server: Server): TemplateResult => {
    const { id } = server;
    const status = getServerStatus(server, view.now, isAwaitingFirstWrite(server, ensemble));
    const label = [`server ${escapeInvisible(id)}`, formatRole(server), ...status].filter(Boolean).join(", ");
    return html`<div class="server-column">
      <button
        class="diagram-button server-box is-${server.role} ${server.link_fault ? "has-link-fault" : ""}"
        tabindex=${id === tabStopId ? 0 : -1}
        aria-label=${label}
        aria-pressed=${id === selectedId}
        data-tooltip=${formatServerAddress(server)}
        @click=${() => view.dispatch({ type: "select", selection: { kind: "server", id } })}
      >
        <bdi class="server-box-name">server ${escapeInvisible(id)}</bdi>
        <span class="role">${server.role === "leading" ? FLAG : nothing}${formatRole(server)}</span>
        ${status.map((text) => html` <span class="server-line">${text}</span>`)}
      </button>
      ${renderSteps(steps, "server", id)}
    </div>`;
  };
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  const note = overviewHooks.hidesExplanations(view)
    ? ""
    : describeEnsemble(ensemble, showsHeartbeats && Boolean(view.status?.lab));
  return html`<div class="band">
    <div class="band-columns">${repeat(servers, ({ id }) => id, renderColumn)}</div>
    <div class="band-title">
      <h2>The ensemble</h2>
      ${renderSteps(steps, "ensemble", "")}
      <p class="band-note" data-tooltip=${note && view.status?.lab ? ZXID_EXPLANATION : nothing}>${note}</p>
      ${ensemble && ensemble.has_responded !== false ? renderQuorum(ensemble) : nothing}
      ${view.status?.lab ? renderAddServerButton(view) : html`<zs-reconfig-button .change=${"add"}></zs-reconfig-button>`}
    </div>
  </div>`;
}

const ZXID_EXPLANATION =
  "A zxid numbers a write: 2:14 is write 14 of epoch 2. Each new quorum leader starts a new epoch at write 0.";

/** Returns whether a follower has every write, but still shows the previous epoch because the new one has no write. */
function isAwaitingFirstWrite({ zxid, lag }: Server, ensemble: Ensemble | null): boolean {
  const leaderZxid = ensemble?.servers[ensemble.leader ?? ""]?.zxid;
  return Boolean(zxid && leaderZxid && lag === 0 && BigInt(zxid) >> 32n < BigInt(leaderZxid) >> 32n);
}

const FLAG = html`<svg class="flag" viewBox="-2 -21 19 22">
  <path d="M0 0V-19M0 -19H15L11.5 -13.5L15 -8H0Z"></path>
</svg>`;

/** Returns the two lines under a server's role. The first names its problem, if it has one. Either can be "". */
export function getServerStatus(server: Server, now: number, isUpToDate = false): [string, string] {
  const { role, link_fault: linkFault, connections, lag, zxid } = server;
  if (role === "unknown" || role === "down") {
    const process = server.process && server.process !== "running" ? `process ${server.process}` : "";
    const reason = server.address ? process || escapeInvisible(server.reason || "no response") : "address unknown";
    return [reason, role === "down" ? formatRoleDuration(server, now) : ""];
  }
  const comparison = lag ? `${lag} behind` : isUpToDate ? "up to date" : "";
  const progress = [zxid ? `zxid ${formatZxid(zxid)}` : "", comparison].filter(Boolean).join(" · ");
  if (linkFault) return [linkFault === "slow" ? "slow links" : linkFault, progress];
  if (role === "looking") return [escapeInvisible(server.reason || "not serving"), formatRoleDuration(server, now)];
  // If Zooscope cannot reach a server that has a role, the quorum leader has reported it as a synced follower.
  if (server.contact) return ["in sync, unreachable", progress];
  return [connections === undefined ? "" : pluralize(connections, "connection"), progress];
}

/** Returns the caption that follows the title "The ensemble". */
function describeEnsemble(ensemble: Ensemble | null, explainsSymbols: boolean): string {
  if (!ensemble || ensemble.has_responded === false) return "has not responded yet.";
  const { quorum, leader } = ensemble;
  // `is_lower_bound` means that Zooscope cannot see every voting server, so there may be others.
  if (Object.keys(ensemble.servers).length === 1 && !quorum.is_lower_bound)
    return "has only one server. Nothing can be read or written without it.";
  if (quorum.uncertain) return "may have a quorum: too few servers are reachable to confirm it.";
  const servers = Object.values(ensemble.servers);
  if (!quorum.has_quorum)
    return servers.some(({ role }) => role === "read-only")
      ? "has no quorum leader, so writes fail, and reads may be stale."
      : "has no quorum leader, so nothing can be read or written.";
  if (!leader) return "has a quorum leader, but Zooscope cannot identify it.";
  if (servers.some((server) => isAwaitingFirstWrite(server, ensemble)))
    return "has begun a new epoch. The followers’ zxids change with its first write.";
  return explainsSymbols
    ? "elects a leader, which numbers each write (zxid). The dots are heartbeats."
    : "elects its own leader, which orders all writes.";
}

function renderQuorum({ quorum }: Ensemble): TemplateResult {
  const isLost = isQuorumLost(quorum);
  return html`<p class="quorum ${isLost ? "lost" : "held"}">
    <b>${isLost ? "No quorum:" : "Quorum:"}</b> ${escapeInvisible(quorum.message)}
  </p>`;
}
