import { nothing, svg, type SVGTemplateResult } from "lit";
import type { Diagram, Node } from "../../live/protocol";
import { getSessionFraction, isMissingHeartbeats } from "./node_state";
import { getSymbolStyle } from "./node_symbol_parts";
import { getPartialRingDashes } from "./shapes";

/** The ring is this much thicker while heartbeats are missing. */
const MISSING_HEARTBEATS_STROKE_FACTOR = 1.33;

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
  if (node.connection === "lost") return nothing;
  const state = getRingState(node, diagram);
  const fractionIfUnknown = state === "is-expiring" ? 0 : 1;
  const remainingFraction = getSessionFraction(node, now) ?? fractionIfUnknown;
  if (remainingFraction === 0) return nothing;

  const isDashed = node.connection === "suspended" || state === "is-stalled";
  const fullRingDashes = isDashed ? "3 6" : nothing;
  const dashes = remainingFraction < 1 ? getPartialRingDashes(radius, remainingFraction) : fullRingDashes;
  const strokeWidth =
    getSymbolStyle(radius).ringStroke * (isMissingHeartbeats(node) ? MISSING_HEARTBEATS_STROKE_FACTOR : 1);
  // The rotation makes the stroke start at the top.
  return svg`<circle class="session ${state}" r=${radius} transform="rotate(-90)"
    stroke-width=${strokeWidth}
    stroke-dasharray=${dashes}></circle>`;
}

/** Returns the CSS class of the session ring, or "" if the session is healthy. */
function getRingState(node: Node, diagram: Diagram): "is-stalled" | "is-expiring" | "is-suspended" | "" {
  // Sessions cannot expire while the ensemble has no leader.
  if (isMissingHeartbeats(node)) return diagram.leaderless ? "is-stalled" : "is-expiring";
  return node.connection === "suspended" ? "is-suspended" : "";
}
