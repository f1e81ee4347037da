import { html, nothing, svg, type TemplateResult } from "lit";
import { formatCountdown } from "../../format/times";
import type { Session } from "../../live/protocol";

/** A client that sends nothing for this fraction of its timeout considers its own connection lost. */
const AT_RISK_TIMEOUT_FRACTION = 2 / 3;

/** Renders the time until a session expires: a ring that empties, the seconds, and the source of the value. */
export function renderExpiryCountdown(session: Session, now: number, hasLeader: boolean): TemplateResult {
  const remaining = getRemainingTime(session, now);
  if (!remaining) {
    // Only the ensemble's leader expires sessions, so the countdown is suspended while there is no leader.
    return html`<span class="sessions-countdown">
      ${renderRing(null)}<span><b>—</b><small>${hasLeader ? "unknown" : "suspended"}</small></span>
    </span>`;
  }
  // `expiry` is the source of the expiry time. "server" means the ensemble's leader.
  const isExact = session.expiry === "server";
  const source = isExact
    ? "as reported by the leader. The leader rounds up to the next tick, so this can exceed the timeout"
    : "estimated from its last heartbeat";
  const countdown = formatCountdown(remaining.ms);
  return html`<span
    class="sessions-countdown"
    data-at-risk=${isAtRisk(session, now)}
    data-exact=${isExact}
    data-tooltip="Expires in ${countdown} without a heartbeat, ${source}."
  >
    ${renderRing(remaining.fraction)}
    <span><b>${remaining.ms > 0 ? countdown : "due"}</b><small>${isExact ? "from leader" : "estimated"}</small></span>
  </span>`;
}

/** Returns the time until expiry, also as a fraction of the timeout, or null if it is unknown. */
export function getRemainingTime(session: Session, now: number): { ms: number; fraction: number } | null {
  if (session.expires_at === undefined) return null;
  const ms = Math.max(0, session.expires_at - now);
  if (ms === 0) return { ms, fraction: 0 };
  // If the timeout is unknown, the fraction is 1.
  const timeoutMs = session.timeout || ms;
  return { ms, fraction: Math.min(1, ms / timeoutMs) };
}

function isAtRisk({ connected, last_seen_at: lastSeenAt, timeout }: Session, now: number): boolean {
  if (connected === false) return true;
  return lastSeenAt !== undefined && !!timeout && now - lastSeenAt > timeout * AT_RISK_TIMEOUT_FRACTION;
}

/**
 * Renders a ring that is filled to `fraction`, or an empty ring for null. `pathLength` makes the dash lengths
 * percentages of the circle. The gap of 101% after the dash keeps the pattern from repeating.
 */
function renderRing(fraction: number | null): TemplateResult {
  const arc =
    fraction === null
      ? nothing
      : svg`<circle class="remaining" cx="12" cy="12" r="9" pathLength="100"
          stroke-dasharray="${(fraction * 100).toFixed(1)} 101" transform="rotate(-90 12 12)"></circle>`;
  return html`<svg class="sessions-ring" viewBox="0 0 24 24" aria-hidden="true">
    <circle cx="12" cy="12" r="9"></circle>
    ${arc}
  </svg>`;
}
