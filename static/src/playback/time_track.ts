import { html, nothing, svg, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import type { Overview, RecordedMarker } from "../api/endpoints";
import { escapeInvisible } from "../format/names";
import { formatTimeOfDay } from "../format/times";
import { AppComponent } from "../ui/app_component";
import { ClockController } from "../ui/clock_controller";
import { BREAKPOINTS } from "../ui/breakpoints";
import { sized } from "../ui/sized";
import { formatDisplayedTime } from "./point_in_time";
import type { TimeBarModel } from "./time_bar_model";
import { getTicks, type TimeWindow } from "./time_scale";
import {
  drawEventMarker,
  drawGap,
  drawHandle,
  drawHistogram,
  drawHoverLabel,
  round,
  type TrackLayout,
} from "./time_track_drawing";

const REGULAR_LAYOUT: TrackLayout = { height: 46, baseline: 30, maxBarHeight: 18, tickLabelY: 43 };
const COMPACT_LAYOUT: TrackLayout = { height: 32, baseline: 17, maxBarHeight: 9, tickLabelY: 30 };
const COMPACT_MEDIA_QUERY = `${BREAKPOINTS["above-phone"]} and ${BREAKPOINTS.short}`;

/** Used until the track has been measured. */
const INITIAL_WIDTH_PX = 240;
const MIN_TICK_SPACING_PX = 90;
const TICK_MARGIN_PX = 24;
const EVENT_SNAP_DISTANCE_PX = 7;
const DRAG_THRESHOLD_PX = 3;
const ZOOM_PER_WHEEL_PIXEL = 1.002;
/** Shift with an arrow key moves the handle by this fraction of the visible time range. */
const SMALL_STEP_FRACTION = 1 / 120;
/** Page Up and Page Down move the handle by this fraction of the visible time range. */
const PAGE_STEP_FRACTION = 0.1;

/** The time under the pointer, and the nearest event within the snap distance. */
interface PointerTarget {
  at: number;
  event: RecordedMarker | null;
}

/**
 * The slider that selects a past point in time, with a histogram of changes and markers for events.
 *
 * `window` is the visible time range, not the browser's window. `model.overview` summarizes the recording: `parts` has
 * the number of changes per bucket, `marks` the events, and `gaps` the periods that were not recorded.
 * `model.handleAt` is the selected time, or null in the live view.
 */
@customElement("zs-time-track")
export class TimeTrack extends AppComponent {
  @property({ attribute: false }) model!: TimeBarModel;
  @state() private hover: PointerTarget | null = null;

  constructor() {
    super();
    new ClockController(this);
  }

  private get window(): TimeWindow {
    return this.model.getWindow(this.view.serverNow);
  }

  protected override render(): unknown {
    const { overview } = this.model;
    if (!overview) return nothing;
    const layout = matchMedia(COMPACT_MEDIA_QUERY).matches ? COMPACT_LAYOUT : REGULAR_LAYOUT;
    const initialSize = { width: INITIAL_WIDTH_PX, height: layout.height };
    const createState = () => ({}); // The track keeps no state in `sized`.
    return html`<div class="time-track">
      ${sized(initialSize, createState, ({ width }) => this.renderSvg(overview, width, layout))}
    </div>`;
  }

  private renderSvg(overview: Overview, width: number, layout: TrackLayout): TemplateResult {
    const { window, hover, view } = this;
    const { handleAt, lastRequest } = this.model;
    const toX = (at: number): number => ((at - window.from) / (window.to - window.from)) * width;
    const isInWindow = (at: number): boolean => window.from <= at && at <= window.to;
    // The histogram's buckets (`overview.parts`) cover the requested range, which can differ from the visible window.
    const { from, to } = lastRequest ?? window;
    const getBucketX = (index: number): number => toX(from + ((to - from) * index) / overview.parts.length);
    const ticks = getTicks(window, width / MIN_TICK_SPACING_PX)
      .filter(({ at }) => toX(at) > TICK_MARGIN_PX && toX(at) < width - TICK_MARGIN_PX)
      .map(({ at, label }) => svg`<text x=${round(toX(at))} y=${layout.tickLabelY}>${label}</text>`);
    const handleX = handleAt === null ? width : toX(handleAt);
    const isHandleVisible = handleAt !== null && isInWindow(handleAt);
    return html`<svg
      class="time-svg"
      width=${width}
      height=${layout.height}
      viewBox="0 0 ${width} ${layout.height}"
      tabindex="0"
      role="slider"
      aria-label="Time travel"
      aria-valuemin=${Math.round(window.from)}
      aria-valuemax=${Math.round(window.to)}
      aria-valuenow=${Math.round(handleAt ?? view.serverNow)}
      aria-valuetext=${handleAt === null ? "now" : formatDisplayedTime(handleAt, view)}
      @keydown=${(event: KeyboardEvent) => this.handleKeyDown(event)}
      @pointerdown=${(event: PointerEvent) => this.startDrag(event, width)}
      @pointermove=${(event: PointerEvent) => this.setHover(this.hitTest(event, width))}
      @pointerleave=${() => this.setHover(null)}
      @wheel=${{ handleEvent: (event: WheelEvent) => this.handleWheel(event, width), passive: false }}
    >
      <defs>
        <pattern id="time-gap" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
          <path class="time-gap-line" d="M0 0V6"></path>
        </pattern>
      </defs>
      <rect class="time-hit-area" width=${width} height=${layout.height}></rect>
      ${overview.gaps.map(([start, end]) => drawGap(Math.max(0, toX(start)), Math.min(width, toX(end)), layout))}
      ${drawHistogram(overview.parts, getBucketX, width, handleX, layout)}
      <path class="time-base" d="M0 ${layout.baseline + 0.5}H${width}"></path>
      ${ticks}
      ${overview.marks.filter(({ at }) => isInWindow(at)).map((event) => drawEventMarker(event, round(toX(event.at))))}
      ${isHandleVisible ? drawHandle(handleX, layout) : nothing}
      ${hover ? drawHoverLabel(this.formatHoverLabel(hover), toX(hover.event?.at ?? hover.at), width) : nothing}
    </svg>`;
  }

  private formatHoverLabel({ at, event }: PointerTarget): string {
    return event
      ? `${formatTimeOfDay(event.at)} ${escapeInvisible(event.message)}`
      : formatDisplayedTime(at, this.view);
  }

  private setHover(hover: PointerTarget | null): void {
    this.hover = hover;
    this.model.isHovered = hover !== null;
  }

  private hitTest({ clientX, currentTarget }: MouseEvent, width: number, { from, to } = this.window): PointerTarget {
    const { left } = (currentTarget as Element).getBoundingClientRect();
    const fractionOfWidth = Math.min(1, Math.max(0, (clientX - left) / width));
    const at = from + fractionOfWidth * (to - from);
    const distancePx = (event: RecordedMarker): number => (Math.abs(event.at - at) / (to - from)) * width;
    const [event = null] = (this.model.overview?.marks ?? [])
      .filter((candidate) => distancePx(candidate) <= EVENT_SNAP_DISTANCE_PX)
      .sort((a, b) => distancePx(a) - distancePx(b));
    return { at, event };
  }

  private startDrag(down: PointerEvent, width: number): void {
    if (down.button !== 0) return; // Only the primary button (0) drags.
    // Capture the time range now, so that the scale stays fixed for the whole drag.
    const { window, view } = this;
    const { player } = this.model;
    const track = down.currentTarget as SVGElement;
    const { at: startAt, event: snappedEvent } = this.hitTest(down, width, window);
    const listeners = new AbortController();
    let hasMoved = false;
    const handleMove = (move: PointerEvent): void => {
      hasMoved ||= Math.abs(move.clientX - down.clientX) > DRAG_THRESHOLD_PX;
      if (hasMoved) void player.seekTo(this.hitTest(move, width, window).at);
    };
    const handleEnd = (up: PointerEvent): void => {
      listeners.abort();
      const { at } = this.hitTest(up, width, window);
      const isAtPresent = at === window.to && at >= view.serverNow;
      // A click near an event shows the state just after it. Releasing the handle at the present goes live.
      if (snappedEvent && !hasMoved) view.dispatch({ type: "seek", at: snappedEvent.at, after: true });
      else if (isAtPresent) view.dispatch({ type: "go-live" });
      else view.dispatch({ type: "seek", at });
    };
    track.setPointerCapture(down.pointerId);
    track.addEventListener("pointermove", handleMove, { signal: listeners.signal });
    track.addEventListener("pointerup", handleEnd, { signal: listeners.signal });
    track.addEventListener("pointercancel", handleEnd, { signal: listeners.signal });
    if (!snappedEvent) void player.seekTo(startAt);
  }

  private handleWheel(event: WheelEvent, width: number): void {
    event.preventDefault();
    this.model.zoom(this.view, ZOOM_PER_WHEEL_PIXEL ** event.deltaY, this.hitTest(event, width).at);
  }

  private handleKeyDown(event: KeyboardEvent): void {
    const { view, model, window } = this;
    const position = model.handleAt ?? view.serverNow;
    const seekBy = (fraction: number): void =>
      view.dispatch({ type: "seek", at: position + (window.to - window.from) * fraction });
    const step = (direction: -1 | 1): void =>
      event.shiftKey ? seekBy(direction * SMALL_STEP_FRACTION) : view.dispatch({ type: "step-event", direction });
    const handlers: Record<string, () => void> = {
      ArrowLeft: () => step(-1),
      ArrowRight: () => step(1),
      PageUp: () => seekBy(-PAGE_STEP_FRACTION),
      PageDown: () => seekBy(PAGE_STEP_FRACTION),
      Home: () => view.dispatch({ type: "seek", at: model.overview!.first }),
      End: () => view.dispatch({ type: "go-live" }),
      "+": () => model.zoom(view, 0.5, position),
      "-": () => model.zoom(view, 2, position),
      " ": () => view.dispatch({ type: "toggle-pause" }),
    };
    const handler = handlers[event.key];
    if (!handler || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    event.stopPropagation();
    handler();
  }
}
