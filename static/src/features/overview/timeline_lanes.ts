// Draws the body of the timeline. It has one lane (row) for each client process, one for the ensemble and one for the
// znodes. Lengths are in pixels, and `y` is the vertical center of a lane.

import { nothing, svg, type SVGTemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { escapeInvisible } from "../../format/names";
import type { TimelineEvent } from "../../live/protocol";
import { roundPx } from "./geometry";
import { isNodeLane } from "./lane_activity";
import { renderStepMarker } from "./step_marker";
import { renderCausalLink } from "./timeline_causal_link";
import { renderEventSymbol } from "./timeline_event_symbol";
import { LABEL_FONT_SIZE_PX } from "./timeline_label_request";
import type { TimelineLabel } from "./timeline_labels";
import type { GapLabel } from "./gap_labels";
import { renderCollapsedRow, renderLaneRow } from "./timeline_lane_row";
import type { TimelineLayout } from "./timeline_layout";
import type { PlacedEvent } from "./timeline_placement";
import type { MagnifiedBurst } from "./timeline_scale";
import { renderSpan, SPAN_PATTERNS } from "./timeline_span";

export interface LaneOptions {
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
