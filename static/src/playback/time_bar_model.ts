import type { Overview, RecordedMarker } from "../api/endpoints";
import type { ViewState } from "../live/view";
import { OverviewLoader } from "./overview_loader";
import type { Player } from "./player";
import type { Recording } from "./recording";
import { clampWindow, DAY_MS, HOUR_MS, MINUTE_MS, type TimeWindow, zoomWindow } from "./time_scale";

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
  get overview(): Overview | null {
    return this.overviewLoader.overview;
  }

  /** Moves the handle to the displayed time and reloads an outdated overview. A hidden bar loads it only once. */
  update(view: ViewState, isVisible: boolean): void {
    this.followHandle(view);
    this.overviewLoader.trackChanges(view);
    const needsOverview = isVisible || !this.overview;
    if (needsOverview && isBackendReachable(view)) {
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
      const [nearest] = overview.marks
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
