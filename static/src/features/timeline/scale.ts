// Chooses the displayed time range, and maps times to x coordinates. `start` and `end` are always times in
// milliseconds, and `left` and `right` are pixels.
//
// The range depends on the summary entry, which covers the events from `at` to `end`, and is `is_ongoing` while more
// are expected. Within the range, the scale magnifies bursts: events so close together that they would overlap.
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
  entry: Pick<SummaryEntry, "at" | "end" | "is_ongoing"> | null,
  isSelected: boolean,
  now: number,
): TimelineRange {
  const defaultRange = { start: now - DEFAULT_DURATION_MS, end: now };
  if (!entry) return defaultRange;
  if (!isSelected) {
    const durationMs = Math.max(MIN_FOLLOW_DURATION_MS, now - entry.at + FOLLOW_LEAD_MS);
    return durationMs > MAX_FOLLOW_DURATION_MS ? defaultRange : { start: now - durationMs, end: now };
  }
  const entryEnd = entry.is_ongoing ? now : (entry.end ?? entry.at);
  const durationMs = Math.max(MIN_SELECTED_DURATION_MS, (entryEnd - entry.at) * SELECTED_RANGE_FACTOR);
  const end = Math.min(now, (entry.at + entryEnd) / 2 + durationMs / 2);
  return { start: end - durationMs, end };
}

/** Events that follow each other so closely that they would be drawn on top of each other. */
export interface Burst {
  /** The times of the first and last event, in milliseconds. */
  start: number;
  end: number;
  eventCount: number;
}

/** Consecutive events belong to the same burst if they are at most this far apart. */
const MAX_BURST_GAP_MS = 50;
/** A longer run of events is a steady stream of writes rather than a burst. */
const MAX_BURST_DURATION_MS = 1_000;
/** Simultaneous events have no interval to magnify. */
const MIN_BURST_DURATION_MS = 1;

/** Groups timestamps, which may be unsorted, into bursts. */
export function findBursts(timesMs: readonly number[]): Burst[] {
  const runs: Burst[] = [];
  for (const timeMs of [...timesMs].sort((a, b) => a - b)) {
    const run = runs.at(-1);
    if (run && timeMs - run.end <= MAX_BURST_GAP_MS) {
      run.end = timeMs;
      run.eventCount += 1;
    } else {
      runs.push({ start: timeMs, end: timeMs, eventCount: 1 });
    }
  }
  return runs.filter(({ start, end }) => end - start >= MIN_BURST_DURATION_MS && end - start <= MAX_BURST_DURATION_MS);
}

interface BurstAllocation {
  burst: Burst;
  width: number;
  /** Time that is magnified on either side, so that the first and last event are not on the edge. */
  paddingMs: number;
}

const MAX_MAGNIFIED_BURSTS = 3;
const MIN_BURST_WIDTH_PX = 56;
/** The preferred width of a burst is this base width, plus a fixed width for each of its events. */
const BURST_BASE_WIDTH_PX = 40;
const BURST_WIDTH_PER_EVENT_PX = 42;
/** A burst is magnified only if that makes it at least this many times as wide. */
const MIN_MAGNIFICATION = 1.5;
/** The maximum fraction of the width for all bursts together, for the top-priority burst, and for any other burst. */
const MAX_WIDTH_SHARE = { total: 0.58, first: 0.42, other: 0.22 };

/** The padding on each side of a burst is a fraction of its duration plus a fixed time. */
const BURST_PADDING_RATIO = 0.12;
const BURST_BASE_PADDING_MS = 0.5;

/**
 * Assigns a width to each burst that is worth magnifying, and returns the results in order of time. `candidates` must
 * be sorted by priority, because the width can run out. `durationMs` and `totalWidth` describe the whole timeline.
 */
function allocateBurstWidths(candidates: readonly Burst[], durationMs: number, totalWidth: number): BurstAllocation[] {
  const allocations: BurstAllocation[] = [];
  let remainingWidth = totalWidth * MAX_WIDTH_SHARE.total;
  for (const burst of candidates) {
    if (allocations.length === MAX_MAGNIFIED_BURSTS) break;
    const burstMs = burst.end - burst.start;
    const isFirst = allocations.length === 0;
    const maxWidth = totalWidth * (isFirst ? MAX_WIDTH_SHARE.first : MAX_WIDTH_SHARE.other);
    const desiredWidth = BURST_BASE_WIDTH_PX + BURST_WIDTH_PER_EVENT_PX * burst.eventCount;
    const width = Math.min(maxWidth, remainingWidth, desiredWidth);
    const unmagnifiedWidth = (burstMs / durationMs) * totalWidth;
    if (width < MIN_BURST_WIDTH_PX || width < unmagnifiedWidth * MIN_MAGNIFICATION) continue;
    allocations.push({ burst, width, paddingMs: burstMs * BURST_PADDING_RATIO + BURST_BASE_PADDING_MS });
    remainingWidth -= width;
  }
  return allocations.sort((a, b) => a.burst.start - b.burst.start);
}

