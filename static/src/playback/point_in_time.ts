// Displays and parses points in time for time travel.
import { html, type TemplateResult } from "lit";
import { fromWallClock, toWallClock } from "../format/time_zone";
import { formatPointInTime, formatTimeOfDay, isSameDay, MONTHS } from "../format/times";
import type { ViewState } from "../live/view";
import type { PastChange } from "./recording";
import { DAY_MS } from "./time_scale";
import "./point_in_time.css";

/**
 * Formats a time to the second, as "03:12:09", "yesterday 03:12:09" or "3 Mar 03:12:09". The result is valid input for
 * `parsePointInTime`.
 */
export function formatExactTime(at: number, now: number): string {
  if (isSameDay(at, now)) return formatTimeOfDay(at);
  if (isSameDay(at, now - DAY_MS)) return `yesterday ${formatTimeOfDay(at)}`;
  // `formatPointInTime` returns "3 Mar, 03:12", or "3 Mar 2025" for another year. Keep only the date.
  const [day] = formatPointInTime(at, now).split(",");
  return `${day} ${formatTimeOfDay(at)}`;
}

/** `playback` is set during time travel. It includes the live status, unless the page is a saved recording. */
export function showsRecordingFile({ playback }: ViewState): boolean {
  return playback !== null && playback.liveStatus === null;
}

/** Like `formatExactTime`, but omits the day when playing a recording file, where "yesterday" has no meaning. */
export function formatDisplayedTime(at: number, view: ViewState): string {
  return showsRecordingFile(view) ? formatTimeOfDay(at) : formatExactTime(at, view.serverNow);
}

/** Formats when a recorded change was made: "03:12:09", or "between 03:12:09 and 03:14:02" if only a range is known. */
export function formatChangeTime({ kind, at, from }: Pick<PastChange, "kind" | "at" | "from">, now: number): string {
  // The list of changes also has an entry for each gap in the recording. Such an entry is listed at a single time.
  if (kind === "gap") return formatPointInTime(at, now);
  // A change has `from` only if it was made during a gap, which started at that time.
  if (from) return `between ${formatPointInTime(from, now)} and ${formatPointInTime(at, now)}`;
  return formatPointInTime(at, now);
}

/**
 * Returns the label of a button that ends time travel. If Zooscope shows the files of a data directory instead of a
 * running cluster, there is no live state to return to, only a latest one.
 */
export function formatReturnLabel({ status }: ViewState): string {
  return status?.data_directory ? "Back to latest" : "Back to live";
}

/** Renders the placeholder for content that is unavailable during time travel. */
export function liveOnlyNotice(view: ViewState): TemplateResult {
  const label = view.status?.data_directory ? "Return to the latest state" : "Return to the live view";
  return html`<p class="live-only-note">
    Not available during time travel.
    <button type="button" @click=${() => view.dispatch({ type: "go-live" })}>${label}</button>
  </p>`;
}

/**
 * Renders the time of an event as a time travel link, or as plain text if there is no recording.
 *
 * An event can be recorded slightly late, so the link goes to the first recorded state that includes it. With `exact`,
 * it goes to `at` itself. That suits a change to a znode, which may have changed again a moment later.
 */
export function timeTravelLink(
  view: ViewState,
  at: number,
  label: unknown = formatTimeOfDay(at),
  { exact = false, tooltip = "Time travel to this point" } = {},
): unknown {
  if (!view.recording) return label;
  const seek = (event: Event): void => {
    event.stopPropagation();
    // Round an exact time up, because rounding down would go to just before the change.
    const targetAt = exact ? Math.ceil(at) : at;
    const seeksAfterEvent = !exact;
    view.dispatch({ type: "seek", at: targetAt, after: seeksAfterEvent });
  };
  // Whitespace inside the button would separate it from the punctuation that follows.
  // prettier-ignore
  return html`<button type="button" class="time-travel-link" data-tooltip=${tooltip} @click=${seek}
    >${label}</button>`;
}

/**
 * Captures the day (optional), the hours, the minutes and the seconds (optional). A comma, whitespace or the "T" of
 * ISO 8601 separates the day from the time.
 */
const DAY_AND_TIME = /^(?:(.+?)(?:,\s*|\s+|(?<=\d)T))?(\d{1,2}):(\d\d)(?::(\d\d(?:\.\d+)?))?$/i;

/**
 * Parses "03:12", "yesterday 3:12:09.5", "3 Mar 03:12", "3 Mar 2025 03:12" or "2026-03-03 03:12". A time without a day
 * means its most recent occurrence, up to `lookaheadMs` after `now`. Returns null for invalid input.
 */
export function parsePointInTime(text: string, now: number, lookaheadMs = 0): number | null {
  const match = DAY_AND_TIME.exec(text.trim());
  if (!match) return null;
  const [, day = "", hours = "", minutes = "", seconds = "0"] = match;
  // The UTC fields of `date` hold what a clock in the selected time zone shows. `fromWallClock` makes it a timestamp.
  const date = parseDay(day.toLowerCase(), now);
  if (!date || Number(hours) > 23 || Number(minutes) > 59 || Number(seconds) >= 60) return null;
  date.setUTCHours(Number(hours), Number(minutes), 0, Number(seconds) * 1000);
  const meansMostRecent = day === "" || day.toLowerCase() === "last night";
  if (meansMostRecent && fromWallClock(date) > now + lookaheadMs) date.setUTCDate(date.getUTCDate() - 1);
  return Math.max(0, fromWallClock(date));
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
