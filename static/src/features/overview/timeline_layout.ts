import type { Lane, SummaryEntry, Timeline } from "../../live/protocol";
import { describeCollapsedLanes } from "./collapsed_lanes";
import { type GapLabel, placeGapLabels } from "./gap_labels";
import { orderLanes } from "./lane_order";
import { layoutTimelineLabels, type TimelineLabel } from "./timeline_labels";
import { placeTimeline, type TimelinePlacement } from "./timeline_placement";
import type { TimelineRange } from "./timeline_range";

export interface TimelineViewport {
  width: number;
  /** The width of the column of lane names. */
  gutter: number;
  laneHeight: number;
  /** A narrow timeline labels only important events. */
  isNarrow: boolean;
  /** The number of lanes that fit without scrolling. */
  visibleLaneCount: number;
}

/** A row of the timeline. Each client process has a lane, as do the ensemble and the znodes. */
export interface LaneRow {
  lane: Lane;
  /** The vertical center. */
  y: number;
}

export interface TimelineLayout extends TimelinePlacement {
  height: number;
  laneHeight: number;
  rows: LaneRow[];
  /** Lists the lanes that have nothing to show in the time range. */
  collapsedRow: { y: number; text: string } | null;
  labels: TimelineLabel[];
  gapLabels: GapLabel[];
}

export const LANES_PADDING_PX = 2;

/**
 * Calculates the position of everything below the timeline's axis. `entry` is the chain of related events that the
 * overview currently describes. Those events are numbered in the timeline.
 */
export function layoutTimeline(
  timeline: Timeline,
  range: TimelineRange,
  entry: SummaryEntry | null,
  viewport: TimelineViewport,
): TimelineLayout {
  const { laneHeight } = viewport;
  const getRowY = (index: number): number => index * laneHeight + laneHeight / 2 + LANES_PADDING_PX;
  const { lanes, collapsed } = orderLanes(timeline, range, entry, viewport.visibleLaneCount);
  const rows = lanes.map((lane, index) => ({ lane, y: getRowY(index) }));
  const collapsedRow = collapsed.length
    ? { y: getRowY(rows.length), text: describeCollapsedLanes(collapsed, timeline, range) }
    : null;
  const height = (rows.length + (collapsedRow ? 1 : 0)) * laneHeight + 2 * LANES_PADDING_PX;

  const yByLane = new Map(rows.map(({ lane, y }) => [lane.id, y]));
  const placement = placeTimeline(timeline, range, entry, yByLane, viewport.gutter, viewport.width);
  const labels = layoutTimelineLabels(placement, viewport.isNarrow);
  const gapLabels = placeGapLabels(placement, labels, {
    left: viewport.gutter,
    right: viewport.width,
    height: Math.min(height, viewport.visibleLaneCount * laneHeight),
    laneYs: rows.map(({ y }) => y),
  });
  return { ...placement, height, laneHeight, rows, collapsedRow, labels, gapLabels };
}
