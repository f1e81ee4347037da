// Shows the lab's workload: a caption, and a bar of queued tasks under each node's text. Coordinates are relative to
// the center of the node's ring.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { clamp, formatCount, formatTaskRate, sum } from "../../format/numbers";
import type { Diagram, Workload } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { firstFit, textWidth } from "../../ui/text_width";
import { getBaseline, type SlotGrid } from "./slot_grid";
import "./workload.css";

/** Returns the workload while it is creating tasks or finishing the remaining ones. */
export function getActiveWorkload(view: ViewState): Workload | null {
  const workload = view.store.value("workload");
  return workload?.state === "creating" || workload?.state === "finishing" ? workload : null;
}

export function describeWorkload(workload: Workload): string {
  const { tasks = 0, done = 0, rate = 0, violation_count: violationCount = 0 } = workload;
  const violations = violationCount > 0 ? `; ${formatCount(violationCount)} lost or run twice` : "";
  return `${formatCount(done)} of ${formatCount(tasks)} tasks are done, ${formatTaskRate(rate)}${violations}.`;
}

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
  const orphaned = sum(workers.map(({ gone, queue_length: queue = 0 }) => (gone ? queue : 0)));
  if (orphaned > 0) {
    const variants = [`${orphaned} orphaned`, `${orphaned} left`, `${orphaned}`];
    return { fraction: orphaned / MAX_WORKER_QUEUE, tone: "fail", variants };
  }
  // A node without a live worker has no bar. `every` is also true for a node that never registered.
  if (workers.every((worker) => worker.gone)) return null;
  const queued = sum(workers.map((worker) => worker.queue_length ?? 0));
  const rate = formatTaskRate(sum(workers.map((worker) => worker.rate ?? 0)));
  const variants = [`${queued} queued · ${rate}`, `${queued} · ${rate}`, `${queued}`];
  return { fraction: queued / MAX_WORKER_QUEUE, tone: "worker", variants };
}

const BAR_HEIGHT = 6;
const FONT_SIZE = 14;

const BAR_PADDING = 6;
const LABEL_HEIGHT = 19;

/** Adds space for the bars under each row. */
export function withWorkloadSpace(slots: SlotGrid): SlotGrid {
  const workloadHeight = BAR_HEIGHT + BAR_PADDING + (hasLabels(slots) ? LABEL_HEIGHT : 0);
  return {
    ...slots,
    workloadHeight,
    rowHeight: slots.rowHeight + workloadHeight,
    height: slots.height + workloadHeight * slots.rows,
  };
}

const TEXT_TO_BAR_GAP = 10;

/** Returns the distance from a node's center to its bar. All bars of a row are aligned. */
export function getWorkloadBarTop(slots: SlotGrid): number {
  return getBaseline(slots, slots.lineCount - 1) + TEXT_TO_BAR_GAP;
}

/** Returns half the width of the bar or of its label, whichever is wider. */
export function getWorkloadBarHalfWidth(bar: WorkloadBar, slots: SlotGrid): number {
  return Math.max(getBarWidth(slots), textWidth(getLabel(bar, slots), FONT_SIZE)) / 2;
}

/** The space between the outline of the bar and its fill. */
const FILL_INSET = 1;
const MIN_FILL_WIDTH = 2;
const BAR_TO_LABEL_BASELINE = 16;

export function renderWorkloadBar(bar: WorkloadBar, slots: SlotGrid): SVGTemplateResult {
  const width = getBarWidth(slots);
  const top = getWorkloadBarTop(slots);
  const fillWidth = clamp(bar.fraction, 0, 1) * (width - 2 * FILL_INSET);
  const fill = svg`<rect class="load-full" x=${-width / 2 + FILL_INSET} y=${top + FILL_INSET}
    width=${Math.max(MIN_FILL_WIDTH, fillWidth)} height=${BAR_HEIGHT - 2 * FILL_INSET} rx="1"></rect>`;
  const label = getLabel(bar, slots);
  const labelBaseline = top + BAR_HEIGHT + BAR_TO_LABEL_BASELINE;
  return svg`<g class="load is-${bar.tone}" data-tooltip=${bar.variants[0]}>
    <rect class="load-track" x=${-width / 2} y=${top} width=${width} height=${BAR_HEIGHT} rx="2"></rect>
    ${fillWidth > 0 ? fill : nothing}
    ${label ? svg`<text class="load-label" y=${labelBaseline} font-size=${FONT_SIZE}>${label}</text>` : nothing}
  </g>`;
}

function hasLabels(slots: SlotGrid): boolean {
  return slots.rows === 1;
}

const MIN_WIDE_SLOT_PX = 66;
/** The sum of a label's left and right margins within its slot. */
const LABEL_MARGINS = 4;

/** Returns the longest label that fits under the bar, or "" if there is no space for one. */
function getLabel({ variants }: WorkloadBar, slots: SlotGrid): string {
  if (!hasLabels(slots)) return "";
  // `variants` has the longest label first and a bare number last. Narrow slots all use the number, to look uniform.
  const isNarrowSlot = slots.slotWidth < MIN_WIDE_SLOT_PX;
  return firstFit(isNarrowSlot ? variants.slice(-1) : variants, slots.slotWidth - LABEL_MARGINS, FONT_SIZE);
}

const MIN_BAR_WIDTH = 24;
const MAX_BAR_WIDTH = 72;
const BAR_WIDTH_PER_RING_RADIUS = 1.5;
/** The sum of a bar's left and right margins within its slot. */
const BAR_MARGINS = 10;

function getBarWidth(slots: SlotGrid): number {
  const preferredWidth = Math.max(MIN_BAR_WIDTH, slots.ringRadius * BAR_WIDTH_PER_RING_RADIUS);
  const availableWidth = slots.slotWidth - BAR_MARGINS;
  return Math.round(Math.min(preferredWidth, availableWidth, MAX_BAR_WIDTH));
}
