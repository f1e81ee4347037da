import { svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatZxid } from "../../format/numbers";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Timeline, TimelineEvent } from "../../live/protocol";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import type { PlacedEvent } from "./timeline_placement";

const FONT_SIZE_PX = 14;

/** The part of the timeline's width that the text leaves free for the padding of its box. */
const RESERVED_WIDTH_PX = 24;
const PADDING_PX = 10;
const BASELINE_PX = 18;
/** The box goes above an event only if there is more space than this. */
const MIN_SPACE_ABOVE_PX = 40;
/** The distances from the event to the top of the box. */
const OFFSET_ABOVE_PX = 38;
const OFFSET_BELOW_PX = 12;

/** Circles an event and shows its description in a box above it. Near the top of the timeline, the box goes below. */
export function renderEventDetails(placed: PlacedEvent, timeline: Timeline, timelineWidth: number): SVGTemplateResult {
  const text = truncateToWidth(describeEvent(placed.event, timeline), timelineWidth - RESERVED_WIDTH_PX, FONT_SIZE_PX);
  const width = textWidth(text, FONT_SIZE_PX) + 2 * PADDING_PX;
  const x = Math.max(0, Math.min(timelineWidth - width, placed.x - width / 2));
  const y = placed.y > MIN_SPACE_ABOVE_PX ? placed.y - OFFSET_ABOVE_PX : placed.y + OFFSET_BELOW_PX;
  return svg`<g class="event-tooltip">
    <circle cx=${placed.x} cy=${placed.y} r="10"></circle>
    <rect x=${x} y=${y} width=${width} height="26" rx="5"></rect>
    <text x=${x + PADDING_PX} y=${y + BASELINE_PX} font-size=${FONT_SIZE_PX}>${text}</text>
  </g>`;
}

/** Returns the event's exact time, label, delay after its cause, zxid and path. */
export function describeEvent(event: TimelineEvent, timeline: Timeline): string {
  const cause = timeline.events[event.cause ?? ""];
  // `event.delta` is the time since the event's cause. If there is no cause, it is the time since the start of the
  // event's burst, which is a series of nearly simultaneous events.
  const reference = cause ? `“${escapeInvisible(cause.label)}”` : "the burst began";
  const parts = [
    formatTimeOfDay(event.at, 3),
    escapeInvisible(event.label),
    event.delta ? `+${formatDuration(event.delta)} after ${reference}` : "",
    event.zxid ? `zxid ${formatZxid(event.zxid)}` : "",
    escapeInvisible(event.path ?? ""),
  ];
  return parts.filter(Boolean).join(" · ");
}
