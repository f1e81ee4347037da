// Fits the timeline into its panel.
//
// A lane is a row of the timeline. Each client process has one, as do the ensemble and the znodes. Lanes with nothing
// to show are listed together in one collapsed row. Presentation mode enlarges the timeline for a projector.
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { limitLanes } from "./lane_order";
import { getSelectedEntry } from "./summary_entries";
import { NARROW_TIMELINE_WIDTH_PX } from "./timeline_axis";
import { LANES_PADDING_PX, layoutTimeline, type TimelineLayout } from "./timeline_layout";
import { getTimelineRange } from "./timeline_range";

const MIN_WIDTH_PX = 240;
const PRESENTATION_ZOOM = 1.25;
const PRESENTATION_MAX_LANES = 6;
/** Enough lines for every lane that a presentation keeps, and for the collapsed row. */
const PRESENTATION_LINE_COUNT = PRESENTATION_MAX_LANES + 1;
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
const MAX_LISTED_NAMES = 3;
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
  const { presentationMode, now } = view;
  // The entry is the chain of related events that the timeline focuses on. `eventChainId` is null for the latest one.
  const entry = getSelectedEntry(view.summary, view.eventChainId);
  const isEntrySelected = view.eventChainId !== null;
  const range = getTimelineRange(entry, isEntrySelected, now);
  const zoom = presentationMode ? PRESENTATION_ZOOM : 1;
  const width = Math.max(MIN_WIDTH_PX, availableWidth / zoom);
  const isNarrow = width < NARROW_TIMELINE_WIDTH_PX;

  const maxLanes = getMaxLanes(view);
  const cappedLaneCount = Math.min(timeline.lanes.length, maxLanes);
  const laneHeight = getLaneHeight(cappedLaneCount);
  const visibleLaneCount =
    availableHeight === null
      ? estimateVisibleLaneCount(view.height, isNarrow)
      : Math.floor((availableHeight / zoom - 2 * LANES_PADDING_PX) / laneHeight);

  // A presentation does not scroll, so it drops the lanes that do not fit.
  const presentedLaneCount = Math.min(maxLanes, Math.max(visibleLaneCount, 1));
  const displayedTimeline = presentationMode ? limitLanes(timeline, range, entry, presentedLaneCount) : timeline;
  // The layout moves important lanes up into this many lines. A presentation has already dropped its excess lanes.
  const availableLineCount = presentationMode ? PRESENTATION_LINE_COUNT : Math.max(visibleLaneCount, MIN_VISIBLE_LANES);
  const layout = layoutTimeline(displayedTimeline, range, entry, {
    width,
    gutter: isNarrow ? NARROW_GUTTER_PX : GUTTER_PX,
    laneHeight,
    isNarrow,
    visibleLaneCount: availableLineCount,
  });
  const usedLineCount = layout.rows.length + (layout.collapsedRow ? 1 : 0);
  // A presentation's `layout.height` depends on the available height, so it cannot be the preferred height.
  const presentationHeight = (cappedLaneCount * laneHeight + 2 * LANES_PADDING_PX) * zoom;
  return {
    layout,
    width,
    zoom,
    endsNow: now - range.end < 1,
    visibleLaneCount,
    overflows: !presentationMode && usedLineCount > visibleLaneCount,
    preferredHeight: presentationMode ? presentationHeight : layout.height,
  };
}

/** Names the lanes below the first `visibleCount`, as in "4 more lanes: node-6, node-7, znodes and 1 more". */
export function describeHiddenLanes(
  layout: Pick<TimelineLayout, "rows" | "collapsedRow">,
  visibleCount: number,
): string {
  const names = layout.rows.slice(visibleCount).map(({ lane }) => escapeInvisible(lane.name));
  if (!names.length) return `more: ${layout.collapsedRow?.text ?? ""}`;
  const suffix = names.length > MAX_LISTED_NAMES ? ` and ${names.length - MAX_LISTED_NAMES} more` : "";
  return `${pluralize(names.length, "more lane")}: ${names.slice(0, MAX_LISTED_NAMES).join(", ")}${suffix}`;
}

function estimateVisibleLaneCount(windowHeight: number, isNarrow: boolean): number {
  return windowHeight < SHORT_WINDOW_HEIGHT_PX && !isNarrow ? SHORT_WINDOW_LANE_ESTIMATE : DEFAULT_LANE_ESTIMATE;
}

function getMaxLanes({ presentationMode, playback }: ViewState): number {
  if (!presentationMode) return Infinity;
  return playback ? PRESENTATION_PLAYBACK_MAX_LANES : PRESENTATION_MAX_LANES;
}

/** Returns the height of a lane in pixels. Each value needs a `data-lane-height` rule in timeline.css. */
function getLaneHeight(laneCount: number): number {
  return LANE_HEIGHTS.find(({ minLanes }) => laneCount >= minLanes)?.heightPx ?? DEFAULT_LANE_HEIGHT_PX;
}
