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
  const [day] = formatPointInTime(at, now).split(","); // "3 Mar, 03:12" or "3 Mar 2025"
  return `${day} ${formatTimeOfDay(at)}`;
}

/** Like `formatExactTime`, but omits the day when playing a recording file, where "yesterday" has no meaning. */
export function formatDisplayedTime(at: number, { playback, serverNow }: ViewState): string {
  // A recording file has no live connection.
  const isRecordingFile = playback !== null && playback.liveStatus === null;
  return isRecordingFile ? formatTimeOfDay(at) : formatExactTime(at, serverNow);
}

/**
 * Formats the time of a recorded change, such as "03:12:09". A change that was made during a gap in the recording has
 * no exact time, so it is formatted as "between 03:12:09 and 03:14:02". `from` is the start of that gap.
 */
export function formatChangeTime({ kind, at, from }: Pick<PastChange, "kind" | "at" | "from">, now: number): string {
  // An entry of the kind "gap" is not a change. It stands for the gap itself, and is listed at the time `at`.
  return from && kind !== "gap"
    ? `between ${formatPointInTime(from, now)} and ${formatPointInTime(at, now)}`
    : formatPointInTime(at, now);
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
 * The recording consists of updates ("frames"), and an event can appear in them slightly after it happened. By default,
 * the link goes to the first frame that includes the event. With `exact`, it goes to `at` itself. Use `exact` for a
 * change to a znode, because the znode may have changed again by the next frame.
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
    // Rounding a fractional millisecond down would go to just before the change.
    if (exact) view.dispatch({ type: "seek", at: Math.ceil(at), after: false });
    else view.dispatch({ type: "seek", at, after: true });
  };
  // Whitespace inside the button would separate it from the punctuation that follows.
  // prettier-ignore
  return html`<button type="button" class="time-travel-link" data-tooltip=${tooltip} @click=${seek}
    >${label}</button>`;
}
