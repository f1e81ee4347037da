// Sorts and formats leader terms. A term is the period in which one server was the leader.
//
// `since` is when Zooscope first saw the term or, if `exact` is set, the start that the leader reported.
// `first_observed` marks a term that was already running when Zooscope started.
import { formatDuration } from "../../format/times";
import type { LeaderTerm, Servers } from "../../live/protocol";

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
  return Boolean(term.first_observed && !term.exact);
}

/**
 * Formats how long there was no leader before the term. Polling yields only a range, such as "1 s to 3 s". Returns ""
 * if the range is unknown.
 */
export function formatPolledOutage({ gap_low: minMs, gap_high: maxMs }: LeaderTerm): string {
  if (minMs === undefined || maxMs === undefined) return "";
  const min = formatDuration(minMs);
  const max = formatDuration(maxMs);
  if (min === max) return max;
  return minMs < MIN_LOWER_BOUND_MS ? `less than ${max}` : `${min} to ${max}`;
}

/** Formats the outage before the term as the leader measured it, and falls back to the polled range. */
export function formatElectionTime(term: LeaderTerm): string {
  if (term.outage !== undefined) return formatDuration(term.outage);
  return formatPolledOutage(term) || "not observed";
}
