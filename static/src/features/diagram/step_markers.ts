// Positions the step markers. Lists the possible positions of each, and approximates the parts of the diagram that it
// should not cover. `marker_placement.ts` chooses among the positions.
import type { Node } from "../../live/protocol";
import { type BoundingBox, boxAround, type Point } from "../../ui/geometry";
import { textWidth } from "../../ui/text_width";
import type { AnchoredStep } from "../summary";
import { BADGE_INSET, type ServerBox, TEXT_INSET_WITHOUT_BADGE } from "./layout";
import { type MarkerRequest, type Obstacles, type PlacedMarker, placeMarkers } from "./marker_placement";
import { CHIP_OFFSET_Y_RATIO, CORNER_OFFSET_RATIO } from "./node";
import { countHeaderLines, getTextBoxes } from "./node_text";
import type { DiagramScene } from "./scene";
import { layoutServerText } from "./server_text";
import { getSlotCenter, type SlotGrid } from "./slot_grid";
import type { WriteCard } from "./storage";
import type { WatchArc } from "./watch_arcs";
import { getWorkloadBarHalfWidth, getWorkloadBarTop } from "./workload";

export const STEP_MARKER_RADIUS = 11;
const SMALL_MARKER_RADIUS = 8.5;
/** Nodes with a smaller ring get small markers. */
const MIN_RING_RADIUS_FOR_LARGE_MARKER = 34;
/** These anchors are a node's disc and its lines of text, so their markers should stay in the node's slot. */
const IN_SLOT_ANCHORS = new Set<AnchoredStep["anchor"]>(["disc", "status", "detail", "znode"]);

/**
 * Places the markers of nodes and servers. Steps without a `targetId` are skipped. If such a step concerns the whole
 * ensemble, its marker is drawn elsewhere, next to the ensemble's title.
 */
export function layoutStepMarkers(steps: readonly AnchoredStep[], scene: DiagramScene): PlacedMarker[] {
  const requests = steps.filter(({ targetId }) => targetId).map((step) => createRequest(step, scene));
  return placeMarkers(requests, findObstacles(scene));
}

function createRequest(anchoredStep: AnchoredStep, scene: DiagramScene): MarkerRequest {
  const { step, anchor, targetId } = anchoredStep;
  const { slots } = scene;
  const isLarge = anchor === "server" || slots.ringRadius >= MIN_RING_RADIUS_FOR_LARGE_MARKER;
  const radius = isLarge ? STEP_MARKER_RADIUS : SMALL_MARKER_RADIUS;
  const node = scene.diagram?.nodes[targetId];
  const slotCenter = node && IN_SLOT_ANCHORS.has(anchor) ? getSlotCenter(slots, node.slot) : undefined;
  return {
    step,
    radius,
    candidates: getCandidates(anchoredStep, scene, radius),
    // The marker may overlap this node's ring. A server's ID matches no node, so its marker avoids all rings.
    nodeId: targetId,
    lineId: getLineId(anchoredStep, scene),
    // Only the left and right edges limit the marker, so the box needs no height.
    slotRange: slotCenter && boxAround(slotCenter, slots.slotWidth / 2, 0),
  };
}

/**
 * Returns the ID of the line on which a marker belongs, or "" if there is none. It is either the arc that shows that
 * the node's watch has just fired, or the line from the node to the server that holds its session.
 */
