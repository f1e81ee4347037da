import { html, nothing, svg, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import type { Overview, RecordedMarker } from "../api/endpoints";
import { escapeInvisible } from "../format/names";
import { formatTimeOfDay } from "../format/times";
import { AppComponent } from "../ui/app_component";
import { BREAKPOINTS } from "../ui/breakpoints";
import { ClockController } from "../ui/clock";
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
import { handleTrackKey } from "./time_track_keys";

const REGULAR_LAYOUT: TrackLayout = { height: 46, baseline: 30, maxBarHeight: 18, tickLabelY: 43 };
const COMPACT_LAYOUT: TrackLayout = { height: 32, baseline: 17, maxBarHeight: 9, tickLabelY: 30 };
const COMPACT_MEDIA_QUERY = `${BREAKPOINTS["above-phone"]} and ${BREAKPOINTS.short}`;

/** Used until the track has been measured. */
const INITIAL_WIDTH_PX = 240;
const MIN_TICK_SPACING_PX = 90;
/** Ticks this close to either end of the track are omitted. */
const TICK_MARGIN_PX = 24;
const MARKER_SNAP_DISTANCE_PX = 7;
const DRAG_THRESHOLD_PX = 3;
/** Each pixel of wheel movement multiplies the visible duration by this factor. */
const ZOOM_PER_WHEEL_PIXEL = 1.002;

/** The time under the pointer, and the nearest event marker within the snap distance. */
interface PointerTarget {
  at: number;
  marker: RecordedMarker | null;
}

/** The slider that selects a past point in time, with a histogram of changes and markers for events. */
@customElement("zs-time-track")
export class TimeTrack extends AppComponent {
  @property({ attribute: false }) model!: TimeBarModel;
  @state() private hover: PointerTarget | null = null;

  constructor() {
    super();
    // Render again as time passes, because the visible range depends on the present.
    new ClockController(this);
  }

  private get visibleRange(): TimeWindow {
    return this.model.getWindow(this.view.serverNow);
  }

  protected override render(): unknown {
    // The overview is the backend's summary of the recording: change counts, events and gaps.
    const { overview } = this.model;
    if (!overview) return nothing;
    const layout = matchMedia(COMPACT_MEDIA_QUERY).matches ? COMPACT_LAYOUT : REGULAR_LAYOUT;
    const initialSize = { width: INITIAL_WIDTH_PX, height: layout.height };
    // `sized` renders for the measured size of the div. It can also keep state, which the track does not need.
    const createUnusedState = () => ({});
    return html`<div class="time-track">
      ${sized(initialSize, createUnusedState, ({ width }) => this.renderSvg(overview, width, layout))}
    </div>`;
  }

  private renderSvg(overview: Overview, width: number, layout: TrackLayout): TemplateResult {
    const { visibleRange, hover, view } = this;
    const { parts: changesPerBucket, marks: markers, gaps: unrecordedPeriods } = overview;
    const toX = (at: number): number => ((at - visibleRange.from) / (visibleRange.to - visibleRange.from)) * width;
    const isVisible = (at: number): boolean => visibleRange.from <= at && at <= visibleRange.to;

    // The histogram's buckets divide the range that was last requested, which can differ from the visible one.
    const histogramRange = this.model.overviewLoader.lastRequest ?? visibleRange;
    const histogramMs = histogramRange.to - histogramRange.from;
    const getBucketX = (index: number): number =>
      toX(histogramRange.from + (histogramMs * index) / changesPerBucket.length);

    const ticks = getTicks(visibleRange, width / MIN_TICK_SPACING_PX)
      .filter(({ at }) => toX(at) > TICK_MARGIN_PX && toX(at) < width - TICK_MARGIN_PX)
      .map(({ at, label }) => svg`<text x=${round(toX(at))} y=${layout.tickLabelY}>${label}</text>`);

    // The handle is at the selected time. In the live view, `handleAt` is null and no handle is drawn.
    const { handleAt } = this.model;
    const handleX = handleAt === null ? width : toX(handleAt);
    const isHandleVisible = handleAt !== null && isVisible(handleAt);
    return html`<svg
      class="time-svg"
      width=${width}
      height=${layout.height}
      viewBox="0 0 ${width} ${layout.height}"
      tabindex="0"
      role="slider"
      aria-label="Time travel"
      aria-valuemin=${Math.round(visibleRange.from)}
      aria-valuemax=${Math.round(visibleRange.to)}
      aria-valuenow=${Math.round(handleAt ?? view.serverNow)}
      aria-valuetext=${handleAt === null ? "now" : formatDisplayedTime(handleAt, view)}
      @keydown=${(event: KeyboardEvent) => handleTrackKey(event, this.model, this.view)}
      @pointerdown=${(event: PointerEvent) => this.startDrag(event, width)}
      @pointermove=${(event: PointerEvent) => this.setHover(this.getPointerTarget(event, width))}
      @pointerleave=${() => this.setHover(null)}
      @wheel=${{ handleEvent: (event: WheelEvent) => this.handleWheel(event, width), passive: false }}
    >
      <defs>
        <pattern id="time-gap" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
          <path class="time-gap-line" d="M0 0V6"></path>
        </pattern>
      </defs>
      <rect class="time-hit-area" width=${width} height=${layout.height}></rect>
      ${unrecordedPeriods.map(([start, end]) => drawGap(Math.max(0, toX(start)), Math.min(width, toX(end)), layout))}
      ${drawHistogram(changesPerBucket, getBucketX, width, handleX, layout)}
      <path class="time-base" d="M0 ${layout.baseline + 0.5}H${width}"></path>
      ${ticks}
      ${markers.filter(({ at }) => isVisible(at)).map((marker) => drawEventMarker(marker, round(toX(marker.at))))}
      ${isHandleVisible ? drawHandle(handleX, layout) : nothing}
      ${hover ? drawHoverLabel(this.formatHoverLabel(hover), toX(hover.marker?.at ?? hover.at), width) : nothing}
    </svg>`;
  }

  private formatHoverLabel({ at, marker }: PointerTarget): string {
    return marker
      ? `${formatTimeOfDay(marker.at)} ${escapeInvisible(marker.message)}`
      : formatDisplayedTime(at, this.view);
  }

  private setHover(hover: PointerTarget | null): void {
    this.hover = hover;
    // The overview is refreshed more often while the user points at it.
    this.model.overviewLoader.isHovered = hover !== null;
  }

  private getPointerTarget(
    { clientX, currentTarget }: MouseEvent,
    width: number,
    range = this.visibleRange,
  ): PointerTarget {
    const { from, to } = range;
    const { left } = (currentTarget as Element).getBoundingClientRect();
    const fractionOfWidth = Math.min(1, Math.max(0, (clientX - left) / width));
    const at = from + fractionOfWidth * (to - from);
    const distancePx = (marker: RecordedMarker): number => (Math.abs(marker.at - at) / (to - from)) * width;
    const [marker = null] = (this.model.overview?.marks ?? [])
      .filter((candidate) => distancePx(candidate) <= MARKER_SNAP_DISTANCE_PX)
      .sort((a, b) => distancePx(a) - distancePx(b));
    return { at, marker };
  }

  /** Seeks while the pointer is dragged. A click on a marker instead shows the state just after its event. */
  private startDrag(down: PointerEvent, width: number): void {
    if (down.button !== 0) return; // Only the primary button (0) drags.
    // Capture the time range and the present, so that the scale stays fixed for the whole drag.
    const { visibleRange, view } = this;
    const nowAtPress = view.serverNow;
    // During the drag, the player previews each time. Only the release dispatches a command to the app.
    const { player } = this.model;
    const track = down.currentTarget as SVGElement;
    const { at: startAt, marker: snappedMarker } = this.getPointerTarget(down, width, visibleRange);
    const listeners = new AbortController();
    let hasMoved = false;
    const handleMove = (move: PointerEvent): void => {
      hasMoved ||= Math.abs(move.clientX - down.clientX) > DRAG_THRESHOLD_PX;
      if (hasMoved) void player.seekTo(this.getPointerTarget(move, width, visibleRange).at);
    };
    const handleEnd = (up: PointerEvent): void => {
      listeners.abort();
      const { at } = this.getPointerTarget(up, width, visibleRange);
      const isAtRightEdge = at === visibleRange.to;
      // The right edge is in the past if the user has zoomed in on an earlier range.
      const isAtPresent = isAtRightEdge && at >= nowAtPress;
      if (snappedMarker && !hasMoved) view.dispatch({ type: "seek", at: snappedMarker.at, after: true });
      else if (isAtPresent) view.dispatch({ type: "go-live" });
      else view.dispatch({ type: "seek", at });
    };
    track.setPointerCapture(down.pointerId);
    track.addEventListener("pointermove", handleMove, { signal: listeners.signal });
    track.addEventListener("pointerup", handleEnd, { signal: listeners.signal });
    track.addEventListener("pointercancel", handleEnd, { signal: listeners.signal });
    // A press on a marker may turn out to be a click, so it does not seek yet.
    if (!snappedMarker) void player.seekTo(startAt);
  }

  private handleWheel(event: WheelEvent, width: number): void {
    event.preventDefault();
    this.model.zoom(this.view, ZOOM_PER_WHEEL_PIXEL ** event.deltaY, this.getPointerTarget(event, width).at);
  }
}
