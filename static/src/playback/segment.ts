import type { Frame, RecordingSegment } from "../api/endpoints";
import { applyPatch, type JsonObject } from "../live/merge_patch";

/**
 * Every frame whose index is a multiple of this is a keyframe. Its value stays cached once it has been computed, so
 * that seeking backward does not replay all patches from the start.
 */
const KEYFRAME_INTERVAL = 50;
const isKeyframe = (index: number): boolean => index % KEYFRAME_INTERVAL === 0;

/**
 * The recorded updates ("frames") of one topic, oldest first. A frame has either the topic's full value (`data`) or a
 * `patch` to the previous value.
 */
class TopicTrack {
  readonly frames: Frame[] = [];
  /** The values of the keyframes and of the frame that was read last, by frame index. */
  private readonly cachedValues = new Map<number, JsonObject>();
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
      if (isKeyframe(i)) this.cachedValues.set(i, value);
    }
    if (!isKeyframe(this.lastReadIndex)) this.cachedValues.delete(this.lastReadIndex);
    this.lastReadIndex = targetIndex;
    this.cachedValues.set(targetIndex, value);
    return value;
  }

  /** Returns a frame's value if it is cached, or if the frame has the full value. */
  private knownValue(index: number): JsonObject | undefined {
    return this.cachedValues.get(index) ?? (this.frames[index]!.data as JsonObject | undefined);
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

/** A frame that comes this long after an event, or later, is assumed to be unrelated to it. */
const MAX_EVENT_DISPLAY_DELAY_MS = 2_000;

/**
 * One time range of the recording. It holds every update ("frame") of the topics that the page subscribes to, starting
 * with their full values, so it can be read at any time in its range.
 */
export class Segment {
  private readonly tracks = new Map<string, TopicTrack>();

  constructor(readonly data: RecordingSegment) {
    for (const frame of data.frames) {
      let track = this.tracks.get(frame.topic);
      if (!track) this.tracks.set(frame.topic, (track = new TopicTrack()));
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
    const timelineUpdatedAt = this.findFrameTimeSoonAfter(at, "timeline", () => true);
    const leaderNamedAt = this.findFrameTimeSoonAfter(at, "classroom", ({ patch }) => !!patch?.["leader"]);
    return Math.max(timelineUpdatedAt ?? at, leaderNamedAt ?? at);
  }

  private findFrameTimeSoonAfter(at: number, topic: string, matches: (frame: Frame) => boolean): number | null {
    const match = this.tracks.get(topic)?.frames.find((frame) => frame.at >= at && matches(frame));
    return match && match.at - at < MAX_EVENT_DISPLAY_DELAY_MS ? match.at : null;
  }
}
