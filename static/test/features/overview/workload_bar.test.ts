// Tests the bars that show the queued tasks of each node (client process) while the lab's workload runs.
//
// The samples "five" and "forty" have that many nodes, and node-1 is their leader. `workload(diagram)` builds a running
// workload in which every other node is a worker.
import { render, svg } from "lit";
import { describe, expect, it } from "vitest";
import { sample, workload } from "../../../gallery/samples";
import {
  renderWorkloadBar,
  getWorkloadBarHalfWidth,
  getWorkloadBarTop,
  withWorkloadSpace,
} from "../../../src/features/overview/workload_bar";
import { getWorkloadBars, type WorkloadBar } from "../../../src/features/overview/workload_bar_values";
import { formatTaskRate, getActiveWorkload, describeWorkload } from "../../../src/features/overview/workload_status";
import { layoutSlots, type SlotGrid } from "../../../src/features/overview/slot_grid";
import { layoutDiagram } from "../../../src/features/overview/diagram_layout";
import type { Workload } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

const fiveNodes = sample("five").diagram!;

function viewWithWorkload(data: Workload | null): ViewState {
  const view = sample("five");
  view.store.subscribe("workload", () => {});
  if (data) view.store.handleFrame({ type: "snapshot", topic: "workload", epoch: 1, seq: 1, data });
  return view;
}

function renderBar(bar: WorkloadBar, slots: SlotGrid): SVGElement {
  const element = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  render(svg`${renderWorkloadBar(bar, slots)}`, element);
  return element;
}

describe("workload bars", () => {
  it("appear only while the workload runs", () => {
    expect(getActiveWorkload(viewWithWorkload(null))).toBeNull();
    for (const state of ["", "done"] as const) expect(getActiveWorkload(viewWithWorkload({ state }))).toBeNull();
    for (const state of ["creating", "finishing"] as const)
      expect(getActiveWorkload(viewWithWorkload({ state }))).toEqual({ state });
    expect(getWorkloadBars(null, fiveNodes).size).toBe(0);
    expect(getWorkloadBars(workload(fiveNodes), null).size).toBe(0);
  });

  it("show unassigned, queued and orphaned tasks", () => {
    // A node registers as a new worker in each session. When the session ends, the worker is `gone` and its queued
    // tasks are orphaned.
    const workers = {
      liveOnNode2: { node: "node-2", queue: 12, rate: 20.4 },
      goneOnNode3: { node: "node-3", queue: 3, gone: true },
      liveOnNode3: { node: "node-3", queue: 5, rate: 1 },
      withoutNode: { queue: 7 },
      goneOnLeader: { node: "node-1", queue: 4, gone: true },
    };
    const bars = getWorkloadBars({ state: "creating", waiting: 250, workers }, fiveNodes);
    // node-4 and node-5 have no workers, so they have no bars.
    expect([...bars.keys()]).toEqual(["node-1", "node-2", "node-3"]);
    // The leader's bar shows only unassigned tasks, and is full at 500. `variants` are its labels, longest first.
    expect(bars.get("node-1")).toEqual({
      fraction: 0.5,
      tone: "lead",
      variants: ["250 unassigned", "250 waiting", "250"],
    });
    // A worker's bar is full at 24 queued tasks.
    expect(bars.get("node-2")).toMatchObject({
      fraction: 0.5,
      tone: "worker",
      variants: ["12 queued · 20/s", "12 · 20/s", "12"],
    });
    // node-3 has a live worker too, but the orphaned tasks take precedence.
    expect(bars.get("node-3")).toMatchObject({ tone: "fail", variants: ["3 orphaned", "3 left", "3"] });
  });

  describe.each([
    { width: 912, nodeCount: 5 },
    { width: 912, nodeCount: 12 },
    { width: 912, nodeCount: 40 },
    { width: 360, nodeCount: 5 },
    { width: 360, nodeCount: 40 },
  ])("of $nodeCount nodes at a width of $width", ({ width, nodeCount }) => {
    // A slot is the grid cell in which one node is drawn.
    const plainSlots = layoutSlots(width, nodeCount);
    const slots = withWorkloadSpace(plainSlots);
    const workloadHeight = slots.workloadHeight ?? 0;
    // A bar's content does not depend on the grid, so every grid is tested with the bars of the largest sample.
    const fortyNodes = sample("forty").diagram;
    const bars = [...getWorkloadBars(workload(fortyNodes), fortyNodes).values()];

    it("add their height to each row", () => {
      expect(slots.rowHeight).toBeGreaterThan(plainSlots.rowHeight);
      expect(slots.height - plainSlots.height).toBeCloseTo(workloadHeight * plainSlots.rows);
    });

    it("are no wider than their slots", () => {
      for (const bar of bars) expect(2 * getWorkloadBarHalfWidth(bar, slots)).toBeLessThanOrEqual(slots.slotWidth);
    });

    it("stay within their row, apart from a small overhang", () => {
      // From the top, a row holds the arcs that depict watches, the ring that depicts a node, its text and its bar.
      const nodeCenterY = slots.arcHeight + slots.ringRadius;
      const barTopY = nodeCenterY + getWorkloadBarTop(slots);
      // The bar's space includes padding, which may extend into the next row.
      const maxOverhang = 8;
      expect(barTopY + workloadHeight).toBeLessThanOrEqual(slots.rowHeight + maxOverhang);
    });

    it("have a label only if all nodes fit in one row", () => {
      for (const bar of bars) {
        expect(renderBar(bar, slots).querySelectorAll("text").length).toBe(plainSlots.rows > 1 ? 0 : 1);
      }
    });

    it("never overflow their track", () => {
      for (const bar of bars) {
        const element = renderBar(bar, slots);
        const filledPart = element.querySelector(".load-full");
        if (!filledPart) continue;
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

  it("show a rate with one decimal only if it is below 10", () => {
    expect([0, 0.2, 3.44, 9.96, 142.4].map(formatTaskRate)).toEqual(["0/s", "0.2/s", "3.4/s", "10/s", "142/s"]);
  });

  it("have a caption with the progress, the rate and any lost or repeated tasks", () => {
    expect(describeWorkload({ state: "creating", tasks: 5_000, done: 1_200, rate: 50 })).toBe(
      "1,200 of 5,000 tasks are done, 50/s.",
    );
    expect(describeWorkload({ state: "creating", tasks: 5, done: 1, violation_count: 2 })).toBe(
      "1 of 5 tasks are done, 0/s; 2 lost or run twice.",
    );
  });
});
