// The SVG shapes of the time bar's track. All coordinates are in pixels.
import { nothing, svg, type SVGTemplateResult } from "lit";
import type { RecordedMarker } from "../api/endpoints";
import { textWidth, truncateToWidth } from "../ui/text_width";

export interface TrackLayout {
  height: number;
  /** The y coordinate on which the histogram stands. */
  baseline: number;
  maxBarHeight: number;
  tickLabelY: number;
}

const SEVERE_EVENT_KINDS = new Set(["quorum", "alert", "fault"]);
const LABEL_FONT_SIZE = 14;
const LABEL_PADDING = 8;
const MIN_BAR_HEIGHT = 2;
/** A bar needs at least this many changes to reach full height, so that an idle cluster does not look busy. */
const MIN_FULL_SCALE_COUNT = 4;

/** Rounds a coordinate to one decimal place, which keeps the SVG markup short. */
export const round = (value: number): number => Math.round(value * 10) / 10;

/** Hatches a period that was not recorded. */
export function drawGap(left: number, right: number, { baseline, maxBarHeight }: TrackLayout): unknown {
  if (right - left < 1) return nothing;
  return svg`<rect class="time-gap" fill="url(#time-gap)" x=${round(left)} y=${baseline - maxBarHeight}
    width=${round(right - left)} height=${maxBarHeight}></rect>`;
}

/**
 * Draws the number of changes per bucket. Bars to the right of the slider's handle (`handleX`) are pale.
 *
 * Heights use a square-root scale, so that a single change is visible beside thousands. Bars are clipped to the track,
 * because after zooming in, a bucket can be far wider than the track until finer counts have loaded.
 */
export function drawHistogram(
  counts: readonly number[],
  getBucketX: (index: number) => number,
  width: number,
  handleX: number,
  { baseline, maxBarHeight }: TrackLayout,
): SVGTemplateResult {
  const maxCount = Math.max(MIN_FULL_SCALE_COUNT, ...counts);
  const paths = { before: "", after: "" };
  counts.forEach((count, index) => {
    const bucketLeft = getBucketX(index);
    const bucketRight = getBucketX(index + 1);
    // A bar is at least 1 px wide, and otherwise leaves a 1 px gap before the next one.
    const barRight = Math.max(bucketLeft + 1, bucketRight - 1);
    const left = Math.max(0, bucketLeft);
    const right = Math.min(width, barRight);
    if (count === 0 || left >= right) return;
    const height = Math.max(MIN_BAR_HEIGHT, Math.sqrt(count / maxCount) * maxBarHeight);
    const bucketCenter = getBucketX(index + 0.5);
    const side = bucketCenter <= handleX ? "before" : "after";
    paths[side] += `M${round(left)} ${baseline}v${round(-height)}H${round(right)}V${baseline}z`;
  });
  return svg`<path class="time-bars" d=${paths.before}></path><path class="time-bars after" d=${paths.after}></path>`;
}

/** Draws a diamond for a leader change, a triangle for a severe event, and a dot for any other event. */
export function drawEventMarker({ kind }: RecordedMarker, x: number): SVGTemplateResult {
  if (kind === "leader") return svg`<path class="time-mark leader" d="M${x} 1l4.5 4.5l-4.5 4.5l-4.5 -4.5z"></path>`;
  if (SEVERE_EVENT_KINDS.has(kind)) return svg`<path class="time-mark is-severe" d="M${x} 1.5l5 8.5h-10z"></path>`;
  return svg`<circle class="time-mark" cx=${x} cy="6" r="2.5"></circle>`;
}

export function drawHandle(x: number, { baseline }: TrackLayout): SVGTemplateResult {
  return svg`<g class="time-handle" transform="translate(${round(x)} 0)">
    <path d="M0 0V${baseline}"></path>
    <circle cy=${baseline} r="5"></circle>
  </g>`;
}

/** Draws a label above the track. It is centered on `x`, but does not extend past either end of the track. */
export function drawHoverLabel(label: string, x: number, trackWidth: number): SVGTemplateResult {
  const text = truncateToWidth(label, trackWidth - 20, LABEL_FONT_SIZE);
  const width = textWidth(text, LABEL_FONT_SIZE) + 2 * LABEL_PADDING;
  const left = round(Math.max(0, Math.min(trackWidth - width, x - width / 2)));
  return svg`<g class="time-label">
    <rect x=${left} y="-30" width=${width} height="26" rx="5"></rect>
    <text x=${left + LABEL_PADDING} y="-12">${text}</text>
  </g>`;
}
