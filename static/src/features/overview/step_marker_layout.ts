// Positions the step markers in the diagram. A step marker is the numbered disc that shows a step of the summary
// sentence next to the element that the step describes.
//
// This module lists the possible positions of each marker and the obstacles to avoid. marker_placement.ts then chooses
// among the positions. Lengths are in SVG units.
//
// A node is a client process. It is drawn as a disc inside a ring, with lines of text below, and occupies one slot of a
// grid. A step's anchor names the element that its marker belongs to:
// - "disc": the node's disc.
// - "znode", "status" and "detail": the line with the znode's name, and the two status lines.
// - "watch" and "session": an arc between nodes, and the line to a server.
// - "storage": a card that shows the node's last write.
// - "server": a server's box.

import type { Diagram, Node } from "../../live/protocol";
import { textWidth } from "../../ui/text_width";
import { type BoundingBox, boxAround, type Point } from "./geometry";
import type { AnchoredStep } from "./step_anchors";
import { type MarkerRequest, type Obstacles, type PlacedMarker, placeMarkers } from "./marker_placement";
import { countHeaderLines, getZnodeWidth, INLINE_ZNODE_GAP, type NodeText } from "./node_text";
import { layoutServerText, type ServerBox } from "./server_layout";
import type { SessionLine } from "./session_lines";
import { getBaseline, getSlotCenter, type SlotGrid } from "./slot_grid";
import type { WriteCard } from "./storage";
import type { WatchArc } from "./watch_arcs";
import { getWorkloadBarHalfWidth, getWorkloadBarTop, type WorkloadBar } from "./workload_bar";

/** Everything that the diagram shows apart from the step markers. The maps are keyed by node id. */
export interface DiagramScene {
  diagram: Diagram | null;
  slots: SlotGrid;
  texts: ReadonlyMap<string, NodeText>;
  sessionLines: readonly SessionLine[];
  serverBoxes: readonly ServerBox[];
  watchArcs: readonly WatchArc[];
  writeCards?: readonly WriteCard[];
  workloadBars?: ReadonlyMap<string, WorkloadBar>;
  now: number;
  bounds: BoundingBox;
}

export const STEP_MARKER_RADIUS = 11;
const SMALL_MARKER_RADIUS = 8.5;
/** Nodes with a smaller ring get small markers. */
const MIN_RING_RADIUS_FOR_LARGE_MARKER = 34;
/** Directions from a node's center, clockwise from 3 o'clock. The upper left is preferred. */
const RING_ANGLES_DEGREES = [225, 200, 245, 180, 160, 340, 315, 0, 20, 140, 40, 262];
/** The possible positions on the top edge of a server's box, as distances from its right end. */
const SERVER_INSETS = [18, 43, 68, 93];
/** Markers with these anchors should stay in the node's slot. The others are on a line or a card outside it. */
const IN_SLOT_ANCHORS = new Set<AnchoredStep["anchor"]>(["disc", "status", "detail", "znode"]);

/** A watch arc is sampled at 24 points. A marker uses only those before this index, which are the first two thirds. */
const ARC_CANDIDATES_END = 16;
/** The distance from a storage card's top right corner to its marker. */
const CARD_CORNER_INSET = 6;
/** The space between a line of text and its marker. */
const TEXT_GAP = 3;
/** The total space that a second marker leaves around the first one, if both follow the same line of text. */
const SECOND_MARKER_GAP = 5;

// The remaining constants approximate the elements that markers avoid. A "rise" is an upward offset.

// Text under a node. The leader's line has wider letter spacing, and a failure line can start with a pause icon.
const FONT_ASCENT_RATIO = 0.72;
const FONT_DESCENT_RATIO = 0.2;
const LEADER_LETTER_SPACING_FACTOR = 1.17;
const PAUSE_ICON_WIDTH = 18;
const ZNODE_PADDING = 2;

// A watch arc's arrowhead and label.
const ARROWHEAD_RADIUS = 7;
const ARC_LABEL_RISE = 5;
const ARC_LABEL_FONT_SIZE = 13.5;
const ARC_LABEL_HALF_HEIGHT = 6;

// A storage card. Its right end is left free for a marker.
const CARD_INSET = 4;
const CARD_FREE_CORNER_WIDTH = 26;

