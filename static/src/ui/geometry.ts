// Geometry and SVG paths for the diagram and the timeline. A path is centered on the origin unless stated otherwise.

export interface Point {
  x: number;
  y: number;
}

export interface BoundingBox {
  left: number;
  top: number;
  right: number;
  bottom: number;
}

export function getDistance(a: Point, b: Point): number {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

/** Returns 0 for a point inside the box. */
export function getDistanceToBox({ x, y }: Point, box: BoundingBox): number {
  return Math.hypot(Math.max(box.left - x, 0, x - box.right), Math.max(box.top - y, 0, y - box.bottom));
}

export function boxAround({ x, y }: Point, halfWidth: number, halfHeight: number): BoundingBox {
  return { left: x - halfWidth, right: x + halfWidth, top: y - halfHeight, bottom: y + halfHeight };
}

/** Returns the point of a cubic Bézier curve at `t`, which runs from 0 to 1. */
export function getBezierPoint([p0, p1, p2, p3]: readonly [Point, Point, Point, Point], t: number): Point {
  const u = 1 - t;
  const interpolate = (axis: keyof Point): number =>
    u * u * u * p0[axis] + 3 * u * u * t * p1[axis] + 3 * u * t * t * p2[axis] + t * t * t * p3[axis];
  return { x: interpolate("x"), y: interpolate("y") };
}

/** Rounds a coordinate to a tenth of a pixel, so that imperceptible movements do not update the DOM. */
export function roundPx(value: number): number {
  return Math.round(value * 10) / 10;
}

/** The origin is the middle of the crown's base. */
export const CROWN_PATH = "M-15 0L-18 -15L-8 -8.7L0 -21L8 -8.7L18 -15L15 0Z";
/** The origin is the foot of the pole. */
export const FLAG_PATH = "M0 0V-19M0 -19H15L11.5 -13.5L15 -8H0Z";
export const CHECK_PATH = "M-5 0.5L-1.5 4L5 -4";
export const PAUSE_PATH = "M-3 -5.5V5.5M3 -5.5V5.5";
export const CROSS_PATH = "M-3.5 -3.5L3.5 3.5M3.5 -3.5L-3.5 3.5";
export const PARTITION_PATH = "M-4 -4L4 4M4 -4L-4 4";
export const SLOW_LINK_PATH = "M-6 0C-4 -4 -2 -4 0 0S4 4 6 0";

/** Returns the paths of a tombstone that fits into a circle of `radius`. */
export function getTombstonePaths(radius: number): { stone: string; ground: string; cross: string } {
  const halfWidth = radius * 0.55;
  const bottom = radius * 0.67;
  // The height at which the straight sides meet the rounded top.
  const shoulder = -radius * 0.15;
  return {
    stone: `M${-halfWidth} ${bottom}V${shoulder}a${halfWidth} ${halfWidth} 0 0 1 ${2 * halfWidth} 0V${bottom}Z`,
    ground: `M${-radius * 0.81} ${bottom}H${radius * 0.81}`,
    cross: `M${-radius * 0.12} ${-radius * 0.38}H${radius * 0.12}M0 ${-radius * 0.5}V${-radius * 0.2}`,
  };
}

/** Returns the `stroke-dasharray` that draws only a fraction of a circle. */
export function getPartialRingDashes(radius: number, fraction: number): string {
  const circumference = 2 * Math.PI * radius;
  // The gap is longer than the circumference, so that the dash does not repeat.
  return `${(circumference * fraction).toFixed(2)} ${(circumference + 1).toFixed(2)}`;
}
