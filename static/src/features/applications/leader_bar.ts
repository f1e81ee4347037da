// Draws a leader bar, a horizontal timeline of an application's leaders. A term is a period with one leader, or without
// any if `leader` is "". The current term has no `until`.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { renderTruncatedName } from "../../format/render_truncated";
import { formatTimeOfDay } from "../../format/times";
import type { Leadership } from "../../live/protocol";
import { styles } from "../../ui/styles_directive";
import "./leader_bar.css";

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
export function renderLeaderBar(history: readonly Leadership[], now: number, hours: number): TemplateResult {
  const start = now - hours * HOUR_MS;
  const toPercent = (time: number) => Math.min(100, Math.max(0, ((time - start) / (now - start)) * 100));
  const terms = history.filter(({ until }) => until === undefined || until > start);
  const firstTermLeft = toPercent(terms[0]?.since ?? now);
  const gapsAfterTerms = terms.map(({ until = now }, index) => {
    const nextTermStart = terms[index + 1]?.since ?? now;
    return renderGap(toPercent(until), toPercent(nextTermStart));
  });
  return html`<span class="leader-bar" role="img" aria-label=${describeTerms(terms)}>
    ${renderGap(0, firstTermLeft)} ${gapsAfterTerms}
    ${terms.map((term) => renderTerm(term, toPercent(term.since), toPercent(term.until ?? now)))}
  </span>`;
}

/** Draws an unobserved period, unless it is empty. `left` and `right` are percentages of the bar's width. */
function renderGap(left: number, right: number): unknown {
  if (right <= left) return nothing;
  const position = { left: `${left}%`, width: `${right - left}%` };
  return html`<i class="is-unobserved" data-tooltip="No data for this period" style=${styles(position)}></i>`;
}

function renderTerm({ leader, since, until }: Leadership, left: number, right: number): TemplateResult {
  const isCurrent = until === undefined;
  // The current term keeps a minimum width, however recently it began.
  const position = isCurrent
    ? { left: `min(${left}%, 100% - 5px)`, right: "0" }
    : { left: `${left}%`, width: `${right - left}%` };
  const period = `${formatTimeOfDay(since)} to ${isCurrent ? "now" : formatTimeOfDay(until)}`;
  const tooltip = `${escapeInvisible(leader) || "No leader"}, ${period}`;
  const currentClass = isCurrent ? "is-current" : "";
  const label = leader && right - left >= MIN_LABELED_WIDTH_PERCENT ? renderTruncatedName(leader) : nothing;
  return html`<i class=${leader ? currentClass : "is-leaderless"} data-tooltip=${tooltip} style=${styles(position)}
    >${label}</i
  >`;
}

function describeTerms(terms: readonly Leadership[]): string {
  if (!terms.length) return "No leader history";
  return terms
    .slice(-MAX_DESCRIBED_TERMS)
    .reverse()
    .map(({ leader, since }) => `${escapeInvisible(leader) || "no leader"} since ${formatTimeOfDay(since)}`)
    .join(", before that ");
}
