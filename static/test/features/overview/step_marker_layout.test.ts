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
import type { Mark } from "../../../src/live/protocol";

const step = (n: number): Mark => ({ n, at: NOW, on: "node", ref: "" });
/** Formats a step as "NUMBER ANCHOR TARGET", such as "1 disc node-2". */
const describeAnchor = (marker: AnchoredStep) => `${marker.step.n} ${marker.anchor} ${marker.targetId}`.trim();

function findOverlaps(placed: readonly PlacedMarker[], obstacles: Obstacles): string[] {
  const overlaps: string[] = [];
  placed.forEach((marker, i) => {
    for (const other of placed.slice(i + 1))
      if (Math.hypot(marker.center.x - other.center.x, marker.center.y - other.center.y) < marker.radius + other.radius)
        overlaps.push(`${marker.step.n} overlaps ${other.step.n}`);
    for (const box of obstacles.boxes) {
      const distance = Math.hypot(
        Math.max(box.left - marker.center.x, 0, marker.center.x - box.right),
        Math.max(box.top - marker.center.y, 0, marker.center.y - box.bottom),
      );
      if (distance < marker.radius)
        overlaps.push(`${marker.step.n} overlaps text at ${Math.round(box.left)} ${Math.round(box.top)}`);
    }
  });
  return overlaps;
}

/** The steps of the samples have lower numbers than this, and the steps that the test adds have higher ones. */
const SAMPLE_STEP_LIMIT = 10;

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
    const layout = layoutDiagram(diagram, ensemble, { width, height });
    const nodes = Object.values(diagram.nodes);
    // Crowd the diagram with six extra steps at each of the first three nodes, and two at each server.
    const competingSteps = nodes.slice(0, 3).flatMap((node): AnchoredStep[] =>
      (["disc", "status", "znode", "watch", "session", "disc"] as const).map((anchor, i) => ({
        step: step(11 + i),
        anchor,
        targetId: node.id,
      })),
    );
    const serverSteps = Object.keys(ensemble?.servers ?? {}).flatMap((id): AnchoredStep[] => [
      { step: step(30), anchor: "server", targetId: id },
      { step: step(31), anchor: "server", targetId: id },
    ]);
    const anchoredSteps = [
      ...anchorSteps(
        getSelectedEntry(view.summary, null),
        diagram,
        view.timeline,
        Object.keys(ensemble?.servers ?? {}),
      ),
      ...competingSteps,
      ...serverSteps,
    ];
    const texts = new Map(
      nodes.map((member) => [member.id, layoutNodeText(member, diagram, layout.slots, NOW, anchoredSteps)]),
    );
    // A session line connects a node to its server. It starts below the node's text, which is about 60 units high.
    const sessionLineStarts = new Map(
      nodes.map((member) => [
        member.id,
        {
          x: getSlotCenter(layout.slots, member.slot).x,
          y: getSlotCenter(layout.slots, member.slot).y + layout.slots.firstBaseline + 60,
        },
      ]),
    );
    const scene: DiagramScene = {
      diagram,
      slots: layout.slots,
      texts,
      serverBoxes: layout.serverBoxes,
      now: NOW,
      watchArcs: layoutWatchArcs(diagram, layout.slots, "", NOW),
      sessionLines: layout.slots.hasSessionLines
        ? layoutSessionLines(nodes, sessionLineStarts, layout.serverBoxes, "")
        : [],
      bounds: { left: -10, right: layout.width + 10, top: -8, bottom: layout.height },
    };
    const placed = layoutStepMarkers(anchoredSteps, scene);
    expect(findOverlaps(placed, findObstacles(scene))).toEqual([]);
    // The sample's own steps come first, so all of those that belong to a node or a server are placed.
    const sampleSteps = anchoredSteps.filter(
      (marker) => marker.step.n < SAMPLE_STEP_LIMIT && marker.anchor !== "none" && marker.anchor !== "ensemble",
    );
    expect(placed.filter((marker) => marker.step.n < SAMPLE_STEP_LIMIT)).toHaveLength(sampleSteps.length);
  });
});

it("omits a marker rather than covering text or another marker", () => {
  const obstacles: Obstacles = {
    boxes: [{ left: 0, right: 40, top: 0, bottom: 20 }],
    circles: [],
    lines: [],
    bounds: { left: -50, right: 300, top: -50, bottom: 50 },
  };
  const request = (n: number, candidates: { x: number; y: number }[]) => ({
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
  const candidates = [
    { x: 40, y: 0 },
    { x: 10, y: 0 },
    { x: 90, y: 0 },
  ];
  expect(placeMarkers([{ step: step(1), radius: 8, candidates, lineId: "own" }], obstacles)[0]!.center.x).toBe(10);
  expect(
    placeMarkers([{ step: step(1), radius: 8, candidates: candidates.slice(0, 1), lineId: "own" }], obstacles)[0]!
      .center.x,
  ).toBe(40);
});

it("anchors each step at its node, its server or the ensemble, and gives unrelated steps no anchor", () => {
  // The latest summary entry has five steps. node-16 starts (1), creates its znode (2) and sets a watch (3).
  // Zooscope reconnects to the ensemble (4), and a znode that belongs to no node changes (5).
  const view = sample("sixteen");
  expect(
    anchorSteps(getSelectedEntry(view.summary, null), view.diagram, view.timeline, ["1", "2", "3"]).map(describeAnchor),
  ).toEqual(["1 disc node-16", "2 znode node-16", "3 disc node-16", "4 ensemble", "5 none"]);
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

it("anchors a step at each affected node, except for mass reconnections", () => {
  const view = sample("five");
  // This step concerns node-2, node-3 and node-4. Its kind is that of the timeline event "m".
  const notified = { n: 1, at: NOW, on: "node" as const, ref: "node-2", event: "m", also: ["node-3", "node-4"] };
  const timeline = (kind: "watch" | "reconnected") => ({
    ...view.timeline!,
    events: { m: { id: "m", lane: "node-2", at: NOW, kind, label: "" } },
  });
  const anchorsFor = (marks: Mark[], kind: "watch" | "reconnected") =>
    anchorSteps({ id: "c", at: NOW, parts: [], marks }, view.diagram, timeline(kind), ["1"]).map(describeAnchor);
  expect(anchorsFor([notified], "watch")).toEqual(["1 disc node-2", "1 disc node-3", "1 disc node-4"]);
  // If several nodes reconnect after a server failure, the step appears only once, at the ensemble.
  const serverFailure: Mark = { n: 2, at: NOW, on: "server", ref: "1" };
  expect(anchorsFor([notified, serverFailure], "reconnected")).toEqual(["1 ensemble", "2 server 1"]);
  expect(anchorsFor([{ ...notified, also: [] }, serverFailure], "reconnected")).toEqual([
    "1 disc node-2",
    "2 server 1",
  ]);
});
