// The recording lags behind the present, by some seconds on a busy machine, so a recent time may not be in it yet.
import type { Segment } from "./segment";
import type { SegmentCache } from "./segment_cache";
import { sleep } from "./sleep";

/** Times this close to the present count as live. They are not expected to be in the recording. */
export const LIVE_EDGE_MS = 2_500;

/** How often to check whether the recording has caught up with a requested time. */
export const RECORDING_POLL_INTERVAL_MS = 400;

/** How long to wait for a point in time that has not been recorded yet. */
const RECORDING_LAG_TIMEOUT_MS = 10_000;

/**
 * Loads the segment (time range of the recording) for `at`, and reloads it until the recording has reached that time.
 * After a timeout or a cancellation, returns the segment as it is. Returns null if loading fails.
 */
export async function loadWhenRecorded(
  segments: SegmentCache,
  at: number,
  getServerNow: () => number,
  isCanceled: () => boolean,
): Promise<Segment | null> {
  const deadline = performance.now() + RECORDING_LAG_TIMEOUT_MS;
  for (;;) {
    const segment = segments.find(at) ?? (await segments.load(at));
    if (!segment) return null;
    // A segment is not `complete` while it is still being recorded.
    const { complete, end } = segment.data;
    const requiredEnd = Math.min(at, getServerNow() - LIVE_EDGE_MS);
    const isRecorded = complete || end >= requiredEnd;
    if (isRecorded || isCanceled() || performance.now() > deadline) return segment;
    await sleep(RECORDING_POLL_INTERVAL_MS);
  }
}
