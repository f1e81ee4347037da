// Loads and caches the segments of the recording. The recording lags behind the present, by some seconds on a busy
// machine, so a recent time may not be in it yet.
import type { ErrorInfo } from "../live/protocol";
import type { TopicStore } from "../live/store";
import type { Recording } from "./recording";
import type { Segment } from "./segment";

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

const MAX_CACHED_SEGMENTS = 8;

/** Loads segments of the recording, each of which covers a time range, and keeps the most recently loaded ones. */
export class SegmentCache {
  /** Most recently loaded first. */
  private segments: readonly Segment[] = [];
  /** The start of the segment that was last prefetched, so that it is not requested again on every frame. */
  private prefetchedStart = 0;

  constructor(
    private readonly recording: Recording,
    private readonly onError: (error: ErrorInfo) => void,
  ) {}

  /** Returns the cached segment that covers a time. */
  find(at: number): Segment | null {
    return this.segments.find((segment) => segment.covers(at)) ?? null;
  }

  /** Requests the segment for a time, even if it is cached. If that fails, calls `onError` and returns null. */
  async load(at: number): Promise<Segment | null> {
    const { value: segment, error } = await this.recording.segment(at);
    if (!segment) {
      this.onError(error);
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

/** During playback, the loader waits this long after each topic, to limit the rate of history queries. */
const PLAYBACK_LOAD_INTERVAL_MS = 400;

/** After a seek, the previous values stay on screen for this long while the new ones load. */
const STALE_VALUE_GRACE_MS = 300;

/** A topic that fails to load with one of these codes is retried. */
const TRANSIENT_ERROR_CODES = new Set([
  "unknown",
  "failed",
  "not-live", // The server has lost its connection to ZooKeeper.
  "not-recorded", // The server's history is unavailable at the moment.
]);
const RETRY_DELAY_MS = 3_000;

/**
 * The server can rebuild these topics from the change history. Any other topic that is missing from the recording is
 * available only in the live view.
 */
const HISTORY_TOPICS = /^(children|znode|changes)\?/;
/** The result for a topic that is available only in the live view. */
const LIVE_ONLY_RESULT = {
  value: null,
  error: {
    code: "live-only",
    message: "Not available during time travel.",
    hint: "End time travel to see it.",
  },
};

/** Identifies the state of the znode tree. The object is replaced only when a field changes, so `===` compares it. */
interface TreeVersion {
  zxid?: unknown;
  /** The recorded list of recent events. */
  timeline?: unknown;
}

/** What a loaded value is valid for: one version of the tree while playing, or one exact time while frozen. */
type Validity = TreeVersion | PlayerState["at"];

interface PlayerState {
  /** The displayed time, or null in the live view. */
  readonly at: number | null;
  readonly playing: boolean;
}

/**
 * During time travel, provides the topics (named values in the store) that the recording's segments do not contain,
 * such as a znode's children. The server rebuilds them from the history of changes, and the loader pins them in the
 * store in place of the live values.
 */
export class HistoryLoader {
  private isLoading = false;
  private treeVersion: TreeVersion = {};
  /** The loaded topics, least recently loaded first. */
  private readonly validityByTopic = new Map<string, Validity>();
  private staleValueTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly store: TopicStore,
    private readonly recording: Recording,
    private readonly player: PlayerState,
    /** Whether the displayed segment contains a topic, which then needs no loading. */
    private readonly isInSegment: (topic: string) => boolean,
  ) {}

  /** Replaces `treeVersion` if the znode tree is different at the newly displayed time. */
  updateTreeVersion(segment: Segment, at: number): void {
    const zxid = segment.value("status", at)?.["zxid"];
    // The recorded zxid lags behind events, so a new list of recent events also counts as a change.
    const timeline = segment.value("timeline", at);
    if (zxid !== this.treeVersion.zxid || timeline !== this.treeVersion.timeline) this.treeVersion = { zxid, timeline };
  }

  /** Loads a topic that is getting its first subscriber. The store has dropped any value that was loaded earlier. */
  loadNewTopic(topic: string): void {
    this.validityByTopic.delete(topic);
    // The store lists the topic only once that subscriber has been added.
    queueMicrotask(() => void this.loadPendingTopics());
  }

  /** Loads the pending topics one at a time, because history queries can be slow. */
  async loadPendingTopics(): Promise<void> {
    if (this.isLoading) return;
    this.isLoading = true;
    const { player } = this;
    while (player.at !== null) {
      const [topic] = this.pendingTopics;
      if (topic === undefined) break;
      const requestedAt = player.at;
      const validity = this.currentValidity;
      const { value, error } = HISTORY_TOPICS.test(topic)
        ? await this.recording.topic(topic, requestedAt)
        : LIVE_ONLY_RESULT;
      // During playback, the time always advances while a topic loads, so a slightly late value must be accepted.
      const isStillRelevant = player.at === requestedAt || player.playing;
      if (isStillRelevant) {
        // Deleting first moves the topic to the end of the map's order.
        this.validityByTopic.delete(topic);
        this.validityByTopic.set(topic, validity);
        this.store.pin(topic, value, error, { isJump: !player.playing });
        if (error && TRANSIENT_ERROR_CODES.has(error.code)) setTimeout(this.retryTopic, RETRY_DELAY_MS, topic);
      }
      if (player.playing) await sleep(PLAYBACK_LOAD_INTERVAL_MS);
    }
    this.isLoading = false;
  }

  /** Clears the topics that are still pending shortly after a seek, so that they do not show another time's values. */
  clearStaleValuesSoon(): void {
    clearTimeout(this.staleValueTimer);
    this.staleValueTimer = setTimeout(() => {
      for (const topic of this.pendingTopics) this.store.pin(topic, null, null, { isJump: true });
    }, STALE_VALUE_GRACE_MS);
  }

  reset(): void {
    this.validityByTopic.clear();
    clearTimeout(this.staleValueTimer);
  }

  /** Topics are reloaded whenever this changes: on every seek while frozen, and with the tree while playing. */
  private get currentValidity(): Validity {
    return this.player.playing ? this.treeVersion : this.player.at;
  }

  /** The topics that must be loaded or reloaded, least recently loaded first. */
  private get pendingTopics(): string[] {
    const isCurrent = (topic: string): boolean => this.validityByTopic.get(topic) === this.currentValidity;
    const topics = this.store.topics.filter((topic) => !this.isInSegment(topic) && !isCurrent(topic));
    // A topic that was never loaded has the index -1, so it comes first.
    const loadOrder = [...this.validityByTopic.keys()];
    return topics.sort((a, b) => loadOrder.indexOf(a) - loadOrder.indexOf(b));
  }

  private readonly retryTopic = (topic: string): void => {
    this.validityByTopic.delete(topic);
    if (this.player.at !== null) void this.loadPendingTopics();
  };
}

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
