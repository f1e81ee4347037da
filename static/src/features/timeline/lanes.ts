// Draws the lanes with their spans, events and causal links. `y` is the vertical center of a lane, in pixels.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import type { TimelineEvent } from "../../live/protocol";
import { CHECK_PATH, CROSS_PATH, roundPx } from "../../ui/geometry";
import { truncateNameToWidth, truncateToWidth } from "../../ui/text_width";
import { renderStepMarker } from "../summary";
import { type GapLabel, LABEL_FONT_SIZE_PX, type TimelineLabel } from "./labels";
import { isNodeLane } from "./lane_selection";
import type { LaneRow, TimelineLayout } from "./layout";
import type { CausalLink, PlacedEvent, PlacedSpan } from "./placement";
import type { MagnifiedBurst } from "./scale";
import "./lanes.css";

interface LaneOptions {
  selectedLaneId: string | null;
  /** Whether the right edge of the timeline is the present moment, which is then marked with a vertical line. */
  endsNow: boolean;
  onHover: (event: TimelineEvent | null) => void;
  onClick: (event: TimelineEvent) => void;
}

const NOT_A_STEP = 0;
const STEP_MARKER_RADIUS_PX = 8.5;

// The boxes behind labels. `padding` is left of the text, and `baseline` is the text's offset below the box's center.
const EVENT_LABEL_PX = { height: 16, padding: 2, baseline: 4.6 };
const GAP_LABEL_PX = { height: 24, padding: 8, baseline: 4.8 };

/** Renders everything below the axis, from back to front. */
export function renderTimelineLanes(layout: TimelineLayout, options: LaneOptions): SVGTemplateResult {
  const { scale, height, rows } = layout;
  const allNames = rows.map(({ lane }) => escapeInvisible(lane.name));
  const spans = getVisibleSpans(layout);
  // A "step" is an event that the summary above the timeline mentions. It is drawn as its number instead of a symbol.
  const plainEvents = layout.events.filter(({ stepNumber }) => stepNumber === NOT_A_STEP);
  const steps = layout.events.filter(({ stepNumber }) => stepNumber !== NOT_A_STEP);
  return svg`
    ${SPAN_PATTERNS}
    ${scale.bursts.map((burst) => renderBurstBand(burst, height))}
    ${rows.map((row) => renderLaneRow(row, layout, allNames, options.selectedLaneId))}
    ${renderCollapsedRow(layout)}
    ${repeat(
      spans,
      ({ id }) => id,
      (span) => renderSpan(span, height),
    )}
    ${repeat(
      plainEvents,
      ({ event }) => event.id,
      (placed) => renderEvent(placed, options),
    )}
    ${layout.links.filter((link) => !link.isWatch).map(renderCausalLink)}
    ${layout.labels.map(renderLabel)}
    ${layout.links.filter((link) => link.isWatch).map(renderCausalLink)}
    ${layout.gapLabels.map(renderGapLabel)}
    ${steps.map((placed) => renderStep(placed, options))}
    ${options.endsNow ? svg`<path class="live-edge" d="M${scale.right - 1} 0V${height}"></path>` : nothing}`;
}

/** A span is a period in one state. The ensemble's "alive" spans are omitted, because its lane has a line instead. */
function getVisibleSpans({ rows, spans }: TimelineLayout): TimelineLayout["spans"] {
  // A span belongs to the lane that has the same `y`.
  const ensembleY = rows.find(({ lane }) => lane.id === "ensemble")?.y;
  return spans.filter(({ kind, y }) => !(kind === "alive" && y === ensembleY));
}

/** Shades a burst: a series of nearly simultaneous events, during which the time axis is magnified. */
function renderBurstBand({ left, right }: MagnifiedBurst, height: number): SVGTemplateResult {
  return svg`
    <rect class="burst-band" x=${roundPx(left)} y="0" width=${roundPx(right - left)} height=${height}></rect>
    <path class="burst-edge" d="M${roundPx(left)} 0V${height}M${roundPx(right)} 0V${height}"></path>`;
}

