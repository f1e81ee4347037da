// Approximates the parts of a node that step markers (numbered circles) should not cover. A node is a client process,
// which the diagram draws as a disc inside a ring, with text below. Lengths are in SVG units.
import type { Node } from "../../live/protocol";
import { boxAround, type Point } from "./geometry";
import type { Obstacles } from "./marker_placement";
import { getSlotCenter } from "./slot_grid";
import { getWorkloadBarHalfWidth, getWorkloadBarTop } from "./workload_bar";
import { getTextBoxes } from "./node_text_boxes";
import type { DiagramScene } from "./scene";

// These ratios are fractions of the ring's radius. Offsets are measured from the node's center.
const DISC_RADIUS_RATIO = 0.78;
const CORNER_OFFSET_RATIO = 0.78;
const CHIP_OFFSET_Y_RATIO = 0.72;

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
export function addNodeObstacles(
  { boxes, circles, rings }: Required<Obstacles>,
  node: Node,
  scene: DiagramScene,
): void {
  const text = scene.texts.get(node.id);
  if (!text) return;
  // The nodes are laid out in a grid of equally sized slots.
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
  if (node.leads) boxes.push(boxAround(offset(0, -ringRadius - CROWN_DISTANCE), CROWN_HALF_WIDTH, CROWN_HALF_HEIGHT));
}
