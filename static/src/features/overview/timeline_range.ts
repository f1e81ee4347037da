// Chooses the time range that the timeline displays.
//
// The range depends on the summary entry, which is the sentence about a chain of events at the top of the overview. An
// entry covers the events from `at` to `end`, and is `open` while more events are expected.

import type { SummaryEntry } from "../../live/protocol";

export interface TimelineRange {
  start: number;
  end: number;
}

const DEFAULT_DURATION_MS = 24_000;
/** While the timeline follows the latest summary entry, its range starts this long before the entry. */
const FOLLOW_LEAD_MS = 2_500;
const MIN_FOLLOW_DURATION_MS = 14_000;
const MAX_FOLLOW_DURATION_MS = 45_000;
const MIN_SELECTED_DURATION_MS = 12_000;
/** The range is this many times as long as a selected entry, to show what happened before and after it. */
const SELECTED_RANGE_FACTOR = 1.7;

/**
 * Returns the time range to display.
 *
 * If the user has selected the entry, the range is centered on it. Otherwise, the range ends now and grows to keep the
 * entry in view. Once the entry is too old for that, the default range is used.
 */
export function getTimelineRange(
  entry: Pick<SummaryEntry, "at" | "end" | "open"> | null,
  isSelected: boolean,
  now: number,
): TimelineRange {
  const defaultRange = { start: now - DEFAULT_DURATION_MS, end: now };
  if (!entry) return defaultRange;
  if (!isSelected) {
    const durationMs = Math.max(MIN_FOLLOW_DURATION_MS, now - entry.at + FOLLOW_LEAD_MS);
    return durationMs > MAX_FOLLOW_DURATION_MS ? defaultRange : { start: now - durationMs, end: now };
  }
  const entryEnd = entry.open ? now : (entry.end ?? entry.at);
  const durationMs = Math.max(MIN_SELECTED_DURATION_MS, (entryEnd - entry.at) * SELECTED_RANGE_FACTOR);
  const end = Math.min(now, (entry.at + entryEnd) / 2 + durationMs / 2);
  return { start: end - durationMs, end };
}
