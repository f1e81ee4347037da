// The data of the charts, its statistics and its formatting. Time is divided into buckets of equal length, and each
// series has a minimum, a mean and a maximum for each bucket.
import type { IncidentReport } from "../../api/endpoints";
import { formatBytes, formatCount } from "../../format/numbers";
import { compareServerIds } from "../../format/servers";
import type { Charts } from "../../live/protocol";

export type MetricKind = NonNullable<Charts["series"]>[number]["kind"];

/** Time is divided into buckets of equal length. The array has a value for each bucket, or null for no data. */
type BucketValues = (number | null)[];

export interface TimeSeries {
  /** The server, client or path that the values belong to, or "" for a metric of the whole ensemble. */
  lineId: string;
  min: BucketValues;
  mean: BucketValues;
  max: BucketValues;
}

export interface ChartMetric {
  kind: MetricKind;
  series: TimeSeries[];
}

export interface ChartData {
  /** The start of each bucket in seconds since the Unix epoch, as uPlot expects. */
  times: number[];
  /** The length of a bucket. */
  stepMs: number;
  metrics: ChartMetric[];
  /** Whether each bucket has any values. */
  hasData: boolean[];
}

const METRIC_ORDER: readonly MetricKind[] = [
  "change_rate",
  "latency",
  "average",
  "fsync",
  "request_rate",
  "response_rate",
  "lag",
  "outstanding",
  "connections",
  "connection_rate",
  "ended_sessions",
  "watches",
  "znodes",
  "data_size",
  "session_count",
  "client_requests",
  "path_reads",
  "path_read_bytes",
  "path_writes",
];

/** Returns whether a metric has a series for each of the busiest clients or paths, rather than for each server. */
export const isRanking = (kind: MetricKind): boolean => kind === "client_requests" || kind.startsWith("path_");

/**
 * Decodes the backend's chart data for the time range that ends at `now`. The range lasts `duration_ms` ms, and each
 * bucket lasts `step_ms` ms.
 *
 * The data is a table. `series` describes its columns, one for each time series. `rows` maps a bucket number (the time
 * divided by `step_ms`) to a string of space-separated cells. A cell is "min/mean/max", a single value, or "-" for
 * none.
 */
export function parseChartData(
  { step_ms: step, duration_ms: length, rows = {}, series: lines = [] }: Charts,
  now: number,
): ChartData {
  const bucketCount = Math.round(length / step);
  const firstBucket = getLastBucket(Object.keys(rows), step, now) - bucketCount + 1;
  const times = Array.from({ length: bucketCount }, (_, index) => ((firstBucket + index) * step) / 1000);
  const createValues = (): BucketValues => times.map(() => null);
  const allSeries = lines.map(({ server = "", subject }): TimeSeries => ({
    lineId: subject || server,
    min: createValues(),
    mean: createValues(),
    max: createValues(),
  }));
  const hasData = times.map(() => false);
  for (const [bucket, row] of Object.entries(rows)) {
    const index = Number(bucket) - firstBucket;
    const isInTimeRange = index in times;
    if (!isInTimeRange) continue;
    hasData[index] = true;
    parseRowInto(allSeries, index, row);
  }
  return { times, stepMs: step, metrics: groupByMetric(allSeries, lines), hasData };
}

/** The stored metrics of a past period. */
export type MetricPeriod = Pick<IncidentReport, "since" | "until" | "charts">;

/** Converts the metrics of a period, in which each series is a list of points, to the same form as the live charts. */
export function parsePeriod({ since, until, charts: { step_ms: step, series } }: MetricPeriod): ChartData {
  // Coarse charts also have points around the period.
  const ends = series.flatMap(({ points }) => [...points.slice(0, 1), ...points.slice(-1)].map(([at]) => at / step));
  const firstBucket = Math.min(Math.floor(since / step), ...ends);
  const length = Math.max(Math.ceil(until / step) - 1, ...ends) + 1 - firstBucket;
  const times = Array.from({ length }, (_, index) => ((firstBucket + index) * step) / 1000);
  const allSeries = series.map(({ server, subject, points }): TimeSeries => {
    const pointsByBucket = new Map(points.map((point) => [point[0] / step, point]));
    const getValues = (field: 1 | 2 | 3) => times.map((_, i) => pointsByBucket.get(firstBucket + i)?.[field] ?? null);
    return { lineId: subject || server, min: getValues(1), mean: getValues(2), max: getValues(3) };
  });
  const hasData = times.map((_, index) => allSeries.some(({ mean }) => mean[index] !== null));
  return { times, stepMs: step, metrics: groupByMetric(allSeries, series), hasData };
}

