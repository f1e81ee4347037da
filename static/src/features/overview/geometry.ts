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

export function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
