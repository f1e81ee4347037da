// The timeline below the diagram. Time runs evenly from left to right, and only the summary's steps have labels.
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { formatCount } from "../../format/numbers";
import { formatTimeOfDay } from "../../format/times";
import { getClockIntervalMs } from "../../live/nodes";
import type { Timeline } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { QueryParam } from "../../ui/query_param";
import { styles } from "../../ui/styles_directive";
import "../events";
import { getSelectedEntry } from "../summary";
import { renderLanes } from "./lanes";
import { getTicks, getTimelineRange, type TimelineRange, toPercent } from "./range";
import "./panel.css";

/** The window's width for each label of the axis. */
const WIDTH_PER_TICK_PX = 220;

/** The timeline of events, which the user can switch to a log of znode changes. */
@customElement("zs-timeline")
export class TimelinePanel extends AppComponent {
  private readonly mode = new QueryParam(this, "events", "timeline", ["timeline", "log"]);

  constructor() {
    super();
    // Renders periodically, so that the time axis advances.
    new ClockController(this, () => getClockIntervalMs(this.view));
  }

  protected override render(): TemplateResult {
    const { timeline, connection, summary, eventChainId, now } = this.view;
    if (!timeline)
      return html`<p class="timeline-empty">${connection.state === "LIVE" ? "Loading events." : nothing}</p>`;
    const entry = getSelectedEntry(summary, eventChainId);
    const range = getTimelineRange(entry, eventChainId !== null, now);
    const showsLog = this.mode.value === "log";
    const lanes = (): TemplateResult =>
      html`<div
        class="lanes"
        tabindex="0"
        role="group"
        aria-label="Timeline. Use the left and right arrow keys to go from one event to the next."
        @keydown=${moveFocus}
      >
        ${renderLanes(this.view, timeline, range, entry)} ${this.renderOmittedNote(timeline)}
      </div>`;
    return html`<div class="timeline">
      <div class="timeline-header">${this.renderModeSwitch()} ${showsLog ? nothing : this.renderAxis(range)}</div>
      ${showsLog ? html`<div class="log-frame"><zs-change-table></zs-change-table></div>` : lanes()}
    </div>`;
  }

  private renderModeSwitch(): TemplateResult {
    const renderButton = (mode: "timeline" | "log", label: string) =>
      html`<button aria-pressed=${this.mode.value === mode} @click=${() => (this.mode.value = mode)}>${label}</button>`;
    return html`<div class="timeline-modes" role="group" aria-label="Event view">
      ${renderButton("timeline", "Timeline")}${renderButton("log", "Log")}
    </div>`;
  }

  private renderAxis(range: TimelineRange): TemplateResult {
    const { now, playback, width } = this.view;
    // During playback, "now" is a past time, so the axis must not label its end as the present.
    const isLive = range.end === now && !playback;
    const renderTick = (timeMs: number): TemplateResult =>
      html`<span class="tick-label" style=${styles({ left: `${toPercent(range, timeMs)}%` })}
        >${formatTimeOfDay(timeMs)}</span
      >`;
    return html`<div class="timeline-axis" aria-hidden="true">
      ${getTicks(range, width / WIDTH_PER_TICK_PX).map(renderTick)}
      <b class="end-label">${isLive ? "now" : formatTimeOfDay(range.end)}</b>
    </div>`;
  }

  /** Reports that the backend left out older events, and links to the time of the oldest one that it sent. */
  private renderOmittedNote({ omitted_count: omittedCount, events }: Timeline): TemplateResult | typeof nothing {
    if (!omittedCount) return nothing;
    const oldestEventMs = Math.min(...Object.values(events).map(({ at }) => at));
    const link = timeTravelLink(this.view, oldestEventMs, "Time travel to them", { exact: true });
    return html`<p class="timeline-omitted">
      ${formatCount(omittedCount)} older events are not shown. ${this.view.recording ? link : nothing}
    </p>`;
  }
}

/** The left and right arrow keys step through the events in order of time, starting with the last. */
function moveFocus(event: KeyboardEvent): void {
  if (event.key !== "ArrowLeft" && event.key !== "ArrowRight") return;
  const buttons = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>(".timeline-event")];
  buttons.sort((a, b) => Number(a.dataset["at"]) - Number(b.dataset["at"]));
  const index = buttons.indexOf(event.target as HTMLElement);
  (index < 0 ? buttons.at(-1) : buttons[index + (event.key === "ArrowLeft" ? -1 : 1)])?.focus();
  event.preventDefault();
  event.stopPropagation();
}
