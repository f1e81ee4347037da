// Formats the numbers of a problem: the measured value, the limit at which ZooKeeper fails, and the time left.
import { formatBytes, formatCount, formatDecimal } from "../../format/numbers";
import { formatAge, formatDuration } from "../../format/times";
import type { Problem, Measurement } from "../../live/protocol";

const MIN_ESTIMATE_MS = 60_000;

const LIMIT_SOURCES: Record<NonNullable<Measurement["limit_source"]>, string> = {
  server: "read from the server",
  configured: "configured in Zooscope",
  assumed: "the default, assumed",
  fixed: "fixed",
};

const FORMATTERS: Record<Measurement["unit"], (value: number) => string> = {
  bytes: formatBytes,
  count: (value) => formatCount(Math.round(value)),
  ms: formatDuration,
  "per-minute": (value) => `${formatDecimal(value)}/min`,
};

export function formatMeasuredValue(value: number, unit: Measurement["unit"]): string {
  return FORMATTERS[unit](value);
}

/** Formats a limit and its source, such as "limit 2 MiB (the default, assumed)". Returns "" if there is no limit. */
export function formatLimit({ limit, limit_source: source, unit }: Measurement): string {
  if (!limit) return "";
  return `limit ${formatMeasuredValue(limit, unit)}${source ? ` (${LIMIT_SOURCES[source]})` : ""}`;
}

/** Returns the measured value as a fraction of its limit, or null if there is no limit. */
export function getShareOfLimit({ measurement }: Problem): number | null {
  return measurement?.limit ? measurement.value / measurement.limit : null;
}

/** Formats a fraction as a percentage. It rounds down, so that 100% means that the limit has been reached. */
export function formatShare(share: number): string {
  return `${formatCount(Math.floor(share * 100))}%`;
}

/** Formats the estimated time until the limit is reached, such as "about 9 days", or "" if there is no estimate. */
export function formatTimeLeft(problem: Problem, nowMs: number): string {
  const share = getShareOfLimit(problem);
  if (share === null || share > 1 || problem.limit_reached_at === undefined) return "";
  const remainingMs = problem.limit_reached_at - nowMs;
  return remainingMs < MIN_ESTIMATE_MS ? "under a minute" : `about ${formatAge(remainingMs)}`;
}