/** Events in quick succession, which get more width than their duration would give them. */
export interface MagnifiedBurst extends Burst {
  left: number;
  right: number;
}

/** A piecewise linear mapping from time to pixels, which magnifies bursts so that the order of events is visible. */
export interface TimelineScale {
  start: number;
  end: number;
  left: number;
  right: number;
  bursts: readonly MagnifiedBurst[];
  toX(timeMs: number): number;
}

/** A part of the scale within which the mapping is linear. */
interface ScaleSegment {
  start: number;
  end: number;
  left: number;
  width: number;
}

/**
 * Creates a scale that maps the times from `start` to `end` onto the pixels from `left` to `right`. The bursts with
 * the highest priority get extra width, and the remaining time shares the remaining pixels evenly.
 */
export function createTimelineScale(
  start: number,
  end: number,
  left: number,
  right: number,
  bursts: readonly Burst[],
  getPriority: (burst: Burst) => number = ({ eventCount }) => eventCount,
): TimelineScale {
  const durationMs = Math.max(1, end - start);
  const width = Math.max(1, right - left);
  // Among bursts of equal priority, the latest comes first.
  const candidates = bursts
    .filter((burst) => burst.start >= start && burst.end <= end)
    .sort((a, b) => getPriority(b) - getPriority(a) || b.start - a.start);
  // The result has the bursts that get extra width, sorted by time. `paddingMs` is also magnified on each side of them.
  const allocations = allocateBurstWidths(candidates, durationMs, width);
  const pixelsPerMs = getUnmagnifiedPixelsPerMs(allocations, durationMs, width);
  const { segments, magnifiedBursts } = buildSegments({ start, end, left, right }, allocations, pixelsPerMs);

  const toX = (timeMs: number): number => {
    if (timeMs <= start) return left;
    return timeMs >= end ? right : interpolateX(segments, timeMs);
  };
  return { start, end, left, right, bursts: magnifiedBursts, toX };
}

/** Spreads the pixels that the magnified bursts leave over the time outside them. */
function getUnmagnifiedPixelsPerMs(
  allocations: readonly BurstAllocation[],
  durationMs: number,
  totalWidth: number,
): number {
  const magnifiedMs = allocations.reduce(
    (sum, { burst, paddingMs }) => sum + (burst.end - burst.start) + 2 * paddingMs,
    0,
  );
  const magnifiedWidth = allocations.reduce((sum, { width }) => sum + width, 0);
  return (totalWidth - magnifiedWidth) / Math.max(1, durationMs - magnifiedMs);
}

/** Divides the scale from left to right into unmagnified time and bursts. `allocations` must be in order of time. */
function buildSegments(
  { start, end, left, right }: Pick<TimelineScale, "start" | "end" | "left" | "right">,
  allocations: readonly BurstAllocation[],
  pixelsPerMs: number,
): { segments: ScaleSegment[]; magnifiedBursts: MagnifiedBurst[] } {
  const segments: ScaleSegment[] = [];
  const magnifiedBursts: MagnifiedBurst[] = [];
  // The time and position at which the next segment starts.
  let cursorMs = start;
  let cursorX = left;
  const appendSegment = (segmentEnd: number, segmentWidth: number): void => {
    segments.push({ start: cursorMs, end: segmentEnd, left: cursorX, width: segmentWidth });
    cursorMs = segmentEnd;
    cursorX += segmentWidth;
  };
  for (const { burst, paddingMs, width: burstWidth } of allocations) {
    const paddedStart = burst.start - paddingMs;
    if (paddedStart > cursorMs) appendSegment(paddedStart, (paddedStart - cursorMs) * pixelsPerMs);
    magnifiedBursts.push({ ...burst, left: cursorX, right: cursorX + burstWidth });
    appendSegment(Math.min(end, burst.end + paddingMs), burstWidth);
  }

  const endsWithBurst = magnifiedBursts.length > 0 && cursorMs >= end;
  if (endsWithBurst) {
    // Stretch the last burst, so that the scale ends exactly at the right edge.
    const burstSegment = segments.at(-1)!;
    burstSegment.width = right - burstSegment.left;
    magnifiedBursts.at(-1)!.right = right;
  } else {
    appendSegment(end, right - cursorX);
  }
  return { segments, magnifiedBursts };
}

function interpolateX(segments: readonly ScaleSegment[], timeMs: number): number {
  const segment = segments.find(({ end }) => timeMs <= end) ?? segments.at(-1)!;
  const fraction = (timeMs - segment.start) / (segment.end - segment.start);
  return segment.left + fraction * segment.width;
}

export function findBurstAt({ bursts }: TimelineScale, timeMs: number): MagnifiedBurst | undefined {
  return bursts.find(({ start, end }) => timeMs >= start && timeMs <= end);
}
