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

it("shrinks the diagram to the available height", () => {
  const naturalHeight = layoutIn({ width: REFERENCE_WIDTH, height: UNLIMITED_HEIGHT }).height;
  const availableHeight = naturalHeight - 30;
  expect(layoutIn({ width: REFERENCE_WIDTH, height: availableHeight }).height).toBeCloseTo(availableHeight, 0);
});

it("overflows a very low container instead of becoming illegible", () => {
  const layout = layoutIn({ width: REFERENCE_WIDTH, height: 100 });
  // This is a loose lower bound for a legible diagram, not its exact minimum height.
  expect(layout.height).toBeGreaterThan(360);
});

it("scales the diagram up in a large container", () => {
  const layout = layoutIn({ width: 2 * REFERENCE_WIDTH, height: 1000 });
  // This is a loose lower bound. The scale stays below 2, because the height and a maximum scale also limit it.
  expect(layout.scale).toBeGreaterThan(1.4);
});
