import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { Ensemble, LeaderTerm, Servers } from "../../live/protocol";
import { isQuorumLost } from "../overview";
import { formatElectionTime, getLeaderTerms, hasUnknownStart } from "./leader_terms";

/** Renders the entries of a description list: the leader, the epoch and the duration of the last election. */
export function renderLeaderFacts(ensemble: Ensemble, servers: Servers, now: number): unknown[] {
  const epoch = ensemble.epoch === undefined ? nothing : renderFact("Epoch", ensemble.epoch);
  const term = getCurrentTerm(servers);
  if (!ensemble.leader || !term) return [renderMissingLeader(ensemble, servers, now), epoch];
  return [renderLeader(ensemble, ensemble.leader, term, now), epoch, renderLastElection(term)];
}

/** Returns the term (the period in which one server leads) that is in progress, if there is one. */
function getCurrentTerm(servers: Servers): LeaderTerm | undefined {
  const [latestTerm] = getLeaderTerms(servers);
  const hasEnded = latestTerm?.until !== undefined;
  return hasEnded ? undefined : latestTerm;
}

function renderLeader(ensemble: Ensemble, leaderId: string, term: LeaderTerm, now: number): TemplateResult {
  const label = ensemble.servers[leaderId]?.role === "standalone" ? "Standalone" : "Leader";
  const note = hasUnknownStart(term) ? `since ${formatTimeOfDay(term.since)} or earlier` : formatSince(term.since, now);
  return renderFact(label, `server ${escapeInvisible(leaderId)}`, note);
}

function renderMissingLeader(ensemble: Ensemble, servers: Servers, now: number): TemplateResult {
  const note = servers.leaderless_since === undefined ? "" : formatSince(servers.leaderless_since, now);
  return renderFact("Leader", isQuorumLost(ensemble.quorum) ? "none" : "unknown", note);
}

function formatSince(since: number, now: number): string {
  return `since ${formatTimeOfDay(since)}, ${formatTimeAgo(now - since)}`;
}

/** Shows how long the election that began `term` took. */
function renderLastElection(term: LeaderTerm): TemplateResult | typeof nothing {
  // This term was already in progress when Zooscope started, so Zooscope did not see its election.
  if (term.first_observed) return nothing;
  // `outage` is the leader's own measurement. It starts only when the leader noticed the failure.
  const isMeasuredByLeader = term.outage !== undefined;
  return renderFact("Last election", formatElectionTime(term), isMeasuredByLeader ? "excluding detection" : "");
}

function renderFact(label: string, value: string | number, note = ""): TemplateResult {
  return html`<div>
    <dt>${label}</dt>
    <dd><b>${value}</b>${note ? html` <small>${note}</small>` : nothing}</dd>
  </div>`;
}
