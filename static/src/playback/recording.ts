// Loads recorded data, so that the page can show the cluster as it was at an earlier time. It uses these terms:
// - A topic is a value that the page subscribes to, such as "timeline".
// - A frame is one recorded update of a topic.
// - A segment holds all frames of a time range. The backend delivers the recording in segments.
import type { Problem } from "../live/protocol";
import { type ApiClient } from "../api/client";
import { ROOT } from "../format/paths";
import { applyPatch, type JsonObject } from "../live/merge_patch";
import type { Frame, Overview, RecordedChange, RecordingSegment } from "../api/endpoints";
import type { Outcome } from "../api/types";

/**
 * Every frame whose index is a multiple of this is a keyframe. Its value stays cached once it has been computed, so
 * that seeking backward does not replay all patches from the start.
 */
const KEYFRAME_INTERVAL = 50;
const isKeyframe = (index: number): boolean => index % KEYFRAME_INTERVAL === 0;

/** A frame that comes this long after an event, or later, is assumed to be unrelated to it. */
const MAX_EVENT_DISPLAY_DELAY_MS = 2_000;

/** The frames of one topic, with a cache of computed values. A frame has the full value (`data`) or a `patch`. */
class Track {
  readonly frames: Frame[] = [];
  /** The cached values, by frame index. */
  private readonly values = new Map<number, JsonObject>();
  private lastReadIndex = -1;

  /** Computes the value at a time, by applying patches to the nearest earlier value that is known. */
  value(at: number): JsonObject | null {
    const targetIndex = lastFrameIndexAt(this.frames, at);
    let baseIndex = targetIndex;
    while (baseIndex >= 0 && !this.knownValue(baseIndex)) baseIndex--;
    if (baseIndex < 0) return null;
    let value = this.knownValue(baseIndex)!;
    for (let i = baseIndex + 1; i <= targetIndex; i++) {
      value = applyPatch(value, (this.frames[i]!.patch ?? {}) as JsonObject);
      if (isKeyframe(i)) this.values.set(i, value);
    }
    // Of the computed values, keep only the keyframes and the one that was read last.
    if (!isKeyframe(this.lastReadIndex)) this.values.delete(this.lastReadIndex);
    this.lastReadIndex = targetIndex;
    this.values.set(targetIndex, value);
    return value;
  }

  /** Returns a frame's value if it is cached, or if the frame has the full value. */
  private knownValue(index: number): JsonObject | undefined {
    return this.values.get(index) ?? (this.frames[index]!.data as JsonObject | undefined);
  }
}

/** The index of the last frame at or before `at`; -1 if there is none. */
function lastFrameIndexAt(frames: readonly Frame[], at: number): number {
  let [low, high] = [0, frames.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (frames[middle]!.at <= at) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** A part of the recording that can be read at any point in its range. It starts with each topic's full value. */
export class Segment {
  private readonly tracks = new Map<string, Track>();

  constructor(readonly data: RecordingSegment) {
    for (const frame of data.frames) {
      let track = this.tracks.get(frame.topic);
      if (!track) this.tracks.set(frame.topic, (track = new Track()));
      track.frames.push(frame);
    }
  }

  has(topic: string): boolean {
    return this.tracks.has(topic);
  }

  /** Returns a topic's value at a time. Repeated calls return the same object if the value has not changed. */
  value(topic: string, at: number): JsonObject | null {
    return this.tracks.get(topic)?.value(at) ?? null;
  }

  covers(at: number): boolean {
    // `end` is exclusive, except in the segment that is still being recorded.
    const { begin, end, complete } = this.data;
    return begin <= at && (at < end || (!complete && at === end));
  }

  /**
   * Returns the time at which an event that happened at `at` became visible on the page.
   *
   * An event becomes visible with the next frame of the "timeline" topic. In the classroom (an election among students'
   * phones), the frame that names the new leader can come later, and then that frame's time is used. Returns `at` if
   * neither frame follows within `MAX_EVENT_DISPLAY_DELAY_MS`.
   */
  getEventDisplayTime(at: number): number {
    const nextFrameTime = (topic: string, matches: (frame: Frame) => boolean): number => {
      const match = this.tracks.get(topic)?.frames.find((frame) => frame.at >= at && matches(frame));
      return match && match.at - at < MAX_EVENT_DISPLAY_DELAY_MS ? match.at : at;
    };
    return Math.max(
      nextFrameTime("timeline", () => true),
      nextFrameTime("classroom", ({ patch }) => !!patch?.["leader"]),
    );
  }
}

/** A recorded change without its data. A "gap" means that changes between `from` and `at` were missed. */
export type PastChange = Omit<RecordedChange, "data" | "missing_reason" | "acl" | "client">;

export type Result<T> = { value: T; problem: null } | { value: null; problem: Problem };

/** Loads recorded data from the REST API. */
export class Recording {
  constructor(private readonly api: Pick<ApiClient, "request">) {}

  /** Loads the segment that contains a time, or the nearest one. */
  async segment(at: number): Promise<Result<Segment>> {
    const { value, problem } = toResult(await this.api.request("GET", "/api/recording", { query: { at } }));
    return value ? { value: new Segment(value), problem: null } : { value, problem };
  }

  /** Loads the events of a time range, and a histogram of its changes with `parts` buckets. */
  async overview(from: number, to: number, parts: number): Promise<Result<Overview>> {
    return toResult(await this.api.request("GET", "/api/recording/overview", { query: { from, to, parts } }));
  }

  /** Loads the past value of a topic that is too large to record. The backend rebuilds it from the change history. */
  async topic(topic: string, at: number): Promise<Result<JsonObject>> {
    const { value, problem } = toResult(
      await this.api.request("GET", "/api/recording/topic", { query: { topic, at } }),
    );
    return value ? { value: value.value as JsonObject, problem: null } : { value, problem };
  }

  /**
   * Loads the last `limit` changes before the zxid `before`, or the latest changes if `before` is "". The changes are
   * sorted oldest first, and do not include znode data.
   */
  async changes(before: string, limit: number): Promise<Result<readonly PastChange[]>> {
    const query = {
      path: ROOT,
      recursive: true,
      latest: true,
      gaps: true,
      data: false,
      limit,
      before: before || undefined,
    };
    return toResult(await this.api.request("GET", "/api/history", { query }));
  }
}

function toResult<T>({ ok, value, problem }: Outcome<T>): Result<T> {
  return ok ? { value, problem: null } : { value: null, problem: problem! };
}
