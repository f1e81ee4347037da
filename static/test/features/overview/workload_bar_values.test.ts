// Tests when the workload bars appear and what they show. While the lab's workload runs, each node (client process) has
// a bar for its queued tasks.
import { describe, expect, it } from "vitest";
import { sample, workload } from "../../../gallery/samples";
import { getWorkloadBars } from "../../../src/features/overview/workload_bar_values";
import { formatTaskRate, getActiveWorkload, describeWorkload } from "../../../src/features/overview/workload_status";
import type { Workload } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

/** A diagram of node-1 to node-5, in which node-1 is the leader. */
const fiveNodes = sample("five").diagram!;

function viewWithWorkload(data: Workload | null): ViewState {
  const view = sample("five");
  view.store.subscribe("workload", () => {});
  if (data) view.store.handleFrame({ type: "snapshot", topic: "workload", epoch: 1, seq: 1, data });
  return view;
}

describe("workload bars", () => {
  it("appear only while the workload runs", () => {
    expect(getActiveWorkload(viewWithWorkload(null))).toBeNull();
    for (const state of ["", "done"] as const) expect(getActiveWorkload(viewWithWorkload({ state }))).toBeNull();
    for (const state of ["creating", "finishing"] as const)
      expect(getActiveWorkload(viewWithWorkload({ state }))).toEqual({ state });
  });

  it("need both a workload and a diagram", () => {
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
