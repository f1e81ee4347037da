// Maps times to x coordinates. `start` and `end` are always times in milliseconds, and `left` and `right` are pixels.
import { allocateBurstWidths, type BurstAllocation } from "./burst_allocation";
import type { Burst } from "./timeline_bursts";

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
