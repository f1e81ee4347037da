// Draws the round symbol of a node, which is a client process. A disc stands for the process, and a ring around the
// disc stands for its session. The disc is labeled with `node.numeral`, such as "3" for node-3. Coordinates are
// relative to the center of the symbol.
//
// `radius` is always the radius of the ring, in SVG units. The other sizes are fractions of it that were chosen by eye.
// A node is "dead" once its session has ended, even if its process still runs.

import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Diagram, Node } from "../../live/protocol";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import { clamp } from "./geometry";
import {
  getPartition,
  getSessionFraction,
  hasJustJoined,
  isMissingHeartbeats,
  isPausedWithoutSession,
  isRunningWithoutSession,
} from "./node_state";
import { CROWN_PATH, getTombstonePaths, getPartialRingDashes, PARTITION_PATH, PAUSE_PATH } from "./shapes";

/** The radius of the disc relative to the ring. */
const DISC_RATIO = 0.74;
/** Moving the baseline down by this fraction of the font size centers digits vertically. */
const BASELINE_RATIO = 0.34;

const MIN_LARGE_SYMBOL_RADIUS = 30;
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
const EXPIRING_STROKE_FACTOR = 1.33;
/** On a hatched disc, the label is smaller, because it must fit into the plain circle in the center. */
const HATCHED_DISC_FONT_RATIO = 0.8;

/** Renders the symbol for a node's state. A node whose session has ended has an empty ring. */
export function renderNodeSymbol(node: Node, diagram: Diagram, radius: number, now: number): SVGTemplateResult {
  if (node.state !== "dead") return renderLiveNode(node, diagram, radius, now);
  return svg`<circle class="empty-ring" r=${radius}></circle>${renderDeadNode(node, radius)}`;
}

function renderDeadNode(node: Node, radius: number): SVGTemplateResult {
  if (isPausedWithoutSession(node)) return renderPausedWithoutSession(node, radius);
  return isRunningWithoutSession(node) ? renderRunningWithoutSession(node, radius) : renderTombstone(node, radius);
}

/** Returns the stroke widths and the font size. Small symbols have thinner strokes and relatively larger labels. */
function getMetrics(radius: number) {
  return radius < MIN_LARGE_SYMBOL_RADIUS
    ? { ringStroke: 3, discStroke: 1.75, leaderStroke: 1.5, dashes: "4 3", fontSize: radius * 0.82 }
    : { ringStroke: 4.5, discStroke: 2.25, leaderStroke: 2.25, dashes: "6 4", fontSize: radius * 0.71 };
}

