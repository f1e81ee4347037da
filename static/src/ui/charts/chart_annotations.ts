// Draws what a chart shows besides its lines: the server ID at the end of each line, a limit, and the gaps, which are
// runs of buckets without data.
import type uPlot from "uplot";
import type { ChartColors } from "./chart_colors";
import { type ChartData, findGaps, RECENT_BUCKET_COUNT, type TimeSeries } from "./chart_data";

const FONT_SIZE_PX = 13;

/** Returns the canvas font for text in a chart. `scale` is the number of canvas pixels per CSS pixel. */
export function getChartFont(scale: number, { isBold = false } = {}): string {
  return `${isBold ? 600 : 400} ${FONT_SIZE_PX * scale}px "Source Sans 3", system-ui, sans-serif`;
}

const MAX_ADDRESS_LENGTH = 6;

interface LineEnd {
  lineId: string;
  y: number;
}

interface LineLabel {
  lineIds: string[];
  /** Where the line ends. For a shared label, this is the end of the topmost line. */
  lineY: number;
  /** Where the label is drawn. It differs from `lineY` if the label had to move to avoid an overlap. */
  labelY: number;
}

/** Gives lines that end less than `mergeDistance` apart a shared label. Returns the labels from top to bottom. */
export function groupLineEnds(ends: readonly LineEnd[], mergeDistance: number): LineLabel[] {
  const labels: LineLabel[] = [];
  for (const { lineId, y } of ends.toSorted((a, b) => a.y - b.y)) {
    const previous = labels.at(-1);
    if (previous && y - previous.lineY < mergeDistance) previous.lineIds.push(lineId);
    else labels.push({ lineIds: [lineId], lineY: y, labelY: y });
  }
  return labels;
}

/** Sets `labelY` so that the labels keep their order, do not overlap, and stay between `top` and `bottom`. */
export function spreadLabels(labels: readonly LineLabel[], spacing: number, top: number, bottom: number): void {
  // Push overlapping labels down, and then push them back up as far as needed to end above `bottom`.
  let minY = top;
  for (const label of labels) {
    label.labelY = Math.max(label.lineY, minY);
    minY = label.labelY + spacing;
  }
  let maxY = bottom;
  for (const label of labels.toReversed()) {
    label.labelY = Math.min(label.labelY, maxY);
    maxY = label.labelY - spacing;
  }
}

/** Formats IDs compactly, such as "1–3,5". Servers that are identified by their address are truncated or counted. */
export function formatLineLabel(lineIds: readonly string[]): string {
  const numbers = lineIds.map(Number).sort((a, b) => a - b);
  if (!numbers.every(Number.isInteger)) {
    return lineIds.length > 1 ? `${lineIds.length} servers` : `${lineIds[0]!.slice(0, MAX_ADDRESS_LENGTH)}…`;
  }
  // A run is a series of consecutive IDs. Three or more are written as a range.
  const runs: number[][] = [];
  for (const number of numbers) {
    const run = runs.at(-1);
    if (run?.at(-1) === number - 1) run.push(number);
    else runs.push([number]);
  }
  return runs.map((run) => (run.length > 2 ? `${run[0]}–${run.at(-1)}` : run.join(","))).join(",");
}

// These lengths are in CSS pixels, so they are multiplied by the device pixel ratio for drawing.
export const LABEL_WIDTH_PX = 44;
const LABEL_SPACING_PX = 14;
/** Lines that end closer together than this share a label. */
const LABEL_MERGE_DISTANCE_PX = 5;

// The `_X_PX` constants are distances from the right edge of the plot.
const CONNECTOR_START_X_PX = 2;
const CONNECTOR_END_X_PX = 8;
const TEXT_X_PX = 11;
const MAX_TEXT_WIDTH_PX = LABEL_WIDTH_PX - TEXT_X_PX - 1;

interface LabeledChart {
  series: readonly TimeSeries[];
  colors: ChartColors;
  selectedServerId: string | null;
}

/** Draws the server IDs to the right of the plot, each with a short connector to the end of its line. */
export function drawLineLabels(plot: uPlot, chart: LabeledChart, getLineColor: (lineId: string) => string): void {
  const { ctx, bbox } = plot;
  const { series, colors, selectedServerId } = chart;
  const scale = devicePixelRatio;
  const inCanvasPixels = true;
  // A line without a `lineId` describes the whole ensemble, and gets no label.
  const ends = series.flatMap(({ lineId, mean }) => {
    const lastValue = mean.findLast((value) => value !== null);
    return lineId && lastValue !== undefined ? [{ lineId, y: plot.valToPos(lastValue, "y", inCanvasPixels) }] : [];
  });
  const labels = groupLineEnds(ends, LABEL_MERGE_DISTANCE_PX * scale);
  spreadLabels(labels, LABEL_SPACING_PX * scale, bbox.top, bbox.top + bbox.height);
  const right = bbox.left + bbox.width;
  ctx.save();
  ctx.textAlign = "left";
  ctx.textBaseline = "middle";
  ctx.strokeStyle = colors.text;
  ctx.lineWidth = scale;
  for (const { lineIds, lineY, labelY } of labels) {
    ctx.beginPath();
    ctx.moveTo(right + CONNECTOR_START_X_PX * scale, lineY);
    ctx.lineTo(right + CONNECTOR_END_X_PX * scale, labelY);
    ctx.stroke();
    const isSelected = lineIds.some((lineId) => lineId === selectedServerId);
    const sharedColor = isSelected ? colors["strong-text"] : colors.text;
    ctx.font = getChartFont(scale, { isBold: isSelected });
    ctx.fillStyle = lineIds.length === 1 ? getLineColor(lineIds[0]!) : sharedColor;
    ctx.fillText(formatLineLabel(lineIds), right + TEXT_X_PX * scale, labelY, MAX_TEXT_WIDTH_PX * scale);
  }
  ctx.restore();
}

const LABEL_GAP_PX = 8;

/** Draws a dashed horizontal line at the value `limit`, with the label "limit" to the right of the plot. */
export function drawLimitLine(plot: uPlot, limit: number, colors: ChartColors): void {
  const { ctx, bbox } = plot;
  const scale = devicePixelRatio;
  const inCanvasPixels = true;
  const y = plot.valToPos(limit, "y", inCanvasPixels);
  const right = bbox.left + bbox.width;
  ctx.save();
  ctx.strokeStyle = colors["strong-text"];
  ctx.lineWidth = scale;
  ctx.setLineDash([4 * scale, 3 * scale]);
  ctx.beginPath();
  ctx.moveTo(bbox.left, y);
  ctx.lineTo(right, y);
  ctx.stroke();
  ctx.font = getChartFont(scale);
  ctx.fillStyle = colors.text;
  ctx.textAlign = "left";
  ctx.textBaseline = "middle";
  ctx.fillText("limit", right + LABEL_GAP_PX * scale, y);
  ctx.restore();
}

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
