// Clamping, zooming and axis ticks for the time bar, with which users browse the recorded history. A window is the
// time range that the bar shows. All times are in ms.
import { clamp } from "../format/numbers";
import { toWallClock, utcOffsetMs } from "../format/time_zone";
import { formatTimeOfDay } from "../format/times";

export const SECOND_MS = 1_000;
export const MINUTE_MS = 60 * SECOND_MS;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

const MIN_DURATION_MS = 2 * SECOND_MS;

/** Ticks and histogram buckets use round steps, so that all viewers request the same buckets. */
const STEPS_MS = [
  ...[0.1, 0.5, 1, 5, 10, 30].map((seconds) => seconds * SECOND_MS),
  ...[1, 5, 10, 30].map((minutes) => minutes * MINUTE_MS),
  ...[1, 3, 6, 12].map((hours) => hours * HOUR_MS),
  ...[1, 2, 7, 14, 28].map((days) => days * DAY_MS),
];

export interface TimeWindow {
  from: number;
  to: number;
}

/** Returns a window of the given duration, shifted and shortened to fit within `bounds`. */
export function clampWindow(from: number, durationMs: number, bounds: TimeWindow): TimeWindow {
  const length = clampDuration(durationMs, bounds);
  const start = Math.max(bounds.from, Math.min(from, bounds.to - length));
  return { from: start, to: start + length };
}

/** Scales a window's duration by `factor`, keeping the time `anchor` at the same position. */
export function zoomWindow({ from, to }: TimeWindow, factor: number, anchor: number, bounds: TimeWindow): TimeWindow {
  const durationMs = clampDuration((to - from) * factor, bounds);
  const fractionBeforeAnchor = (anchor - from) / (to - from);
  return clampWindow(anchor - fractionBeforeAnchor * durationMs, durationMs, bounds);
}

/** Returns the smallest round step that divides the window into at most `maxCount` parts. */
export function chooseStepMs({ from, to }: TimeWindow, maxCount: number): number {
  return STEPS_MS.find((stepMs) => (to - from) / stepMs <= maxCount) ?? STEPS_MS.at(-1)!;
}

/** Returns axis ticks at round times of the selected time zone. */
export function getTicks(window: TimeWindow, maxCount: number): { at: number; label: string }[] {
  const stepMs = chooseStepMs(window, maxCount);
  // Ticks are whole steps away from `origin`, which is midnight of January 1, 1970 in the selected time zone.
  const origin = -utcOffsetMs(window.from);
  const firstTickAt = origin + Math.ceil((window.from - origin) / stepMs) * stepMs;
  const ticks = [];
  for (let at = firstTickAt; at <= window.to; at += stepMs) ticks.push({ at, label: formatTick(at, stepMs) });
  return ticks;
}

function clampDuration(durationMs: number, bounds: TimeWindow): number {
  return clamp(durationMs, MIN_DURATION_MS, bounds.to - bounds.from);
}

function formatTick(at: number, stepMs: number): string {
  const secondDecimals = stepMs < SECOND_MS ? 1 : 0;
  if (stepMs < MINUTE_MS) return formatTimeOfDay(at, secondDecimals);
  // The UTC fields of `date` hold the time in the selected zone.
  const date = toWallClock(at);
  const isMidnight = date.getUTCHours() === 0 && date.getUTCMinutes() === 0;
  if (stepMs < DAY_MS && !isMidnight) return formatTimeOfDay(at).slice(0, "HH:MM".length);
  return date.toLocaleDateString("en-GB", { weekday: "short", day: "numeric", month: "short", timeZone: "UTC" });
}
