// Computes the bar that shows the queued tasks of each node (client process) while the lab's workload runs. The leader
// assigns the tasks, and the other nodes are workers that run them.
import type { Diagram, Workload } from "../../live/protocol";
import { formatTaskRate } from "./workload_status";

export interface WorkloadBar {
  /** How full the bar is, from 0 to 1. */
  fraction: number;
  tone: "worker" | "lead" | "fail";
  /** Alternative labels, longest first. */
  variants: string[];
}

// The numbers of tasks at which a bar is full. They match the backend's limits.
const MAX_WORKER_QUEUE = 24;
const MAX_UNASSIGNED_TASKS = 500;

/** Returns the bars by node ID. The leader's bar shows the unassigned tasks, and a worker's bar shows its queue. */
export function getWorkloadBars(workload: Workload | null, diagram: Diagram | null): Map<string, WorkloadBar> {
  const bars = new Map<string, WorkloadBar>();
  if (!workload || !diagram) return bars;
  for (const { id } of Object.values(diagram.nodes)) {
    const bar = id === diagram.leader ? getLeaderBar(workload) : getWorkerBar(workload, id);
    if (bar) bars.set(id, bar);
  }
  return bars;
}

function getLeaderBar({ waiting = 0 }: Workload): WorkloadBar {
  const variants = [`${waiting} unassigned`, `${waiting} waiting`, `${waiting}`];
  return { fraction: waiting / MAX_UNASSIGNED_TASKS, tone: "lead", variants };
}

function getWorkerBar(workload: Workload, nodeId: string): WorkloadBar | null {
  // A node registers as a new worker in each session, so one node can have several workers.
  const workers = Object.values(workload.workers ?? {}).filter((worker) => worker.node === nodeId);
  // Tasks in the queue of a worker that is gone are orphaned until the leader reassigns them.
  const orphaned = sum(workers.map(({ gone, queue = 0 }) => (gone ? queue : 0)));
  if (orphaned > 0) {
    const variants = [`${orphaned} orphaned`, `${orphaned} left`, `${orphaned}`];
    return { fraction: orphaned / MAX_WORKER_QUEUE, tone: "fail", variants };
  }
  // A node without a live worker has no bar. `every` is also true for a node that never registered.
  if (workers.every((worker) => worker.gone)) return null;
  const queued = sum(workers.map((worker) => worker.queue ?? 0));
  const rate = formatTaskRate(sum(workers.map((worker) => worker.rate ?? 0)));
  const variants = [`${queued} queued · ${rate}`, `${queued} · ${rate}`, `${queued}`];
  return { fraction: queued / MAX_WORKER_QUEUE, tone: "worker", variants };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
