import { html, nothing, type TemplateResult } from "lit";
import { renderTruncatedName } from "../../format/render_truncated";
import { formatCount } from "../../format/numbers";
import { formatDuration, formatPointInTime, formatTimeOfDay } from "../../format/times";
import type { FailoverTiming, Leadership } from "../../live/protocol";

const MAX_LISTED_FAILOVERS = 8;

interface LeaderChange {
  previousLeader: string;
  newTerm: Leadership;
}

/**
 * Renders the list of an application's recent leader changes, with the duration of each. `history` lists its terms,
 * oldest first. A term is a period with one leader, or a period without any, in which case `leader` is "".
 */
export function renderFailovers(history: readonly Leadership[], now: number): unknown {
  const [firstTerm] = history;
  if (!firstTerm) return nothing;
  const heading = html`<h3 class="pane-heading">Failovers</h3>`;
  const failovers = findFailovers(history);
  if (!failovers.length) {
    return html`${heading}
      <p class="pane-note">No failover since ${formatPointInTime(firstTerm.since, now)}. There is no earlier data.</p>`;
  }
  const hiddenCount = failovers.length - MAX_LISTED_FAILOVERS;
  const overflowNote = html`<p class="pane-note">and ${formatCount(hiddenCount)} more in the last 24 hours</p>`;
  return html`${heading}
    <ul class="failovers">
      ${failovers.slice(0, MAX_LISTED_FAILOVERS).map(renderFailover)}
    </ul>
    ${hiddenCount > 0 ? overflowNote : nothing}`;
}

/**
 * Returns the failovers, newest first. A failover is a change of the leader's session, even if the name is the same.
 */
export function findFailovers(history: readonly Leadership[]): LeaderChange[] {
  const terms = history.filter(({ leader }) => leader);
  return terms
    .flatMap((newTerm, index) => {
      const previous = terms[index - 1];
      return previous && previous.session !== newTerm.session ? [{ previousLeader: previous.leader, newTerm }] : [];
    })
    .reverse();
}

function renderFailover({ previousLeader, newTerm }: LeaderChange): TemplateResult {
  const { leader } = newTerm;
  const change =
    previousLeader === leader
      ? html`<b>${renderTruncatedName(leader)}</b> again`
      : html`${renderTruncatedName(previousLeader, [leader])} to
          <b>${renderTruncatedName(leader, [previousLeader])}</b>`;
  // `since_or_earlier` means that the term had already begun when Zooscope first saw it.
  const timing = newTerm.since_or_earlier
    ? "Not observed. It happened at or before this time"
    : formatFailoverTiming(newTerm.failover);
  return html`<li>
    <time>${formatTimeOfDay(newTerm.since)}</time>
    <span>${change} <small>${timing}</small></span>
  </li>`;
}

/**
 * Describes how long a failover took. `timing` is undefined if Zooscope did not observe the whole failover.
 *
 * Detection is the time from the leader's failure until its znode is deleted. The election is the time from that
 * deletion until a new leader takes over.
 */
export function formatFailoverTiming(timing: FailoverTiming | undefined): string {
  if (!timing) return "Duration unknown";
  const election = timing.election_ms >= 1 ? formatDuration(timing.election_ms) : "no gap observed";
  return `${formatDetection(timing)}. Election: ${election}`;
}

/**
 * `reason` says whether the previous leader "released" its znode, its session "expired", or this is "unknown". If the
 * detection time was not measured, the session timeout is its approximate upper bound.
 */
function formatDetection({ reason, detection_ms: detectionMs, session_timeout_ms: timeoutMs }: FailoverTiming): string {
  if (reason === "released") return "Handover without a session timeout";
  if (detectionMs !== undefined) return `Detection: ${formatDuration(detectionMs)}`;
  const label = reason === "expired" ? "Detection" : "Detection, if it crashed";
  if (timeoutMs === undefined) return `${label}: unknown, not included`;
  return `${label}: up to about ${formatDuration(timeoutMs)} (session timeout)`;
}
