// Lays out the timeline's rows, events and labels.
//
// A lane is a row of the timeline. Each client process has one, as do the ensemble and the znodes. A span is a period
// during which a lane was in one state, and a "gap" span is a period without data. `entry` is the chain of related
// events that the overview currently describes. Those events are numbered in the timeline.

import { formatDuration } from "../../format/times";
import type { Lane, SummaryEntry, Timeline } from "../../live/protocol";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import { clamp, type Point } from "./geometry";
import { describeCollapsedLanes, orderLanes } from "./lane_order";
import { LABEL_FONT_SIZE_PX, layoutTimelineLabels, type TimelineLabel } from "./timeline_labels";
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

export interface LaneRow {
  lane: Lane;
  /** The vertical center. */
  y: number;
}

/** Explains a period without data. */
export interface GapLabel {
  text: string;
  left: number;
  y: number;
  width: number;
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

// The placement of gap labels.
const MIN_EDGE_DISTANCE_PX = 14;
/** The width that the text cannot use, which leaves room for the label's padding and margins. */
const RESERVED_WIDTH_PX = 24;
const LABEL_PADDING_PX = 16;
const LEFT_MARGIN_PX = 4;
const RIGHT_MARGIN_PX = 6;
/** An event counts as a point. Its clearance covers its symbol. */
const EVENT_WIDTH_PX = 0;
/**
 * The minimum distance from a gap label to another gap label, to an event and to an event's label. `x` is measured
 * between their edges, and `y` between their centers.
 */
const CLEARANCE_PX = { gapLabel: { x: 4, y: 26 }, event: { x: 10, y: 20 }, label: { x: 0, y: 20 } };

/** Calculates the position of everything below the axis. */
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
  const layout = { ...placement, height, laneHeight, rows, collapsedRow, labels };
  return { ...layout, gapLabels: placeGapLabels(layout, viewport) };
}

/**
 * Labels each period without data, at a height where the label covers no event or other label. If there is no such
 * height, the period gets no label.
 */
function placeGapLabels(layout: Omit<TimelineLayout, "gapLabels">, viewport: TimelineViewport): GapLabel[] {
  const { rows, spans, events, labels } = layout;
  const visibleHeight = Math.min(layout.height, viewport.visibleLaneCount * viewport.laneHeight);
  // Try the middle of the visible area first, and then each lane, except near the top and bottom edges.
  const candidateYs = [visibleHeight / 2, ...rows.map(({ y }) => y)].filter(
    (y) => y >= MIN_EDGE_DISTANCE_PX && y <= visibleHeight - MIN_EDGE_DISTANCE_PX,
  );
  const maxTextWidth = viewport.width - viewport.gutter - RESERVED_WIDTH_PX;

  const gapLabels: GapLabel[] = [];
  for (const gap of spans.filter(({ kind }) => kind === "gap")) {
    const text = truncateToWidth(`No data for ${formatDuration(gap.durationMs)}`, maxTextWidth, LABEL_FONT_SIZE_PX);
    const width = textWidth(text, LABEL_FONT_SIZE_PX) + LABEL_PADDING_PX;
    const centeredLeft = (gap.left + gap.right - width) / 2;
    const left = clamp(centeredLeft, viewport.gutter + LEFT_MARGIN_PX, viewport.width - width - RIGHT_MARGIN_PX);
    const isOccupied = (y: number): boolean => {
      const isTooClose = (otherLeft: number, otherWidth: number, otherY: number, clearance: Point): boolean =>
        Math.abs(otherY - y) <= clearance.y &&
        otherLeft <= left + width + clearance.x &&
        otherLeft + otherWidth + clearance.x >= left;
      return (
        gapLabels.some((other) => isTooClose(other.left, other.width, other.y, CLEARANCE_PX.gapLabel)) ||
        events.some((event) => isTooClose(event.x, EVENT_WIDTH_PX, event.y, CLEARANCE_PX.event)) ||
        labels.some((label) => isTooClose(label.left, label.width, label.y, CLEARANCE_PX.label))
      );
    };
    const y = candidateYs.find((candidate) => !isOccupied(candidate));
    if (y !== undefined) gapLabels.push({ text, left, y, width });
  }
  return gapLabels;
}
