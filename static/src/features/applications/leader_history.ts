// An application's past leaders, as a horizontal bar and as a list of failovers. A term is a period with one leader, or
// without any if `leader` is "". The current term has no `until`.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatCount } from "../../format/numbers";
import { capitalize } from "../../format/text";
import { formatDuration, formatPointInTime, formatTimeOfDay } from "../../format/times";
import { renderTruncatedName } from "../../format/truncated_names";
import type { FailoverTiming, Leadership } from "../../live/protocol";
import { styles } from "../../ui/styles_directive";
import type { LeaderNoun } from "./application";
import "./leader_history.css";

const HOUR_MS = 3_600_000;
/** A term shows its leader's name only if it covers at least this percentage of the bar. */
const MIN_LABELED_WIDTH_PERCENT = 40;
const MAX_DESCRIBED_TERMS = 4;

/** Returns how many hours all leader bars show: 1 or 6 if that is enough to cover every history, and otherwise 24. */
export function getLeaderBarHours(histories: Readonly<Record<string, readonly Leadership[]>>, now: number): number {
  const earliest = Math.min(now, ...Object.values(histories).map((terms) => terms[0]?.since ?? now));
  return [1, 6].find((hours) => now - earliest <= hours * HOUR_MS) ?? 24;
}

/** Draws the leader terms of the last `hours` from left to right. Unobserved periods are dotted. */
export function renderLeaderBar(
  history: readonly Leadership[],
  now: number,
  hours: number,
  noun: LeaderNoun,
): TemplateResult {
  const start = now - hours * HOUR_MS;
  const toPercent = (time: number) => Math.min(100, Math.max(0, ((time - start) / (now - start)) * 100));
  const terms = history.filter(({ until }) => until === undefined || until > start);
  const firstTermLeft = toPercent(terms[0]?.since ?? now);
  const gapsAfterTerms = terms.map(({ until = now }, index) => {
    const nextTermStart = terms[index + 1]?.since ?? now;
    return renderGap(toPercent(until), toPercent(nextTermStart));
  });
  return html`<span class="leader-bar" role="img" aria-label=${describeTerms(terms, noun)}>
    ${renderGap(0, firstTermLeft)} ${gapsAfterTerms}
    ${terms.map((term) => renderTerm(term, toPercent(term.since), toPercent(term.until ?? now), noun))}
  </span>`;
}

/** Draws an unobserved period, unless it is empty. `left` and `right` are percentages of the bar's width. */
function renderGap(left: number, right: number): unknown {
  if (right <= left) return nothing;
  const position = { left: `${left}%`, width: `${right - left}%` };
  return html`<i class="is-unobserved" data-tooltip="No data for this period" style=${styles(position)}></i>`;
}

function renderTerm(
  { leader, since, until }: Leadership,
  left: number,
  right: number,
  noun: LeaderNoun,
): TemplateResult {
  const isCurrent = until === undefined;
  // The current term keeps a minimum width, however recently it began.
  const position = isCurrent
    ? { left: `min(${left}%, 100% - 5px)`, right: "0" }
    : { left: `${left}%`, width: `${right - left}%` };
  const period = `${formatTimeOfDay(since)} to ${isCurrent ? "now" : formatTimeOfDay(until)}`;
  const tooltip = `${escapeInvisible(leader) || `No ${noun}`}, ${period}`;
  const currentClass = isCurrent ? "is-current" : "";
  const label = leader && right - left >= MIN_LABELED_WIDTH_PERCENT ? renderTruncatedName(leader) : nothing;
  return html`<i class=${leader ? currentClass : "is-leaderless"} data-tooltip=${tooltip} style=${styles(position)}
    >${label}</i
  >`;
}

function describeTerms(terms: readonly Leadership[], noun: LeaderNoun): string {
  if (!terms.length) return `No ${noun} history`;
  return terms
    .slice(-MAX_DESCRIBED_TERMS)
    .reverse()
    .map(({ leader, since }) => `${escapeInvisible(leader) || `no ${noun}`} since ${formatTimeOfDay(since)}`)
    .join(", before that ");
}

const MAX_LISTED_FAILOVERS = 8;
const MIN_SHOWN_VACANCY_MS = 1_000;

interface LeaderChange {
  previousLeader: string;
  newTerm: Leadership;
}

/**
 * Renders the list of an application's recent leader changes, with how each came about. `history` lists its terms,
 * oldest first. A term is a period with one leader, or a period without any, in which case `leader` is "".
 */
