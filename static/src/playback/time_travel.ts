// Shows the page as it was at an earlier time, by replaying recorded frames.
import type { TopicStore } from "../live/store";
import type { ToastQueue } from "../ui/toasts";
import { Player } from "./player";
import { formatExactTime } from "./point_in_time";
import type { Recording } from "./recording";
import { TimeBarModel } from "./time_bar_model";

/** If the displayed time differs from the requested time by more than this, a toast explains why. */
const SEEK_TOLERANCE_MS = 2_000;
/** An event this soon after the end of a chain of related events still belongs to that chain. */
const EVENT_CHAIN_GRACE_MS = 2_000;

export interface TimeTravelOptions {
  store: TopicStore;
  recording: Recording;
  toasts: ToastQueue;
  /** Whether the page is a recording file, which has no live view to return to. */
  isRecordingFile: boolean;
  getServerNow: () => number;
  onChange: () => void;
  /** Called when a jump has completed, so that the URL can be updated. */
  onSettled: () => void;
}

/** The time travel commands: seeking to a time and stepping through events. */
export class TimeTravel {
  readonly player: Player;
  readonly timeBar: TimeBarModel;
  /** The ID of the toast about the displayed time, or 0 if none has been shown. */
  private noticeId = 0;
  /** Event steps that were requested but not yet taken. Negative values go backward. */
  private pendingSteps = 0;
  private isStepping = false;

  constructor(private readonly options: TimeTravelOptions) {
    const { store, recording, isRecordingFile, getServerNow, onChange, onSettled } = options;
    this.player = new Player({
      store,
      recording,
      getServerNow,
      onChange,
      onReachedLive: onSettled,
      onError: ({ message, hint = "" }) => this.showNotice(message, hint),
      isRecordingFile,
    });
    // The time bar shows all of a recording file. Otherwise, it uses its default duration.
    const visibleDurationMs = isRecordingFile ? Infinity : undefined;
    this.timeBar = new TimeBarModel(recording, this.player, onChange, visibleDurationMs);
  }

  /** `player.at` is the displayed time, which is null in the live view. */
  get isLive(): boolean {
    return this.player.at === null;
  }

  /** The time to put in the URL, or null if a link could not restore it. */
  get linkableTime(): number | null {
    const at = this.player.seekTarget?.at ?? this.player.at;
    return at === null || this.timeBar.overviewLoader.isRecordingDisabled ? null : Math.ceil(at);
  }

  /** Shows a point in time. With `afterEvent`, shows the first frame that includes the event at that time. */
  async seek(requestedAt: number, { afterEvent = false } = {}): Promise<void> {
    await this.player.seekTo(requestedAt, { afterEvent });
    // The player shows the nearest recorded time, which can be far from the requested one.
    const displayedAt = this.player.at;
    const hasFinishedSeeking = displayedAt !== null && !this.player.seekTarget;
    const isFarFromRequest = hasFinishedSeeking && Math.abs(displayedAt - requestedAt) > SEEK_TOLERANCE_MS;
    if (isFarFromRequest && !afterEvent) this.handleUnrecordedTime(requestedAt, displayedAt);
    this.options.onSettled();
  }

  /**
   * Goes to the previous or next event. If a step is already in progress, the new step is queued. Stepping forward from
   * the last event returns to the live view.
   */
  async stepToEvent(direction: -1 | 1): Promise<void> {
    this.pendingSteps += direction;
    if (this.isStepping) return;
    this.isStepping = true;
    while (this.pendingSteps !== 0) {
      const step = this.pendingSteps < 0 ? -1 : 1;
      this.pendingSteps -= step;
      const hasMoved = await this.stepOnce(step);
      if (!hasMoved) this.pendingSteps = 0;
    }
    this.isStepping = false;
    this.options.onSettled();
  }

  /** Shows a toast about the displayed time, replacing the previous one. */
  showNotice(title: string, text: string): void {
    this.dismissNotice();
    this.noticeId = this.options.toasts.add("note", title, text);
  }

  dismissNotice(): void {
    this.options.toasts.dismiss(this.noticeId);
  }

  /** Explains why the requested time is not displayed. May also return to the live view. */
  private handleUnrecordedTime(requestedAt: number, displayedAt: number): void {
    const serverNow = this.options.getServerNow();
    const time = formatExactTime(requestedAt, serverNow);
    if (this.options.isRecordingFile) {
      this.showNotice(`${time} is not in this recording.`, "Showing the nearest recorded time.");
      return;
    }
    if (displayedAt > requestedAt) {
      this.showNotice(`Nothing was recorded at ${time}.`, "Showing the next recorded time.");
      return;
    }

    // The requested time is after the end of the recording, so return to the live view. If the page shows the files of
    // a ZooKeeper data directory instead of a cluster, that view is their last state.
    const showsDataDirectory = Boolean(this.options.store.latest("status")?.data_directory);
    if (showsDataDirectory) {
      this.showNotice(`${time} is after the last transaction.`, "Showing the latest state.");
    } else {
      const reason = requestedAt > serverNow ? "is in the future" : "has not been recorded yet";
      this.showNotice(`${time} ${reason}.`, "Showing the live view.");
    }
    this.player.goLive();
  }

  /** Moves by one event. Returns false if there is no event in that direction. */
  private async stepOnce(direction: -1 | 1): Promise<boolean> {
    const startAt = this.player.at;
    const wasLive = startAt === null;
    // Several events can share one frame, so continue until the displayed time changes. Each pass finds a new event,
    // because `findEvent` searches from `player.eventAt`, which `seekTo` sets to its target.
    while (this.player.at === startAt) {
      const event = await this.timeBar.findEvent(direction, this.options.getServerNow());
      if (!event) {
        if (direction > 0) this.player.goLive();
        return false;
      }
      // The event may be the last in a chain, such as the steps of a failover. The first step back from the live view
      // goes to the start of that chain, so that all of it can be played.
      const targetAt = wasLive ? this.findEventChainStart(event.at) : event.at;
      await this.player.seekTo(targetAt, { afterEvent: true });
    }
    return true;
  }

  /** Returns the start of the latest chain that includes the event, or the event's own time if no chain does. */
  private findEventChainStart(eventAt: number): number {
    // Each entry of the summary describes one chain. A chain that is still in progress has no end.
    const chains = Object.values(this.options.store.latest("summary")?.entries ?? {});
    const starts = chains
      .filter(({ at, end }) => at <= eventAt && eventAt <= (end ?? Infinity) + EVENT_CHAIN_GRACE_MS)
      .map(({ at }) => at);
    return starts.length ? Math.max(...starts) : eventAt;
  }
}
