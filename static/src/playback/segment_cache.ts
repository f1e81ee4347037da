import type { ErrorInfo } from "../live/protocol";
import type { Recording } from "./recording";
import type { Segment } from "./segment";

const MAX_CACHED_SEGMENTS = 8;

/** Loads segments of the recording, each of which covers a time range, and keeps the most recently loaded ones. */
export class SegmentCache {
  /** Most recently loaded first. */
  private segments: readonly Segment[] = [];
  /** The start of the segment that was last prefetched, so that it is not requested again on every frame. */
  private prefetchedStart = 0;

  constructor(
    private readonly recording: Recording,
    private readonly onError: (problem: ErrorInfo) => void,
  ) {}

  /** Returns the cached segment that covers a time. */
  find(at: number): Segment | null {
    return this.segments.find((segment) => segment.covers(at)) ?? null;
  }

  /** Requests the segment for a time, even if it is cached. If that fails, calls `onError` and returns null. */
  async load(at: number): Promise<Segment | null> {
    const { value: segment, problem } = await this.recording.segment(at);
    if (!segment) {
      this.onError(problem);
      return null;
    }
    const otherSegments = this.segments.filter(({ data }) => data.begin !== segment.data.begin);
    this.segments = [segment, ...otherSegments].slice(0, MAX_CACHED_SEGMENTS);
    return segment;
  }

  /** Starts loading the following segment. There is none while the given one is still being recorded. */
  prefetchAfter({ data: { end, complete } }: Segment): void {
    if (!complete || end === this.prefetchedStart || this.find(end)) return;
    this.prefetchedStart = end;
    void this.load(end);
  }
}