function renderEvent({ event, x, y }: PlacedEvent, { onHover, onClick }: LaneOptions): SVGTemplateResult {
  return svg`<g
    class="timeline-event is-${event.kind} on-${isNodeLane(event.lane) ? "node" : event.lane}"
    transform="translate(${roundPx(x)} ${y})"
    @pointerenter=${() => onHover(event)}
    @pointerleave=${() => onHover(null)}
    @click=${() => onClick(event)}
  >
    <rect class="hit-area" x="-5" y="-9" width="10" height="18"></rect>
    ${renderEventSymbol(event)}
  </g>`;
}

function renderStep({ event, x, y, stepNumber }: PlacedEvent, { onHover, onClick }: LaneOptions): SVGTemplateResult {
  return svg`<g
    @pointerenter=${() => onHover(event)}
    @pointerleave=${() => onHover(null)}
    @click=${() => onClick(event)}
  >
    ${renderStepMarker(stepNumber, roundPx(x), y, STEP_MARKER_RADIUS_PX)}
  </g>`;
}

function renderLabel({ text, left, y, width, isBold, isFailure, isInBurst }: TimelineLabel): SVGTemplateResult {
  const { height, padding, baseline } = EVENT_LABEL_PX;
  const backdropClass = isInBurst ? "text-backdrop in-burst" : "text-backdrop";
  return svg`<g class="label ${isBold ? "strong" : ""} ${isFailure ? "fail" : ""}">
    <rect class=${backdropClass} x=${roundPx(left)} y=${y - height / 2} width=${width} height=${height}></rect>
    <text x=${roundPx(left + padding)} y=${y + baseline} font-size=${LABEL_FONT_SIZE_PX}>${text}</text>
  </g>`;
}

/** Labels a period without data. */
function renderGapLabel({ text, left, y, width }: GapLabel): SVGTemplateResult {
  const { height, padding, baseline } = GAP_LABEL_PX;
  return svg`<g class="gap-label">
    <rect x=${roundPx(left)} y=${y - height / 2} width=${width} height=${height} rx="4"></rect>
    <text x=${roundPx(left + padding)} y=${y + baseline} font-size=${LABEL_FONT_SIZE_PX}>${text}</text>
  </g>`;
}

const TEXT_MARGIN_PX = 8;
/** Centers a line of text vertically in its lane. */
const BASELINE_OFFSET_PX = 4.5;

/** Renders a lane's name to the left of the time axis, and its line. */
function renderLaneRow(
  row: LaneRow,
  layout: TimelineLayout,
  allNames: string[],
  selectedLaneId: string | null,
): SVGTemplateResult {
  const isSelected = row.lane.id === selectedLaneId;
  const maxWidth = layout.scale.left - TEXT_MARGIN_PX;
  // A long name is shortened in such a way that it still differs from the other names.
  const name = truncateNameToWidth(escapeInvisible(row.lane.name), allNames, maxWidth, LABEL_FONT_SIZE_PX, {
    bold: isSelected,
  });
  const className = isSelected ? "lane-name selected" : "lane-name";
  return svg`
    <text class=${className} x="0" y=${row.y + BASELINE_OFFSET_PX} font-size=${LABEL_FONT_SIZE_PX}>${name}</text>
    ${renderLaneLine(row, layout)}`;
}

/** Renders the horizontal line along the lane of the ensemble or of the znodes. Client processes have none. */
function renderLaneLine({ lane, y }: LaneRow, { scale, spans }: TimelineLayout): unknown {
  if (isNodeLane(lane.id)) return nothing;
  let left: number | undefined = scale.left;
  if (lane.id === "ensemble") {
    // The ensemble's line starts at the first period ("span") in its lane during which a server responded.
    left = spans.find((span) => span.kind === "alive" && span.y === y)?.left;
  }
  if (left === undefined) return nothing;
  return svg`<path class="lane-baseline ${lane.id}" d="M${roundPx(left)} ${y}H${scale.right}"></path>`;
}

