import { formatDuration } from "../../format/times";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import { clamp, type Point } from "./geometry";
import { LABEL_FONT_SIZE_PX } from "./timeline_label_request";
import type { TimelineLabel } from "./timeline_labels";
import type { TimelinePlacement } from "./timeline_placement";

/** The horizontal extent and the vertical center of something in the timeline. */
interface Bounds {
  left: number;
  width: number;
  y: number;
}

/** Explains a gap in the timeline, which is a period without data. */
export interface GapLabel extends Bounds {
  text: string;
}

/** The part of the timeline that is visible without scrolling, to the right of the lane names. */
interface VisibleArea {
  left: number;
  right: number;
  height: number;
  /** The vertical center of each lane (row), including those below the visible area. */
  laneYs: readonly number[];
}

const MIN_EDGE_DISTANCE_PX = 14;
/** The width that the text cannot use, which leaves room for the label's padding and margins. */
const RESERVED_WIDTH_PX = 24;
const LABEL_PADDING_PX = 16;
const LEFT_MARGIN_PX = 4;
const RIGHT_MARGIN_PX = 6;

// How far a gap label stays from other things. `x` is measured between edges, and `y` between centers.
const GAP_LABEL_CLEARANCE_PX = { x: 4, y: 26 };
const EVENT_CLEARANCE_PX = { x: 10, y: 20 };
const EVENT_LABEL_CLEARANCE_PX = { x: 0, y: 20 };

/**
 * Labels each period without data, at a height where the label covers no event or other label. If there is no such
 * height, the period gets no label.
 */
export function placeGapLabels(
  { spans, events }: TimelinePlacement,
  eventLabels: readonly TimelineLabel[],
  area: VisibleArea,
): GapLabel[] {
  // Try the middle of the visible area first, and then each lane, except near the top and bottom edges.
  const candidateYs = [area.height / 2, ...area.laneYs].filter(
    (y) => y >= MIN_EDGE_DISTANCE_PX && y <= area.height - MIN_EDGE_DISTANCE_PX,
  );
  const maxTextWidth = area.right - area.left - RESERVED_WIDTH_PX;
  const gapLabels: GapLabel[] = [];

  const isOccupied = (bounds: Bounds): boolean =>
    gapLabels.some((other) => isTooClose(bounds, other, GAP_LABEL_CLEARANCE_PX)) ||
    events.some((event) => isTooCloseToEvent(bounds, event)) ||
    eventLabels.some((label) => isTooClose(bounds, label, EVENT_LABEL_CLEARANCE_PX));

  for (const gap of spans.filter(({ kind }) => kind === "gap")) {
    const text = truncateToWidth(`No data for ${formatDuration(gap.durationMs)}`, maxTextWidth, LABEL_FONT_SIZE_PX);
    const width = textWidth(text, LABEL_FONT_SIZE_PX) + LABEL_PADDING_PX;
    const centeredLeft = (gap.left + gap.right - width) / 2;
    const left = clamp(centeredLeft, area.left + LEFT_MARGIN_PX, area.right - width - RIGHT_MARGIN_PX);
    const freeY = candidateYs.find((y) => !isOccupied({ left, width, y }));
    if (freeY !== undefined) gapLabels.push({ text, left, y: freeY, width });
  }
  return gapLabels;
}

function isTooClose(label: Bounds, other: Bounds, clearance: Point): boolean {
  return (
    Math.abs(other.y - label.y) <= clearance.y &&
    other.left <= label.left + label.width + clearance.x &&
    other.left + other.width + clearance.x >= label.left
  );
}

/** An event counts as a point. Its clearance covers its symbol. */
function isTooCloseToEvent(label: Bounds, event: Point): boolean {
  return (
    Math.abs(event.y - label.y) <= EVENT_CLEARANCE_PX.y &&
    event.x <= label.left + label.width + EVENT_CLEARANCE_PX.x &&
    event.x + EVENT_CLEARANCE_PX.x >= label.left
  );
}
