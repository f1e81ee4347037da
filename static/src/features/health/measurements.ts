// Formats the numbers of a finding, which is a problem that a health check has found: the measured value, the limit at
// which ZooKeeper fails, and the time left until that limit is reached.
import { formatBytes, formatCount, formatDecimal } from "../../format/numbers";
import { formatAge, formatDuration } from "../../format/times";
import type { Finding, Measurement } from "../../live/protocol";
import { getShareOfLimit } from "./findings";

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

/** Formats a fraction as a percentage. It rounds down, so that 100% means that the limit has been reached. */
export function formatShare(share: number): string {
  return `${formatCount(Math.floor(share * 100))}%`;
}

/**
 * Returns whether the time left is an estimate, extrapolated from a value that grows toward a limit. A finding without
 * a numeric limit has an exact deadline instead, such as the expiry date of a certificate.
 */
export function isTimeLeftEstimated(finding: Finding): boolean {
  return getShareOfLimit(finding) !== null;
}

/** Formats the time until the limit is reached, such as "about 9 days" or "exceeded". Returns "" if it is unknown. */
export function formatTimeLeft(finding: Finding, nowMs: number): string {
  if ((getShareOfLimit(finding) ?? 0) > 1) return "exceeded";
  if (finding.limit_reached_at === undefined) return "";
  const remainingMs = finding.limit_reached_at - nowMs;
  if (!isTimeLeftEstimated(finding)) return remainingMs > 0 ? formatAge(remainingMs) : "expired";
  return remainingMs < MIN_ESTIMATE_MS ? "under a minute" : `about ${formatAge(remainingMs)}`;
}
