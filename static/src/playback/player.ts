import { clamp } from "../format/numbers";
import type { ErrorInfo } from "../live/protocol";
import type { TopicStore } from "../live/store";
import {
  HistoryLoader,
  LIVE_EDGE_MS,
  loadWhenRecorded,
  RECORDING_POLL_INTERVAL_MS,
  SegmentCache,
  sleep,
} from "./history_loader";
import type { Recording } from "./recording";
import type { Segment } from "./segment";

export const SPEEDS = [0.1, 1, 10, 60] as const;

/** Matches the rate at which a live page receives updates. */
const FRAME_INTERVAL_MS = 50;

/** The next segment is loaded this long, in real time, before playback reaches it. */
const PREFETCH_WINDOW_MS = 5_000;

/** The store keeps an error next to each value. Recorded values have none. */
const NO_ERROR = null;

interface SeekTarget {
  at: number;
  /** An event can be recorded slightly late. If true, show the first frame that includes the event at `at`. */
  afterEvent: boolean;
}

/** A longer delay between the first frame and the first tree is due to retention, and the frames are worth showing. */
const MAX_STARTUP_MS = 10_000;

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
  onError: (error: ErrorInfo) => void;
}

/**
 * Shows the dashboard as it was at an earlier time ("time travel").
 *
 * Components read named values (topics) from the store. The player pins recorded values there in place of the live
 * ones, so components need not know about time travel. The recording is loaded in segments, one per time range.
 *
 * Freezing the live view affects only the store, so it works without a recording.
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
  /** Fetches and pins the topics that the segments do not contain, such as a znode's children. */
  private readonly historyLoader: HistoryLoader;
  /** The segment whose values are displayed. */
  private currentSegment: Segment | null = null;
  /** Set while `processSeeks` runs. Concurrent seeks share it. */
  private seekPromise: Promise<void> | null = null;
  /** Identifies the latest `playLoop`, so that an older one stops. */
  private playLoopId: symbol | null = null;

  constructor(private readonly options: PlayerOptions) {
    this.segments = new SegmentCache(options.recording, options.onError);
    const isInSegment = (topic: string): boolean => this.currentSegment?.has(topic) ?? false;
    this.historyLoader = new HistoryLoader(options.store, options.recording, this, isInSegment);
  }

  /** False in the live view, and while the page is merely frozen on the values that were live. */
  private get isShowingRecording(): boolean {
    return this.currentSegment !== null;
  }

  /** Freezes or unfreezes the view. */
  toggle(now: number, { hasRecording }: { hasRecording: boolean }): void {
    if (this.at === null) this.freeze(now, { hasRecording });
    else if (this.playing) this.stop();
    else if (this.isShowingRecording || this.seekTarget) this.play();
    else this.goLive(); // The page was only frozen, so resume the live view.
  }

  /** Freezes the page at `now`. With a recording, topics that are subscribed to later are loaded from it. */
  freeze(now: number, { hasRecording }: { hasRecording: boolean }): void {
    this.playing = false;
    if (this.at === null) {
      this.at = now;
      const onNewTopic = hasRecording ? (topic: string) => void this.handleNewTopic(topic) : null;
      this.options.store.freeze(onNewTopic);
    }
    this.options.onChange();
  }

  /** Plays the recording from the displayed time. */
  play(speed = this.speed): void {
    this.speed = speed;
    if (this.playing || this.at === null) return;
    this.playing = true;
    this.options.onChange();
    void this.playLoop();
  }

  /** Stops playing and stays at the displayed time. */
  stop(): void {
    this.playing = false;
    this.options.onChange();
  }

  /** Returns to the live view, or goes to the end of a recording file. */
  goLive(): void {
    if (this.options.isRecordingFile) {
      this.stop();
      if (this.isShowingRecording) void this.seekTo(this.options.getServerNow());
      return;
    }
    // Leaving the recording is a jump in time, whereas unfreezing the live view is not.
    this.options.store.unfreeze({ isJump: this.isShowingRecording });
    this.at = null;
    this.seekTarget = null;
    this.eventAt = null;
    this.currentSegment = null;
    this.playing = false;
    this.historyLoader.reset();
    this.options.onChange();
  }

  /**
   * Shows a point in time, or the nearest recorded one. With `afterEvent`, shows the first frame that includes the
   * event at that time.
   */
  seekTo(at: number, { afterEvent = false } = {}): Promise<void> {
    this.seekTarget = { at, afterEvent };
    if (this.at === null) this.freeze(this.options.getServerNow(), { hasRecording: true });
    this.options.onChange();
    return (this.seekPromise ??= this.processSeeks());
  }

  /** Returns a topic's value at the displayed time, even if it has no subscribers. */
  recordedValue<T>(topic: string): T | null {
    return this.at === null ? null : ((this.currentSegment?.value(topic, this.at) ?? null) as T | null);
  }

  /** Loads and shows `seekTarget`. Repeats if the user has sought another time in the meantime. */
  private async processSeeks(): Promise<void> {
    // Yield first, so that `seekTo` has stored `seekPromise` before this method clears it.
    await Promise.resolve();
    while (this.seekTarget) {
      const target = this.seekTarget;
      const isSuperseded = (): boolean => this.seekTarget !== target;
      const isNotWorthWaiting = (): boolean => isSuperseded() || this.options.isRecordingFile === true;
      const segment = await loadWhenRecorded(this.segments, target.at, this.options.getServerNow, isNotWorthWaiting);
      const hasGoneLive = this.at === null;
      if (hasGoneLive) break;
      if (!isSuperseded()) this.seekTarget = null;
      if (segment) {
        // A superseded target is shown too, so that the page keeps updating while the user drags through time.
        this.showSeekTarget(segment, target);
      } else if (!this.isShowingRecording) {
        // Loading failed, and there is no previous position in the recording to stay at.
        this.goLive();
      }
    }
    this.seekPromise = null;
  }

  private showSeekTarget(segment: Segment, { at, afterEvent }: SeekTarget): void {
    const requestedAt = afterEvent ? segment.getEventDisplayTime(at) : at;
    // The tree's history starts a moment after the first frame. Round up, because the time field has whole seconds.
    const treeStart = this.options.store.latest("status")?.history?.complete_since ?? 0;
    const isDuringStartup = requestedAt < treeStart && treeStart - segment.data.begin < MAX_STARTUP_MS;
    const skipsStartup = isDuringStartup && !afterEvent && !this.options.isRecordingFile;
    this.show(segment, skipsStartup ? Math.ceil(treeStart / 1_000) * 1_000 : requestedAt, { isJump: true });
    this.eventAt = afterEvent ? at : null;
  }

  /** Advances the displayed time on every frame, until playback is stopped or reaches the present. */
  private async playLoop(): Promise<void> {
    const loopId = Symbol();
    this.playLoopId = loopId;
    // Until the first seek has finished, the displayed time is the present, where playback would end at once.
    if (this.seekPromise) await this.seekPromise;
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
      const hasJumped = this.at !== at || this.seekTarget !== null;
      if (!hasJumped) this.show(segment, nextAt, { isJump: false });
      const isNearSegmentEnd = nextAt + PREFETCH_WINDOW_MS * this.speed >= segment.data.end;
      if (isNearSegmentEnd) this.segments.prefetchAfter(segment);
      // The recording normally lags behind the present by less than `LIVE_EDGE_MS`. If it lags more, `load` returns the
      // segment that is still being recorded, which ends before `nextAt`. Wait for the recording to catch up.
      const isAheadOfRecording = segment.data.end < nextAt;
      await sleep(isAheadOfRecording ? RECORDING_POLL_INTERVAL_MS : FRAME_INTERVAL_MS);
    }
  }

  /** Pins the segment's values at a time. `isJump` is true for a seek, and false for a step of playback. */
  private show(segment: Segment, at: number, { isJump }: { isJump: boolean }): void {
    const { begin, end } = segment.data;
    const displayedAt = clamp(at, begin, end);
    this.at = displayedAt;
    this.eventAt = null;
    this.currentSegment = segment;
    // During playback, the loader fetches its topics again only when the znode tree has changed.
    this.historyLoader.updateTreeVersion(segment, displayedAt);

    const { store } = this.options;
    for (const topic of store.topics)
      if (segment.has(topic)) store.pin(topic, segment.value(topic, displayedAt), NO_ERROR, { isJump });

    // The other topics are fetched. After a jump, their old values must not stay on screen if that takes long.
    if (isJump) this.historyLoader.clearStaleValuesSoon();
    void this.historyLoader.loadPendingTopics();
    this.options.onChange();
  }

  /** Provides the value of a topic that got its first subscriber during time travel. */
  private readonly handleNewTopic = async (topic: string): Promise<void> => {
    const { store } = this.options;
    // Hide the live value until the past value is known.
    store.pin(topic, null, NO_ERROR, { isJump: true });
    // A page that is only frozen has no segment yet. Load one, unless a seek is already doing so.
    if (!this.isShowingRecording && !this.seekTarget) {
      const { at } = this;
      const segment = await this.segments.load(at!);
      // The user may have gone live or jumped to another time while the segment was loading.
      if (this.at === at) this.currentSegment ??= segment;
    }
    if (this.at === null || !this.currentSegment) return;
    if (this.currentSegment.has(topic))
      store.pin(topic, this.currentSegment.value(topic, this.at), NO_ERROR, { isJump: true });
    else this.historyLoader.loadNewTopic(topic);
  };
}
