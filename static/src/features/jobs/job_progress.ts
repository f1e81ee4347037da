import { html, nothing, type TemplateResult } from "lit";
import type { Job } from "../../api/endpoints";
import { styles } from "../../ui/styles_directive";
import { isDryRun, jobTitle } from "./job_summary";
import "./jobs.css";

const STATE_LABELS: Record<Job["state"], string> = {
  running: "Running.",
  done: "Done.",
  failed: "Failed.",
  canceled: "Stopped.",
  unknown: "Outcome unknown.",
};

const INDETERMINATE_BAR_WIDTH = "30%";

/**
 * Renders a progress bar, which is indeterminate while the total is unknown. After the job has ended, the bar remains
 * only to show how much of a known total was applied.
 */
export function renderJobProgress(job: Job): TemplateResult | typeof nothing {
  const processedCount = job.done;
  const total = job.total ?? 0;
  const hasTotal = total > 0;
  const hasAppliedChanges = hasTotal && processedCount !== 0 && !isDryRun(job);
  const showsBar = job.state === "running" || hasAppliedChanges;
  if (!showsBar) return nothing;
  const width = hasTotal ? `${(Math.min(1, processedCount / total) * 100).toFixed(2)}%` : INDETERMINATE_BAR_WIDTH;
  return html`<div
    class="job-bar"
    role="progressbar"
    aria-label=${jobTitle(job)}
    aria-valuemin="0"
    aria-valuemax=${hasTotal ? total : nothing}
    aria-valuenow=${hasTotal ? processedCount : nothing}
    data-state=${job.state}
    data-has-total=${hasTotal}
  >
    <i style=${styles({ width })}></i>
  </div>`;
}

/** Renders the job's state and message. With `announce`, screen readers read out each change. */
export function renderJobStatus(job: Job, { announce = false } = {}): TemplateResult {
  const label = job.state === "running" && job.canceling ? "Stopping…" : STATE_LABELS[job.state];
  return html`<p class="job-status" aria-live=${announce ? "polite" : nothing} data-state=${job.state}>
    <b>${label}</b> ${job.message}
  </p>`;
}
