// A step marker is a numbered circle in the diagram that corresponds to a step in the summary sentence. Its anchor is
// the part of the diagram that it is attached to, such as the "disc" that represents a node (a ZooKeeper client).
import { describe, expect, it } from "vitest";
import { NOW, sample, SAMPLES } from "../../../gallery/samples";
import { anchorSteps, type AnchoredStep } from "../../../src/features/overview/step_anchors";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { layoutNodeText } from "../../../src/features/overview/node_text";
import { findObstacles, layoutStepMarkers, type DiagramScene } from "../../../src/features/overview/step_marker_layout";
import { placeMarkers, type Obstacles, type PlacedMarker } from "../../../src/features/overview/marker_placement";
import { layoutWatchArcs } from "../../../src/features/overview/watch_arcs";
import { layoutSessionLines } from "../../../src/features/overview/session_lines";
import { getSlotCenter } from "../../../src/features/overview/slot_grid";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import type { Diagram, Mark } from "../../../src/live/protocol";

const step = (n: number): Mark => ({ n, at: NOW, on: "node", ref: "" });
/** Formats a step as "NUMBER ANCHOR TARGET", such as "1 disc node-2". */
const describeAnchor = (marker: AnchoredStep) => `${marker.step.n} ${marker.anchor} ${marker.targetId}`.trim();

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

/** The steps that the test adds are numbered from here, above those of any sample. */
const FIRST_EXTRA_STEP = 11;
const isSampleStep = (marker: AnchoredStep | PlacedMarker): boolean => marker.step.n < FIRST_EXTRA_STEP;

/** Returns steps that crowd the diagram: six at each of the first three nodes, and two at each server. */
function createExtraSteps(diagram: Diagram, serverIds: string[]): AnchoredStep[] {
  const nodeAnchors = ["disc", "status", "znode", "watch", "session", "disc"] as const;
  const firstNodes = Object.values(diagram.nodes).slice(0, 3);
  const nodeSteps = firstNodes.flatMap(({ id }): AnchoredStep[] =>
    nodeAnchors.map((anchor, i) => ({ step: step(FIRST_EXTRA_STEP + i), anchor, targetId: id })),
  );
  const firstServerStep = FIRST_EXTRA_STEP + nodeAnchors.length;
  const serverSteps = serverIds.flatMap((id): AnchoredStep[] => [
    { step: step(firstServerStep), anchor: "server", targetId: id },
    { step: step(firstServerStep + 1), anchor: "server", targetId: id },
  ]);
  return [...nodeSteps, ...serverSteps];
}

/** Lays out everything that the markers have to avoid: texts, servers, watch arcs and session lines. */
function createScene(diagram: Diagram, layout: ReturnType<typeof layoutDiagram>, steps: AnchoredStep[]): DiagramScene {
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
    bounds: { left: -10, right: layout.width + 10, top: -8, bottom: layout.height },
  };
}

describe.each(Object.keys(SAMPLES))("sample %s", (name) => {
  it.each([
    [358, 0], // A height of 0 means unconstrained.
    [640, 460],
    [912, 480],
    [1500, 560],
  ])("keeps step markers off text and off each other at %i x %i", (width, height) => {
    const view = sample(name);
    const { diagram, ensemble } = view;
    if (!diagram) return;
    const serverIds = Object.keys(ensemble?.servers ?? {});
    const latestEntry = getSelectedEntry(view.summary, null);
    const anchoredSteps = [
      ...anchorSteps(latestEntry, diagram, view.timeline, serverIds),
      ...createExtraSteps(diagram, serverIds),
    ];
    const scene = createScene(diagram, layoutDiagram(diagram, ensemble, { width, height }), anchoredSteps);
    const placed = layoutStepMarkers(anchoredSteps, scene);
    expect(findOverlaps(placed, findObstacles(scene))).toEqual([]);
    // The sample's own steps come first, so all of those that belong to a node or a server are placed.
    const sampleSteps = anchoredSteps.filter(
      (marker) => isSampleStep(marker) && marker.anchor !== "none" && marker.anchor !== "ensemble",
    );
    expect(placed.filter(isSampleStep)).toHaveLength(sampleSteps.length);
  });
});

