// Time travel: shows the dashboard as it was at an earlier time.
//
// Components read topics (named live values) from the store. Pinning a topic makes the store return a given value
// instead of the live one. Past values have two sources. The recording has most topics, and is loaded in segments that
// each cover a time range. Topics about individual znodes are rebuilt on request from the history of changes.
//
// Points in time are in ms on the clock of the bridge, which is the process that talks to ZooKeeper.
import type { Recording, Segment } from "./recording";
import type { TopicStore } from "../live/store";
import type { Problem } from "../live/protocol";

export const SPEEDS = [0.1, 1, 10, 60] as const;

/** Matches the rate at which a live page receives updates. */
const FRAME_INTERVAL_MS = 50;

const HISTORY_POLL_INTERVAL_MS = 400;

/** After a jump, the previous tree stays on screen for this long while the history loads. */
const STALE_VALUE_GRACE_MS = 300;

const TRANSIENT_ERROR_CODES = new Set(["unknown", "failed", "not-live", "not-recorded"]);
const RETRY_DELAY_MS = 3_000;

/** Playback switches to the live view once it is this close to the present, because the recording lags slightly. */
const LIVE_EDGE_MS = 2_500;

/** How long to wait for a point in time that has not been recorded yet. */
const RECORDING_LAG_TIMEOUT_MS = 10_000;

const MAX_CACHED_SEGMENTS = 8;

/** The next segment is loaded this long, in real time, before playback reaches it. */
const PREFETCH_WINDOW_MS = 5_000;

/**
 * The server can rebuild these topics from the change history. Any other topic that is missing from the recording is
 * available only in the live view.
 */
const HISTORY_TOPICS = /^(children|znode|changes)\?/;
/** The result for a topic that is available only in the live view. */
const LIVE_ONLY_RESULT = {
  value: null,
  problem: {
    code: "unrecorded",
    message: "Not available during time travel.",
    hint: "End time travel to see it.",
  },
};

interface SeekTarget {
  at: number;
  /** Whether to show the first frame that includes the event at `at`, instead of `at` itself. */
  afterEvent: boolean;
}

export interface PlayerOptions {
  store: TopicStore;
  recording: Recording;
  /** The present, in ms on the bridge's clock. */
  getServerNow: () => number;
  onChange: () => void;
  /** Whether the page is a recording file, which has no live view to return to. */
  isRecordingFile?: boolean;
  onReachedLive: () => void;
  /** Called when a point in time cannot be loaded. */
  onError: (problem: Problem) => void;
}

/**
 * Plays the recording by pinning recorded values in the store, so that components need not know about time travel.
 *
 * The player is in one of three states:
 * - Live: `at` is null.
 * - Paused on the values that were live: `at` is set, but `currentSegment` is null. This works without a recording.
 * - Showing the recording, whether `playing` or not: `at` and `currentSegment` are both set.
 */
