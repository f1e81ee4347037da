// Tests where step markers, which are numbered circles, end up in a complete diagram. The diagram draws each node (a
// ZooKeeper client) as a disc inside a ring, with status lines below. `node(0)` is named "node-1".
import { expect, it } from "vitest";
import { buildDiagram, chain, node, NOW, sample } from "../../../gallery/samples";
import { getDistance } from "../../../src/features/overview/geometry";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import { layoutNodeText } from "../../../src/features/overview/node_text";
import { getCandidates } from "../../../src/features/overview/marker_candidates";
import { findObstacles } from "../../../src/features/overview/marker_obstacles";
import type { DiagramScene } from "../../../src/features/overview/scene";
import { layoutStepMarkers } from "../../../src/features/overview/step_marker_layout";
import { getSlotCenter } from "../../../src/features/overview/slot_grid";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import type { Mark, Node } from "../../../src/live/protocol";

/** The step that a marker stands for. Its content does not affect the marker's position. */
const step: Mark = { n: 2, at: NOW - 10_000, on: "session", ref: "node-1", label: "session expired" };
const MARKER_RADIUS = 8;
const DESKTOP_WIDTH = 812;
const PHONE_WIDTH = 358;
const NO_SELECTED_NODE = "";

const deadNode = (slot: number): Node =>
  node(slot, { state: "dead", cause: "kill -9", ended_at: NOW, detection_ms: 4_200, actions: ["dismiss"] });

/** A crowded diagram. node-2, node-4, node-6 and node-8 are dead, so they have two status lines. */
const eightNodes = [node(0), deadNode(1), node(2), deadNode(3), node(4), deadNode(5), node(6), deadNode(7)];

/** Lays out a diagram in which each living node watches its predecessor. */
const buildScene = (nodes: Node[], { width = DESKTOP_WIDTH } = {}): DiagramScene => {
  const diagram = buildDiagram(chain(nodes));
  // The servers are drawn below the nodes. No test places a marker on them.
  const { ensemble } = sample("failover");
  const layout = layoutDiagram(diagram, ensemble, { width, height: 460 });
  const texts = new Map(
    Object.values(diagram.nodes).map((member) => [member.id, layoutNodeText(member, diagram, layout.slots, NOW)]),
  );
  return {
    diagram,
    slots: layout.slots,
    texts,
    serverBoxes: layout.serverBoxes,
    now: NOW,
    watchArcs: layoutWatchArcs(diagram, layout.slots, NO_SELECTED_NODE, NOW),
    sessionLines: [],
    // Markers may extend slightly beyond the diagram.
    bounds: { left: -10, right: width + 10, top: -8, bottom: layout.height },
  };
};

it("places a marker lower for the second status line ('detail') than for the first ('status')", () => {
  const diagramScene = buildScene([node(0), deadNode(1), node(2), deadNode(3)]);
  // The first candidate is the preferred position.
  const candidateY = (anchor: "status" | "detail") =>
    getCandidates({ step, anchor, targetId: "node-2" }, diagramScene, MARKER_RADIUS)[0]!.y;
  const minLineSpacing = 10;
  expect(candidateY("detail")).toBeGreaterThan(candidateY("status") + minLineSpacing);
});

it("places a marker on the ring rather than between the texts of two nodes", () => {
  // Seven nodes are so close together on a phone that a marker does not fit next to a status line.
  const diagramScene = buildScene(eightNodes.slice(0, 7), { width: PHONE_WIDTH });
  const { slots } = diagramScene;
  const marker = layoutStepMarkers([{ step, anchor: "detail", targetId: "node-2" }], diagramScene)[0]!;
  // node-2 is in slot 1. Its text is below its ring, and y grows downward.
  const ringBottom = getSlotCenter(slots, 1).y + slots.ringRadius;
  expect(marker.center.y).toBeLessThan(ringBottom);
});

it("keeps a marker off the rings of neighboring nodes if possible", () => {
  const diagramScene = buildScene(eightNodes);
  const { rings } = findObstacles(diagramScene);
  for (const targetId of ["node-1", "node-3", "node-5"]) {
    const marker = layoutStepMarkers([{ step, anchor: "disc", targetId }], diagramScene)[0]!;
    const touchedRings = rings
      .filter((ring) => ring.nodeId !== targetId)
      .filter((ring) => getDistance(ring.center, marker.center) < ring.radius + marker.radius);
    expect(touchedRings).toEqual([]);
  }
});

it("keeps a marker off an arrowhead", () => {
  // The arrow for node-2's watch points at node-1, which also gets the marker.
  const diagramScene = buildScene([node(0), node(1)]);
  // The arrowhead is an SVG path that starts at its tip: "Mx y…".
  const [, tipX, tipY] = /^M([\d.]+) ([\d.]+)/.exec(diagramScene.watchArcs[0]!.head)!;
  const tip = { x: Number(tipX), y: Number(tipY) };
  const marker = layoutStepMarkers([{ step, anchor: "disc", targetId: "node-1" }], diagramScene)[0]!;
  const clearance = 4;
  expect(getDistance(tip, marker.center)).toBeGreaterThan(marker.radius + clearance);
});

it("places the first node to the right of the diagram's left edge", () => {
  const { slots } = buildScene([node(0), node(1)]);
  expect(getSlotCenter(slots, 0).x).toBeGreaterThan(0);
});