/** Renders the line of text that stands in for the lanes that have nothing to show. */
function renderCollapsedRow({ collapsedRow, scale }: TimelineLayout): unknown {
  if (!collapsedRow) return nothing;
  const text = truncateToWidth(collapsedRow.text, scale.right - TEXT_MARGIN_PX, LABEL_FONT_SIZE_PX);
  const y = collapsedRow.y + BASELINE_OFFSET_PX;
  return svg`<text class="lanes-collapsed" x="0" y=${y} font-size=${LABEL_FONT_SIZE_PX}>${text}</text>`;
}

const MIN_SPAN_WIDTH_PX = 0.5;
const ZIGZAG_AMPLITUDE_PX = 2.5;
const ZIGZAG_STEP_PX = 5;
/** An unresponsive or paused span is a wedge that narrows as the session approaches its expiry. */
const WEDGE_HALF_HEIGHT_PX = { left: 5.5, right: 1 };

/** The diagonal stripes that fill wedges and gaps. Render them once in the SVG that contains the spans. */
const SPAN_PATTERNS = svg`<defs>
  <pattern id="timeline-hatch" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect class="hatch-background" width="6" height="6"></rect>
    <path class="hatch-line" d="M0 0V6"></path>
  </pattern>
  <pattern id="timeline-gap" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect class="gap-background" width="7" height="7"></rect>
    <path class="gap-line" d="M0 0V7"></path>
  </pattern>
</defs>`;

/** `y` is the vertical center of the span's lane. A "gap" is a period without data, and covers all lanes. */
function renderSpan(span: PlacedSpan, timelineHeight: number): unknown {
  const { y } = span;
  const left = roundPx(span.left);
  const right = roundPx(span.right);
  const width = right - left;
  if (width < MIN_SPAN_WIDTH_PX) return nothing;
  switch (span.kind) {
    case "leading":
      return svg`<rect class="leading-bar" x=${left} y=${y - 4} width=${width} height="8"></rect>`;
    case "unresponsive":
    case "paused": {
      const { left: wide, right: narrow } = WEDGE_HALF_HEIGHT_PX;
      const path = `M${left} ${y - wide}L${right} ${y - narrow}V${y + narrow}L${left} ${y + wide}Z`;
      return svg`<path class="unresponsive-span" fill="url(#timeline-hatch)" d=${path}></path>`;
    }
    case "down":
      return svg`<path class="down-line" d="M${left} ${y}H${right}"></path>`;
    case "gap":
      return svg`
        <rect class="gap" fill="url(#timeline-gap)" x=${left} y="0" width=${width} height=${timelineHeight}></rect>
        <path class="gap-edge" d="${getZigzagPath(left, timelineHeight)}${getZigzagPath(right, timelineHeight)}"></path>`;
    default:
      return svg`<path class="alive-line" d="M${left} ${y}H${right}"></path>`;
  }
}

/** Returns a vertical zigzag line, which marks the edge of a period without data. */
function getZigzagPath(x: number, height: number): string {
  let path = `M${x} 0`;
  let offset = ZIGZAG_AMPLITUDE_PX;
  // The last step may pass the bottom edge, and is then shortened to end there.
  const maxY = height + ZIGZAG_STEP_PX - 1;
  for (let y = ZIGZAG_STEP_PX; y <= maxY; y += ZIGZAG_STEP_PX) {
    path += `L${x + offset} ${Math.min(y, height)}`;
    offset = -offset;
  }
  return path;
}

const TICK = svg`<path class="tick" d="M0 -5V5"></path>`;
const FAILURE_DISC = svg`<circle class="failure-fill" r="7.5"></circle>`;
const NODE_RING = svg`<circle class="node-ring" r="6.5"></circle>`;

/**
 * Renders the symbol for a timeline event, centered on the origin. `lane` is the event's row in the timeline: a client
 * process ("node"), the ensemble, or "znodes" for changes to the tree.
 */