// A node's disc and decorations. The ratios are fractions of the ring's radius. A node whose session has ended has a
// dismiss button at its upper right. The chip at the lower right names its server. The leader has a crown.
const DISC_RATIO = 0.78;
const RING_CLEARANCE = 2;
const CORNER_OFFSET_RATIO = 0.78;
const DISMISS_CONTROL_RADIUS = 10;
const CHIP_OFFSET_Y_RATIO = 0.72;
const CHIP_HALF_WIDTH = 10;
const CHIP_HALF_HEIGHT = 8;
const CROWN_RISE = 16;
const CROWN_HALF_WIDTH = 16;
const CROWN_HALF_HEIGHT = 11;
const WORKLOAD_BAR_RISE = 4;

// A server's box. The badge is the square with the server's id, and the flag marks the leader.
const BADGE_MARGINS = 20;
const TEXT_INSET_WITHOUT_BADGE = 8;
const SERVER_HEADING_TOP = 11;
const BADGE_INSET = 10;
const FLAG_CENTER_X = 15;
const FLAG_RISE = 9;
const FLAG_HALF_WIDTH = 8;
const FLAG_HALF_HEIGHT = 10;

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
    nodeId: targetId,
    lineId: getLineId(anchoredStep, scene),
    // Only the left and right edges limit the marker, so the box needs no height.
    slotRange: slotCenter && boxAround(slotCenter, slots.slotWidth / 2, 0),
  };
}

/** Returns the id of the watch arc or session line on which a marker belongs, or "" if it is not on a line. */
function getLineId({ anchor, targetId }: AnchoredStep, scene: DiagramScene): string {
  if (anchor === "watch") return findFiredArc(targetId, scene)?.id ?? "";
  return anchor === "session" ? getSessionLineId(targetId) : "";
}

function getSessionLineId(nodeId: string): string {
  return `session ${nodeId}`;
}

function findFiredArc(watcherId: string, scene: DiagramScene): WatchArc | undefined {
  return scene.watchArcs.find((arc) => arc.watcherId === watcherId && arc.kind === "fired");
}

/** Returns the possible centers of a marker, best first. For a node, the positions around its ring come last. */
export function getCandidates({ anchor, targetId }: AnchoredStep, scene: DiagramScene, radius: number): Point[] {
  if (anchor === "server") return getPointsOnServer(targetId, scene, radius);
  const node = scene.diagram?.nodes[targetId];
  const text = scene.texts.get(targetId);
  if (!node || !text) return [];
  const center = getSlotCenter(scene.slots, node.slot);
  const aroundRing = getPointsAroundRing(center, scene.slots.ringRadius, radius);
  const lineBoxes = getTextBoxes(center, text, scene.slots);
  const nextToLine = (index: number): Point[] => getPointsNextToBox(lineBoxes[index], radius);
  // From the top, the lines are the header (the node's name, then its znode), the status and the detail.
  const statusIndex = countHeaderLines(text);
  const detailIndex = statusIndex + 1;
  const lastHeaderIndex = statusIndex - 1;
  switch (anchor) {
    case "status":
      return [...nextToLine(statusIndex), ...aroundRing];
    case "detail":
      return [...nextToLine(detailIndex), ...nextToLine(statusIndex), ...aroundRing];
    case "znode":
      return [...nextToLine(lastHeaderIndex), ...nextToLine(statusIndex), ...aroundRing];
    case "watch":
      // Use only the arc of the watch that fired. After that arc has faded, the marker moves to the ring, because the
      // node's current watch is not the one that the step describes.
      return [...(findFiredArc(targetId, scene)?.points.slice(1, ARC_CANDIDATES_END) ?? []), ...aroundRing];
    case "session":
      return [...(scene.sessionLines.find((line) => line.node.id === targetId)?.points ?? []), ...aroundRing];
    case "storage": {
      const card = scene.writeCards?.find(({ write }) => write.node === targetId);
      return card ? [{ x: card.x + card.width - CARD_CORNER_INSET, y: card.y }, ...aroundRing] : aroundRing;
    }
    default:
      return aroundRing;
  }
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
  return [
    { x: box.right + markerRadius + TEXT_GAP, y },
    { x: box.left - markerRadius - TEXT_GAP, y },
    { x: box.right + 3 * markerRadius + SECOND_MARKER_GAP, y },
  ];
}