export function renderFailovers(history: readonly Leadership[], now: number, noun: LeaderNoun): unknown {
  const [firstTerm] = history;
  if (!firstTerm) return nothing;
  const change = noun === "holder" ? "handover" : "failover";
  const heading = html`<h3 class="pane-heading">${capitalize(change)}s</h3>`;
  const failovers = findFailovers(history);
  if (!failovers.length) {
    return html`${heading}
      <p class="pane-note">
        No ${change} since ${formatPointInTime(firstTerm.since, now)}. There is no earlier data.
      </p>`;
  }
  const hiddenCount = failovers.length - MAX_LISTED_FAILOVERS;
  const items = failovers.map((failover) => renderFailover(failover, now, noun));
  const overflowNote = html`<details>
    <summary class="pane-note">${formatCount(hiddenCount)} more</summary>
    <ul class="failovers">
      ${items.slice(MAX_LISTED_FAILOVERS)}
    </ul>
  </details>`;
  return html`${heading}
    <ul class="failovers">
      ${items.slice(0, MAX_LISTED_FAILOVERS)}
    </ul>
    ${hiddenCount > 0 ? overflowNote : nothing}
    ${noun === "leader" ? html`<p class="pane-note">ZooKeeper does not show the downtime of a failover.</p>` : nothing}`;
}

/**
 * Returns the failovers, newest first. A failover is a change of the leader's session, even if the name is the same.
 * For Patroni, it is a promotion, which starts a new timeline.
 */
export function findFailovers(history: readonly Leadership[]): LeaderChange[] {
  const failovers: LeaderChange[] = [];
  let previous: Leadership | undefined;
  for (const term of history) {
    if (!term.leader || (previous?.timeline && !term.timeline)) continue;
    const isNew = previous?.timeline
      ? previous.timeline !== term.timeline || previous.leader !== term.leader
      : previous?.session !== term.session;
    if (previous && isNew) failovers.unshift({ previousLeader: previous.leader, newTerm: term });
    previous = term;
  }
  return failovers;
}

function renderFailover({ previousLeader, newTerm }: LeaderChange, now: number, noun: LeaderNoun): TemplateResult {
  const { leader } = newTerm;
  const change =
    previousLeader === leader
      ? html`<b>${renderTruncatedName(leader)}</b> again`
      : html`${renderTruncatedName(previousLeader, [leader])} to
          <b>${renderTruncatedName(leader, [previousLeader])}</b>`;
  // `since_or_earlier` means that the term had already begun when Zooscope first saw it.
  const timing = newTerm.since_or_earlier
    ? "Not observed. It happened at or before this time"
    : formatFailoverTiming(newTerm.failover, noun);
  return html`<li>
    <time>${formatPointInTime(newTerm.since, now)}</time>
    <span>${change}${newTerm.timeline ? `, timeline ${newTerm.timeline}` : nothing} <small>${timing}</small></span>
  </li>`;
}

/**
 * Describes how the previous term ended, without a figure that could be taken for the application's downtime. `timing`
 * is undefined if Zooscope did not observe the whole failover.
 */
export function formatFailoverTiming(timing: FailoverTiming | undefined, noun: LeaderNoun = "leader"): string {
  if (!timing) return "Duration unknown";
  const vacancy = formatDuration(timing.election_ms);
  const isLock = noun === "holder";
  // Only the lab knows when a leader failed.
  if (timing.detection_ms !== undefined)
    return `Detection: ${formatDuration(timing.detection_ms)}. ${isLock ? "Handover" : "Election"}: ${vacancy}`;
  const cause = formatCause(timing, isLock ? "Lock" : "Role");
  if (timing.election_ms < MIN_SHOWN_VACANCY_MS) return cause;
  return `${cause}. ${isLock ? "The lock was then free" : "The role was then vacant"} for ${vacancy}`;
}

/** The session timeout is the approximate upper bound of the time for which a failure goes unnoticed. */
function formatCause(
  { reason, session_timeout_ms: timeoutMs, expired_by: user }: FailoverTiming,
  held: "Lock" | "Role",
): string {
  if (user) return `Session expired by ${escapeInvisible(user)}`;
  if (reason === "released") return `${held} released without a session timeout`;
  const delay = timeoutMs === undefined ? "a session timeout" : `up to about ${formatDuration(timeoutMs)}`;
  return reason === "expired"
    ? `Failure, noticed after ${delay}`
    : `${held} released, or a failure noticed after ${delay}`;
}
