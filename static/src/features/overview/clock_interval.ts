import type { ViewState } from "../../live/view";

const AGE_INTERVAL_MS = 1_000;
const COUNTDOWN_INTERVAL_MS = 100;
const PLAYBACK_INTERVAL_MS = 250;

/**
 * Returns how often to render a panel that shows ages and countdowns to session expiry. Returns 0, which stops the
 * timer, while the displayed time is paused.
 */
export function getClockIntervalMs(view: ViewState): number {
  if (view.frozen) return 0;
  if (view.playback) return PLAYBACK_INTERVAL_MS;
  const nodes = Object.values(view.diagram?.nodes ?? {});
  const hasCountdown = nodes.some((node) => node.expires_at !== undefined && node.state !== "dead");
  return hasCountdown ? COUNTDOWN_INTERVAL_MS : AGE_INTERVAL_MS;
}
