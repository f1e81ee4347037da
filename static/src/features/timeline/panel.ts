import { html, nothing, svg, type SVGTemplateResult, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { classMap } from "lit/directives/class-map.js";
import { ref } from "lit/directives/ref.js";
import { escapeInvisible } from "../../format/names";
import { clamp, formatCount, formatZxid } from "../../format/numbers";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import { getClockIntervalMs } from "../../live/nodes";
import type { Timeline, TimelineEvent } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { QueryParam } from "../../ui/query_param";
import { sized } from "../../ui/sized";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import "../events";
import { renderTimelineAxis } from "./axis";
import { renderTimelineLanes } from "./lanes";
import { describeHiddenLanes, type FittedTimeline, fitTimeline } from "./layout";
import type { PlacedEvent } from "./placement";
import "./panel.css";

const AXIS_HEIGHT_PX = 30;
/** The timeline is hidden if fewer lanes fit, because a clipped lane is unreadable. */
const MIN_VISIBLE_LANES = 2;
/** With more lanes than this, the timeline gives up some of its height to the diagram. */
const CROWDED_LANE_COUNT = 12;

/** If the lanes are taller than this, the log that replaces them is tall as well. */
const TALL_LOG_THRESHOLD_PX = 200;
const SCROLL_END_TOLERANCE_PX = 2;

/**
 * The timeline of events. It has a horizontal lane for each node, one for the ensemble and one for the znodes. The user
 * can switch it to a log of znode changes.
 */
@customElement("zs-timeline")
export class TimelinePanel extends AppComponent {
  /** The event under the pointer or the keyboard cursor. */
  @state() private activeEventId: string | null = null;
  /** The height that the page gives to the lanes, or null until it has been measured. */
  @state() private lanesHeight: number | null = null;
  @state() private isScrolledToEnd = false;

  /** Stored in the URL as `?events=log`. The default is "timeline". */
  private readonly mode = new QueryParam(this, "events", "timeline", ["timeline", "log"]);
  // Measure in the next frame. The measurement causes a render, which can resize the lanes again, and browsers report
  // a ResizeObserver loop error if that happens in the same frame.
  private readonly resizeObserver = new ResizeObserver(([entry]) =>
    requestAnimationFrame(() => this.measureLanes(entry!.target)),
  );

  constructor() {
    super();
    // Renders periodically, so that the time axis advances.
    new ClockController(this, () => getClockIntervalMs(this.view));
  }

  protected override render(): TemplateResult {
    // `sized` renders the content with the size of its parent element, and again whenever that size changes.
    const initialSize = { width: this.view.width, height: 0 };
    const createUnusedState = () => ({}); // `sized` can keep state between renders, but the timeline needs none.
    const content = sized(initialSize, createUnusedState, ({ width }) => this.renderContent(width));
    return html`<div class="timeline">${content}</div>`;
  }

  private renderContent(width: number): TemplateResult {
    const { timeline, connection, presentationMode } = this.view;
    if (!timeline) {
      return html`<p class="timeline-empty">${connection.state === "LIVE" ? "Loading events." : nothing}</p>`;
    }
    // `fitted` has the positions of the lanes and events, and a `zoom` factor that enlarges them in presentation mode.
    const fitted = fitTimeline(this.view, timeline, width, this.lanesHeight);
    const showsLog = this.mode.value === "log" && !presentationMode;
    const activeEvent = fitted.layout.events.find(({ event }) => event.id === this.activeEventId);
    return html`${presentationMode ? nothing : this.renderModeSwitch()}
      ${showsLog ? this.renderLog(fitted) : html`${this.renderAxis(fitted)} ${this.renderLanes(fitted, timeline)}`}
      <p class="visually-hidden" aria-live="polite">${activeEvent ? describeEvent(activeEvent.event, timeline) : ""}</p>
      ${timeline.omitted_count && !showsLog ? this.renderOmittedNote(timeline) : nothing}`;
  }

  private renderModeSwitch(): TemplateResult {
    const renderButton = (mode: "timeline" | "log", label: string) =>
      html`<button aria-pressed=${this.mode.value === mode} @click=${() => (this.mode.value = mode)}>${label}</button>`;
    return html`<div class="timeline-modes" role="group" aria-label="Event view">
      ${renderButton("timeline", "Timeline")}${renderButton("log", "Log")}
    </div>`;
  }

  /** Renders the log, at about the height of the lanes that it replaces. */
  private renderLog({ layout }: FittedTimeline): TemplateResult {
    const isTall = layout.height > TALL_LOG_THRESHOLD_PX;
    return html`<div class="log-frame ${isTall ? "tall" : ""}"><zs-change-table></zs-change-table></div>`;
  }

  private renderAxis({ layout, width, zoom, endsNow }: FittedTimeline): TemplateResult {
    // During playback, "now" is a past time, so the axis must not label its end as the present.
    const isLive = endsNow && !this.view.playback;
    return html`<svg
      class="timeline-svg axis"
      width=${width * zoom}
      height=${AXIS_HEIGHT_PX * zoom}
      viewBox="0 0 ${width} ${AXIS_HEIGHT_PX}"
      aria-hidden="true"
    >
      ${renderTimelineAxis(layout.scale, isLive)}
    </svg>`;
  }

  /**
   * Renders the scrollable lanes. `.lanes-box` scrolls, but is positioned absolutely and adds no height to its parent.
   * The invisible `.lanes-spacer` requests that height instead. The page may grant less.
   */
  private renderLanes(fitted: FittedTimeline, timeline: Timeline): TemplateResult {
    const { layout, visibleLaneCount, overflows, preferredHeight } = fitted;
    return html`<div
      class=${classMap({ lanes: true, crowded: layout.rows.length > CROWDED_LANE_COUNT, overflowing: overflows })}
      data-lane-height=${layout.laneHeight}
      data-too-short=${visibleLaneCount < MIN_VISIBLE_LANES}
      ${ref(this.observeLanes)}
    >
      <div class="lanes-box" @scroll=${this.handleScroll}>${this.renderLanesSvg(fitted, timeline)}</div>
      <svg class="lanes-spacer" width="1" height=${preferredHeight} aria-hidden="true"></svg>
      ${overflows ? this.renderScrollButton(fitted) : nothing}
    </div>`;
  }

  private renderLanesSvg(fitted: FittedTimeline, timeline: Timeline): TemplateResult {
    const { layout, width, zoom, endsNow } = fitted;
    const { selection } = this.view;
    const selectedLaneId = selection?.kind === "node" ? selection.id : null;
    const options = { selectedLaneId, endsNow, onHover: this.activateEvent, onClick: this.seekToEvent };
    const events = layout.events.map(({ event }) => event);
    const activeEvent = layout.events.find(({ event }) => event.id === this.activeEventId);
    const label =
      `Timeline, ${formatTimeOfDay(layout.scale.start)} to ${formatTimeOfDay(layout.scale.end)}, ` +
      `${events.length} events. Use the left and right arrow keys to go from one to the next.`;
    return html`<svg
      class="timeline-svg"
      width=${width * zoom}
      height=${layout.height * zoom}
      viewBox="0 0 ${width} ${layout.height}"
      tabindex="0"
      role="group"
      aria-label=${label}
      @keydown=${(keyEvent: KeyboardEvent) => this.handleKeydown(keyEvent, events)}
      @blur=${() => this.activateEvent(null)}
    >
      ${renderTimelineLanes(layout, options)}
      ${activeEvent ? renderEventDetails(activeEvent, timeline, width) : nothing}
    </svg>`;
  }

  private renderScrollButton({ layout, visibleLaneCount }: FittedTimeline): TemplateResult {
    // The button takes the place of the last visible lane.
    const uncoveredLaneCount = visibleLaneCount - 1;
    const label = this.isScrolledToEnd ? "▴ Back to top" : `▾ ${describeHiddenLanes(layout, uncoveredLaneCount)}`;
    return html`<button class="lanes-more" @click=${this.scrollToNextPage}>${label}</button>`;
  }

  /** Reports that the backend left out older events, and links to the time of the oldest one that it sent. */
  private renderOmittedNote({ omitted_count: omittedCount = 0, events }: Timeline): TemplateResult {
    const oldestEventMs = Math.min(...Object.values(events).map(({ at }) => at));
    const link = timeTravelLink(this.view, oldestEventMs, "Time travel to them", { exact: true });
    return html`<p class="timeline-omitted">
      ${formatCount(omittedCount)} older events are not shown. ${this.view.recording ? link : nothing}
    </p>`;
  }

  /** The arrow keys step through the events, Enter selects the event's znode or node, and Escape hides the details. */
  private handleKeydown(keyEvent: KeyboardEvent, events: readonly TimelineEvent[]): void {
    const { key } = keyEvent;
    const activeEvent = events.find(({ id }) => id === this.activeEventId);
    if (key === "ArrowLeft" || key === "ArrowRight") {
      this.activateEvent(getAdjacentEvent(events, activeEvent, key === "ArrowLeft" ? -1 : 1));
    } else if (key === "Escape" && this.activeEventId) {
      this.activateEvent(null);
    } else if (key === "Enter" && activeEvent) {
      this.selectZnodeOrNode(activeEvent);
    } else {
      return;
    }
    keyEvent.preventDefault();
    keyEvent.stopPropagation();
  }

  /** Selects the event's znode. Without one, selects the node in whose lane the event is, if any. */
  private selectZnodeOrNode({ path, lane }: TimelineEvent): void {
    const { view } = this;
    if (path) view.dispatch({ type: "select", selection: { kind: "znode", path } });
    else if (view.diagram?.nodes[lane]) view.dispatch({ type: "select", selection: { kind: "node", id: lane } });
  }

  private readonly activateEvent = (event: TimelineEvent | null): void => {
    this.activeEventId = event?.id ?? null;
  };

  private readonly seekToEvent = ({ at }: TimelineEvent): void => {
    // `after` goes to the first recorded state that includes the event, which can be slightly later than `at`.
    if (this.view.recording) this.view.dispatch({ type: "seek", at, after: true });
  };

  private readonly handleScroll = (event: Event): void => {
    const { scrollTop, clientHeight, scrollHeight } = event.currentTarget as Element;
    this.isScrolledToEnd = scrollTop > 0 && scrollTop + clientHeight >= scrollHeight - SCROLL_END_TOLERANCE_PX;
  };

  private readonly scrollToNextPage = (): void => {
    const container = this.querySelector(".lanes-box")!;
    container.scrollTo({ top: this.isScrolledToEnd ? 0 : container.scrollTop + container.clientHeight });
  };

  /** Lit's `ref` calls this with the element when it is rendered, and with undefined when it is removed. */
  private readonly observeLanes = (lanes?: Element): void => {
    this.resizeObserver.disconnect();
    if (lanes) {
      this.resizeObserver.observe(lanes);
    } else {
      // The lanes were removed. The next scroll container will be a new element, which starts at the top.
      this.isScrolledToEnd = false;
    }
  };

  private measureLanes({ clientWidth, clientHeight }: Element): void {
    const isDisplayed = clientWidth > 0;
    if (isDisplayed) this.lanesHeight = clientHeight;
  }
}

/** Returns the previous (-1) or next (1) event, stopping at both ends. Without a current event, returns the last. */
function getAdjacentEvent(
  events: readonly TimelineEvent[],
  current: TimelineEvent | undefined,
  direction: -1 | 1,
): TimelineEvent | null {
  const lastIndex = events.length - 1;
  const index = current ? clamp(events.indexOf(current) + direction, 0, lastIndex) : lastIndex;
  return events[index] ?? null;
}

const FONT_SIZE_PX = 14;

/** The part of the timeline's width that the text leaves free for the padding of its box. */
const RESERVED_WIDTH_PX = 24;
const PADDING_PX = 10;
const BASELINE_PX = 18;
/** The box goes above an event only if there is more space than this. */
const MIN_SPACE_ABOVE_PX = 40;
/** The distances from the event to the top of the box. */
const OFFSET_ABOVE_PX = 38;
const OFFSET_BELOW_PX = 12;

/** Circles an event and shows its description in a box above it. Near the top of the timeline, the box goes below. */
function renderEventDetails(placed: PlacedEvent, timeline: Timeline, timelineWidth: number): SVGTemplateResult {
  const text = truncateToWidth(describeEvent(placed.event, timeline), timelineWidth - RESERVED_WIDTH_PX, FONT_SIZE_PX);
  const width = textWidth(text, FONT_SIZE_PX) + 2 * PADDING_PX;
  const x = Math.max(0, Math.min(timelineWidth - width, placed.x - width / 2));
  const y = placed.y > MIN_SPACE_ABOVE_PX ? placed.y - OFFSET_ABOVE_PX : placed.y + OFFSET_BELOW_PX;
  return svg`<g class="event-tooltip">
    <circle cx=${placed.x} cy=${placed.y} r="10"></circle>
    <rect x=${x} y=${y} width=${width} height="26" rx="5"></rect>
    <text x=${x + PADDING_PX} y=${y + BASELINE_PX} font-size=${FONT_SIZE_PX}>${text}</text>
  </g>`;
}

/** Returns the event's exact time, label, delay after its cause, zxid and path. */
function describeEvent(event: TimelineEvent, timeline: Timeline): string {
  const cause = timeline.events[event.cause ?? ""];
  // `event.delay_ms` is the time since the event's cause. If there is no cause, it is the time since the start of the
  // event's burst.
  const reference = cause ? `“${escapeInvisible(cause.label)}”` : "the burst began";
  const parts = [
    formatTimeOfDay(event.at, 3),
    escapeInvisible(event.label),
    event.delay_ms ? `+${formatDuration(event.delay_ms)} after ${reference}` : "",
    event.zxid ? `zxid ${formatZxid(event.zxid)}` : "",
    escapeInvisible(event.path ?? ""),
  ];
  return parts.filter(Boolean).join(" · ");
}