function getLineId({ anchor, targetId }: AnchoredStep, scene: DiagramScene): string {
  if (anchor === "watch") return findFiredArc(targetId, scene)?.id ?? "";
  return anchor === "session" ? getSessionLineId(targetId) : "";
}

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
  // A marker that sticks out of a narrow slot is wedged between the texts of two nodes.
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
function findFiredArc(watcherId: string, scene: DiagramScene): WatchArc | undefined {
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

const ARROWHEAD_RADIUS = 7;
/** From the baseline of an arc's label to the label's center. */
const ARC_LABEL_CENTER_OFFSET_Y = -5;
const ARC_LABEL_FONT_SIZE = 13.5;
const ARC_LABEL_HALF_HEIGHT = 6;

// A card shows a node's last write to external storage.
const CARD_INSET = 4;
/** The right end of a card is left free for a marker. */
const CARD_FREE_CORNER_WIDTH = 26;

/** Returns the shapes that markers should not cover. The sizes approximate those of the rendered elements. */
export function findObstacles(scene: DiagramScene): Required<Obstacles> {
  const obstacles: Required<Obstacles> = { boxes: [], circles: [], rings: [], lines: [], bounds: scene.bounds };
  for (const node of Object.values(scene.diagram?.nodes ?? {})) addNodeObstacles(obstacles, node, scene);
  for (const arc of scene.watchArcs) addArcObstacles(obstacles, arc);
  for (const { node, points, end } of scene.sessionLines)
    obstacles.lines.push({ id: getSessionLineId(node.id), points: [...points, end] });
  for (const card of scene.writeCards ?? []) obstacles.boxes.push(getCardObstacle(card));
  for (const box of scene.serverBoxes) obstacles.boxes.push(...getServerObstacles(box, scene.now));
  return obstacles;
}

function addArcObstacles({ boxes, circles, lines }: Obstacles, { id, kind, points, tip, label }: WatchArc): void {
  lines.push({ id, points });
  const hasArrowhead = kind !== "fired";
  if (hasArrowhead) circles.push({ center: tip, radius: ARROWHEAD_RADIUS });
  if (!label) return;
  const labelCenter = { x: label.x, y: label.y + ARC_LABEL_CENTER_OFFSET_Y };
  boxes.push(boxAround(labelCenter, textWidth(label.text, ARC_LABEL_FONT_SIZE) / 2, ARC_LABEL_HALF_HEIGHT));
}

function getCardObstacle({ x, y, width, height }: WriteCard): BoundingBox {
  return { left: x + CARD_INSET, right: x + width - CARD_FREE_CORNER_WIDTH, top: y + CARD_INSET, bottom: y + height };
}

/** Identifies the line from a node to its server among the obstacles. */
function getSessionLineId(nodeId: string): string {
  return `session ${nodeId}`;
}

// These ratios are fractions of the ring's radius. Offsets are measured from the node's center.
const DISC_RADIUS_RATIO = 0.78;

const RING_CLEARANCE = 2;
const DISMISS_BUTTON_RADIUS = 10;
const CHIP_HALF_WIDTH = 10;
const CHIP_HALF_HEIGHT = 8;
/** From the top of the ring up to the center of the leader's crown. */
const CROWN_DISTANCE = 16;
const CROWN_HALF_WIDTH = 16;
const CROWN_HALF_HEIGHT = 11;
/** The workload bar's obstacle starts this far above the bar, in the gap below the node's text. */
const WORKLOAD_BAR_TOP_CLEARANCE = 4;

/** Appends the node's shapes to the lists. Markers never cover `boxes` or `circles`, and avoid `rings` if they can. */
function addNodeObstacles({ boxes, circles, rings }: Required<Obstacles>, node: Node, scene: DiagramScene): void {
  const text = scene.texts.get(node.id);
  if (!text) return;
  const { slots } = scene;
  const { ringRadius, workloadHeight } = slots;
  const center = getSlotCenter(slots, node.slot);
  const offset = (dx: number, dy: number): Point => ({ x: center.x + dx, y: center.y + dy });

  // Every node has a disc, a ring and text.
  circles.push({ center, radius: ringRadius * DISC_RADIUS_RATIO });
  rings.push({ nodeId: node.id, center, radius: ringRadius + RING_CLEARANCE });
  boxes.push(...getTextBoxes(center, text, slots));

  // While the demo lab runs a workload, a bar below the text can show the node's queued tasks.
  const bar = scene.workloadBars?.get(node.id);
  if (bar && workloadHeight) {
    const top = getWorkloadBarTop(slots) - WORKLOAD_BAR_TOP_CLEARANCE;
    const halfHeight = workloadHeight / 2;
    boxes.push(boxAround(offset(0, top + halfHeight), getWorkloadBarHalfWidth(bar, slots), halfHeight));
  }

  const cornerOffset = ringRadius * CORNER_OFFSET_RATIO;
  if (node.state === "dead") {
    // The button that removes the node from the diagram, at the upper right.
    circles.push({ center: offset(cornerOffset, -cornerOffset), radius: DISMISS_BUTTON_RADIUS });
  } else if (!slots.hasSessionLines && node.server) {
    // Without a line to its server, the node names the server in a chip at the lower right.
    const chipCenter = offset(cornerOffset, ringRadius * CHIP_OFFSET_Y_RATIO);
    boxes.push(boxAround(chipCenter, CHIP_HALF_WIDTH, CHIP_HALF_HEIGHT));
  }
  if (node.is_leader)
    boxes.push(boxAround(offset(0, -ringRadius - CROWN_DISTANCE), CROWN_HALF_WIDTH, CROWN_HALF_HEIGHT));
}

/** The sum of the badge's left and right margins. */
const BADGE_MARGINS = 20;

const SERVER_HEADING_TOP = 11;

// The leader has a flag above its box.
const FLAG_CENTER_X = 15;
const FLAG_CENTER_Y = -9;
const FLAG_HALF_WIDTH = 8;
const FLAG_HALF_HEIGHT = 10;

/** Returns the areas of a server's text, its id badge and the leader's flag. */
function getServerObstacles(box: ServerBox, now: number): BoundingBox[] {
  const { x, y, height, badgeSize } = box;
  const { title, role, headingFontSize } = layoutServerText(box, now);
  const textLeft = x + (badgeSize > 0 ? badgeSize + BADGE_MARGINS : TEXT_INSET_WITHOUT_BADGE);
  const headingWidth = textWidth(role ? `${title} ${role}` : title, headingFontSize, { bold: true });
  const bottom = y + height;
  const boxes = [{ left: textLeft, right: textLeft + headingWidth, top: y + SERVER_HEADING_TOP, bottom }];
  if (badgeSize > 0)
    boxes.push({
      left: x + BADGE_INSET,
      right: x + BADGE_INSET + badgeSize,
      top: y + (height - badgeSize) / 2,
      bottom,
    });
  if (box.isLeader)
    boxes.push(boxAround({ x: x + FLAG_CENTER_X, y: y + FLAG_CENTER_Y }, FLAG_HALF_WIDTH, FLAG_HALF_HEIGHT));
  return boxes;
}
