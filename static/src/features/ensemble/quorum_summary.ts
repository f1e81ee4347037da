import { html, nothing, type TemplateResult } from "lit";
import type { Ensemble, ErrorInfo, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { isQuorumLost, overviewHooks } from "../overview";
import { renderLeaderFacts } from "./leader_facts";
import { renderQuorumMeter } from "./quorum_meter";
import "./quorum_summary.css";

const NO_RESPONSE_MESSAGE = "No server has responded yet";

/**
 * Shows whether there is a quorum, how many servers it can lose, and which server is the leader. `servers` is null
 * until the servers' details have loaded, and `problem` is the error if loading failed. `serverCards` goes below the rest.
 */
export function renderQuorumSummary(
  view: ViewState,
  servers: Servers | null,
  problem: ErrorInfo | null,
  serverCards: unknown,
): TemplateResult {
  const { ensemble } = view;
  const content =
    ensemble && servers
      ? [renderContent(view, ensemble, servers), serverCards]
      : html`<h1 class="status-headline" id="quorum-title">${getPlaceholder(ensemble, problem)}</h1>`;
  return html`<section class="quorum-summary" aria-labelledby="quorum-title">${content}</section>`;
}

function getPlaceholder(ensemble: ViewState["ensemble"], problem: ErrorInfo | null): string {
  if (ensemble && !hasAnyServerResponded(ensemble)) return NO_RESPONSE_MESSAGE;
  return problem?.message ?? "Polling the servers…";
}

function hasAnyServerResponded(ensemble: Ensemble): boolean {
  return ensemble.answered !== false;
}

function renderContent(view: ViewState, ensemble: Ensemble, servers: Servers): TemplateResult {
  const { now } = view;
  const { quorum } = servers;
  const hasResponded = hasAnyServerResponded(ensemble);
  // `foreign` lists the addresses in the connect string that belong to a different ZooKeeper installation.
  const hasForeignServers = Boolean(ensemble.foreign?.length);
  const isCritical = isQuorumLost(ensemble.quorum) || hasForeignServers;
  // In classroom mode, explanations are hidden while students vote on a question, because they could reveal the answer.
  const showsExplanations = !overviewHooks.hidesExplanations(view);
  // The headline reads "STATUS: VERDICT", where the verdict is the effect on the quorum, such as "can lose none".
  const { status, verdict } = hasResponded ? quorum : { status: NO_RESPONSE_MESSAGE, verdict: "" };
  const description = html`<p class="quorum-description">${quorum.sentences.join(" ")}</p>`;
  return html`<div>
      <h1 class="status-headline ${isCritical ? "is-critical" : ""}" id="quorum-title">
        ${isCritical ? icon("i-warn") : nothing}
        <span>${status}${verdict && showsExplanations ? html`: <b>${verdict}</b>` : nothing}</span>
      </h1>
      ${hasResponded && showsExplanations ? description : nothing}
    </div>
    <div class="quorum-side">
      ${renderQuorumMeter(quorum.groups, ensemble.servers, showsExplanations)}
      ${hasResponded ? html`<dl class="quorum-facts">${renderLeaderFacts(ensemble, servers, now)}</dl>` : nothing}
    </div>`;
}
