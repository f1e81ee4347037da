import type { TopicStore } from "../live/store";
import type { Recording } from "./recording";
import type { Segment } from "./segment";
import { sleep } from "./sleep";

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
  problem: {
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

/** What a loaded value is valid for: one version of the tree while playing, or one exact time while paused. */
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
      const { value, problem } = HISTORY_TOPICS.test(topic)
        ? await this.recording.topic(topic, requestedAt)
        : LIVE_ONLY_RESULT;
      // During playback, the time always advances while a topic loads, so a slightly late value must be accepted.
      const isStillRelevant = player.at === requestedAt || player.playing;
      if (isStillRelevant) {
        // Deleting first moves the topic to the end of the map's order.
        this.validityByTopic.delete(topic);
        this.validityByTopic.set(topic, validity);
        this.store.pin(topic, value, problem, { isJump: !player.playing });
        if (problem && TRANSIENT_ERROR_CODES.has(problem.code)) setTimeout(this.retryTopic, RETRY_DELAY_MS, topic);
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

  /** Topics are reloaded whenever this changes: on every seek while paused, and with the tree while playing. */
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
