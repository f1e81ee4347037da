import type { RecordingOverview, RecordedMarker } from "../api/endpoints";
import type { ViewState } from "../live/view";
import type { Player } from "./player";
import type { Recording } from "./recording";
import { chooseStepMs, clampWindow, DAY_MS, HOUR_MS, MINUTE_MS, type TimeWindow, zoomWindow } from "./time_scale";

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
class OverviewLoader {
  /** Null until it is loaded, or if recording is disabled. */
  overview: RecordingOverview | null = null;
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

/** In these connection states, nothing would answer a request. */
const UNREACHABLE_STATES: ReadonlySet<string> = new Set(["OFFLINE", "BRIDGE DOWN"]);

/**
 * The state of the time bar, the slider with which users go back to a recorded point in time ("time travel").
 *
 * The window is the time range that the bar covers. The handle marks the time that the page displays.
 */
export class TimeBarModel {
  readonly overviewLoader: OverviewLoader;
  /** The time at which the slider's handle stands, or null in the live view. */
  handleAt: number | null = null;
  /** The start of the window, or null if it ends at the current time. */
  private windowStart: number | null = null;

  constructor(
    private readonly recording: Recording,
    readonly player: Player,
    private readonly onChange: () => void,
    public durationMs = DAY_MS,
  ) {
    this.overviewLoader = new OverviewLoader(recording, onChange);
  }

  /** What the bar draws: a histogram of znode changes and a mark for each event. Null if none has been loaded. */
  get overview(): RecordingOverview | null {
    return this.overviewLoader.overview;
  }

  /** Moves the handle to the displayed time and reloads an outdated overview. A hidden bar loads it only once. */
  update(view: ViewState, isVisible: boolean): void {
    this.followHandle(view);
    this.overviewLoader.trackChanges(view);
    // On-demand mode has no time travel, and the mode is unknown until the status has arrived.
    const mayHaveRecording = Boolean(view.status ?? view.playback) && !view.store.latest("status")?.on_demand;
    const needsOverview = isVisible || !this.overview;
    if (needsOverview && isBackendReachable(view) && mayHaveRecording) {
      void this.overviewLoader.load(this.getWindow(view.serverNow), view.serverNow);
    }
  }

  getWindow(now: number): TimeWindow {
    // A window that starts at `now` is shifted back into the bounds, so that it ends at `now`.
    return clampWindow(this.windowStart ?? now, this.durationMs, this.getBounds(now));
  }

  /** Sets the window's duration, centered on the handle. */
  setDuration(durationMs: number): void {
    this.durationMs = durationMs;
    this.windowStart = this.handleAt === null ? null : this.handleAt - durationMs / 2;
    this.onChange();
  }

  /** Scales the window's duration by `factor`, keeping the time `anchor` at the same position. */
  zoom({ serverNow, playback }: ViewState, factor: number, anchor: number): void {
    const { from, to } = zoomWindow(this.getWindow(serverNow), factor, anchor, this.getBounds(serverNow));
    this.durationMs = to - from;
    // In the live view, a window that ends now (within 1 ms of rounding error) keeps moving with the current time.
    const followsNow = !playback && to >= serverNow - 1;
    this.windowStart = followsNow ? null : from;
    this.onChange();
  }

  /** Finds the previous (-1) or next (1) event, even if it is outside the window. */
  async findEvent(direction: -1 | 1, now: number): Promise<RecordedMarker | null> {
    // Search from the event that the user last jumped to, or else from the displayed time.
    const origin = this.player.eventAt ?? this.player.at ?? now;
    const isBackward = direction < 0;
    // Start with a short range, because the overview of a long one includes only the most severe events.
    for (let rangeMs = MINUTE_MS; ; rangeMs *= 10) {
      const [from, to] = isBackward ? [origin - rangeMs, origin] : [origin, origin + rangeMs];
      const bucketCount = 1; // Only the events are needed, not the histogram.
      const { value: overview } = await this.recording.overview(from, to, bucketCount);
      if (!overview) return null;
      // The distance is positive for events in the search direction.
      const distanceMs = ({ at }: RecordedMarker): number => (at - origin) * direction;
      const [nearest] = overview.markers
        .filter((event) => distanceMs(event) > 0)
        .sort((a, b) => distanceMs(a) - distanceMs(b));
      if (nearest) return nearest;
      // `overview.first` is the start of the whole recording.
      const hasSearchedEverything = isBackward ? from < overview.first : to > now;
      if (hasSearchedEverything) return null;
    }
  }

  /** Returns the range that the window can cover: the whole recording, but at least the last minute. */
  private getBounds(now: number): TimeWindow {
    const recordingStart = this.overview?.first ?? now - DAY_MS;
    return { from: Math.min(recordingStart, now - MINUTE_MS), to: now };
  }

  /** Keeps the handle within the window. During time travel, a short window stops moving with the current time. */
  private followHandle({ playback, now: displayedAt, serverNow }: ViewState): void {
    // While a jump is loading, the handle already stands at the jump's target.
    const at = playback ? (this.player.seekTarget?.at ?? displayedAt) : null;
    if (at === this.handleAt) return;
    this.handleAt = at;
    const { from, to } = this.getWindow(serverNow);
    const visibleMs = to - from;
    if (at === null) {
      this.windowStart = null;
    } else if (at < from || at > to) {
      this.windowStart = at - visibleMs / 2;
    } else if (visibleMs < HOUR_MS) {
      // Pin a short window. Otherwise, it would move on with the present and soon leave the handle behind.
      this.windowStart = from;
    }
  }
}

function isBackendReachable(view: ViewState): boolean {
  // During time travel, `view.connection` is the recorded status, so use the live one.
  const connection = view.playback ? view.playback.liveStatus : view.connection;
  // There is no live status if the page replays an exported recording file. The overview can still be loaded then.
  return !connection || !UNREACHABLE_STATES.has(connection.state);
}
