// Approximates the parts of a node that step markers (numbered circles) should not cover. A node is a client process,
// which the diagram draws as a disc inside a ring, with text below. Lengths are in SVG units.
import type { Node } from "../../live/protocol";
import { boxAround, type Point } from "./geometry";
import type { Obstacles } from "./marker_placement";
import { getSlotCenter } from "./slot_grid";
import { getWorkloadBarHalfWidth, getWorkloadBarTop } from "./workload_bar";
import { getTextBoxes } from "./node_text_boxes";
import type { DiagramScene } from "./scene";

// These ratios are fractions of the ring's radius.
const DISC_RATIO = 0.78;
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
const WORKLOAD_BAR_OFFSET_Y = -4;

export function addNodeObstacles(
  { boxes, circles, rings }: Required<Obstacles>,
  node: Node,
  scene: DiagramScene,
): void {
  const text = scene.texts.get(node.id);
  if (!text) return;
  const { slots } = scene;
  const { ringRadius, workloadHeight } = slots;
  const center = getSlotCenter(slots, node.slot);
  const offset = (dx: number, dy: number): Point => ({ x: center.x + dx, y: center.y + dy });
  circles.push({ center, radius: ringRadius * DISC_RATIO });
  rings.push({ nodeId: node.id, center, radius: ringRadius + RING_CLEARANCE });
  boxes.push(...getTextBoxes(center, text, slots));

  // While the demo lab runs a workload, a node can have a bar below its text.
  const bar = scene.workloadBars?.get(node.id);
  if (bar && workloadHeight) {
    const barCenter = offset(0, getWorkloadBarTop(slots) + workloadHeight / 2 + WORKLOAD_BAR_OFFSET_Y);
    boxes.push(boxAround(barCenter, getWorkloadBarHalfWidth(bar, slots), workloadHeight / 2));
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
