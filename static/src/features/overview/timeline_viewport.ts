// Calculates the dimensions of the timeline's visible area, and how many lanes (rows) fit into it.
import { NARROW_TIMELINE_WIDTH_PX } from "./timeline_axis";
import { LANES_PADDING_PX, type TimelineViewport } from "./timeline_layout";

const SHORT_WINDOW_HEIGHT_PX = 850;
const SHORT_WINDOW_LANE_ESTIMATE = 5;
const DEFAULT_LANE_ESTIMATE = 10;

/** The gutter is the column of lane names. */
const NARROW_GUTTER_PX = 66;
const GUTTER_PX = 92;

/** Lanes get shorter as their number grows. The first entry whose `minLanes` is reached applies. */
const LANE_HEIGHTS = [
  { minLanes: 10, heightPx: 16 },
  { minLanes: 9, heightPx: 18 },
];
const DEFAULT_LANE_HEIGHT_PX = 20;

/** Completes a viewport with the properties that depend on its width. */
export function createViewport({
  width,
  laneHeight,
  visibleLaneCount,
}: Omit<TimelineViewport, "gutter" | "isNarrow">): TimelineViewport {
  const isNarrow = width < NARROW_TIMELINE_WIDTH_PX;
  return { width, gutter: isNarrow ? NARROW_GUTTER_PX : GUTTER_PX, laneHeight, isNarrow, visibleLaneCount };
}

/** Returns how many lanes fit into a height. */
export function countLanes(height: number, laneHeight: number): number {
  return Math.floor((height - 2 * LANES_PADDING_PX) / laneHeight);
}

/** Estimates how many lanes fit, for use until the timeline's panel has been measured. */
export function estimateVisibleLaneCount({
  windowHeight,
  timelineWidth,
}: {
  windowHeight: number;
  timelineWidth: number;
}): number {
  // A narrow timeline suggests a phone, where the lanes do not shrink to fit the window's height.
  if (timelineWidth < NARROW_TIMELINE_WIDTH_PX) return DEFAULT_LANE_ESTIMATE;
  return windowHeight < SHORT_WINDOW_HEIGHT_PX ? SHORT_WINDOW_LANE_ESTIMATE : DEFAULT_LANE_ESTIMATE;
}

/** Returns the height of a lane in pixels. Each value needs a `data-lane-height` rule in timeline_scroll_area.css. */
export function getLaneHeight(laneCount: number): number {
  return LANE_HEIGHTS.find(({ minLanes }) => laneCount >= minLanes)?.heightPx ?? DEFAULT_LANE_HEIGHT_PX;
}