export class Player {
  /** The displayed time in ms on the bridge's clock, or null in the live view. */
  at: number | null = null;
  /** The time that was requested but is not displayed yet. */
  seekTarget: SeekTarget | null = null;
  /** If the last seek went to an event, the time of that event. It is reset when the displayed time changes. */
  eventAt: number | null = null;
  playing = false;
  speed = 1;
  /** Most recently loaded first. */
  private cachedSegments: readonly Segment[] = [];
  private currentSegment: Segment | null = null;
  /** Set while `processSeeks` runs. Concurrent seeks share it. */
  private seekPromise: Promise<void> | null = null;
  /** The start of the segment that was last prefetched. */
  private prefetchedSegmentStart = 0;
  /** Identifies the latest `playLoop`, so that an older one stops. */
  private playLoopId: symbol | null = null;
  private isLoadingHistory = false;
  /**
   * Identifies the state of the znode tree at the displayed time. `show` replaces the object only if a field changes,
   * so versions are compared with `===`. The recorded zxid lags behind events, so a new value of the "timeline" topic
   * (the recent events) also counts as a change.
   */
  private treeVersion: { zxid?: unknown; timeline?: unknown } = {};
  /** The `historyVersion` at which each topic was last loaded, least recently loaded first. */
  private readonly loadedVersions = new Map<string, unknown>();
  private staleValueTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly options: PlayerOptions) {}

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
    const isJump = this.currentSegment !== null;
    this.options.store.unfreeze(isJump);
    this.at = null;
    this.seekTarget = null;
    this.eventAt = null;
    this.currentSegment = null;
    this.playing = false;
    this.loadedVersions.clear();
    clearTimeout(this.staleValueTimer);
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
      const segment = this.findCached(seekTarget.at) ?? (await this.load(seekTarget.at));
      if (!segment) return null;
      // A segment is not `complete` while it is still being recorded.
      const { complete, end } = segment.data;
      const requiredEnd = Math.min(seekTarget.at, this.options.getServerNow() - LIVE_EDGE_MS);
      const isRecorded = complete || end >= requiredEnd;
      const isSuperseded = this.seekTarget !== seekTarget;
      if (isRecorded || isSuperseded || performance.now() > deadline) return segment;
      await sleep(HISTORY_POLL_INTERVAL_MS);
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
      const next = at + (now - lastFrameTime) * this.speed;
      lastFrameTime = now;
      if (next > this.options.getServerNow() - LIVE_EDGE_MS) {
        this.goLive();
        return this.options.onReachedLive();
      }
      let segment = this.findCached(next);
      if (!segment) {
        segment = await this.load(next);
        if (!segment) return this.stop();
        // Playback does not advance while loading.
        lastFrameTime = performance.now();
      }
      // The user may have jumped to another time while the segment was loading.
      if (this.at === at && !this.seekTarget) this.show(segment, next, { isJump: false });
      this.prefetch(segment, next);
      const isAheadOfRecording = segment.data.end < next;
      await sleep(isAheadOfRecording ? HISTORY_POLL_INTERVAL_MS : FRAME_INTERVAL_MS);
    }
  }

  /** Starts loading the following segment when playback nears the end of this one. */
  private prefetch({ data: { end, complete } }: Segment, at: number): void {
    const isNearEnd = at + PREFETCH_WINDOW_MS * this.speed >= end;
    if (!complete || !isNearEnd || end === this.prefetchedSegmentStart || this.findCached(end)) return;
    this.prefetchedSegmentStart = end;
    void this.load(end);
  }

  private findCached(at: number): Segment | null {
    return this.cachedSegments.find((candidate) => candidate.covers(at)) ?? null;
  }

  private async load(at: number): Promise<Segment | null> {
    const { value: segment, problem } = await this.options.recording.segment(at);
    if (!segment) {
      this.options.onError(problem);
      return null;
    }
    const otherSegments = this.cachedSegments.filter(({ data }) => data.begin !== segment.data.begin);
    this.cachedSegments = [segment, ...otherSegments].slice(0, MAX_CACHED_SEGMENTS);
    return segment;
  }

  /** Pins the segment's values at a time. `isJump` is true for a seek, and false for a step of playback. */
  private show(segment: Segment, at: number, { isJump }: { isJump: boolean }): void {
    const { begin, end } = segment.data;
    const displayedAt = Math.min(Math.max(at, begin), end);
    this.at = displayedAt;
    this.eventAt = null;
    this.currentSegment = segment;
    const zxid = segment.value("status", displayedAt)?.["zxid"];
    const timeline = segment.value("timeline", displayedAt);
    if (zxid !== this.treeVersion.zxid || timeline !== this.treeVersion.timeline) this.treeVersion = { zxid, timeline };
    for (const topic of this.options.store.topics)
      if (segment.has(topic)) this.options.store.pin(topic, segment.value(topic, displayedAt), null, { isJump });
    if (isJump) {
      clearTimeout(this.staleValueTimer);
      this.staleValueTimer = setTimeout(this.clearPendingTopics, STALE_VALUE_GRACE_MS);
    }
    void this.loadHistoryTopics();
    this.options.onChange();
  }

  /** Provides the value of a topic that got its first subscriber during time travel. */
  private readonly handleNewTopic = async (topic: string): Promise<void> => {
    const { store } = this.options;
    store.pin(topic, null, null, { isJump: true });
    // A seek that is in progress will also provide this topic.
    if (!this.currentSegment && !this.seekTarget) {
      const { at } = this;
      const segment = await this.load(at!);
      // The user may have gone live or jumped to another time while the segment was loading.
      if (this.at === at) this.currentSegment ??= segment;
    }
    if (this.at === null || !this.currentSegment) return;
    if (this.currentSegment.has(topic))
      store.pin(topic, this.currentSegment.value(topic, this.at), null, { isJump: true });
    else void this.loadHistoryTopics();
  };

  /**
   * Topics from the history are reloaded whenever this value changes. While paused, that is on every seek. While
   * playing, it is only when the tree has changed.
   */
  private get historyVersion(): unknown {
    return this.playing ? this.treeVersion : this.at;
  }

  /** The topics that must be loaded from the history, least recently loaded first. */
  private get pendingTopics(): string[] {
    const isCurrent = (topic: string): boolean =>
      this.loadedVersions.has(topic) && this.loadedVersions.get(topic) === this.historyVersion;
    const topics = this.options.store.topics.filter((topic) => !this.currentSegment?.has(topic) && !isCurrent(topic));
    // A topic that was never loaded has the index -1, so it comes first.
    const loadOrder = [...this.loadedVersions.keys()];
    return topics.sort((a, b) => loadOrder.indexOf(a) - loadOrder.indexOf(b));
  }

  /** Loads the pending topics one at a time, because history queries can be slow. */
  private async loadHistoryTopics(): Promise<void> {
    if (this.isLoadingHistory) return;
    this.isLoadingHistory = true;
    while (this.at !== null) {
      const [topic] = this.pendingTopics;
      if (topic === undefined) break;
      const { at, historyVersion } = this;
      const { value, problem } = HISTORY_TOPICS.test(topic)
        ? await this.options.recording.topic(topic, at)
        : LIVE_ONLY_RESULT;
      // During playback, the time always advances while a topic loads, so a slightly late value must be accepted.
      const isStillRelevant = this.at === at || this.playing;
      if (isStillRelevant) {
        // Deleting first moves the topic to the end of the map's order.
        this.loadedVersions.delete(topic);
        this.loadedVersions.set(topic, historyVersion);
        this.options.store.pin(topic, value, problem, { isJump: !this.playing });
        if (problem && TRANSIENT_ERROR_CODES.has(problem.code)) setTimeout(this.retryTopic, RETRY_DELAY_MS, topic);
      }
      if (this.playing) await sleep(HISTORY_POLL_INTERVAL_MS);
    }
    this.isLoadingHistory = false;
  }

  private readonly retryTopic = (topic: string): void => {
    this.loadedVersions.delete(topic);
    if (this.at !== null) void this.loadHistoryTopics();
  };

  /** Clears the topics that are still loading, so that they do not show values from another time. */
  private readonly clearPendingTopics = (): void => {
    for (const topic of this.pendingTopics) this.options.store.pin(topic, null, null, { isJump: true });
  };
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