/** Returns the bounding box of each text line under a node, from top to bottom. */
function getTextBoxes(center: Point, { name, inlineZnode, znode, lines }: NodeText, slots: SlotGrid): BoundingBox[] {
  const { fontSize, nameFontSize } = slots;
  const boxes: BoundingBox[] = [];
  const addLine = (width: number, size: number): void => {
    const baseline = center.y + getBaseline(slots, boxes.length);
    boxes.push({
      left: center.x - width / 2,
      right: center.x + width / 2,
      top: baseline - size * FONT_ASCENT_RATIO,
      bottom: baseline + size * FONT_DESCENT_RATIO,
    });
  };
  if (name) {
    // In a compact layout, the znode's name follows the node's name on the same line.
    const suffixWidth = inlineZnode
      ? textWidth(inlineZnode.prefix + inlineZnode.zeros, fontSize) +
        textWidth(inlineZnode.digits, fontSize, { bold: true }) +
        INLINE_ZNODE_GAP
      : 0;
    addLine(textWidth(name, nameFontSize, { bold: true }) + suffixWidth, nameFontSize);
  }
  if (znode) addLine(getZnodeWidth(znode, fontSize) + ZNODE_PADDING, fontSize);
  for (const { text, tone } of lines) {
    const letterSpacingFactor = tone === "lead" ? LEADER_LETTER_SPACING_FACTOR : 1;
    const pauseIconWidth = tone === "fail" ? PAUSE_ICON_WIDTH : 0;
    addLine(textWidth(text, fontSize, { bold: tone !== "plain" }) * letterSpacingFactor + pauseIconWidth, fontSize);
  }
  return boxes;
}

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
  const labelCenter = { x: label.x, y: label.y - ARC_LABEL_RISE };
  boxes.push(boxAround(labelCenter, textWidth(label.text, ARC_LABEL_FONT_SIZE) / 2, ARC_LABEL_HALF_HEIGHT));
}

function getCardObstacle({ x, y, width, height }: WriteCard): BoundingBox {
  return { left: x + CARD_INSET, right: x + width - CARD_FREE_CORNER_WIDTH, top: y + CARD_INSET, bottom: y + height };
}

function addNodeObstacles({ boxes, circles, rings }: Required<Obstacles>, node: Node, scene: DiagramScene): void {
  const text = scene.texts.get(node.id);
  if (!text) return;
  const { slots } = scene;
  const { ringRadius, workloadHeight } = slots;
  const center = getSlotCenter(slots, node.slot);
  const offset = (dx: number, dy: number): Point => ({ x: center.x + dx, y: center.y + dy });
  circles.push({ center, radius: ringRadius * DISC_RATIO });
  rings.push({ nodeId: node.id, center, radius: ringRadius + RING_CLEARANCE });
  boxes.push(...getTextBoxes(center, text, slots));

  const bar = scene.workloadBars?.get(node.id);
  if (bar && workloadHeight) {
    const barCenter = offset(0, getWorkloadBarTop(slots) + workloadHeight / 2 - WORKLOAD_BAR_RISE);
    boxes.push(boxAround(barCenter, getWorkloadBarHalfWidth(bar, slots), workloadHeight / 2));
  }
  const cornerOffset = ringRadius * CORNER_OFFSET_RATIO;
  if (node.state === "dead") {
    circles.push({ center: offset(cornerOffset, -cornerOffset), radius: DISMISS_CONTROL_RADIUS });
  } else if (!slots.hasSessionLines && node.server) {
    const chipCenter = offset(cornerOffset, ringRadius * CHIP_OFFSET_Y_RATIO);
    boxes.push(boxAround(chipCenter, CHIP_HALF_WIDTH, CHIP_HALF_HEIGHT));
  }
  if (node.leads) boxes.push(boxAround(offset(0, -ringRadius - CROWN_RISE), CROWN_HALF_WIDTH, CROWN_HALF_HEIGHT));
}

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
    boxes.push(boxAround({ x: x + FLAG_CENTER_X, y: y - FLAG_RISE }, FLAG_HALF_WIDTH, FLAG_HALF_HEIGHT));
  return boxes;
}
