// Tests how the overview's diagram adapts to the size of its container.
import { expect, it } from "vitest";
import { layoutDiagram, REFERENCE_WIDTH } from "../../../src/features/overview/diagram_layout";
import { sample } from "../../../gallery/samples";

const UNLIMITED_HEIGHT = 0;

/** Lays out seven nodes and three servers. At `REFERENCE_WIDTH`, the diagram has its natural size, or a scale of 1. */
function layoutIn(size: { width: number; height: number }) {
  const { diagram, ensemble } = sample("failover");
  return layoutDiagram(diagram, ensemble, size);
}

it("shrinks the diagram to the available height, but not below a legible height", () => {
  const naturalHeight = layoutIn({ width: REFERENCE_WIDTH, height: UNLIMITED_HEIGHT }).height;
  const slightlyLowerHeight = naturalHeight - 30;
  expect(layoutIn({ width: REFERENCE_WIDTH, height: slightlyLowerHeight }).height).toBeCloseTo(slightlyLowerHeight, 0);
  const minLegibleHeight = 360;
  expect(layoutIn({ width: REFERENCE_WIDTH, height: 100 }).height).toBeGreaterThan(minLegibleHeight);
});

it("scales the diagram up in a large container", () => {
  // Twice the width does not double the scale, which is also limited by the height and capped at 1.7.
  const clearlyEnlargedScale = 1.4;
  expect(layoutIn({ width: 2 * REFERENCE_WIDTH, height: 1000 }).scale).toBeGreaterThan(clearlyEnlargedScale);
});
