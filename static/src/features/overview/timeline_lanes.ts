// Draws the body of the timeline. Lengths are in pixels, and `y` is the vertical center of a lane.
//
// A lane is a row of the timeline. There is one for each node (client process), one for the ensemble and one for the
// znodes. A span is a period during which a lane was in one state, and a "gap" span is a period without data. A burst
// is a series of nearly simultaneous events. The time axis is magnified during a burst.

import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import type { TimelineEvent } from "../../live/protocol";
import { truncateNameToWidth, truncateToWidth } from "../../ui/text_width";
import { roundPx } from "./geometry";
import { isNodeLane } from "./lane_order";
import { renderStepMarker } from "./step_marker";
import { renderEventSymbol } from "./timeline_event_symbol";
import { LABEL_FONT_SIZE_PX, type TimelineLabel } from "./timeline_labels";
import type { GapLabel, LaneRow, TimelineLayout } from "./timeline_layout";
import type { CausalLink, PlacedEvent, PlacedSpan } from "./timeline_placement";
import type { MagnifiedBurst } from "./timeline_scale";

export interface LaneOptions {
  selectedLaneId: string | null;
  /** Whether the right edge of the timeline is the present moment, which is then marked with a vertical line. */
  endsNow: boolean;
  onHover: (event: TimelineEvent | null) => void;
  onClick: (event: TimelineEvent) => void;
}

/** The link from a cause to its effect is a plain line if their lanes are closer than this. An arrow would not fit. */
const MIN_ARROW_HEIGHT_PX = 26;

const PATTERNS = svg`<defs>
  <pattern id="timeline-hatch" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect class="hatch-background" width="6" height="6"></rect>
    <path class="hatch-line" d="M0 0V6"></path>
  </pattern>
  <pattern id="timeline-gap" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect class="gap-background" width="7" height="7"></rect>
    <path class="gap-line" d="M0 0V7"></path>
  </pattern>
</defs>`;

const TEXT_MARGIN_PX = 8;
/** Centers a line of text vertically in its lane. */
const BASELINE_OFFSET_PX = 4.5;
const MIN_SPAN_WIDTH_PX = 0.5;
const ZIGZAG_AMPLITUDE_PX = 2.5;
const ZIGZAG_STEP_PX = 5;
/** An arrow stays clear of the symbols at its ends. */
const CAUSE_CLEARANCE_PX = 8;
const EFFECT_CLEARANCE_PX = 9;
/** `overshoot` is how far the tip extends beyond the end of the curve. */
const ARROWHEAD_PX = { width: 7, length: 6.5, overshoot: 2 };
const STEP_MARKER_RADIUS_PX = 8.5;

// The boxes behind labels, and the position of the text in them.
const EVENT_LABEL_PX = { height: 16, padding: 2, baseline: 4.6 };
const GAP_LABEL_PX = { height: 24, padding: 8, baseline: 4.8 };
/** An unresponsive or paused span is a wedge that narrows as the session approaches its expiry. */
const WEDGE_HALF_HEIGHT_PX = { left: 5.5, right: 1 };

/** Renders everything below the axis, from back to front. */
export function renderTimelineLanes(layout: TimelineLayout, options: LaneOptions): SVGTemplateResult {
  const { scale, height, rows } = layout;
  const names = rows.map(({ lane }) => escapeInvisible(lane.name));
  // The ensemble's lane shows one continuous line instead of its "alive" spans. See `renderBaseline`.
  const ensembleY = rows.find(({ lane }) => lane.id === "ensemble")?.y;
  const spans = layout.spans.filter(({ kind, y }) => {
    const isCoveredByBaseline = kind === "alive" && y === ensembleY;
    return !isCoveredByBaseline;
  });
  // An event that is a step of the summary sentence is drawn as a step marker instead of its symbol. The other
  // events have the step number 0.
  const plainEvents = layout.events.filter(({ stepNumber }) => stepNumber === 0);
  const steps = layout.events.filter(({ stepNumber }) => stepNumber);
  return svg`
    ${PATTERNS}
    ${scale.bursts.map((burst) => renderBurstBand(burst, height))}
    ${rows.map((row) => renderRow(row, layout, names, row.lane.id === options.selectedLaneId))}
    ${renderCollapsedRow(layout)}
    ${repeat(
      spans,
      ({ id }) => id,
      (span) => renderSpan(span, height),
    )}
    ${layout.links.map(renderLink)}
    ${repeat(
      plainEvents,
      ({ event }) => event.id,
      (placed) => renderEvent(placed, options),
    )}
    ${layout.labels.map(renderLabel)}
    ${layout.gapLabels.map(renderGapLabel)}
    ${steps.map((placed) => renderStep(placed, options))}
    ${options.endsNow ? svg`<path class="live-edge" d="M${scale.right - 1} 0V${height}"></path>` : nothing}`;
}

function renderBurstBand({ left, right }: MagnifiedBurst, height: number): SVGTemplateResult {
  return svg`
    <rect class="burst-band" x=${roundPx(left)} y="0" width=${roundPx(right - left)} height=${height}></rect>
    <path class="burst-edge" d="M${roundPx(left)} 0V${height}M${roundPx(right)} 0V${height}"></path>`;
}

function renderRow(row: LaneRow, layout: TimelineLayout, names: string[], isSelected: boolean): SVGTemplateResult {
  const maxWidth = layout.scale.left - TEXT_MARGIN_PX;
  const name = truncateNameToWidth(escapeInvisible(row.lane.name), names, maxWidth, LABEL_FONT_SIZE_PX, {
    bold: isSelected,
  });
  const className = isSelected ? "lane-name selected" : "lane-name";
  return svg`
    <text class=${className} x="0" y=${row.y + BASELINE_OFFSET_PX} font-size=${LABEL_FONT_SIZE_PX}>${name}</text>
    ${renderBaseline(row, layout)}`;
}

/** Renders the horizontal line along the lane of the ensemble or of the znodes. */
function renderBaseline({ lane, y }: LaneRow, { scale, spans }: TimelineLayout): unknown {
  if (isNodeLane(lane.id)) return nothing;
  // The ensemble's line starts when one of its servers first responded.
  const left = lane.id === "ensemble" ? spans.find((span) => span.kind === "alive" && span.y === y)?.left : scale.left;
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

function renderSpan(span: PlacedSpan, height: number): unknown {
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
        <rect class="gap" fill="url(#timeline-gap)" x=${left} y="0" width=${width} height=${height}></rect>
        <path class="gap-edge" d="${getZigzagPath(left, height)}${getZigzagPath(right, height)}"></path>`;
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

function renderLink({ from, to, isWatch }: CausalLink): SVGTemplateResult {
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

function renderGapLabel({ text, left, y, width }: GapLabel): SVGTemplateResult {
  const { height, padding, baseline } = GAP_LABEL_PX;
  return svg`<g class="gap-label">
    <rect x=${roundPx(left)} y=${y - height / 2} width=${width} height=${height} rx="4"></rect>
    <text x=${roundPx(left + padding)} y=${y + baseline} font-size=${LABEL_FONT_SIZE_PX}>${text}</text>
  </g>`;
}
