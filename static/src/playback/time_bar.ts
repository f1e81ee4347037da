import { html, nothing, type TemplateResult } from "lit";
import { customElement, property } from "lit/decorators.js";
import { ROOT } from "../format/paths";
import { formatTimeAgo } from "../format/times";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock";
import { icon } from "../ui/icons";
import { SPEEDS } from "./player";
import { formatDisplayedTime, formatReturnLabel, parsePointInTime, showsRecordingFile } from "./point_in_time";
import type { TimeBarModel } from "./time_bar_model";
import { DAY_MS, HOUR_MS, MINUTE_MS } from "./time_scale";
import "./time_track";
import "./time_bar.css";

const ZOOM_LEVELS = [
  { label: "All", tooltip: "Show the entire recording", durationMs: Infinity },
  { label: "Day", tooltip: "Show one day", durationMs: DAY_MS },
  { label: "Hour", tooltip: "Show one hour", durationMs: HOUR_MS },
  { label: "Min", tooltip: "Show one minute", durationMs: MINUTE_MS },
];

/** The controls at the bottom of every page for time travel, which shows the recorded state of an earlier time. */
@customElement("zs-time-bar")
export class TimeBar extends AppComponent {
  @property({ attribute: false }) model!: TimeBarModel;
  /**
   * A collapsed bar renders nothing. It still loads `model.overview`, the summary of the recording that the bar draws,
   * because the app learns from that summary whether there is a recording.
   */
  @property({ type: Boolean }) collapsed = false;

  constructor() {
    super();
    // Renders the bar every second, so that it moves with the current time.
    new ClockController(this);
  }

  private get isTimeTraveling(): boolean {
    return Boolean(this.view.playback);
  }

  /** False if a saved recording file is being played, because there is then no live cluster to return to. */
  private get canReturnToPresent(): boolean {
    return Boolean(this.view.playback?.liveStatus);
  }

  protected override willUpdate(): void {
    this.model.update(this.view, /* isVisible */ !this.collapsed);
  }

  protected override render(): unknown {
    const { model } = this;
    if (this.collapsed || !model.overview) return nothing;
    const zoomButtons = ZOOM_LEVELS.map(
      ({ label, tooltip, durationMs }) =>
        html`<button
          type="button"
          data-tooltip=${tooltip}
          aria-pressed=${model.durationMs === durationMs}
          @click=${() => model.setDuration(durationMs)}
        >
          ${label}
        </button>`,
    );
    const controls = this.isTimeTraveling ? this.renderPlaybackControls() : this.renderLiveControls();
    return html`<div class="time-bar">
      ${this.renderTimeField()}
      <div class="time-spans" role="group" aria-label="Time range">${zoomButtons}</div>
      <zs-time-track .model=${model}></zs-time-track>
      <div class="time-controls">${controls}</div>
    </div>`;
  }

  /** Renders the field for jumping to a time. Focusing it stops playback, and leaving it discards the typed text. */
  private renderTimeField(): TemplateResult {
    const { now: displayedAt, serverNow } = this.view;
    const displayedTime = this.isTimeTraveling ? formatDisplayedTime(displayedAt, this.view) : "";
    return html`<form class="time-field" @submit=${this.handleSubmit}>
      <input
        aria-label="Go to a time"
        placeholder="Go to a time"
        data-tooltip="For example 03:12, or yesterday 03:12"
        autocomplete="off"
        spellcheck="false"
        .value=${displayedTime}
        @focus=${() => this.model.player.stop()}
        @input=${({ target }: Event) => (target as HTMLInputElement).setCustomValidity("")}
        @blur=${({ target }: Event) => ((target as HTMLInputElement).value = displayedTime)}
      />
      ${this.canReturnToPresent ? html`<small>${formatTimeAgo(serverNow - displayedAt)}</small>` : nothing}
    </form>`;
  }

  private renderLiveControls(): TemplateResult {
    return html`<button type="button" class="btn-quiet" @click=${() => this.stepToEvent(-1)}>
        ${icon("i-left")}Last event
      </button>
      ${this.renderSaveButton()}`;
  }

  private renderPlaybackControls(): TemplateResult {
    const { player } = this.model;
    const { dispatch } = this.view;
    const playButton = player.playing
      ? iconButton("i-freeze", "Freeze", "Freeze the view", () => dispatch({ type: "toggle-freeze" }))
      : iconButton("i-play", "Play", "Play", () => player.play());
    // If the data comes from ZooKeeper's snapshot and log files, there is no present, only a latest state.
    const liveLabel = this.view.status?.data_directory ? "Latest" : "Now";
    const liveButton = html`<button
      type="button"
      class="time-now"
      data-tooltip="${formatReturnLabel(this.view)} (Esc)"
      @click=${() => dispatch({ type: "go-live" })}
    >
      ${liveLabel}
    </button>`;
    return html`
      ${iconButton("i-left", "Previous event", "Previous event (←)", () => this.stepToEvent(-1))} ${playButton}
      ${iconButton("i-right", "Next event", "Next event (→)", () => this.stepToEvent(1))}
      <button
        type="button"
        class="btn-quiet time-speed"
        data-repeatable
        data-tooltip="Playback speed"
        @click=${this.cycleSpeed}
      >
        ${player.speed}×
      </button>
      ${this.renderSaveButton()} ${this.canReturnToPresent ? liveButton : nothing}
    `;
  }

  private renderSaveButton(): unknown {
    const { view } = this;
    if (!view.pathPermissions.allows("subtree.export", ROOT)) return nothing;
    const openDialog = (): void => view.dispatch({ type: "open-dialog", name: "save" });
    return iconButton("i-export", "Save…", "Save a time range as a recording file", openDialog);
  }

  private stepToEvent(direction: -1 | 1): void {
    this.view.dispatch({ type: "step-event", direction });
  }

  private cycleSpeed(): void {
    const { player } = this.model;
    const [slowestSpeed] = SPEEDS;
    const nextFasterSpeed = SPEEDS.find((speed) => speed > player.speed);
    player.speed = nextFasterSpeed ?? slowestSpeed;
    this.requestUpdate();
  }

  private handleSubmit(event: SubmitEvent): void {
    event.preventDefault();
    const input = this.querySelector("input")!;
    // In a recording file, a bare time just after its end does not mean the day before.
    const lookaheadMs = showsRecordingFile(this.view) ? 3_600_000 : 0;
    const at = parsePointInTime(input.value, this.view.serverNow, lookaheadMs);
    if (at === null) {
      input.setCustomValidity("Enter a time, such as 03:12, yesterday 03:12 or 3 Mar 03:12:09.");
      input.reportValidity();
      return;
    }
    this.view.dispatch({ type: "seek", at });
    input.blur();
  }
}

function iconButton(iconId: string, label: string, tooltip: string, onClick: () => void): TemplateResult {
  return html`<button
    type="button"
    class="btn-quiet"
    data-repeatable
    aria-label=${label}
    data-tooltip=${tooltip}
    @click=${onClick}
  >
    ${icon(iconId)}
  </button>`;
}
