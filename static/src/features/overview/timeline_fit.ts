// Fits the timeline into its panel.
//
// Each client process has a lane (a row), as do the ensemble and the znodes. Lanes with nothing to show share one
// collapsed row.
import type { Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { clamp } from "./geometry";
import { limitLanes } from "./lane_order";
import { getSelectedEntry } from "./summary_entries";
import { LANES_PADDING_PX, layoutTimeline, type TimelineLayout } from "./timeline_layout";
import { getTimelineRange } from "./timeline_range";
import { countLanes, createViewport, estimateVisibleLaneCount, getLaneHeight } from "./timeline_viewport";

const MIN_WIDTH_PX = 240;
const MIN_VISIBLE_LANES = 2;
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
  const { eventChain, range, endsNow } = getDisplayedEvents(view);
  const width = Math.max(MIN_WIDTH_PX, availableWidth);
  const laneHeight = getLaneHeight(timeline.lanes.length);
  const visibleLaneCount =
    availableHeight === null
      ? estimateVisibleLaneCount({ windowHeight: view.height, timelineWidth: width })
      : countLanes(availableHeight, laneHeight);
  const viewport = createViewport({
    width,
    laneHeight,
    visibleLaneCount: Math.max(visibleLaneCount, MIN_VISIBLE_LANES),
  });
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
  const { eventChain, range, endsNow } = getDisplayedEvents(view);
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
      ? estimateVisibleLaneCount({ windowHeight: view.height, timelineWidth: width })
      : countLanes(availableHeight / zoom, laneHeight);
  const laneLimit = clamp(visibleLaneCount, 1, maxLanes);
  const limitedTimeline = limitLanes(timeline, range, eventChain, laneLimit);

  // If the rows overflow the viewport, the layout sorts the lanes by importance. To keep their order, pass a viewport
  // that always has room for every kept lane, plus the collapsed row.
  const maxRowCount = PRESENTATION_MAX_LANES + 1;
  const viewport = createViewport({ width, laneHeight, visibleLaneCount: maxRowCount });
  const layout = layoutTimeline(limitedTimeline, range, eventChain, viewport);
  return { layout, width, zoom, endsNow, visibleLaneCount, overflows: false, preferredHeight };
}

/** Returns the selected (or else the latest) chain of related events, and the time range to show. */
function getDisplayedEvents({ summary, eventChainId, now }: ViewState) {
  const eventChain = getSelectedEntry(summary, eventChainId);
  const isSelectedByUser = eventChainId !== null;
  const range = getTimelineRange(eventChain, isSelectedByUser, now);
  // Times are in ms and can be fractional, so a difference of less than 1 ms is ignored.
  const endsNow = now - range.end < 1;
  return { eventChain, range, endsNow };
}
