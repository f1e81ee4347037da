import { fromWallClock, toWallClock } from "../format/time_zone";
import { MONTHS } from "../format/times";

const DAY_MS = 86_400_000;

/**
 * Captures the day (optional), the hours, the minutes and the seconds (optional). A comma, whitespace or the "T" of
 * ISO 8601 separates the day from the time.
 */
const DAY_AND_TIME = /^(?:(.+?)(?:,\s*|\s+|(?<=\d)T))?(\d{1,2}):(\d\d)(?::(\d\d(?:\.\d+)?))?$/i;

/**
 * Parses "03:12", "yesterday 3:12:09.5", "3 Mar 03:12", "3 Mar 2025 03:12" or "2026-03-03 03:12". A time without a day
 * means its most recent occurrence. Returns null for invalid input.
 */
export function parsePointInTime(text: string, now: number): number | null {
  const match = DAY_AND_TIME.exec(text.trim());
  if (!match) return null;
  const [, day = "", hours = "", minutes = "", seconds = "0"] = match;
  // The UTC fields of `date` hold what a clock in the selected time zone shows. `fromWallClock` makes it a timestamp.
  const date = parseDay(day.toLowerCase(), now);
  if (!date || Number(hours) > 23 || Number(minutes) > 59 || Number(seconds) >= 60) return null;
  date.setUTCHours(Number(hours), Number(minutes), 0, Number(seconds) * 1000);
  const meansMostRecent = day === "" || day.toLowerCase() === "last night";
  if (meansMostRecent && fromWallClock(date) > now) date.setUTCDate(date.getUTCDate() - 1);
  return fromWallClock(date);
}

/** Parses the day part of a time. The UTC fields of the result hold the date in the selected time zone. */
function parseDay(text: string, now: number): Date | null {
  const today = toWallClock(now);
  if (["", "today", "last night"].includes(text)) return today;
  if (text === "yesterday") return new Date(today.getTime() - DAY_MS);
  const [, isoYear, isoMonth, isoDay] = /^(\d{4})-(\d\d)-(\d\d)$/.exec(text) ?? [];
  if (isoYear) return createDate(Number(isoYear), Number(isoMonth) - 1, Number(isoDay));
  // For example "3 mar", "3. march" or "3 mar 2025".
  const [, day, monthName, year] = /^(\d{1,2})\.? ([a-z]{3})[a-z]*(?: (\d{4}))?$/.exec(text) ?? [];
  const month = MONTHS.findIndex((name) => name.toLowerCase() === monthName);
  if (month < 0) return null;
  if (year) return createDate(Number(year), month, Number(day));
  // A day without a year means its most recent occurrence.
  const thisYear = today.getUTCFullYear();
  const isInFuture = Date.UTC(thisYear, month, Number(day)) > today.getTime();
  return createDate(isInFuture ? thisYear - 1 : thisYear, month, Number(day));
}

/** Returns midnight UTC on a date, or null if the date does not exist. `month` is zero-based. */
function createDate(year: number, month: number, day: number): Date | null {
  const date = new Date(Date.UTC(year, month, day));
  // `Date.UTC` rolls an out-of-range day or month over into another month.
  return date.getUTCMonth() === month ? date : null;
}