function renderEventSymbol({ lane, kind }: TimelineEvent): SVGTemplateResult {
  if (lane === "znodes") {
    if (kind === "deleted") return svg`<path class="tick deletion" d="M0 -6V6"></path>`;
    // A gap is a period in which changes were not observed.
    return kind === "gap" ? svg`<circle class="gap-marker" r="3.5"></circle>` : TICK;
  }
  switch (kind) {
    case "killed":
    case "stopped":
    case "exited":
    case "down":
      return svg`${FAILURE_DISC}<path class="failure-glyph" d=${CROSS_PATH}></path>`;
    case "paused":
      return svg`
        <rect class="failure-fill" x="-8" y="-8" width="16" height="16" rx="3"></rect>
        <path class="failure-glyph" d="M-2.8 -4V4M2.8 -4V4"></path>`;
    case "cut": // A network partition began. The glyph is a broken line.
      return svg`${FAILURE_DISC}<path class="failure-glyph" d="M-5 0H-2.2M2.2 0H5M-1.8 -4L1.8 4"></path>`;
    case "healed": // The partition ended. The glyph is an unbroken line.
      return svg`${NODE_RING}<path class="node-glyph" d="M-3.6 0H3.6"></path>`;
    case "resumed":
    case "started":
      return svg`${NODE_RING}<path class="node-glyph" d="M-2 -3.2L3.4 0L-2 3.2Z"></path>`;
    case "elected": // A node became the leader.
    case "leading": // A ZooKeeper server became the leader.
      return svg`<circle class="leader-dot" r="6"></circle>`;
    case "acknowledged": // A node recognized the new leader.
      return svg`
        <rect class="text-backdrop" x="-7" y="-7" width="14" height="14"></rect>
        <path class="check" d=${CHECK_PATH}></path>`;
    case "watch":
      return svg`<circle class="watch-dot" r="4.5"></circle>`;
    case "session": // A node started a session.
    case "reconnected":
      return svg`<circle class="node-ring" r="5.5"></circle>`;
    case "expired":
    case "suspended": // A node lost its connection.
    case "looking": // A ZooKeeper server is looking for a leader.
      return svg`<circle class="failure-fill" r="4.5"></circle>`;
    case "deleted":
      return svg`<circle class="failure-fill" r="3.5"></circle>`;
    case "created":
      return svg`<circle class="node-dot" r="4.5"></circle>`;
    default:
      return TICK;
  }
}

/** If the two events are vertically closer than this, an arrow does not fit, so the link is a plain line. */
const MIN_ARROW_HEIGHT_PX = 26;
/** An arrow stays clear of the symbols at its ends. */
const CAUSE_CLEARANCE_PX = 8;
const EFFECT_CLEARANCE_PX = 9;
/** `overshoot` is how far the tip extends beyond the end of the curve. */
const ARROWHEAD_PX = { width: 7, length: 6.5, overshoot: 2 };

/** Draws an arrow in the timeline from an event to another event that it caused. */
function renderCausalLink({ from, to, isWatch }: CausalLink): SVGTemplateResult {
  const className = isWatch ? "cause via-watch" : "cause";
  const fromX = roundPx(from.x);
  const toX = roundPx(to.x);
  if (Math.abs(to.y - from.y) < MIN_ARROW_HEIGHT_PX) {
    return svg`<g class=${className}><path d="M${fromX} ${from.y}L${toX} ${to.y}"></path></g>`;
  }
  // Draw an S-shaped curve that ends in a triangular arrowhead. `direction` is 1 for down and -1 for up.
  const direction = Math.sign(to.y - from.y);
  const startY = from.y + direction * CAUSE_CLEARANCE_PX;
  const endY = to.y - direction * EFFECT_CLEARANCE_PX;
  const middleY = (startY + endY) / 2;
  const { width, length, overshoot } = ARROWHEAD_PX;
  const tipY = endY + direction * overshoot;
  return svg`<g class=${className}>
    <path d="M${fromX} ${startY}C${fromX} ${middleY} ${toX} ${middleY} ${toX} ${endY}"></path>
    <path class="cause-head" d="M${toX} ${tipY}l${-width / 2} ${-direction * length}h${width}z"></path>
  </g>`;
}
