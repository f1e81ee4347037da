// Decides which bursts (events in quick succession) the timeline magnifies, and how many pixels each one gets.
import type { Burst } from "./timeline_bursts";

export interface BurstAllocation {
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
export function allocateBurstWidths(
  candidates: readonly Burst[],
  durationMs: number,
  totalWidth: number,
): BurstAllocation[] {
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
