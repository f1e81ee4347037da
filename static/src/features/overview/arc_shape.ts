// The geometry of the arrow from a node (a client process) to the node that it watches. Each node is drawn as a ring.
// Lengths are in SVG units, and the y axis points down.
import { getBezierPoint, getDistance, type Point, roundPx } from "./geometry";

export interface ArcShape {
  path: string;
  /** The SVG path of the arrowhead. */
  head: string;
  tip: Point;
  /** Points along the arc, starting at the watcher. They are used to place numbered markers on or away from the arc. */
  points: Point[];
  /** Names the watched node if it is in another row. */
  label?: { text: string; x: number; y: number };
}

/** The distances from the rings to the start and to the tip of an arrow. */
export const START_GAP = 4;
const TIP_GAP = 5;
const MAX_HEAD_LENGTH = 11;
const HEAD_TO_RING_RATIO = 0.4;
const HEAD_HALF_WIDTH_RATIO = 0.48;
/** Where `ArcShape.points` lie: 24 evenly spaced positions from 0.06 to 0.98. An arc starts at 0 and ends at 1. */
const SAMPLE_POSITIONS = Array.from({ length: 24 }, (_, index) => 0.06 + 0.04 * index);
/** The minimum angle between the top of the leader's ring and the end of an arc, so that the arc misses the crown. */
const CROWN_CLEARANCE_RADIANS = 0.6;

// The shape depends on the span: the distance between the rings. Long arcs are higher and end nearer to the top
// of the rings, so they pass over short arcs instead of crossing them. Angles are measured from the top of a ring.
const SHORTEST_ARC_DEGREES = 52;
const LONGEST_ARC_DEGREES = 18;
/** The height of the shortest arc, as a fraction of the height of the longest. */
const MIN_HEIGHT_RATIO = 0.26;
/** Just below 1, so the height grows almost linearly with the span. */
const HEIGHT_EXPONENT = 0.95;

/**
 * Lays out an arc from one ring to another.
 *
 * @param from The center of the watcher's ring.
 * @param to The center of the watched node's ring.
 * @param maxHeight How far the longest arc rises above the rings.
 * @param maxSpan The span at which an arc reaches `maxHeight`.
 * @param targetHasCrown Whether the arc points at the leader, whose ring has a crown on top.
 */
export function layoutArc(
  from: Point,
  to: Point,
  ringRadius: number,
  maxHeight: number,
  maxSpan: number,
  targetHasCrown = false,
): ArcShape {
  const relativeSpan = Math.min(1, getDistance(from, to) / Math.max(1, maxSpan));
  const direction = to.x < from.x ? -1 : 1;
  const startDegrees = interpolate(SHORTEST_ARC_DEGREES, LONGEST_ARC_DEGREES, relativeSpan);
  const startAngle = (startDegrees * Math.PI) / 180;
  const endAngle = targetHasCrown ? Math.max(startAngle, CROWN_CLEARANCE_RADIANS) : startAngle;
  const start = getPointOnCircle(from, ringRadius + START_GAP, direction * startAngle);
  const tip = getPointOnCircle(to, ringRadius + TIP_GAP, -direction * endAngle);

  const height = interpolate(MIN_HEIGHT_RATIO, 1, relativeSpan ** HEIGHT_EXPONENT) * maxHeight;
  const peakY = Math.min(from.y, to.y) - ringRadius - height;
  // The middle of a cubic Bézier curve is at 0.25 * endsY + 0.75 * controlY. Solve for the middle to be at `peakY`.
  const endsY = (start.y + tip.y) / 2;
  const controlY = (peakY - 0.25 * endsY) / 0.75;
  // Moving the control points toward each other by about a fifth of the width makes the sides of the arc lean inward.
  const controlInset = Math.abs(tip.x - start.x) * (0.16 + 0.06 * relativeSpan);
  const control1 = { x: start.x + direction * controlInset, y: controlY };
  const control2 = { x: tip.x - direction * controlInset, y: controlY };

  // The curve stops at the base of the arrowhead, which continues in the same direction to the tip.
  const headAngle = Math.atan2(tip.y - control2.y, tip.x - control2.x);
  const headLength = Math.min(MAX_HEAD_LENGTH, ringRadius * HEAD_TO_RING_RATIO);
  const end = { x: tip.x - Math.cos(headAngle) * headLength, y: tip.y - Math.sin(headAngle) * headLength };
  const headHalfWidth = headLength * HEAD_HALF_WIDTH_RATIO;
  const getHeadCorner = (offset: number): string =>
    formatPoint({ x: end.x - Math.sin(headAngle) * offset, y: end.y + Math.cos(headAngle) * offset });
  return {
    path: `M${formatPoint(start)}C${formatPoint(control1)} ${formatPoint(control2)} ${formatPoint(end)}`,
    head: `M${formatPoint(tip)}L${getHeadCorner(headHalfWidth)}L${getHeadCorner(-headHalfWidth)}Z`,
    tip,
    points: SAMPLE_POSITIONS.map((t) => getBezierPoint([start, control1, control2, end], t)),
  };
}

/** `angle` is in radians, clockwise from the top of the circle. */
function getPointOnCircle(center: Point, radius: number, angle: number): Point {
  return { x: center.x + Math.sin(angle) * radius, y: center.y - Math.cos(angle) * radius };
}

function interpolate(start: number, end: number, fraction: number): number {
  return start + (end - start) * fraction;
}

/** Formats a point for an SVG path. */
export function formatPoint({ x, y }: Point): string {
  return `${roundPx(x)} ${roundPx(y)}`;
}
