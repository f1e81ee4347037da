// Describes the lab's workload, which is a stream of tasks that the leader assigns and the other nodes run.
import { formatCount, formatDecimal } from "../../format/numbers";
import type { Workload } from "../../live/protocol";
import type { ViewState } from "../../live/view";

/** Returns the workload while it is creating tasks or finishing the remaining ones. */
export function getActiveWorkload(view: ViewState): Workload | null {
  const workload = view.store.value("workload");
  return workload?.state === "creating" || workload?.state === "finishing" ? workload : null;
}

/** Returns, for example, "35/s" or "3.4/s". */
export function formatTaskRate(tasksPerSecond: number): string {
  return `${formatDecimal(tasksPerSecond)}/s`;
}

export function describeWorkload(workload: Workload): string {
  const { tasks = 0, done = 0, rate = 0, violation_count: violationCount = 0 } = workload;
  const violations = violationCount > 0 ? `; ${formatCount(violationCount)} lost or run twice` : "";
  return `${formatCount(done)} of ${formatCount(tasks)} tasks are done, ${formatTaskRate(rate)}${violations}.`;
}
