import type { Frame } from "../../src/api/endpoints";

/** The start of the recording. All offsets are in ms from this time. */
export const START_MS = 1_800_000_000_000;
/** Nothing was recorded between 20 and 60 s. */
export const SEGMENT_OFFSETS_MS = [0, 10_000, 60_000, 70_000];
const SEGMENT_DURATION_MS = 10_000;
/** This segment is still being recorded. */
const LAST_SEGMENT_OFFSET_MS = 70_000;

/**
 * Serves past values for the player's tests: segments of a recording, and single values from the history of the znode
 * tree. Diagrams and history values have an `at` field with their offset, so that a test can tell which one is shown.
 */
export class FakeRecordingServer {
  /** The offset of each time for which a segment was requested. */
  readonly segmentRequests: number[] = [];
  historyRequestCount = 0;
  historyLatencyMs = 0;
  /** The offset at which the recorded data ends. */
  recordedUntil = 80_000;

  /** Serves a value from the history at /api/recording/topic, and a segment at /api/recording. */
  readonly fetch = async (url: RequestInfo | URL) => {
    const { pathname, searchParams } = new URL(url instanceof Request ? url.url : url, "http://zoo.test");
    const offsetMs = Number(searchParams.get("at")) - START_MS;
    if (pathname.endsWith("topic")) {
      this.historyRequestCount += 1;
      if (this.historyLatencyMs) await new Promise((resolve) => setTimeout(resolve, this.historyLatencyMs));
      return Response.json({ value: { topic: searchParams.get("topic"), at: offsetMs } });
    }
    this.segmentRequests.push(offsetMs);
    return Response.json(segmentAt(offsetMs, this.recordedUntil));
  };
}

/** Returns the first segment that ends after a time. It has a diagram frame every 100 ms, with the frame's offset. */
function segmentAt(offsetMs: number, recordedUntil: number): object {
  const begin = SEGMENT_OFFSETS_MS.find((start) => offsetMs < start + SEGMENT_DURATION_MS) ?? LAST_SEGMENT_OFFSET_MS;
  const end = begin + SEGMENT_DURATION_MS;
  const frames: Frame[] = [
    { at: START_MS + begin, topic: "diagram", data: { at: begin } },
    { at: START_MS + begin, topic: "status", data: { zxid: "0x1" } },
  ];
  for (let frameOffset = begin + 100; frameOffset < end; frameOffset += 100)
    frames.push({ at: START_MS + frameOffset, topic: "diagram", patch: { at: frameOffset } });
  return {
    begin: START_MS + begin,
    end: START_MS + Math.min(recordedUntil, end),
    complete: begin < LAST_SEGMENT_OFFSET_MS,
    frames,
  };
}
