// Formats durations and points in time. All arguments are in milliseconds.
import { formatDecimal, pluralize } from "./numbers";
import { toWallClock, zoneName } from "./time_zone";

/** Formats a completed duration: '0.4 ms', '14 ms', '4.2 s', '12 s', '3 min', '2 h 10 min', '3 days'. */
export function formatDuration(ms: number): string {
  // The thresholds are just below a whole unit, so that a value is not rounded up to "1,000 ms" or "60 s".
  if (ms < 950) return `${formatDecimal(Math.max(0, ms))} ms`;
  const seconds = ms / 1000;
  if (seconds < 59.5) return `${formatDecimal(seconds)} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return minutes % 60 !== 0 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  return pluralize(Math.round(hours / 24), "day");
}

/** Formats an ongoing duration in whole units: '7 s', '3 min', '5 h', '2 days'. */
export function formatAge(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  const hours = Math.floor(seconds / 3600);
  return hours < 48 ? `${hours} h` : `${Math.floor(hours / 24)} days`;
}

/** 'just now', '3 s ago', '2 min ago' */
export function formatTimeAgo(ms: number): string {
  return ms < 1000 ? "just now" : `${formatAge(ms)} ago`;
}

/** Formats the remaining time, with tenths below ten seconds: '0.4 s', '4.0 s', '32 s', '5 min'. */
export function formatCountdown(ms: number): string {
  return ms < 9_950 ? `${(Math.max(0, ms) / 1000).toFixed(1)} s` : formatDuration(ms);
}

/** '2.7–6 s' */
export function formatDurationRange(minMs: number, maxMs: number): string {
  const [from, to] = [formatDecimal(minMs / 1000), formatDecimal(maxMs / 1000)];
  return from === to ? `${to} s` : `${from}–${to} s`;
}

/** A time of day in the selected time zone, with `digits` decimals of a second: '10:42:11'. */
export function formatTimeOfDay(timeMs: number, digits: 0 | 1 | 3 = 0): string {
  const date = toWallClock(timeMs);
  const pad = (n: number): string => String(n).padStart(2, "0");
  const time = `${pad(date.getUTCHours())}:${pad(date.getUTCMinutes())}:${pad(date.getUTCSeconds())}`;
  return digits > 0 ? `${time}.${String(date.getUTCMilliseconds()).padStart(3, "0").slice(0, digits)}` : time;
}

export const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

const DAY_MS = 86_400_000;

export const isSameDay = (a: number, b: number): boolean =>
  Math.floor(toWallClock(a).getTime() / DAY_MS) === Math.floor(toWallClock(b).getTime() / DAY_MS);

/** '3 Mar 2026' */
export function formatDate(timeMs: number): string {
  const date = toWallClock(timeMs);
  return `${date.getUTCDate()} ${MONTHS[date.getUTCMonth()]} ${date.getUTCFullYear()}`;
}

/** An unambiguous timestamp: '2026-03-03 10:42:11 UTC+01:00'. */
export function formatTimestamp(timeMs: number, digits: 0 | 3 = 0): string {
  return `${toWallClock(timeMs).toISOString().split("T")[0]} ${formatTimeOfDay(timeMs, digits)} ${zoneName(timeMs)}`;
}

/** '10:42:11' on the same day as `nowMs`, otherwise '3 Mar, 10:42' or '3 Mar 2024'. */
export function formatPointInTime(timeMs: number, nowMs: number): string {
  if (isSameDay(timeMs, nowMs)) return formatTimeOfDay(timeMs);
  const [then, today] = [toWallClock(timeMs), toWallClock(nowMs)];
  const day = formatDayOfYear(timeMs);
  return then.getUTCFullYear() === today.getUTCFullYear()
    ? `${day}, ${formatTimeOfDay(timeMs).slice(0, 5)}`
    : `${day} ${then.getUTCFullYear()}`;
}

/** Formats a date as "5 Mar". */
export function formatDayOfYear(timeMs: number): string {
  const date = toWallClock(timeMs);
  return `${date.getUTCDate()} ${MONTHS[date.getUTCMonth()]}`;
}
