import { nothing, svg, type SVGTemplateResult } from "lit";
import type { Diagram, Node } from "../../live/protocol";
import { getSessionFraction, isMissingHeartbeats } from "./node_state";
import { getSymbolStyle } from "./node_symbol_parts";
import { getPartialRingDashes } from "./shapes";

/** The ring is this much thicker while heartbeats are missing. */
const MISSING_HEARTBEATS_STROKE_FACTOR = 1.33;
const DASH_PATTERN = "3 6";

/** The values are also the ring's CSS classes. */
const RingState = {
  Healthy: "",
  /** The client has lost its connection, but is not known to be missing heartbeats. */
  Suspended: "is-suspended",
  /** Heartbeats are missing, so the session is going to expire. */
  Expiring: "is-expiring",
  /** Heartbeats are missing, but no session can expire while the ensemble has no leader. */
  Stalled: "is-stalled",
} as const;

/**
 * Draws the ring around a node (a client process) that shows how much of its session timeout remains. The ring is full
 * while heartbeats arrive, and drains when they stop.
 */
export function renderSessionRing(
  node: Node,
  diagram: Diagram,
  radius: number,
  now: number,
): SVGTemplateResult | typeof nothing {
  // A "lost" connection means that the session has ended, whereas a "suspended" one can still recover.
  if (node.connection === "lost") return nothing;
  const state = getRingState(node, diagram);
  // Without a running countdown, the ring is full, except that an expiring session has no ring.
  const fractionWithoutCountdown = state === RingState.Expiring ? 0 : 1;
  const remainingFraction = getSessionFraction(node, now) ?? fractionWithoutCountdown;
  if (remainingFraction === 0) return nothing;

  const isDashed = node.connection === "suspended" || state === RingState.Stalled;
  const fullRingDashes = isDashed ? DASH_PATTERN : nothing;
  // A partly drained ring is drawn as one long dash, so only a full ring can have the dash pattern.
  const dashes = remainingFraction < 1 ? getPartialRingDashes(radius, remainingFraction) : fullRingDashes;
  const strokeWidth =
    getSymbolStyle(radius).ringStroke * (isMissingHeartbeats(node) ? MISSING_HEARTBEATS_STROKE_FACTOR : 1);
  // The rotation makes the stroke start at the top.
  return svg`<circle class="session ${state}" r=${radius} transform="rotate(-90)"
    stroke-width=${strokeWidth}
    stroke-dasharray=${dashes}></circle>`;
}

function getRingState(node: Node, diagram: Diagram) {
  if (isMissingHeartbeats(node)) return diagram.leaderless ? RingState.Stalled : RingState.Expiring;
  return node.connection === "suspended" ? RingState.Suspended : RingState.Healthy;
}
