// A step marker is a numbered circle in the diagram that corresponds to a step in the summary sentence. This test adds
// many markers to every sample diagram of the gallery, and checks that the layout keeps them readable.
import { describe, expect, it } from "vitest";
import { NOW, sample, SAMPLES } from "../../../gallery/samples";
import { anchorSteps, type AnchoredStep } from "../../../src/features/overview/step_anchors";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { layoutNodeText } from "../../../src/features/overview/node_text";
import { findObstacles } from "../../../src/features/overview/marker_obstacles";
import type { DiagramScene } from "../../../src/features/overview/scene";
import { layoutStepMarkers } from "../../../src/features/overview/step_marker_layout";
import type { Obstacles, PlacedMarker } from "../../../src/features/overview/marker_placement";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import { layoutSessionLines } from "../../../src/features/overview/session_lines";
import { getSlotCenter } from "../../../src/features/overview/slot_grid";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import type { Diagram } from "../../../src/live/protocol";

type Point = PlacedMarker["center"];

const distanceBetween = (a: Point, b: Point): number => Math.hypot(a.x - b.x, a.y - b.y);

/** Returns the distance to the nearest point of the box, which is 0 inside the box. */
function distanceToBox({ x, y }: Point, { left, right, top, bottom }: Obstacles["boxes"][number]): number {
  return Math.hypot(Math.max(left - x, 0, x - right), Math.max(top - y, 0, y - bottom));
}

/** Describes each marker that overlaps another marker or the bounding box of a text. */
function findOverlaps(placed: readonly PlacedMarker[], obstacles: Obstacles): string[] {
  const overlaps: string[] = [];
  placed.forEach((marker, i) => {
    for (const other of placed.slice(i + 1))
      if (distanceBetween(marker.center, other.center) < marker.radius + other.radius)
        overlaps.push(`${marker.step.n} overlaps ${other.step.n}`);
    for (const box of obstacles.boxes)
      if (distanceToBox(marker.center, box) < marker.radius)
        overlaps.push(`${marker.step.n} overlaps text at ${Math.round(box.left)} ${Math.round(box.top)}`);
  });
  return overlaps;
}

/** Above the step numbers of any sample. */
const FIRST_EXTRA_STEP = 11;

/** Creates a step whose marker is attached to a part (`anchor`) of the node or server `targetId`. */
function createStep(stepNumber: number, anchor: AnchoredStep["anchor"], targetId: string): AnchoredStep {
  return { step: { n: stepNumber, at: NOW, on: "node", ref: "" }, anchor, targetId };
}

/** Returns steps that crowd the diagram: six at each of the first three nodes (clients), and two at each server. */
function createExtraSteps(diagram: Diagram, serverIds: string[]): AnchoredStep[] {
  // A node is drawn as a disc, its status, the name of its znode, a watch arc and a session line. The disc gets two.
  const nodeAnchors = ["disc", "status", "znode", "watch", "session", "disc"] as const;
  const firstNodes = Object.values(diagram.nodes).slice(0, 3);
  const nodeSteps = firstNodes.flatMap(({ id }): AnchoredStep[] =>
    nodeAnchors.map((anchor, i) => createStep(FIRST_EXTRA_STEP + i, anchor, id)),
  );
  const firstServerStep = FIRST_EXTRA_STEP + nodeAnchors.length;
  const serverSteps = serverIds.flatMap((id): AnchoredStep[] => [
    createStep(firstServerStep, "server", id),
    createStep(firstServerStep + 1, "server", id),
  ]);
  return [...nodeSteps, ...serverSteps];
}

/** Lays out everything that the markers have to avoid: texts, servers, watch arcs and session lines. */
function createScene(diagram: Diagram, layout: ReturnType<typeof layoutDiagram>, steps: AnchoredStep[]): DiagramScene {
  // `slots` is the grid in which each node has a cell.
  const { slots, serverBoxes } = layout;
  const nodes = Object.values(diagram.nodes);
  const noSelection = "";
  // A session line connects a node to its server. It starts below the node's text.
  const textHeight = 60;
  const sessionLineStarts = new Map<string, Point>();
  for (const node of nodes) {
    const { x, y } = getSlotCenter(slots, node.slot);
    sessionLineStarts.set(node.id, { x, y: y + slots.firstBaseline + textHeight });
  }
  return {
    diagram,
    slots,
    texts: new Map(nodes.map((node) => [node.id, layoutNodeText(node, diagram, slots, NOW, steps)])),
    serverBoxes,
    now: NOW,
    watchArcs: layoutWatchArcs(diagram, slots, noSelection, NOW),
    sessionLines: slots.hasSessionLines ? layoutSessionLines(nodes, sessionLineStarts, serverBoxes, noSelection) : [],
    // Markers may extend slightly beyond the diagram's edges.
    bounds: { left: -10, right: layout.width + 10, top: -8, bottom: layout.height },
  };
}

describe.each(Object.keys(SAMPLES))("sample %s", (name) => {
  it.each([
    { width: 358, height: 0 }, // A height of 0 means unconstrained.
    { width: 640, height: 460 },
    { width: 912, height: 480 },
    { width: 1500, height: 560 },
  ])("keeps step markers off text and off each other at $width x $height", ({ width, height }) => {
    const view = sample(name);
    const { diagram, ensemble } = view;
    if (!diagram) return;
    const serverIds = Object.keys(ensemble?.servers ?? {});
    // The sample's own steps are those of its latest summary sentence.
    const latestEntry = getSelectedEntry(view.summary, /* entryId */ null);
    const sampleSteps = anchorSteps(latestEntry, diagram, view.timeline, serverIds);
    const anchoredSteps = [...sampleSteps, ...createExtraSteps(diagram, serverIds)];
    const scene = createScene(diagram, layoutDiagram(diagram, ensemble, { width, height }), anchoredSteps);
    const placed = layoutStepMarkers(anchoredSteps, scene);
    expect(findOverlaps(placed, findObstacles(scene))).toEqual([]);

    // Extra markers may be omitted for lack of space, but the sample's own steps come first and must all be placed.
    // Steps that are hidden ("none") or that concern the whole ensemble are not part of this layout.
    const stepsAtNodesOrServers = sampleSteps.filter(({ anchor }) => anchor !== "none" && anchor !== "ensemble");
    const placedSampleMarkers = placed.filter((marker) => marker.step.n < FIRST_EXTRA_STEP);
    expect(placedSampleMarkers).toHaveLength(stepsAtNodesOrServers.length);
  });
});
