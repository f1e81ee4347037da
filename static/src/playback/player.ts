import type { Recording } from "./recording";
import type { Segment } from "./segment";
import type { TopicStore } from "../live/store";
import type { Problem } from "../live/protocol";
import { HistoryLoader } from "./history_loader";
import { SegmentCache } from "./segment_cache";
import { sleep } from "./sleep";

export const SPEEDS = [0.1, 1, 10, 60] as const;

/** Matches the rate at which a live page receives updates. */
const FRAME_INTERVAL_MS = 50;

/** How often to check whether the recording has caught up with a requested time. */
const RECORDING_POLL_INTERVAL_MS = 400;

/** Playback switches to the live view once it is this close to the present, because the recording lags slightly. */
const LIVE_EDGE_MS = 2_500;

/** How long to wait for a point in time that has not been recorded yet. */
const RECORDING_LAG_TIMEOUT_MS = 10_000;

/** The next segment is loaded this long, in real time, before playback reaches it. */
const PREFETCH_WINDOW_MS = 5_000;

interface SeekTarget {
  at: number;
  /** Whether to show the first frame that includes the event at `at`, instead of `at` itself. */
  afterEvent: boolean;
}

export interface PlayerOptions {
  store: TopicStore;
  recording: Recording;
  /** The present, in ms on the backend's clock. */
  getServerNow: () => number;
  onChange: () => void;
  /** Whether the page is a recording file, which has no live view to return to. */
  isRecordingFile?: boolean;
  onReachedLive: () => void;
  /** Called when a point in time cannot be loaded. */
  onError: (problem: Problem) => void;
}

/**
 * Shows the dashboard as it was at an earlier time ("time travel").
 *
 * Components read named values (topics) from the store. The player pins recorded values there in place of the live
 * ones, so components need not know about time travel. The recording is loaded in segments, one per time range.
 *
 * The player is in one of three states:
 * - Live: `at` is null.
 * - Paused on the values that were live: `at` is set, but `currentSegment` is null. This works without a recording.
 * - Showing the recording, whether `playing` or not: `at` and `currentSegment` are both set.
 */
export class Player {
  /** The displayed time in ms on the backend's clock, or null in the live view. */
  at: number | null = null;
  /** The time that was requested but is not displayed yet. */
  seekTarget: SeekTarget | null = null;
  /** If the last seek went to an event, the time of that event. It is reset when the displayed time changes. */
  eventAt: number | null = null;
  playing = false;
  speed = 1;
  private readonly segments: SegmentCache;
  /** Provides the topics that the segments do not contain. */
  private readonly history: HistoryLoader;
  private currentSegment: Segment | null = null;
  /** Set while `processSeeks` runs. Concurrent seeks share it. */
  private seekPromise: Promise<void> | null = null;
  /** Identifies the latest `playLoop`, so that an older one stops. */
  private playLoopId: symbol | null = null;

  constructor(private readonly options: PlayerOptions) {
    this.segments = new SegmentCache(options.recording, options.onError);
    const isInSegment = (topic: string): boolean => this.currentSegment?.has(topic) ?? false;
    this.history = new HistoryLoader(options.store, options.recording, this, isInSegment);
  }

  /** Pauses or resumes. */
  toggle(now: number, { hasRecording }: { hasRecording: boolean }): void {
    if (this.at === null) this.pause(now, { hasRecording });
    else if (this.playing) this.stop();
    else if (this.currentSegment) this.play();
    else this.goLive(); // The page was only paused, so resume the live view.
  }

  /** Freezes the page at `now`. With a recording, topics that are subscribed to later are loaded from it. */
  pause(now: number, { hasRecording }: { hasRecording: boolean }): void {
    this.playing = false;
    if (this.at === null) {
      this.at = now;
      this.options.store.freeze(hasRecording ? (topic) => void this.handleNewTopic(topic) : null);
    }
    this.options.onChange();
  }

  /** Returns to the live view, or goes to the end of a recording file. */
  goLive(): void {
    if (this.options.isRecordingFile) {
      this.stop();
      if (this.currentSegment) void this.seekTo(this.options.getServerNow());
      return;
    }
    // Leaving the recording is a jump in time, whereas resuming after a mere pause is not.
    const isJump = this.currentSegment !== null;
    this.options.store.unfreeze({ isJump });
    this.at = null;
    this.seekTarget = null;
    this.eventAt = null;
    this.currentSegment = null;
    this.playing = false;
    this.history.reset();
    this.options.onChange();
  }

  /**
   * Shows a point in time, or the nearest recorded one. With `afterEvent`, shows the first frame that includes the
   * event at that time.
   */
  seekTo(at: number, { afterEvent = false } = {}): Promise<void> {
    this.seekTarget = { at, afterEvent };
    if (this.at === null) this.pause(this.options.getServerNow(), { hasRecording: true });
    this.options.onChange();
    return (this.seekPromise ??= this.processSeeks());
  }

