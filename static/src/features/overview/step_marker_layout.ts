// Positions the step markers in the diagram. The summary above the diagram describes events in numbered steps, and a
// marker repeats a step's number next to the server or node (client process) that it concerns.
// Lengths are in SVG units.
import { boxAround } from "./geometry";
import type { AnchoredStep } from "./step_anchors";
import { type MarkerRequest, type PlacedMarker, placeMarkers } from "./marker_placement";
import { getSlotCenter } from "./slot_grid";
import { findFiredArc, getCandidates } from "./marker_candidates";
import { findObstacles, getSessionLineId } from "./marker_obstacles";
import type { DiagramScene } from "./scene";

export const STEP_MARKER_RADIUS = 11;
const SMALL_MARKER_RADIUS = 8.5;
/** Nodes with a smaller ring get small markers. */
const MIN_RING_RADIUS_FOR_LARGE_MARKER = 34;
/**
 * A step's anchor is the element that its marker belongs to. These anchors are a node's disc and its lines of text, so
 * their markers should stay in the node's grid cell ("slot").
 */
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
