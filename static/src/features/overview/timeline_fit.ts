// Fits the timeline into its panel.
//
// Each client process has a lane (a row), as do the ensemble and the znodes. Lanes with nothing to show share one
// collapsed row.
import type { Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { clamp } from "./geometry";
import { limitLanes } from "./lane_order";
import { getSelectedEntry } from "./summary_entries";
import { NARROW_TIMELINE_WIDTH_PX } from "./timeline_axis";
import { LANES_PADDING_PX, layoutTimeline, type TimelineLayout, type TimelineViewport } from "./timeline_layout";
import { getTimelineRange } from "./timeline_range";

const MIN_WIDTH_PX = 240;
const PRESENTATION_ZOOM = 1.25;
const PRESENTATION_MAX_LANES = 6;
/** While the page shows a past time, the playback controls take some of the height. */
const PRESENTATION_PLAYBACK_MAX_LANES = 4;

/** The layout of the timeline, and how it fits into the available space. */
export interface FittedTimeline {
  layout: TimelineLayout;
  /** The width of the drawing, before zooming. */
  width: number;
  zoom: number;
  /** Whether the displayed time range ends at the present. */
  endsNow: boolean;
  /** The number of lanes that fit without scrolling. */
  visibleLaneCount: number;
  overflows: boolean;
  /**
   * The height to request from the page. It must not depend on the available height, because the page would then
   * resize the timeline in an endless loop.
   */
  preferredHeight: number;
}

// Until the panel has been measured, the number of lanes that fit is estimated from the height of the window.
const SHORT_WINDOW_HEIGHT_PX = 850;
const SHORT_WINDOW_LANE_ESTIMATE = 5;
const DEFAULT_LANE_ESTIMATE = 10;
/** The gutter is the column of lane names. */
const NARROW_GUTTER_PX = 66;
const GUTTER_PX = 92;
const MIN_VISIBLE_LANES = 2;
/** Lanes get shorter as their number grows. The first entry whose `minLanes` is reached applies. */
const LANE_HEIGHTS = [
  { minLanes: 10, heightPx: 16 },
  { minLanes: 9, heightPx: 18 },
];
const DEFAULT_LANE_HEIGHT_PX = 20;

/** Lays out the timeline for the available space. `availableHeight` is null until it has been measured. */
export function fitTimeline(
  view: ViewState,
  timeline: Timeline,
  availableWidth: number,
  availableHeight: number | null,
): FittedTimeline {
  const fit = view.presentationMode ? fitForPresentation : fitWithScrolling;
  return fit(view, timeline, availableWidth, availableHeight);
}

/** Keeps all lanes. The user scrolls to those that do not fit. */
function fitWithScrolling(
  view: ViewState,
  timeline: Timeline,
  availableWidth: number,
  availableHeight: number | null,
): FittedTimeline {
  const { eventChain, range, endsNow } = getFocus(view);
  const width = Math.max(MIN_WIDTH_PX, availableWidth);
  const laneHeight = getLaneHeight(timeline.lanes.length);
  const visibleLaneCount =
    availableHeight === null ? estimateVisibleLaneCount(view.height, width) : countLanes(availableHeight, laneHeight);
  const viewport = createViewport(width, laneHeight, Math.max(visibleLaneCount, MIN_VISIBLE_LANES));
  const layout = layoutTimeline(timeline, range, eventChain, viewport);
  const rowCount = layout.rows.length + (layout.collapsedRow ? 1 : 0);
  const overflows = rowCount > visibleLaneCount;
  return { layout, width, zoom: 1, endsNow, visibleLaneCount, overflows, preferredHeight: layout.height };
}

/** Enlarges the timeline for a projector. It does not scroll, so it keeps only the most important lanes. */
function fitForPresentation(
  view: ViewState,
  timeline: Timeline,
  availableWidth: number,
  availableHeight: number | null,
): FittedTimeline {
  const { eventChain, range, endsNow } = getFocus(view);
  const zoom = PRESENTATION_ZOOM;
  const width = Math.max(MIN_WIDTH_PX, availableWidth / zoom);

  // Request the height of as many lanes as a presentation may show.
  const maxLanes = view.playback ? PRESENTATION_PLAYBACK_MAX_LANES : PRESENTATION_MAX_LANES;
  const preferredLaneCount = Math.min(timeline.lanes.length, maxLanes);
  const laneHeight = getLaneHeight(preferredLaneCount);
  const preferredHeight = (preferredLaneCount * laneHeight + 2 * LANES_PADDING_PX) * zoom;

  // The page may grant less height, so drop the lanes that do not fit.
  const visibleLaneCount =
    availableHeight === null
      ? estimateVisibleLaneCount(view.height, width)
      : countLanes(availableHeight / zoom, laneHeight);
  const limitedTimeline = limitLanes(timeline, range, eventChain, clamp(visibleLaneCount, 1, maxLanes));

  // The layout can treat all remaining lanes, plus the collapsed row, as visible.
  const viewport = createViewport(width, laneHeight, PRESENTATION_MAX_LANES + 1);
  const layout = layoutTimeline(limitedTimeline, range, eventChain, viewport);
  return { layout, width, zoom, endsNow, visibleLaneCount, overflows: false, preferredHeight };
}

/** Returns the selected (or else the latest) chain of related events, and the time range to show. */
function getFocus({ summary, eventChainId, now }: ViewState) {
  const eventChain = getSelectedEntry(summary, eventChainId);
  const isSelectedByUser = eventChainId !== null;
  const range = getTimelineRange(eventChain, isSelectedByUser, now);
  return { eventChain, range, endsNow: now - range.end < 1 };
}

/** The layout moves important lanes up, so that they are among the first `visibleLaneCount`. */
function createViewport(width: number, laneHeight: number, visibleLaneCount: number): TimelineViewport {
  const isNarrow = width < NARROW_TIMELINE_WIDTH_PX;
  return { width, gutter: isNarrow ? NARROW_GUTTER_PX : GUTTER_PX, laneHeight, isNarrow, visibleLaneCount };
}

/** Returns how many lanes fit into a height. */
function countLanes(height: number, laneHeight: number): number {
  return Math.floor((height - 2 * LANES_PADDING_PX) / laneHeight);
}

function estimateVisibleLaneCount(windowHeight: number, timelineWidth: number): number {
  const isNarrow = timelineWidth < NARROW_TIMELINE_WIDTH_PX;
  return windowHeight < SHORT_WINDOW_HEIGHT_PX && !isNarrow ? SHORT_WINDOW_LANE_ESTIMATE : DEFAULT_LANE_ESTIMATE;
}

/** Returns the height of a lane in pixels. Each value needs a `data-lane-height` rule in timeline_scroll_area.css. */
function getLaneHeight(laneCount: number): number {
  return LANE_HEIGHTS.find(({ minLanes }) => laneCount >= minLanes)?.heightPx ?? DEFAULT_LANE_HEIGHT_PX;
}
