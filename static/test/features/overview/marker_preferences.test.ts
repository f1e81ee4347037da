// Tests which of its possible positions a step marker gets. A step marker is a numbered circle in the diagram.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import type { Point } from "../../../src/features/overview/geometry";
import { type Obstacles, placeMarkers } from "../../../src/features/overview/marker_placement";
import type { Mark } from "../../../src/live/protocol";

const step: Mark = { n: 2, at: NOW - 10_000, on: "session", ref: "node-1", label: "session expired" };
/** A request to place a marker for node-1. Each test adds `candidates`, the possible centers, best first. */
const request = { step, radius: 8, lineId: "", nodeId: "node-1" };
const NO_OBSTACLES: Obstacles = {
  boxes: [],
  circles: [],
  lines: [],
  bounds: { left: -100, right: 400, top: -50, bottom: 50 },
};

it("places a marker on another node's ring if there is no other position", () => {
  const otherRing = { nodeId: "node-2", center: { x: 4, y: 0 }, radius: 9 };
  const insideOtherRing = { x: 0, y: 0 };
  const markers = placeMarkers([{ ...request, candidates: [insideOtherRing] }], {
    ...NO_OBSTACLES,
    rings: [otherRing],
  });
  expect(markers).toHaveLength(1);
});

it("keeps a marker within its node's grid slot unless there is no other position", () => {
  const slotRange = { left: 0, right: 100 };
  const outsideSlot = { x: -30, y: 0 };
  const insideSlot = { x: 20, y: 0 };
  const getChosenX = (candidates: Point[]) =>
    placeMarkers([{ ...request, candidates, slotRange }], NO_OBSTACLES)[0]!.center.x;
  expect(getChosenX([outsideSlot, insideSlot])).toBe(insideSlot.x);
  expect(getChosenX([outsideSlot])).toBe(outsideSlot.x);
});
