// Chooses a position for each step marker, so that it covers no text, no node and no other marker.

import { type BoundingBox, getDistance, getDistanceToBox, type Point } from "../../ui/geometry";
import type { SummaryStep } from "../summary";

export interface PlacedMarker {
  step: SummaryStep;
  center: Point;
  radius: number;
}

export interface Obstacles {
  /** Markers never cover boxes or circles, and never leave the bounds. */
  boxes: BoundingBox[];
  circles: { center: Point; radius: number }[];
  bounds: BoundingBox;
  /** If possible, a marker also avoids rings and lines, except for its own node's ring and its own line. */
  rings?: { nodeId: string; center: Point; radius: number }[];
  lines: { id: string; points: readonly Point[] }[];
}

export interface MarkerRequest {
  step: SummaryStep;
  radius: number;
  /** Possible centers, best first. */
  candidates: Point[];
  /** The ID of the line that the marker should sit on, such as a watch's arc, or "" if there is none. */
  lineId: string;
  nodeId?: string;
  /** The horizontal extent of the node's slot. A marker outside it could seem to belong to a neighboring node. */
  slotRange?: { left: number; right: number } | undefined;
}

/** The minimum space between two markers. */
const MARKER_GAP = 1.5;

/** The minimum space between a marker and a line that it avoids. */
const LINE_CLEARANCE = 1;

/** Places markers in order. A marker without a free position is omitted. */
export function placeMarkers(requests: readonly MarkerRequest[], obstacles: Obstacles): PlacedMarker[] {
  const markers: PlacedMarker[] = [];
  for (const { step, radius, candidates, lineId, nodeId, slotRange } of requests) {
    const otherRings = (obstacles.rings ?? []).filter((ring) => ring.nodeId !== nodeId);
    const otherLines = obstacles.lines.filter((line) => line.id !== lineId);
    const isInSlot = ({ x }: Point): boolean => !slotRange || (x >= slotRange.left && x <= slotRange.right);
    const avoidsRings = (center: Point): boolean =>
      otherRings.every((ring) => getDistance(ring.center, center) >= ring.radius + radius);
    const avoidsLines = (center: Point): boolean =>
      otherLines.every(({ points }) => points.every((point) => getDistance(point, center) > radius + LINE_CLEARANCE));

    let positions = candidates.filter((center) => isFree(center, radius, obstacles, markers));
    // Apply each preference, most important first, unless it would rule out every position.
    for (const preference of [isInSlot, avoidsRings, avoidsLines]) {
      const preferred = positions.filter(preference);
      if (preferred.length) positions = preferred;
    }
    if (positions[0]) markers.push({ step, center: positions[0], radius });
  }
  return markers;
}

/** Returns whether a marker at `center` is within the bounds and covers no box, circle or other marker. */
function isFree(
  center: Point,
  radius: number,
  { bounds, circles, boxes }: Obstacles,
  markers: readonly PlacedMarker[],
): boolean {
  const { x, y } = center;
  return (
    x - radius >= bounds.left &&
    x + radius <= bounds.right &&
    y - radius >= bounds.top &&
    y + radius <= bounds.bottom &&
    markers.every((marker) => getDistance(marker.center, center) >= marker.radius + radius + MARKER_GAP) &&
    circles.every((circle) => getDistance(circle.center, center) >= circle.radius + radius) &&
    boxes.every((box) => getDistanceToBox(center, box) >= radius)
  );
}
