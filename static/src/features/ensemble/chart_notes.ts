// The notes below the charts of the Servers page.
import { html, nothing } from "lit";
import type { Charts, Servers } from "../../live/protocol";
import type { ChartData, ChartMetric, MetricKind } from "./chart_data";
import { renderMissingSource } from "./missing_metrics";

/** Explains why charts or lines are missing. `range` is a phrase such as "the last 2 hours". */
export function renderMissingChartNotes(data: ChartData, details: Servers["details"], range: string): unknown[] {
  const serverIds = Object.keys(details);
  const hasKind = (kind: MetricKind): boolean => data.metrics.some((metric) => metric.kind === kind);
  // Both metrics come from ZooKeeper's `mntr` command. If only the fsync time is missing, there were no fsyncs.
  const hasNoFsyncs = hasKind("request_rate") && !hasKind("fsync");
  const notes = [
    renderMissingSource(serverIds, details, "mntr", "No fsync time, rates, watches or data size"),
    // If Zooscope is configured to hide some znodes, it withholds the totals that would include them.
    renderMissingSource(serverIds, details, "hidden", "No watches, znodes or data size"),
    hasNoFsyncs ? html`No fsyncs were observed in ${range}: nothing was written, or forceSync is off.` : nothing,
  ];
  return notes.map((note) => (note === nothing ? nothing : html`<div class="charts-note">${note}</div>`));
}

/** Returns whether a metric counts outstanding requests and is always zero. A note then replaces its chart. */
export function isEmptyRequestQueue({ kind, series }: ChartMetric): boolean {
  return kind === "outstanding" && series.every(({ max }) => !max.some(Boolean));
}

export function renderEmptyQueueNote(data: ChartData, range: string): unknown {
  if (!data.metrics.some(isEmptyRequestQueue)) return nothing;
  return html`<p class="charts-note">No outstanding requests were observed in ${range}.</p>`;
}

/** Warns if the backend has a problem with storing the chart data, or keeps it only in memory. */
export function renderStorageNote({ problem, persistent }: Charts): unknown {
  if (problem) return html`<p class="charts-note" data-tone="problem"><b>${problem.message}</b> ${problem.hint}</p>`;
  if (persistent) return nothing;
  return html`<p class="charts-note">Chart data is stored in memory and is lost when Zooscope restarts.</p>`;
}
