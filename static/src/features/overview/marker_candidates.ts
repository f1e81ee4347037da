// Lists the possible positions of a step marker, which is a numbered circle next to the part of the diagram that a step
// of the event summary describes. A node (a client process) is drawn as a ring with text below.
// Lengths are in SVG units.
import type { BoundingBox, Point } from "./geometry";
import type { AnchoredStep } from "./step_anchors";
import { countHeaderLines } from "./node_text";
import { getSlotCenter, type SlotGrid } from "./slot_grid";
import type { WatchArc } from "./watch_arcs";
import { getTextBoxes } from "./node_text_boxes";
import type { DiagramScene } from "./scene";

/**
 * Directions from a node's center, clockwise from 3 o'clock. The upper left is preferred, and then
 * the sides. The bottom is omitted, because the node's text is there. The top (262) is the last resort, because watch
 * arcs and the leader's crown are there.
 */
const RING_ANGLES_DEGREES = [225, 200, 245, 180, 160, 340, 315, 0, 20, 140, 40, 262];
/** The possible positions on the top edge of a server's box, as distances from its right end. */
const SERVER_INSETS = [18, 43, 68, 93];
/** Of the 24 points along a watch arc, a marker uses these, which keep it away from the watcher and the arrowhead. */
const USABLE_ARC_POINTS = { start: 1, end: 16 };
/** The distance from a storage card's top right corner to its marker. */
const CARD_CORNER_INSET = 6;
/** The space between a line of text and its marker. */
const TEXT_GAP = 3;
/** The space between two markers that follow the same line of text. */
const MARKER_GAP = 2;

/**
 * Returns the possible centers of a marker, best first. `targetId` identifies a server or a node, and `anchor` names
 * the part of it that the step describes. For a node, the positions around its ring are the fallback.
 */
export function getCandidates({ anchor, targetId }: AnchoredStep, scene: DiagramScene, radius: number): Point[] {
  if (anchor === "server") return getPointsOnServer(targetId, scene, radius);
  const node = scene.diagram?.nodes[targetId];
  const text = scene.texts.get(targetId);
  if (!node || !text) return [];
  const center = getSlotCenter(scene.slots, node.slot);
  const aroundRing = getPointsAroundRing(center, scene.slots.ringRadius, radius);
  const lineBoxes = getTextBoxes(center, text, scene.slots);
  const maxOffset = getMaxOffsetFromCenter(scene.slots, radius);
  const sticksOut = ({ x }: Point): boolean => Math.abs(x - center.x) > maxOffset;
  const nextToLinesOrRing = (...lineIndexes: number[]): Point[] => {
    const nextToLines = lineIndexes.flatMap((index) => getPointsNextToBox(lineBoxes[index], radius));
    return [...nextToLines.filter((point) => !sticksOut(point)), ...aroundRing, ...nextToLines.filter(sticksOut)];
  };

  // From the top, the lines are the header (the node's name, then its znode), the status and a detail of the status.
  const statusIndex = countHeaderLines(text);
  const znodeIndex = statusIndex - 1;
  const detailIndex = statusIndex + 1;
  switch (anchor) {
    case "status":
      return nextToLinesOrRing(statusIndex);
    case "detail":
      return nextToLinesOrRing(detailIndex, statusIndex);
    case "znode":
      return nextToLinesOrRing(znodeIndex, statusIndex);
    case "watch":
      return [...getPointsOnFiredArc(targetId, scene), ...aroundRing];
    case "session":
      // On the line from the node to its server.
      return [...(scene.sessionLines.find((line) => line.node.id === targetId)?.points ?? []), ...aroundRing];
    case "storage": {
      // On the card that shows the node's last write to external storage.
      const card = scene.writeCards?.find(({ write }) => write.node === targetId);
      return card ? [{ x: card.x + card.width - CARD_CORNER_INSET, y: card.y }, ...aroundRing] : aroundRing;
    }
    default:
      return aroundRing;
  }
}

/** Returns how far to the side of a node's center a marker may be before a position on the ring is preferred. */
function getMaxOffsetFromCenter({ detailLevel, rows, slotWidth }: SlotGrid, markerRadius: number): number {
  const areSlotsWide = detailLevel === "full";
  // With several rows, the watch arcs are squeezed into a thin strip above the rings, where a marker would cover them.
  const isRingCrowded = rows > 1;
  if (areSlotsWide || isRingCrowded) return Infinity; // Always prefer a position next to the text.
  // A marker that sticks out of a narrow slot (the node's grid cell) is wedged between the texts of two nodes.
  return slotWidth / 2 - markerRadius;
}

/**
 * Returns positions on the arc of the watch that fired, or none once that arc has faded. The arc of the node's current
 * watch is no substitute, because the step does not describe that watch.
 */
function getPointsOnFiredArc(watcherId: string, scene: DiagramScene): Point[] {
  return findFiredArc(watcherId, scene)?.points.slice(USABLE_ARC_POINTS.start, USABLE_ARC_POINTS.end) ?? [];
}

/** Returns the arc that shows that a node's watch has just fired. */
export function findFiredArc(watcherId: string, scene: DiagramScene): WatchArc | undefined {
  return scene.watchArcs.find((arc) => arc.watcherId === watcherId && arc.kind === "fired");
}

/** Returns positions along the top edge of a server's box, from right to left. */
function getPointsOnServer(serverId: string, scene: DiagramScene, markerRadius: number): Point[] {
  const box = scene.serverBoxes.find(({ server }) => server.id === serverId);
  if (!box) return [];
  const insets = SERVER_INSETS.filter((inset) => inset < box.width - markerRadius);
  return insets.map((inset) => ({ x: box.x + box.width - inset, y: box.y - 1 }));
}

/** Returns positions that touch the ring, followed by positions slightly further out. */
function getPointsAroundRing(center: Point, ringRadius: number, markerRadius: number): Point[] {
  // The factors make a marker overlap the ring slightly, so that it looks attached.
  const innerDistance = ringRadius * 0.98 + markerRadius * 0.75;
  return [innerDistance, innerDistance + markerRadius].flatMap((distance) =>
    RING_ANGLES_DEGREES.map((degrees) => {
      const radians = (degrees * Math.PI) / 180;
      return { x: center.x + Math.cos(radians) * distance, y: center.y + Math.sin(radians) * distance };
    }),
  );
}

/** Returns three positions: to the right of a box, to its left, and further right in case the first one is taken. */
function getPointsNextToBox(box: BoundingBox | undefined, markerRadius: number): Point[] {
  if (!box) return [];
  const y = (box.top + box.bottom) / 2;
  const secondMarkerOffset = 2 * markerRadius + MARKER_GAP;
  return [
    { x: box.right + markerRadius + TEXT_GAP, y },
    { x: box.left - markerRadius - TEXT_GAP, y },
    { x: box.right + markerRadius + TEXT_GAP + secondMarkerOffset, y },
  ];
}
