// Tests the status of the lab's workload, which is a stream of tasks that client processes run.
import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { formatTaskRate, getActiveWorkload, describeWorkload } from "../../../src/features/overview/workload_status";
import type { Workload } from "../../../src/live/protocol";
import type { ViewState } from "../../../src/live/view";

function viewWithWorkload(data: Workload | null): ViewState {
  const view = sample("five");
  // The store ignores the frames of a topic that nothing has subscribed to.
  view.store.subscribe("workload", () => {});
  if (data) view.store.handleFrame({ type: "snapshot", topic: "workload", epoch: 1, seq: 1, data });
  return view;
}

it("treats a workload as active only while it is creating or finishing tasks", () => {
  expect(getActiveWorkload(viewWithWorkload(null))).toBeNull();
  for (const state of ["", "done"] as const) expect(getActiveWorkload(viewWithWorkload({ state }))).toBeNull();
  for (const state of ["creating", "finishing"] as const)
    expect(getActiveWorkload(viewWithWorkload({ state }))).toEqual({ state });
});

it("formats a rate with one decimal only if it is below 10", () => {
  expect([0, 0.2, 3.44, 9.96, 142.4].map(formatTaskRate)).toEqual(["0/s", "0.2/s", "3.4/s", "10/s", "142/s"]);
});

it("describes the progress, the rate and any lost or repeated tasks", () => {
  expect(describeWorkload({ state: "creating", tasks: 5_000, done: 1_200, rate: 50 })).toBe(
    "1,200 of 5,000 tasks are done, 50/s.",
  );
  expect(describeWorkload({ state: "creating", tasks: 5, done: 1, violation_count: 2 })).toBe(
    "1 of 5 tasks are done, 0/s; 2 lost or run twice.",
  );
});
