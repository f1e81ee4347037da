// The geometry of the arrow from a node (a client process) to the node that it watches. Each node is drawn as a ring.
// Lengths are in SVG units, and the y axis points down.
import { getBezierPoint, getDistance, type Point, roundPx } from "./geometry";
import type { SlotGrid } from "./slot_grid";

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
const START_GAP = 4;
const TIP_GAP = 5;
const MAX_HEAD_LENGTH = 11;
const HEAD_TO_RING_RATIO = 0.4;
const HEAD_HALF_WIDTH_RATIO = 0.48;
/** Where `ArcShape.points` lie: 24 evenly spaced positions from 0.06 to 0.98. An arc starts at 0 and ends at 1. */
const SAMPLE_POSITIONS = Array.from({ length: 24 }, (_, index) => 0.06 + 0.04 * index);
/** The minimum angle between the top of the leader's ring and the end of an arc, so that the arc misses the crown. */
const CROWN_CLEARANCE_RADIANS = 0.6;

/**
 * Lays out the arc between the centers of two rings. If they are `maxSpan` or more apart, the arc rises `maxHeight`
 * above the rings. `targetHasCrown` keeps the arrowhead away from the crown on top of the leader's ring.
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
  // The angles say where the arc meets each ring, measured from the top of the ring: 52° for the shortest arcs and 18°
  // for the longest. Long arcs therefore pass over short ones instead of crossing them.
  const startAngle = ((52 - 34 * relativeSpan) * Math.PI) / 180;
  const endAngle = targetHasCrown ? Math.max(startAngle, CROWN_CLEARANCE_RADIANS) : startAngle;
  const start = {
    x: from.x + direction * Math.sin(startAngle) * (ringRadius + START_GAP),
    y: from.y - Math.cos(startAngle) * (ringRadius + START_GAP),
  };
  const tip = {
    x: to.x - direction * Math.sin(endAngle) * (ringRadius + TIP_GAP),
    y: to.y - Math.cos(endAngle) * (ringRadius + TIP_GAP),
  };

  // The height grows almost linearly with the span, from about a quarter of `maxHeight` to all of it.
  const height = (0.26 + 0.74 * relativeSpan ** 0.95) * maxHeight;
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

const STUB_LENGTH = 14;
const STUB_SHAFT_LENGTH = 7;
/** If each node has more than this width, a stub's label is above the arrow instead of next to it. */
const WIDE_SLOT_WIDTH = 90;
const LABEL_ABOVE_RISE = 22;
const LABEL_BESIDE_GAP = 6;
const HALF_CHARACTER_WIDTH = 3.5;
const LABEL_BESIDE_RISE = 7;

/** Lays out a stub: a short upward arrow with a label, which replaces an arc to a node in another row. */
export function layoutStub({ x, y }: Point, slots: SlotGrid, targetLabel: string): ArcShape {
  const ringTop = y - slots.ringRadius;
  const startY = ringTop - START_GAP;
  const tip = { x, y: startY - STUB_LENGTH };
  return {
    path: `M${formatPoint({ x, y: startY })}V${roundPx(startY - STUB_SHAFT_LENGTH)}`,
    // A triangle, 8 wide and 8 high, that points up.
    head: `M${formatPoint(tip)}l-4 8h8z`,
    tip,
    // One point on the shaft and one on the arrowhead.
    points: [
      { x, y: startY - 6 },
      { x, y: startY - 12 },
    ],
    // In a tight grid, there is space only next to the arrow.
    label:
      slots.slotWidth > WIDE_SLOT_WIDTH
        ? { text: `watches ${targetLabel}`, x, y: ringTop - LABEL_ABOVE_RISE }
        : {
            text: targetLabel,
            x: x - LABEL_BESIDE_GAP - HALF_CHARACTER_WIDTH * targetLabel.length,
            y: ringTop - LABEL_BESIDE_RISE,
          },
  };
}

function formatPoint({ x, y }: Point): string {
  return `${roundPx(x)} ${roundPx(y)}`;
}
