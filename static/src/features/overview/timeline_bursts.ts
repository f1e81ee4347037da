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