/** Returns the number of the chart's last bucket: the last complete one, unless a newer one has been received. */
export function getLastBucket(rowKeys: readonly string[], stepMs: number, now: number): number {
  const receivedBuckets = rowKeys.map(Number).filter(Number.isFinite);
  const currentBucket = Math.floor(now / stepMs);
  return Math.max(0, currentBucket - 1, ...receivedBuckets);
}

/** `allSeries` has one series for each of the `columns`. Metrics without any series are omitted. */
function groupByMetric(allSeries: readonly TimeSeries[], columns: readonly { kind: MetricKind }[]): ChartMetric[] {
  const metrics = METRIC_ORDER.map((kind) => {
    const series = allSeries.filter((_, index) => columns[index]!.kind === kind);
    return {
      kind,
      series: isRanking(kind) ? rank(series) : series.sort((a, b) => compareServerIds(a.lineId, b.lineId)),
    };
  });
  return metrics.filter(({ series }) => series.length > 0);
}

/** Returns the series that were ever above zero, with the highest peak first. */
function rank(allSeries: readonly TimeSeries[]): TimeSeries[] {
  const peaks = new Map(allSeries.map((series) => [series, Math.max(0, ...withoutNulls(series.max))]));
  return allSeries.filter((series) => peaks.get(series)).sort((a, b) => peaks.get(b)! - peaks.get(a)!);
}

/** Stores each cell of a row, such as "1/2/5 3 -", in the series of its column. */
function parseRowInto(allSeries: readonly TimeSeries[], bucketIndex: number, row: string): void {
  for (const [column, cell] of row.split(" ").entries()) {
    const series = allSeries[column];
    if (!series || cell === "-" || cell === "") continue;
    // A single value serves as the minimum, the mean and the maximum.
    const [min = null, mean = min, max = min] = cell.split("/").map(Number);
    series.min[bucketIndex] = min;
    series.mean[bucketIndex] = mean;
    series.max[bucketIndex] = max;
  }
}

/** Returns the runs of buckets without data. `end` is exclusive. */
export function findGaps(hasData: readonly boolean[]): { start: number; end: number }[] {
  const gaps: { start: number; end: number }[] = [];
  for (const [index, bucketHasData] of hasData.entries()) {
    if (bucketHasData) continue;
    const lastGap = gaps.at(-1);
    if (lastGap?.end === index) lastGap.end += 1;
    else gaps.push({ start: index, end: index + 1 });
  }
  return gaps;
}

interface SeriesSummary {
  min: number;
  mean: number;
  max: number;
  /** Null if the series has no recent value. */
  current: number | null;
}

/** A value is current if it is within this many buckets of the end. The very last buckets may not have arrived yet. */
export const RECENT_BUCKET_COUNT = 3;

/** Returns the minimum, mean, maximum and current value of a series, or null if it has no values. */
export function summarizeSeries(series: TimeSeries): SeriesSummary | null {
  const means = withoutNulls(series.mean);
  if (!means.length) return null;
  return {
    min: Math.min(...withoutNulls(series.min)),
    mean: means.reduce((sum, value) => sum + value, 0) / means.length,
    max: Math.max(...withoutNulls(series.max)),
    current: getCurrentValue(series),
  };
}

export function getCurrentValue(series: TimeSeries): number | null {
  return withoutNulls(series.mean.slice(-RECENT_BUCKET_COUNT)).at(-1) ?? null;
}

function withoutNulls(values: readonly (number | null)[]): number[] {
  return values.filter((value) => value !== null);
}

/** Formats a value with few digits: "0.42", "12.5", "1,203". */
export function formatMetricValue(value: number | null | undefined): string {
  if (value === null || value === undefined) return "–";
  if (Number.isInteger(value) || Math.abs(value) >= 100) return formatCount(Math.round(value));
  const significantDigits = Math.abs(value) >= 10 ? 3 : 2;
  // The conversion to a number removes trailing zeros.
  return String(Number(value.toPrecision(significantDigits)));
}

export function getValueFormatter(kind: MetricKind): typeof formatMetricValue {
  if (!["data_size", "response_rate", "path_read_bytes"].includes(kind)) return formatMetricValue;
  return (value) => (typeof value === "number" ? formatBytes(Math.round(value)) : formatMetricValue(value));
}
