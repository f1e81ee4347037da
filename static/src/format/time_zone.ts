// The time zone in which all times are displayed and entered: UTC, or the browser's.

const STORAGE_KEY = "zooscope-time-zone";

export type TimeZone = "local" | "utc";

function loadTimeZone(): TimeZone {
  try {
    return localStorage.getItem(STORAGE_KEY) === "utc" ? "utc" : "local";
  } catch {
    return "local"; // The browser blocks storage.
  }
}

let selectedZone = loadTimeZone();

export const timeZone = (): TimeZone => selectedZone;

export function saveTimeZone(zone: TimeZone): void {
  selectedZone = zone;
  localStorage.setItem(STORAGE_KEY, zone);
}

/**
 * Switches to another time zone. This reloads the page, because tree rows and charts cache formatted times. The user
 * returns to the same view, because the view is stored in the URL.
 */
export function switchTimeZone(zone: TimeZone): void {
  if (zone === selectedZone) return;
  saveTimeZone(zone);
  location.reload();
}

/** The zone's offset from UTC at the given time, in ms. */
export function utcOffsetMs(timeMs: number): number {
  return selectedZone === "utc" ? 0 : -new Date(timeMs).getTimezoneOffset() * 60_000;
}

/** Returns a Date whose UTC fields (`getUTCHours()` and so on) hold the wall-clock time in the selected zone. */
export function toWallClock(timeMs: number): Date {
  return new Date(timeMs + utcOffsetMs(timeMs));
}

/** The inverse of `toWallClock`. Returns ms since 1970, or NaN for an invalid Date. */
export function fromWallClock(wall: Date): number {
  if (selectedZone === "utc") return wall.getTime();
  return new Date(
    wall.getUTCFullYear(),
    wall.getUTCMonth(),
    wall.getUTCDate(),
    wall.getUTCHours(),
    wall.getUTCMinutes(),
    wall.getUTCSeconds(),
    wall.getUTCMilliseconds(),
  ).getTime();
}

/** "UTC", or the local offset at the given time, such as "UTC+05:30". */
export function zoneName(timeMs: number): string {
  const offset = utcOffsetMs(timeMs);
  if (offset === 0) return "UTC";
  const hoursAndMinutes = new Date(Math.abs(offset)).toISOString().slice(11, 16);
  return `UTC${offset < 0 ? "-" : "+"}${hoursAndMinutes}`;
}

/** Formats the value of a datetime-local input: "2026-12-23T10:42:09". */
export const toInputValue = (timeMs: number): string => toWallClock(timeMs).toISOString().slice(0, 19);

/** Parses the value of a datetime-local input. Returns NaN if it is empty or invalid. */
export const fromInputValue = (value: string): number => (value ? fromWallClock(new Date(`${value}Z`)) : NaN);
