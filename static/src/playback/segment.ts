import type { Frame, RecordingSegment } from "../api/endpoints";
import type { JsonObject } from "../live/merge_patch";
import { TopicTrack } from "./topic_track";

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
