// Lists the parts of the diagram that step markers (numbered circles) should not cover. Lengths are in SVG units.
import { textWidth } from "../../ui/text_width";
import { type BoundingBox, boxAround } from "./geometry";
import type { Obstacles } from "./marker_placement";
import type { WriteCard } from "./storage";
import type { WatchArc } from "./watch_arcs";
import { addNodeObstacles } from "./node_obstacles";
import type { DiagramScene } from "./scene";
import { getServerObstacles } from "./server_obstacles";

// A watch is drawn as an arc between two nodes (client processes).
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
export function getSessionLineId(nodeId: string): string {
  return `session ${nodeId}`;
}
