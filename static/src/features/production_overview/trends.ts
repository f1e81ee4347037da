// Computes the trend of a metric over the last hour, and draws it as a sparkline.
import { html, nothing, svg } from "lit";
import type { ChartData, MetricKind } from "../ensemble";

export const TREND_DURATION_MS = 3_600_000;

const WIDTH = 200;
const HEIGHT = 32;
/** Keeps the stroke inside the view box. */
const MARGIN = 2;
/** The scale extends above the largest value by this factor. Otherwise, a constant value would fill the whole box. */
const HEADROOM_FACTOR = 1.25;

/** The recent values of a metric, one per time bucket. Null marks a bucket without data, and never comes first. */
export interface Trend {
  values: (number | null)[];
  durationMs: number;
}

/** Coordinates, formatted for an SVG path. */
interface Point {
  x: string;
  y: string;
}

/**
 * Returns the trend of a metric during the hour before `now`, starting at the first bucket that has data. If the metric
 * has several series, such as one per server, they are averaged. Returns null if there are too few values to draw a
 * line.
 */
export function getTrend(data: ChartData | null, kind: MetricKind, now: number): Trend | null {
  const series = data?.metrics.find((metric) => metric.kind === kind)?.series;
  if (!data || !series) return null;
  const values = data.times.flatMap((seconds, index) => {
    const bucketEnd = seconds * 1000 + data.stepMs;
    if (bucketEnd > now || bucketEnd <= now - TREND_DURATION_MS) return [];
    const samples = series.map(({ mean }) => mean[index] ?? null).filter((sample) => sample !== null);
    return [samples.length ? samples.reduce((sum, sample) => sum + sample) / samples.length : null];
  });
  if (values.filter((value) => value !== null).length < 2) return null;
  const trimmedValues = values.slice(values.findIndex((value) => value !== null));
  return { values: trimmedValues, durationMs: trimmedValues.length * data.stepMs };
}

/** Draws a trend on a scale that starts at zero. An empty bucket is a gap. */
export function renderSparkline(trend: Trend | null): unknown {
  if (!trend) return nothing;
  const paths = toLines(trend).map((points) => {
    // "h0" appends a segment of length zero, so that a single point is drawn as a dot.
    const line = `M${points.map(({ x, y }) => `${x} ${y}`).join("L")}h0`;
    // The area follows the line, drops to the bottom edge, and returns along that edge.
    return svg`<path class="sparkline-area" d="${line}V${HEIGHT}H${points[0]!.x}Z"></path>
        <path class="sparkline-line" d=${line}></path>`;
  });
  return html`<svg class="sparkline" viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" aria-hidden="true">
    ${paths}
  </svg>`;
}

/** Converts a trend to points in the view box. Each run of consecutive values becomes a separate line. */
function toLines({ values }: Trend): Point[][] {
  const largestValue = Math.max(...values.map((value) => value ?? 0));
  // If all values are zero, use 1 to avoid dividing by zero.
  const scaleMax = HEADROOM_FACTOR * largestValue || 1;
  const baselineY = HEIGHT - MARGIN;
  const plotHeight = HEIGHT - 2 * MARGIN;
  const lines: Point[][] = [[]];
  for (const [index, value] of values.entries()) {
    if (value === null) {
      lines.push([]);
      continue;
    }
    const x = (WIDTH * index) / (values.length - 1);
    const y = baselineY - (plotHeight * value) / scaleMax;
    lines.at(-1)!.push({ x: x.toFixed(1), y: y.toFixed(1) });
  }
  return lines.filter((points) => points.length);
}
