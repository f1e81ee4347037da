import type { Charts } from "../../live/protocol";
import { getLastBucket } from "./chart_data";

/** The shortest time axis. It is 1 minute or 10 minutes, depending on the selected range. */
const MIN_BUCKET_COUNT = 60;

/**
 * Shortens the time range to start at the first value, so that the charts of a new installation are not mostly empty.
 * The range still ends at `now`, so gaps after the first value remain visible.
 */
export function fitTimeRange(charts: Charts, now: number): Charts {
  const { step, length, rows = {} } = charts;
  const rowKeys = Object.keys(rows);
  // If there is older data, an empty start is an outage, which must stay visible. Nothing older than 24 hours is
  // retained, so for that range an outage cannot be ruled out.
  const mayStartWithOutage = charts.has_older_data || charts.span === "24h";
  if (mayStartWithOutage || rowKeys.length === 0) return charts;
  const firstBucket = Math.min(...rowKeys.map(Number).filter(Number.isFinite));
  const collectedBucketCount = getLastBucket(rowKeys, step, now) - firstBucket + 1;
  return { ...charts, length: Math.min(length, Math.max(collectedBucketCount, MIN_BUCKET_COUNT) * step) };
}
