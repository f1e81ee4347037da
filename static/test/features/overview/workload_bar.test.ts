// Tests the size and position of the bar under each node (client process), which shows its queued tasks while the
// lab's workload runs.
import { render, svg } from "lit";
import { describe, expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import {
  renderWorkloadBar,
  getWorkloadBarHalfWidth,
  getWorkloadBarTop,
  withWorkloadSpace,
} from "../../../src/features/overview/workload_bar";
import type { WorkloadBar } from "../../../src/features/overview/workload_bar_values";
import { layoutSlots, type SlotGrid } from "../../../src/features/overview/slot_grid";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";

/** Bars from empty to overfull. `variants` are the possible labels, of which the layout chooses one that fits. */
const BARS: WorkloadBar[] = [
  { fraction: 0, tone: "worker", variants: ["0 queued · 20/s", "0 · 20/s", "0"] },
  { fraction: 0.5, tone: "worker", variants: ["12 queued · 34/s", "12 · 34/s", "12"] },
  { fraction: 1, tone: "worker", variants: ["24 queued · 34/s", "24 · 34/s", "24"] },
  { fraction: 1.5, tone: "lead", variants: ["750 unassigned", "750 waiting", "750"] },
];

function renderBar(bar: WorkloadBar, slots: SlotGrid): SVGElement {
  const element = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  render(svg`${renderWorkloadBar(bar, slots)}`, element);
  return element;
}

describe("workload bars", () => {
  describe.each([
    { width: 912, nodeCount: 5 },
    { width: 912, nodeCount: 12 },
    { width: 912, nodeCount: 40 },
    { width: 360, nodeCount: 5 },
    { width: 360, nodeCount: 40 },
  ])("of $nodeCount nodes at a width of $width", ({ width, nodeCount }) => {
    // A slot is the grid cell in which one node is drawn.
    const slotsWithoutBars = layoutSlots(width, nodeCount);
    const slots = withWorkloadSpace(slotsWithoutBars);
    // The height of the space for one bar, including its label and padding.
    const workloadHeight = slots.workloadHeight ?? 0;

    it("add their height to each row", () => {
      expect(slots.rowHeight).toBeGreaterThan(slotsWithoutBars.rowHeight);
      expect(slots.height - slotsWithoutBars.height).toBeCloseTo(workloadHeight * slotsWithoutBars.rows);
    });

    it("are no wider than their slots", () => {
      for (const bar of BARS) expect(2 * getWorkloadBarHalfWidth(bar, slots)).toBeLessThanOrEqual(slots.slotWidth);
    });

    it("stay within their row, apart from a small overhang", () => {
      // A node is drawn as a ring, below the space for the arcs of its watches. The bar is placed relative to the ring.
      const ringCenterY = slots.arcHeight + slots.ringRadius;
      const barTopY = ringCenterY + getWorkloadBarTop(slots);
      const barSpaceBottomY = barTopY + workloadHeight;
      // The bar's space ends with padding, which may extend into the next row.
      const maxOverhang = 8;
      expect(barSpaceBottomY).toBeLessThanOrEqual(slots.rowHeight + maxOverhang);
    });

    it("have a label only if all nodes fit in one row", () => {
      for (const bar of BARS) {
        expect(renderBar(bar, slots).querySelectorAll("text").length).toBe(slotsWithoutBars.rows > 1 ? 0 : 1);
      }
    });

    it("never overflow their track", () => {
      for (const bar of BARS) {
        const element = renderBar(bar, slots);
        const filledPart = element.querySelector(".load-full");
        if (!filledPart) continue; // The bar is empty.
        const trackWidth = Number(element.querySelector(".load-track")!.getAttribute("width"));
        expect(Number(filledPart.getAttribute("width"))).toBeLessThanOrEqual(trackWidth);
      }
    });
  });

  it("reserve no space without a workload", () => {
    const { diagram, ensemble } = sample("five");
    const size = { width: 912, height: 0 };
    expect(layoutDiagram(diagram, ensemble, size).slots.workloadHeight).toBeUndefined();
    expect(layoutDiagram(diagram, ensemble, size, /* hasWorkload */ true).slots.workloadHeight).toBeGreaterThan(0);
  });
});
