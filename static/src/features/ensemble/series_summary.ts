// Statistics of a time series, which has a minimum, a mean and a maximum for each bucket (interval) of time.
import type { TimeSeries } from "./chart_data";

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
