// Renders the "Leader elections" section of the Servers page, which has one row for each leader term.
//
// A term is the period in which one server was the leader, from `since` to `until`. Its other fields are:
// - `first_observed`: the term was already running when Zooscope started.
// - `last_observed`: the term was still running when Zooscope stopped.
// - `is_since_exact`: `since` was reported by the leader, rather than observed by polling.
// - `outage_ms`: how long there was no leader before the term, as measured by the new leader.
// - `election_ms`: the part of the outage that the election took.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { isStandalone } from "../../format/servers";
import { formatAge, formatDuration, formatTimeAgo, formatTimeOfDay } from "../../format/times";
import type { LeaderTerm, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { timeTravelLink } from "../../playback/point_in_time";
import "./leader_history.css";

/** If the lower bound of a range is below this, the range is shown as "less than" its upper bound. */
const MIN_LOWER_BOUND_MS = 50;

/** Returns the terms, newest first. */
export function getLeaderTerms(servers: Servers): LeaderTerm[] {
  // The keys are serial numbers.
  return Object.entries(servers.terms)
    .sort(([a], [b]) => Number(b) - Number(a))
    .map(([, term]) => term);
}

/** Whether the term began at an unknown time before `since`. */
export function hasUnknownStart(term: LeaderTerm): boolean {
  return Boolean(term.first_observed && !term.is_since_exact);
}

/**
 * Formats how long there was no leader before the term. Polling yields only a range, such as "1 s to 3 s". Returns ""
 * if the range is unknown.
 */
export function formatPolledOutage({ min_leaderless_ms: minMs, max_leaderless_ms: maxMs }: LeaderTerm): string {
  if (minMs === undefined || maxMs === undefined) return "";
  const min = formatDuration(minMs);
  const max = formatDuration(maxMs);
  if (min === max) return max;
  return minMs < MIN_LOWER_BOUND_MS ? `less than ${max}` : `${min} to ${max}`;
}

/** Formats the outage before the term as the leader measured it, and falls back to the polled range. */
export function formatElectionTime(term: LeaderTerm): string {
  if (term.outage_ms !== undefined) return formatDuration(term.outage_ms);
  return formatPolledOutage(term) || "not observed";
}

/** The number of recent terms that are always shown. Earlier terms are collapsed. */
const MAX_VISIBLE_TERMS = 12;

/** Lists the leader of each epoch and how long its election took. A standalone server has no elections. */
export function renderLeaderHistory(view: ViewState, servers: Servers | null): unknown {
  const terms = servers ? getLeaderTerms(servers) : [];
  if (isStandalone(view.ensemble?.servers) && terms.length < 2) return nothing;
  const emptyMessage = servers ? "Zooscope has not seen a leader yet." : "No data yet.";
  const emptyState = html`<p class="status-note">${emptyMessage}</p>`;
  return html`<section aria-labelledby="leader-history-title">
    <header class="status-header">
      <h2 id="leader-history-title">Leader elections</h2>
      ${servers ? html`<p>observed since ${formatTimeOfDay(servers.observed_since)}</p>` : nothing}
    </header>
    ${terms.length ? renderTerms(view, terms, servers?.leaderless_since) : emptyState}
  </section>`;
}

function renderTerms(view: ViewState, terms: LeaderTerm[], leaderlessSince: number | undefined): TemplateResult {
  const rows = terms.map((term) => renderTerm(view, term));
  const earlierRows = rows.slice(MAX_VISIBLE_TERMS);
  const earlier = html`<details class="leader-terms-earlier">
    <summary>${earlierRows.length} earlier</summary>
    <ol class="leader-terms">
      ${earlierRows}
    </ol>
  </details>`;
  const isLeaderless = leaderlessSince !== undefined;
  const hasElections = terms.length > 1 || isLeaderless;
  return html`<div class="leader-terms-header" aria-hidden="true">
      <span>Epoch</span><span>Leader</span><span>Term</span><span>Election</span>
    </div>
    <ol class="leader-terms">
      ${isLeaderless ? renderLeaderlessRow(leaderlessSince, view.now) : nothing} ${rows.slice(0, MAX_VISIBLE_TERMS)}
    </ol>
    ${earlierRows.length ? earlier : nothing} ${hasElections ? renderAccuracyNote(terms) : nothing}`;
}

function renderLeaderlessRow(since: number, now: number): TemplateResult {
  return html`<li class="leader-term is-leaderless">
    <span class="term-epoch">–</span>
    <span class="term-leader">no leader</span>
    <span class="term-period">since ${formatTimeOfDay(since)}</span>
    <span class="term-election">for ${formatAge(now - since)}</span>
  </li>`;
}

function renderTerm(view: ViewState, term: LeaderTerm): TemplateResult {
  const selectLeader = () => view.dispatch({ type: "select", selection: { kind: "server", id: term.leader } });
  const start = hasUnknownStart(term) ? `before ${formatTimeOfDay(term.since)}` : timeTravelLink(view, term.since);
  const end = term.until === undefined ? "" : ` – ${formatTimeOfDay(term.until)}`;
  const duration = formatTermDuration(term, view.now);
  return html`<li class="leader-term ${term.until === undefined ? "is-current" : ""}">
    <span class="term-epoch"><span class="visually-hidden">epoch </span>${term.epoch}</span>
    <span class="term-leader"><button @click=${selectLeader}>server ${escapeInvisible(term.leader)}</button></span>
    <span class="term-period">${start}${end}${duration ? html`<small>, ${duration}</small>` : nothing}</span>
    <span class="term-election">
      ${renderElection(term)} ${term.reason ? html`<small>Ended: ${escapeInvisible(term.reason)}.</small>` : nothing}
    </span>
  </li>`;
}

/** Formats how long a finished term lasted, or how long ago the current term began. */
function formatTermDuration(term: LeaderTerm, now: number): string {
  if (term.until === undefined) return hasUnknownStart(term) ? "" : formatTimeAgo(now - term.since);
  const duration = formatDuration(term.until - term.since);
  const isPartlyObserved = term.last_observed || hasUnknownStart(term);
  return isPartlyObserved ? `for ${duration} or longer` : duration;
}

/** Renders the outage before the term: the range that Zooscope's polling found, then the leader's own measurements. */
function renderElection(term: LeaderTerm): unknown {
  if (term.first_observed) return "Election not observed.";
  const reportedTimes = [
    term.outage_ms === undefined ? "" : formatDuration(term.outage_ms),
    term.election_ms === undefined ? "" : `${formatDuration(term.election_ms)} for the election`,
  ].filter(Boolean);
  const report = reportedTimes.length
    ? html`; <small>the leader reported ${reportedTimes.join(", including ")}</small>`
    : nothing;
  return html`<b>${formatPolledOutage(term) || "unknown time"}</b> without a leader${report}.`;
}

function renderAccuracyNote(terms: readonly LeaderTerm[]): TemplateResult {
  const hasReportedTimes = terms.some((term) => term.election_ms !== undefined || term.is_since_exact);
  const hint = hasReportedTimes
    ? "Times reported by the leader (mntr, AdminServer) are exact."
    : "Exact times come from the leader's mntr or AdminServer.";
  return html`<p class="status-note">
    Zooscope polls the servers once a second (twice during a failure), so observed election times are approximate.
    ${hint}
  </p>`;
}
