import type { Overview } from "../api/endpoints";
import type { ViewState } from "../live/view";
import type { Recording } from "./recording";
import { chooseStepMs, type TimeWindow } from "./time_scale";

const MAX_BUCKETS = 240;
const REFRESHES_PER_BUCKET = 10;
const MIN_DEFAULT_REFRESH_INTERVAL_MS = 20_000;
const HOVER_REFRESH_INTERVAL_MS = 2_000;
/** The time that it can take for a new event to be recorded and to appear in the overview. */
const EVENT_DELAY_MS = 8_000;
const PENDING_EVENT_REFRESH_INTERVAL_MS = EVENT_DELAY_MS / 2;

interface OverviewRequest extends TimeWindow {
  /** Requests with the same key ask for the same overview, so a later one only refreshes it. */
  key: string;
  sentAt: number;
}

/**
 * Loads the overview of the recording that the time bar draws, and keeps it up to date. An overview covers a time
 * range, and consists of a histogram of znode changes (one bar per bucket of time) and a mark for each event.
 */
export class OverviewLoader {
  /** Null until it is loaded, or if recording is disabled. */
  overview: Overview | null = null;
  /** The last request that has completed. */
  lastRequest: OverviewRequest | null = null;
  isRecordingDisabled = false;
  /** Whether the pointer is over the time bar. */
  isHovered = false;
  private isLoading = false;
  /** Identifies the latest event, and the lab's latest chain of events. */
  private latestEventKey = "";
  /** When `latestEventKey` last changed. */
  private lastEventAt = 0;
  /** Whether Zooscope is still reading the history from a ZooKeeper data directory. */
  private isHistoryLoading = false;

  constructor(
    private readonly recording: Recording,
    private readonly onChange: () => void,
  ) {}

  /** Notes the changes that make the overview outdated: a new event, or the end of reading the history. */
  trackChanges(view: ViewState): void {
    const latestEventKey = `${view.store.value("events")?.events?.[0]?.id} ${view.summary?.order.at(-1)}`;
    if (latestEventKey !== this.latestEventKey) {
      this.latestEventKey = latestEventKey;
      this.lastEventAt = view.serverNow;
    }
    this.isHistoryLoading = Boolean(view.status?.data_directory?.loading);
  }

  /** Loads the overview of the time range `window`, unless the current one is still up to date. */
  async load(window: TimeWindow, now: number): Promise<void> {
    if (this.isRecordingDisabled || this.isLoading) return;
    const bucketMs = chooseStepMs(window, MAX_BUCKETS);
    // Widen the range to whole buckets.
    const from = Math.floor(window.from / bucketMs) * bucketMs;
    const to = Math.ceil(window.to / bucketMs) * bucketMs;
    const includesNow = to >= now;
    const key = this.getRequestKey(bucketMs, includesNow ? "present" : from);
    if (this.lastRequest?.key === key) {
      // The past does not change, so only a window that includes the present needs refreshing.
      if (!includesNow) return;
      const { sentAt } = this.lastRequest;
      const isRefreshDue = now - sentAt >= this.getRefreshIntervalMs(sentAt, bucketMs);
      if (!isRefreshDue) return;
    }

    this.isLoading = true;
    const bucketCount = Math.round((to - from) / bucketMs);
    const { value: overview } = await this.recording.overview(from, to, bucketCount);
    this.isLoading = false;
    this.isRecordingDisabled = overview?.enabled === false;
    this.lastRequest = { from, to, key, sentAt: now };
    if (this.isRecordingDisabled) this.overview = null;
    else if (overview) this.overview = overview;
    this.onChange();
  }

  /**
   * The key changes when the overview must be reloaded at once: the user has zoomed or panned, or the history
   * has finished loading. `position` is the start of the window, or "present" for a window that moves with the clock.
   */
  private getRequestKey(bucketMs: number, position: number | "present"): string {
    return `${bucketMs} ${position} ${this.isHistoryLoading}`;
  }

  private getRefreshIntervalMs(lastSentAt: number, bucketMs: number): number {
    if (this.isHovered) return HOVER_REFRESH_INTERVAL_MS;
    const mayLackLastEvent = lastSentAt < this.lastEventAt + EVENT_DELAY_MS;
    if (mayLackLastEvent) return PENDING_EVENT_REFRESH_INTERVAL_MS;
    // Every open page polls, so the default is slow: about as often as the last bar changes visibly.
    return Math.max(MIN_DEFAULT_REFRESH_INTERVAL_MS, bucketMs / REFRESHES_PER_BUCKET);
  }
}
