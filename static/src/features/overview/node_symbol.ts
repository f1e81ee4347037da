// Draws the round symbol of a node, which is a client process: a labeled disc for the process, inside a ring for its
// session. `radius` is the ring's radius in SVG units, and the origin is its center. The fractions were chosen by eye.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Diagram, Node } from "../../live/protocol";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import { renderDeadNode } from "./dead_node_symbol";
import { clamp } from "./geometry";
import { hasJustJoined, isMissingHeartbeats } from "./node_state";
import { BASELINE_RATIO, DISC_RATIO, getSymbolStyle, renderHatchedDisc } from "./node_symbol_parts";
import { renderSessionRing } from "./session_ring";
import { CROWN_PATH } from "./shapes";

const MAX_LABEL_LENGTH = 4;
/** The font shrinks until the label is at most this wide, relative to the disc's radius. */
const LABEL_FIT_RATIO = 1.5;
/** A label that is still wider than this, relative to the disc's radius, is truncated. */
const LABEL_TRUNCATION_RATIO = 1.7;

/** The space between the ring and the crown that marks the leader. */
const CROWN_GAP = 6;
/** The crown is scaled down if the ring's radius is smaller than this. */
const FULL_SIZE_CROWN_RADIUS = 42;
const MIN_CROWN_SCALE = 0.6;

/** The radius of the ripple around a node that has just joined, relative to the ring. */
const RIPPLE_RATIO = 1.17;
/** On a hatched disc, the label is smaller, because it must fit into the plain circle in the center. */
const HATCHED_DISC_FONT_RATIO = 0.8;

/** A node is "dead" once its session has ended, even if its process still runs. Its ring is then empty. */
export function renderNodeSymbol(node: Node, diagram: Diagram, radius: number, now: number): SVGTemplateResult {
  if (node.state !== "dead") return renderLiveNode(node, diagram, radius, now);
  return svg`<circle class="empty-ring" r=${radius}></circle>${renderDeadNode(node, radius)}`;
}

function renderLiveNode(node: Node, diagram: Diagram, radius: number, now: number): SVGTemplateResult {
  const { ringStroke, fontSize: maxFontSize } = getSymbolStyle(radius);
  const discRadius = radius * DISC_RATIO;
  // `numeral` is the short form of the name, such as "3" for node-3.
  const label = escapeInvisible(node.numeral).slice(0, MAX_LABEL_LENGTH);
  const fontSize = shrinkFontToFit(label, maxFontSize, discRadius);
  const crownScale = clamp(radius / FULL_SIZE_CROWN_RADIUS, MIN_CROWN_SCALE, 1);
  const crownTransform = `translate(0 ${-radius - CROWN_GAP}) scale(${crownScale})`;
  return svg`
    ${hasJustJoined(node, now) ? svg`<circle class="ripple" r=${radius * RIPPLE_RATIO}></circle>` : nothing}
    <circle class="track" r=${radius} stroke-width=${ringStroke}></circle>
    ${isStartingOrOrphaned(node) ? nothing : renderSessionRing(node, diagram, radius, now)}
    ${renderDisc(node, radius)}
    ${node.leads ? svg`<path class="crown" d=${CROWN_PATH} transform=${crownTransform}></path>` : nothing}
    <text class="digit" y=${fontSize * BASELINE_RATIO}
      font-size=${isMissingHeartbeats(node) ? fontSize * HATCHED_DISC_FONT_RATIO : fontSize}
      >${truncateToWidth(label, discRadius * LABEL_TRUNCATION_RATIO, fontSize, { bold: true })}</text>`;
}

function shrinkFontToFit(label: string, maxFontSize: number, discRadius: number): number {
  const labelWidth = Math.max(1, textWidth(label, maxFontSize, { bold: true }));
  return Math.min(maxFontSize, (maxFontSize * discRadius * LABEL_FIT_RATIO) / labelWidth);
}

/**
 * Neither has a session to draw. A starting node has not connected yet. An orphaned node is a placeholder for a
 * candidate znode that is persistent instead of ephemeral. No session ever owned that znode, so the node is not "dead".
 */
function isStartingOrOrphaned(node: Node): boolean {
  return node.state === "starting" || node.state === "orphaned";
}

/** The disc is hatched if the process does not respond. A responsive leader's disc has a double outline. */
function renderDisc(node: Node, radius: number): SVGTemplateResult {
  const { discStroke, leaderStroke } = getSymbolStyle(radius);
  if (isMissingHeartbeats(node)) return renderHatchedDisc(radius, node.leads ? "leader-disc ringed" : "disc-center");
  if (node.leads)
    return svg`
      <circle class="leader-ring" r=${radius * 0.82} stroke-width=${leaderStroke}></circle>
      <circle class="leader-ring" r=${radius * 0.7} stroke-width=${leaderStroke}></circle>
      <circle class="leader-disc" r=${radius * 0.62}></circle>`;
  const className = isStartingOrOrphaned(node) ? "disc starting" : "disc";
  return svg`<circle class=${className} r=${radius * DISC_RATIO} stroke-width=${discStroke}></circle>`;
}
