// Displays points in time for "time travel", which shows the recorded state of the cluster at an earlier time.
import { html, type TemplateResult } from "lit";
import { formatPointInTime, formatTimeOfDay, isSameDay } from "../format/times";
import type { PastChange } from "./recording";
import type { ViewState } from "../live/view";
import "./point_in_time.css";

const DAY_MS = 86_400_000;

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

/** Like `formatExactTime`, but omits the day when playing a recording file, where "yesterday" has no meaning. */
export function formatDisplayedTime(at: number, { playback, serverNow }: ViewState): string {
  // `playback` is set during time travel. It includes the live status, unless the page is a saved recording.
  const isRecordingFile = playback !== null && playback.liveStatus === null;
  return isRecordingFile ? formatTimeOfDay(at) : formatExactTime(at, serverNow);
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