function renderLiveNode(node: Node, diagram: Diagram, radius: number, now: number): SVGTemplateResult {
  const { ringStroke, fontSize: maxFontSize } = getMetrics(radius);
  const discRadius = radius * DISC_RATIO;
  const label = escapeInvisible(node.numeral).slice(0, MAX_LABEL_LENGTH);
  const fontSize = shrinkFontToFit(label, maxFontSize, discRadius);
  const crownScale = clamp(radius / FULL_SIZE_CROWN_RADIUS, MIN_CROWN_SCALE, 1);
  const crownTransform = `translate(0 ${-radius - CROWN_GAP}) scale(${crownScale})`;
  return svg`
    ${hasJustJoined(node, now) ? svg`<circle class="ripple" r=${radius * RIPPLE_RATIO}></circle>` : nothing}
    <circle class="track" r=${radius} stroke-width=${ringStroke}></circle>
    ${renderSessionRing(node, diagram, radius, now)}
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

/** Neither has a session: a starting node has not connected yet, and an orphan is a znode without a process. */
function isStartingOrOrphaned(node: Node): boolean {
  return node.state === "starting" || node.state === "orphaned";
}

/** The ring is full while heartbeats arrive, and drains as the session approaches its expiry. */
function renderSessionRing(
  node: Node,
  diagram: Diagram,
  radius: number,
  now: number,
): SVGTemplateResult | typeof nothing {
  if (isStartingOrOrphaned(node) || node.connection === "lost") return nothing;
  const state = getRingState(node, diagram);
  // The fraction of the timeout that remains. If it is unknown, an expiring ring is empty and any other ring is full.
  const fraction = getSessionFraction(node, now) ?? (state === "is-expiring" ? 0 : 1);
  if (fraction === 0) return nothing;
  const isDashed = node.connection === "suspended" || state === "is-stalled";
  const fullRingDashes = isDashed ? "3 6" : nothing;
  const strokeWidth = getMetrics(radius).ringStroke * (isMissingHeartbeats(node) ? EXPIRING_STROKE_FACTOR : 1);
  // The rotation makes the stroke start at the top.
  return svg`<circle class="session ${state}" r=${radius} transform="rotate(-90)"
    stroke-width=${strokeWidth}
    stroke-dasharray=${fraction < 1 ? getPartialRingDashes(radius, fraction) : fullRingDashes}></circle>`;
}

/** Returns the CSS class of the session ring, or "" if the session is healthy. */
function getRingState(node: Node, diagram: Diagram): "is-stalled" | "is-expiring" | "is-suspended" | "" {
  // Sessions cannot expire while the ensemble has no leader.
  if (isMissingHeartbeats(node)) return diagram.leaderless ? "is-stalled" : "is-expiring";
  return node.connection === "suspended" ? "is-suspended" : "";
}

function renderDisc(node: Node, radius: number): SVGTemplateResult {
  const { discStroke, leaderStroke } = getMetrics(radius);
  if (isMissingHeartbeats(node)) return renderHatchedDisc(radius, node.leads ? "leader-disc ringed" : "disc-center");
  if (node.leads)
    return svg`
      <circle class="leader-ring" r=${radius * 0.82} stroke-width=${leaderStroke}></circle>
      <circle class="leader-ring" r=${radius * 0.7} stroke-width=${leaderStroke}></circle>
      <circle class="leader-disc" r=${radius * 0.62}></circle>`;
  const className = isStartingOrOrphaned(node) ? "disc starting" : "disc";
  return svg`<circle class=${className} r=${radius * DISC_RATIO} stroke-width=${discStroke}></circle>`;
}

/** Renders the disc of a process that does not respond. A plain circle in its center keeps the label legible. */
function renderHatchedDisc(radius: number, centerClass: string): SVGTemplateResult {
  const { discStroke, dashes } = getMetrics(radius);
  return svg`
    <circle class="hatched" fill="url(#diagram-hatch)" r=${radius * DISC_RATIO}
      stroke-width=${discStroke} stroke-dasharray=${dashes}></circle>
    <circle class=${centerClass} r=${radius * 0.44}></circle>`;
}

/** Renders the short label on the node's disc, such as "3" for node-3. */
function renderLabel(
  node: Node,
  maxWidth: number,
  fontSize: number,
  baseline = fontSize * BASELINE_RATIO,
): SVGTemplateResult {
  const label = truncateToWidth(escapeInvisible(node.numeral), maxWidth, fontSize, { bold: true });
  return svg`<text class="digit" y=${baseline} font-size=${fontSize}>${label}</text>`;
}

/** Places a badge at the upper right of the symbol. */
function getBadgeTransform(radius: number): string {
  return `translate(${radius * DISC_RATIO} ${-radius * DISC_RATIO})`;
}

function renderTombstone(node: Node, radius: number): SVGTemplateResult {
  const { stone, ground, cross } = getTombstonePaths(radius);
  const maxLabelWidth = radius;
  const fontSize = radius * 0.6;
  const baseline = radius * 0.42;
  return svg`
    <path class="tombstone" d=${stone}></path>
    <path class="ground-line" d=${ground}></path>
    <path class="ground-line" d=${cross}></path>
    ${renderLabel(node, maxLabelWidth, fontSize, baseline)}`;
}

/** Renders a hatched disc that is struck through, with a pause badge. */
function renderPausedWithoutSession(node: Node, radius: number): SVGTemplateResult {
  const strikeOffset = radius * 0.72;
  const maxLabelWidth = radius;
  const fontSize = radius * 0.6;
  const badgeRadius = Math.min(10, radius * 0.36);
  return svg`
    ${renderHatchedDisc(radius, "disc-center")}
    <path class="strike-line" d="M${-strikeOffset} ${strikeOffset}L${strikeOffset} ${-strikeOffset}"></path>
    <circle class="disc-center" r=${radius * 0.36}></circle>
    ${renderLabel(node, maxLabelWidth, fontSize)}
    <g class="pause-badge" transform=${getBadgeTransform(radius)}>
      <rect x=${-badgeRadius} y=${-badgeRadius} width=${2 * badgeRadius} height=${2 * badgeRadius} rx="4"></rect>
      <path d=${PAUSE_PATH} transform="scale(${Math.min(0.9, radius * 0.03)})"></path>
    </g>`;
}

/** Renders a plain disc, with a badge if the node is partitioned. */
function renderRunningWithoutSession(node: Node, radius: number): SVGTemplateResult {
  const { discStroke, fontSize } = getMetrics(radius);
  const maxLabelWidth = radius * 1.2;
  const badge = svg`<g class="partition-badge" transform=${getBadgeTransform(radius)}>
    <circle r=${Math.min(10, radius * 0.38)}></circle>
    <path d=${PARTITION_PATH} transform="scale(${Math.min(1, radius * 0.03)})"></path>
  </g>`;
  return svg`
    <circle class="disc" r=${radius * DISC_RATIO} stroke-width=${discStroke}></circle>
    ${renderLabel(node, maxLabelWidth, fontSize)}
    ${getPartition(node) ? badge : nothing}`;
}
