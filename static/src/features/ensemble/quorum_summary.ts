import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { Ensemble, LeaderTerm, Problem, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { formatFindingCount, getActiveFindings } from "../health";
import { isQuorumLost, overviewHooks } from "../overview";
import { formatElectionTime, getLeaderTerms, hasUnknownStart } from "./leader_terms";
import { renderQuorumMeter } from "./quorum_meter";
import "./quorum_summary.css";

const NO_RESPONSE_MESSAGE = "No server has responded yet";

/** Shows whether there is a quorum, how many servers it can lose, and which server is the leader. */
export function renderQuorumSummary(view: ViewState, servers: Servers | null, problem: Problem | null): TemplateResult {
  const { ensemble } = view;
  const placeholder = ensemble?.answered === false ? NO_RESPONSE_MESSAGE : (problem?.message ?? "Polling the servers…");
  const content =
    ensemble && servers
      ? renderContent(view, ensemble, servers)
      : html`<h1 class="status-headline" id="quorum-title">${placeholder}</h1>`;
  return html`<section class="quorum-summary" aria-labelledby="quorum-title">${content}</section>`;
}

function renderContent(view: ViewState, ensemble: Ensemble, servers: Servers): TemplateResult {
  const { quorum } = servers;
  const hasResponded = ensemble.answered !== false;
  // `foreign` lists the addresses in the connect string that belong to a different ZooKeeper installation.
  const hasForeignServers = Boolean(ensemble.foreign?.length);
  const isCritical = isQuorumLost(ensemble.quorum) || hasForeignServers;
  // Explanations are hidden while a class votes on a question, because they could reveal the answer.
  const showsExplanations = !overviewHooks.hidesExplanations(view);
  // The headline reads "STATUS: VERDICT", where the verdict is the effect on the quorum, such as "can lose none".
  const { status, verdict } = hasResponded ? quorum : { status: NO_RESPONSE_MESSAGE, verdict: "" };
  const description = html`<p class="quorum-description">
    ${quorum.sentences.join(" ")} ${isCritical ? nothing : renderCriticalFindings(view)}
  </p>`;
  return html`<div>
      <h1 class="status-headline ${isCritical ? "is-critical" : ""}" id="quorum-title">
        ${isCritical ? icon("i-warn") : nothing}
        <span>${status}${verdict && showsExplanations ? html`: <b>${verdict}</b>` : nothing}</span>
      </h1>
      ${hasResponded && showsExplanations ? description : nothing}
    </div>
    <div class="quorum-side">
      ${renderQuorumMeter(quorum.groups, ensemble.servers, showsExplanations)}
      ${hasResponded ? html`<dl class="quorum-facts">${renderFacts(ensemble, servers, view.now)}</dl>` : nothing}
    </div>`;
}

/**
 * Adds a warning about critical health findings. The stated fault tolerance ignores these problems, although they can
 * make all servers fail at once.
 */
function renderCriticalFindings(view: ViewState): unknown {
  const count = getActiveFindings(view, "critical").length;
  if (count === 0) return nothing;
  return html`<b class="quorum-findings"
    >However, the health checks report ${formatFindingCount(count, "critical")}.</b
  >`;
}

function renderFacts(ensemble: Ensemble, servers: Servers, now: number): unknown[] {
  const { leader } = ensemble;
  // A term is the period in which one server was the leader. The latest one comes first.
  const [term] = getLeaderTerms(servers);
  const epoch = ensemble.epoch === undefined ? nothing : renderFact("Epoch", ensemble.epoch);
  const hasTermEnded = term?.until !== undefined;
  if (!leader || !term || hasTermEnded) {
    const leaderlessNote = servers.leaderless_since === undefined ? "" : formatSince(servers.leaderless_since, now);
    return [renderFact("Leader", isQuorumLost(ensemble.quorum) ? "none" : "unknown", leaderlessNote), epoch];
  }
  const label = ensemble.servers[leader]?.role === "standalone" ? "Standalone" : "Leader";
  const startNote = hasUnknownStart(term)
    ? `since ${formatTimeOfDay(term.since)} or earlier`
    : formatSince(term.since, now);
  return [renderFact(label, `server ${escapeInvisible(leader)}`, startNote), epoch, renderLastElection(term)];
}

function formatSince(since: number, now: number): string {
  return `since ${formatTimeOfDay(since)}, ${formatTimeAgo(now - since)}`;
}

/** Shows how long the election that began `term` took. */
function renderLastElection(term: LeaderTerm): TemplateResult | typeof nothing {
  // This term was already in progress when Zooscope started, so Zooscope did not see its election.
  if (term.first_observed) return nothing;
  // The leader measures an outage from when it noticed the failure, which omits the time that it took to notice.
  const isMeasuredByLeader = term.outage !== undefined;
  return renderFact("Last election", formatElectionTime(term), isMeasuredByLeader ? "excluding detection" : "");
}

function renderFact(label: string, value: string | number, note = ""): TemplateResult {
  return html`<div>
    <dt>${label}</dt>
    <dd><b>${value}</b>${note ? html` <small>${note}</small>` : nothing}</dd>
  </div>`;
}
