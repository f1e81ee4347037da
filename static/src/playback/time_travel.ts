// Time travel shows the page as it was at an earlier time, by replaying the recorded updates, which are called frames.
// `player.at` is the displayed time, or null in the live view. An event chain is a series of related events, such as
// the steps of a failover.
import type { TopicStore } from "../live/store";
import type { ToastQueue } from "../ui/toasts";
import { Player } from "./player";
import { formatExactTime } from "./point_in_time";
import type { Recording } from "./recording";
import { TimeBarModel } from "./time_bar_model";

/** If the displayed time differs from the requested time by more than this, a toast explains why. */
const SEEK_TOLERANCE_MS = 2_000;
/** An event this soon after the end of an event chain still belongs to it. */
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

  get isLive(): boolean {
    return this.player.at === null;
  }

  /** The time to put in the URL, or null if a link could not restore it. */
  get linkableTime(): number | null {
    const at = this.player.seekTarget?.at ?? this.player.at;
    return at === null || this.timeBar.isRecordingDisabled ? null : Math.ceil(at);
  }

  /** Shows a point in time. With `afterEvent`, shows the first frame that includes the event at that time. */
  async seek(at: number, afterEvent = false): Promise<void> {
    await this.player.seekTo(at, { afterEvent });
    const displayedAt = this.player.at;
    const hasArrived = displayedAt !== null && !this.player.seekTarget;
    const hasMissedTime = hasArrived && Math.abs(displayedAt - at) > SEEK_TOLERANCE_MS;
    if (hasMissedTime && !afterEvent) this.handleUnrecordedTime(at, displayedAt);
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

  /** Explains why the requested time is not displayed. If it is after the end of a live recording, also goes live. */
  private handleUnrecordedTime(requestedAt: number, displayedAt: number): void {
    const serverNow = this.options.getServerNow();
    const time = formatExactTime(requestedAt, serverNow);
    // Zooscope can show the files of a ZooKeeper data directory instead of a cluster. "Live" is then their last state.
    const showsDataDirectory = Boolean(this.options.store.latest("status")?.data_directory);
    if (this.options.isRecordingFile) {
      this.showNotice(`${time} is not in this recording.`, "Showing the nearest recorded time.");
    } else if (displayedAt > requestedAt) {
      this.showNotice(`Nothing was recorded at ${time}.`, "Showing the next recorded time.");
    } else if (showsDataDirectory) {
      this.showNotice(`${time} is after the last transaction.`, "Showing the latest state.");
      this.player.goLive();
    } else {
      const reason = requestedAt > serverNow ? "is in the future" : "has not been recorded yet";
      this.showNotice(`${time} ${reason}.`, "Showing the live view.");
      this.player.goLive();
    }
  }

  /** Moves by one event. Returns false if there is no event in that direction. */
  private async stepOnce(direction: -1 | 1): Promise<boolean> {
    const startAt = this.player.at;
    const wasLive = startAt === null;
    // Several events can share one frame, so continue until the displayed time changes.
    while (this.player.at === startAt) {
      const event = await this.timeBar.findEvent(direction, this.options.getServerNow());
      if (!event && direction > 0) this.player.goLive();
      if (!event) return false;
      // The first step back from the live view goes to the start of the event's chain, so that all of it can be played.
      await this.player.seekTo(wasLive ? this.findEventChainStart(event.at) : event.at, { afterEvent: true });
    }
    return true;
  }

  /** Returns the start of the latest chain that includes the event, or the event's own time if no chain does. */
  private findEventChainStart(eventAt: number): number {
    const starts = Object.values(this.options.store.latest("summary")?.entries ?? {})
      .filter(({ at, end }) => at <= eventAt && eventAt <= (end ?? Infinity) + EVENT_CHAIN_GRACE_MS)
      .map(({ at }) => at);
    return starts.length ? Math.max(...starts) : eventAt;
  }
}
