// Marks the gaps in a chart. Time is divided into buckets of equal length, and a gap is a run of buckets without data.
import type uPlot from "uplot";
import type { ChartColors } from "./chart_colors";
import { type ChartData, findGaps } from "./chart_data";
import { getChartFont } from "./chart_font";
import { RECENT_BUCKET_COUNT } from "./series_summary";

// These lengths are in CSS pixels, so they are multiplied by the device pixel ratio for drawing.
const HATCH_SPACING_PX = 7;
/** A caption is drawn only if the gap is at least this much wider than the text. */
const CAPTION_MARGINS_PX = 16;
const CAPTION_PADDING_PX = 5;
const CAPTION_HEIGHT_PX = 20;

/** The start time of each bucket, and whether it has data. */
type Buckets = Pick<ChartData, "times" | "hasData">;

/** A horizontal range in canvas pixels. */
interface Bounds {
  left: number;
  right: number;
}

/** Fills each gap with diagonal strokes. */
export function hatchGaps(plot: uPlot, buckets: Buckets, colors: ChartColors): void {
  const { ctx, bbox } = plot;
  for (const { left, right } of getGapBounds(plot, buckets)) {
    ctx.save();
    ctx.beginPath();
    ctx.rect(left, bbox.top, Math.max(right - left, devicePixelRatio), bbox.height);
    ctx.clip();
    ctx.strokeStyle = colors.grid;
    ctx.lineWidth = devicePixelRatio;
    // The strokes rise at 45°, so each is as wide as the plot is high. Those that start left of the gap are clipped.
    for (let x = left - bbox.height; x < right; x += HATCH_SPACING_PX * devicePixelRatio) {
      ctx.beginPath();
      ctx.moveTo(x, bbox.top + bbox.height);
      ctx.lineTo(x + bbox.height, bbox.top);
      ctx.stroke();
    }
    ctx.restore();
  }
}

/** Writes "no data" in each gap, and in the space before the first value. */
export function drawGapCaptions(plot: uPlot, buckets: Buckets, colors: ChartColors): void {
  const firstValueIndex = Math.max(0, buckets.hasData.indexOf(true));
  const beforeFirstValue = { left: plot.bbox.left, right: getBucketX(plot, buckets, firstValueIndex) };
  plot.ctx.save();
  for (const gap of getGapBounds(plot, buckets)) drawCaption(plot, "no data", gap, colors);
  drawCaption(plot, "no data", beforeFirstValue, colors);
  plot.ctx.restore();
}

/** Returns the bounds of each gap, except for one at the start, and a short one at the end whose data may be late. */
function getGapBounds(plot: uPlot, buckets: Buckets): Bounds[] {
  const { hasData } = buckets;
  return findGaps(hasData)
    .filter(({ start, end }) => {
      const isBeforeFirstValue = start === 0;
      const mayStillArrive = end >= hasData.length && end - start < RECENT_BUCKET_COUNT;
      return !isBeforeFirstValue && !mayStillArrive;
    })
    .map(({ start, end }) => ({ left: getBucketX(plot, buckets, start), right: getBucketX(plot, buckets, end) }));
}

/** Returns the position of a bucket in canvas pixels. An index past the last bucket gives the plot's right edge. */
function getBucketX(plot: uPlot, buckets: Buckets, index: number): number {
  const time = buckets.times[index];
  const inCanvasPixels = true;
  return time === undefined ? plot.bbox.left + plot.bbox.width : plot.valToPos(time, "x", inCanvasPixels);
}

/** Centers the text between `left` and `right` on an opaque background, if it fits. */
function drawCaption({ ctx, bbox }: uPlot, text: string, { left, right }: Bounds, colors: ChartColors): void {
  const scale = devicePixelRatio;
  ctx.font = getChartFont(scale);
  const { width } = ctx.measureText(text);
  if (width + CAPTION_MARGINS_PX * scale > right - left) return;
  const x = (left + right) / 2;
  const y = bbox.top + bbox.height / 2;
  ctx.fillStyle = colors.background;
  const padding = CAPTION_PADDING_PX * scale;
  const height = CAPTION_HEIGHT_PX * scale;
  ctx.fillRect(x - width / 2 - padding, y - height / 2, width + 2 * padding, height);
  ctx.fillStyle = colors.text;
  ctx.textAlign = "center";
  ctx.textBaseline = "middle";
  ctx.fillText(text, x, y);
}
