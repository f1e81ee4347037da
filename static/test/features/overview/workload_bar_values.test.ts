// While the lab's workload runs, each node (client process) has a bar for its queued tasks. The leader assigns the
// tasks, and the other nodes run them as workers.
import { expect, it } from "vitest";
import { sample, workload } from "../../../gallery/samples";
import { getWorkloadBars } from "../../../src/features/overview/workload_bar_values";
import type { Workload } from "../../../src/live/protocol";

/** A diagram of node-1 to node-5, in which node-1 is the leader. */
const fiveNodes = sample("five").diagram!;

function getBars(tasks: Pick<Workload, "waiting" | "workers">) {
  return getWorkloadBars({ state: "creating", ...tasks }, fiveNodes);
}

it("needs both a workload and a diagram", () => {
  expect(getWorkloadBars(null, fiveNodes).size).toBe(0);
  expect(getWorkloadBars(workload(fiveNodes), null).size).toBe(0);
});

it("has bars only for the leader and for nodes with a worker", () => {
  const workers = {
    first: { node: "node-2", queue: 1 },
    second: { node: "node-3", queue: 1 },
    withoutNode: { queue: 7 },
  };
  expect([...getBars({ workers }).keys()]).toEqual(["node-1", "node-2", "node-3"]);
});

it("shows only the unassigned tasks in the leader's bar, which is full at 500", () => {
  const workers = { formerWorkerOnLeader: { node: "node-1", queue: 4, gone: true } };
  expect(getBars({ waiting: 250, workers }).get("node-1")).toEqual({
    fraction: 250 / 500,
    tone: "lead",
    // Alternative labels, longest first.
    variants: ["250 unassigned", "250 waiting", "250"],
  });
});

it("shows the queue and the rate in a worker's bar, which is full at 24", () => {
  const workers = { live: { node: "node-2", queue: 12, rate: 20.4 } };
  expect(getBars({ workers }).get("node-2")).toMatchObject({
    fraction: 12 / 24,
    tone: "worker",
    variants: ["12 queued · 20/s", "12 · 20/s", "12"],
  });
});

it("shows a node's orphaned tasks instead of its queue", () => {
  // A node registers as a new worker in each session. When the session ends, the worker is `gone` and its queued
  // tasks are orphaned.
  const workers = {
    previousSession: { node: "node-3", queue: 3, gone: true },
    currentSession: { node: "node-3", queue: 5, rate: 1 },
  };
  expect(getBars({ workers }).get("node-3")).toMatchObject({ tone: "fail", variants: ["3 orphaned", "3 left", "3"] });
});
