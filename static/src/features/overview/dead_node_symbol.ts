// Draws a node (a client process) whose session has ended. Its process may have exited, be paused or still be running.
// `radius` is the symbol's radius in SVG units, and the origin is its center. The fractions were chosen by eye.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Node } from "../../live/protocol";
import { truncateToWidth } from "../../ui/text_width";
import { getPartition, isPausedWithoutSession, isRunningWithoutSession } from "./node_state";
import { BASELINE_RATIO, DISC_RATIO, getSymbolStyle, renderHatchedDisc } from "./node_symbol_parts";
import { getTombstonePaths, PARTITION_PATH, PAUSE_PATH } from "./shapes";

export function renderDeadNode(node: Node, radius: number): SVGTemplateResult {
  if (isPausedWithoutSession(node)) return renderPausedWithoutSession(node, radius);
  return isRunningWithoutSession(node) ? renderRunningWithoutSession(node, radius) : renderTombstone(node, radius);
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
  const { discStroke, fontSize } = getSymbolStyle(radius);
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
