// Draws the time axis, and a caption with the duration of each magnified burst.

import { svg, type SVGTemplateResult } from "lit";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import { textWidth } from "../../ui/text_width";
import { roundPx } from "../../ui/geometry";
import type { MagnifiedBurst, TimelineScale } from "./scale";

interface TimelineTick {
  timeMs: number;
  x: number;
}

interface BurstCaption {
  burst: MagnifiedBurst;
  text: string;
  x: number;
  halfWidth: number;
}

export const NARROW_TIMELINE_WIDTH_PX = 560;
const TICK_INTERVALS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600].map((seconds) => seconds * 1_000);

/** The buttons that switch between the timeline and the log cover the left end of the axis. */
const VIEW_SWITCH_WIDTH_PX = 88;
const END_LABEL_FONT_SIZE_PX = 14;
const END_LABEL_MARGIN_PX = 10;
const CAPTION_MARGIN_PX = 6;
const CAPTION_FONT_SIZE_PX = 14.6;
const NARROW_TICK_SPACING_PX = 64;
const TICK_SPACING_PX = 72;
// The minimum distances from a tick to other text. They leave space for half of the tick's own label.
const TICK_TO_LABEL_PX = 32;
const TICK_TO_CAPTION_PX = 34;

/** Renders the time axis, with a bracket over each magnified burst. `isLive` labels the right edge as "now". */
export function renderTimelineAxis(scale: TimelineScale, isLive: boolean): SVGTemplateResult {
  const isNarrow = scale.right < NARROW_TIMELINE_WIDTH_PX;
  const endTime = formatTimeOfDay(scale.end);
  const liveLabel = isNarrow ? "now" : `now ${endTime}`;
  const endLabel = isLive ? liveLabel : endTime;
  const endLabelLeft = scale.right - textWidth(endLabel, END_LABEL_FONT_SIZE_PX, { bold: true }) - END_LABEL_MARGIN_PX;
  const captions = scale.bursts.map((burst) => placeCaption(burst, endLabelLeft - CAPTION_MARGIN_PX));
  // Omit the ticks whose labels would overlap the view switch, the end label or the caption of a burst.
  const ticks = getAxisTicks(scale, isNarrow ? NARROW_TICK_SPACING_PX : TICK_SPACING_PX).filter(
    ({ x }) =>
      x > VIEW_SWITCH_WIDTH_PX + TICK_TO_LABEL_PX &&
      x < endLabelLeft - TICK_TO_LABEL_PX &&
      captions.every((caption) => Math.abs(x - caption.x) > caption.halfWidth + TICK_TO_CAPTION_PX),
  );
  return svg`
    ${ticks.map(renderTick)}
    ${captions.map(renderCaption)}
    <text class="end-label" x=${scale.right} y="17">${endLabel}</text>`;
}

/** Returns ticks at round times that are at least `spacing` pixels apart, and clear of the edges and of bursts. */
export function getAxisTicks(scale: TimelineScale, spacing: number): TimelineTick[] {
  const magnifiedWidth = scale.bursts.reduce((sum, { left, right }) => sum + right - left, 0);
  const pixelsPerMs = (scale.right - scale.left - magnifiedWidth) / (scale.end - scale.start);
  const intervalMs = TICK_INTERVALS_MS.find((ms) => ms * pixelsPerMs >= spacing) ?? TICK_INTERVALS_MS.at(-1)!;
  // Both margins are a little less than half the spacing, which is about half the width of a tick's label.
  const edgeMargin = spacing / 2.4;
  const burstMargin = spacing / 2.2;
  const ticks: TimelineTick[] = [];
  for (let timeMs = Math.ceil(scale.start / intervalMs) * intervalMs; timeMs <= scale.end; timeMs += intervalMs) {
    const x = scale.toX(timeMs);
    const isNearEdge = x - scale.left < edgeMargin || scale.right - x < edgeMargin;
    const isNearBurst = scale.bursts.some(({ left, right }) => x > left - burstMargin && x < right + burstMargin);
    const isNearPrevious = x - (ticks.at(-1)?.x ?? -Infinity) < spacing;
    if (!isNearEdge && !isNearBurst && !isNearPrevious) ticks.push({ timeMs, x });
  }
  return ticks;
}

/** Centers the caption over the part of the burst that is left of `maxX`. */
function placeCaption(burst: MagnifiedBurst, maxX: number): BurstCaption {
  const text = formatDuration(burst.end - burst.start);
  const halfWidth = textWidth(text, CAPTION_FONT_SIZE_PX) / 2;
  const center = (burst.left + Math.min(burst.right, maxX)) / 2;
  return { burst, text, halfWidth, x: Math.min(center, maxX - halfWidth) };
}

function renderTick({ timeMs, x }: TimelineTick): SVGTemplateResult {
  return svg`
    <text class="tick-label" x=${roundPx(x)} y="17">${formatTimeOfDay(timeMs)}</text>
    <path class="axis-tick" d="M${roundPx(x)} 22v5"></path>`;
}

function renderCaption({ burst, text, x }: BurstCaption): SVGTemplateResult {
  const left = roundPx(burst.left);
  const right = roundPx(burst.right);
  const tooltip = "This interval is magnified to show the order of events.";
  return svg`
    <text class="burst-label" x=${roundPx(x)} y="16" data-tooltip=${tooltip}>${text}</text>
    <path class="burst-bracket" d="M${left} 21v8M${left} 25H${right}M${right} 21v8"></path>`;
}