it("omits a marker rather than covering text or another marker", () => {
  const obstacles: Obstacles = {
    boxes: [{ left: 0, right: 40, top: 0, bottom: 20 }],
    circles: [],
    lines: [],
    bounds: { left: -50, right: 300, top: -50, bottom: 50 },
  };
  const request = (n: number, candidates: Point[]) => ({
    step: step(n),
    radius: 8,
    candidates,
    lineId: "",
  });
  expect(
    placeMarkers(
      [
        // The only candidate is inside the text box.
        request(1, [{ x: 20, y: 10 }]),
        // At x = 44, a marker with radius 8 would overlap the box, which ends at x = 40.
        request(2, [
          { x: 44, y: 10 },
          { x: 60, y: 10 },
        ]),
        // The only candidate overlaps marker 2.
        request(3, [{ x: 62, y: 10 }]),
      ],
      obstacles,
    ).map((marker) => [marker.step.n, marker.center.x]),
  ).toEqual([[2, 60]]);
});

it("places a marker on an unrelated line only if there is no other position", () => {
  const obstacles: Obstacles = {
    boxes: [],
    circles: [],
    lines: [
      { id: "own", points: [{ x: 10, y: 0 }] },
      { id: "other", points: [{ x: 40, y: 0 }] },
    ],
    bounds: { left: 0, right: 300, top: -50, bottom: 50 },
  };
  const onOtherLine = { x: 40, y: 0 };
  const onOwnLine = { x: 10, y: 0 };
  const onNoLine = { x: 90, y: 0 };
  const chooseX = (candidates: Point[]) =>
    placeMarkers([{ step: step(1), radius: 8, candidates, lineId: "own" }], obstacles)[0]!.center.x;
  expect(chooseX([onOtherLine, onOwnLine, onNoLine])).toBe(onOwnLine.x);
  expect(chooseX([onOtherLine])).toBe(onOtherLine.x);
});

it("anchors each step at its node or the ensemble, and gives unrelated steps no anchor", () => {
  // The latest summary entry has five steps. node-16 starts (1), creates its znode (2) and sets a watch (3).
  // Zooscope reconnects to the ensemble (4), and a znode that belongs to no node changes (5).
  const view = sample("sixteen");
  expect(
    anchorSteps(getSelectedEntry(view.summary, null), view.diagram, view.timeline, ["1", "2", "3"]).map(describeAnchor),
  ).toEqual(["1 disc node-16", "2 znode node-16", "3 disc node-16", "4 ensemble", "5 none"]);
});

it("anchors a server's step at that server, or at the ensemble if it names no server", () => {
  const view = sample("sixteen");
  const quorumLoss = {
    id: "c",
    at: NOW,
    parts: [],
    marks: [
      { n: 1, at: NOW, on: "server" as const, ref: "3", label: "server 3 killed" },
      { n: 2, at: NOW, on: "server" as const, ref: "", label: "quorum lost" },
    ],
  };
  expect(anchorSteps(quorumLoss, view.diagram, view.timeline, ["1", "2", "3"]).map(describeAnchor)).toEqual([
    "1 server 3",
    "2 ensemble",
  ]);
});

describe("a step about nodes", () => {
  const threeNodes: [string, ...string[]] = ["node-2", "node-3", "node-4"];
  const serverFailure: Mark = { n: 2, at: NOW, on: "server", ref: "1" };

  /** Describes the anchors of a summary whose step 1 is an event of the given kind that concerns the given nodes. */
  function getAnchors(kind: "watch" | "reconnected", nodeIds: [string, ...string[]], ...laterSteps: Mark[]): string[] {
    const view = sample("five");
    const [firstNodeId, ...otherNodeIds] = nodeIds;
    const event = { id: "event-1", lane: firstNodeId, at: NOW, kind, label: "" };
    const timeline = { ...view.timeline!, events: { [event.id]: event } };
    const nodeStep: Mark = { n: 1, at: NOW, on: "node", ref: firstNodeId, also: otherNodeIds, event: event.id };
    const entry = { id: "entry-1", at: NOW, parts: [], marks: [nodeStep, ...laterSteps] };
    return anchorSteps(entry, view.diagram, timeline, [serverFailure.ref]).map(describeAnchor);
  }

  it("is anchored at each node's disc if the watches of several nodes fired", () => {
    expect(getAnchors("watch", threeNodes)).toEqual(["1 disc node-2", "1 disc node-3", "1 disc node-4"]);
  });

  it("is anchored once, at the ensemble, if several nodes reconnect after a server failure", () => {
    expect(getAnchors("reconnected", threeNodes, serverFailure)).toEqual(["1 ensemble", "2 server 1"]);
  });

  it("is anchored at the node's disc if only one node reconnects after a server failure", () => {
    expect(getAnchors("reconnected", ["node-2"], serverFailure)).toEqual(["1 disc node-2", "2 server 1"]);
  });
});