  private async processSeeks(): Promise<void> {
    // Yield first, so that `seekTo` has stored `seekPromise` before this method clears it.
    await Promise.resolve();
    // The user may seek again or go live while a segment is loading.
    while (this.seekTarget) {
      const { seekTarget } = this;
      const segment = await this.loadWhenRecorded(seekTarget);
      if (this.at === null) break;
      if (this.seekTarget === seekTarget) this.seekTarget = null;
      if (segment) {
        const displayAt = seekTarget.afterEvent ? segment.getEventDisplayTime(seekTarget.at) : seekTarget.at;
        this.show(segment, displayAt, { isJump: true });
        this.eventAt = seekTarget.afterEvent ? seekTarget.at : null;
      } else if (!this.currentSegment) {
        // Loading failed, and there is no earlier point in the recording to stay at.
        this.goLive();
      }
    }
    this.seekPromise = null;
  }

  /** Returns a topic's value at the displayed time, even if it has no subscribers. */
  recordedValue<T>(topic: string): T | null {
    return this.at === null ? null : ((this.currentSegment?.value(topic, this.at) ?? null) as T | null);
  }

  /** Loads the segment for a time. On a busy machine the recording lags by some seconds, so this waits for it. */
  private async loadWhenRecorded(seekTarget: SeekTarget): Promise<Segment | null> {
    const deadline = performance.now() + RECORDING_LAG_TIMEOUT_MS;
    for (;;) {
      const segment = this.segments.find(seekTarget.at) ?? (await this.segments.load(seekTarget.at));
      if (!segment) return null;
      // A segment is not `complete` while it is still being recorded.
      const { complete, end } = segment.data;
      const requiredEnd = Math.min(seekTarget.at, this.options.getServerNow() - LIVE_EDGE_MS);
      const isRecorded = complete || end >= requiredEnd;
      const isSuperseded = this.seekTarget !== seekTarget;
      if (isRecorded || isSuperseded || performance.now() > deadline) return segment;
      await sleep(RECORDING_POLL_INTERVAL_MS);
    }
  }

  play(speed = this.speed): void {
    this.speed = speed;
    if (this.playing || this.at === null) return;
    this.playing = true;
    void this.playLoop();
  }

  stop(): void {
    this.playing = false;
    this.options.onChange();
  }

  private async playLoop(): Promise<void> {
    const loopId = Symbol();
    this.playLoopId = loopId;
    let lastFrameTime = performance.now();
    while (this.playing && this.at !== null && this.playLoopId === loopId) {
      const { at } = this;
      const now = performance.now();
      const nextAt = at + (now - lastFrameTime) * this.speed;
      lastFrameTime = now;
      if (nextAt > this.options.getServerNow() - LIVE_EDGE_MS) {
        this.goLive();
        return this.options.onReachedLive();
      }
      let segment = this.segments.find(nextAt);
      if (!segment) {
        segment = await this.segments.load(nextAt);
        if (!segment) return this.stop();
        // Playback does not advance while loading.
        lastFrameTime = performance.now();
      }
      // The user may have jumped to another time while the segment was loading.
      if (this.at === at && !this.seekTarget) this.show(segment, nextAt, { isJump: false });
      const isNearSegmentEnd = nextAt + PREFETCH_WINDOW_MS * this.speed >= segment.data.end;
      if (isNearSegmentEnd) this.segments.prefetchAfter(segment);
      const isAheadOfRecording = segment.data.end < nextAt;
      await sleep(isAheadOfRecording ? RECORDING_POLL_INTERVAL_MS : FRAME_INTERVAL_MS);
    }
  }

  /** Pins the segment's values at a time. `isJump` is true for a seek, and false for a step of playback. */
  private show(segment: Segment, at: number, { isJump }: { isJump: boolean }): void {
    const { begin, end } = segment.data;
    const displayedAt = Math.min(Math.max(at, begin), end);
    this.at = displayedAt;
    this.eventAt = null;
    this.currentSegment = segment;
    this.history.updateTreeVersion(segment, displayedAt);
    for (const topic of this.options.store.topics)
      if (segment.has(topic)) this.options.store.pin(topic, segment.value(topic, displayedAt), null, { isJump });
    if (isJump) this.history.clearStaleValuesSoon();
    void this.history.loadPendingTopics();
    this.options.onChange();
  }

  /** Provides the value of a topic that got its first subscriber during time travel. */
  private readonly handleNewTopic = async (topic: string): Promise<void> => {
    const { store } = this.options;
    // Show no value and no problem until the past value is known.
    store.pin(topic, null, null, { isJump: true });
    // A page that is only paused has no segment yet. Load one, unless a seek is already doing so.
    if (!this.currentSegment && !this.seekTarget) {
      const { at } = this;
      const segment = await this.segments.load(at!);
      // The user may have gone live or jumped to another time while the segment was loading.
      if (this.at === at) this.currentSegment ??= segment;
    }
    if (this.at === null || !this.currentSegment) return;
    if (this.currentSegment.has(topic))
      store.pin(topic, this.currentSegment.value(topic, this.at), null, { isJump: true });
    else void this.history.loadPendingTopics();
  };
}
