import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { repeat } from "lit/directives/repeat.js";
import type { Job } from "../../api/endpoints";
import { formatExactTime } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { JobDialog } from "./job_dialog";
import { renderJobProgress, renderJobStatus } from "./job_progress";
import { jobTitle } from "./job_summary";
import { EXPIRY_CHECK_INTERVAL_MS, recentJobs } from "./recent_jobs";
import "./job_tray.css";

/** The popover that lists the user's recent jobs. A job is a long operation on a subtree, such as a copy. */
@customElement("zs-job-tray")
export class JobTray extends AppComponent {
  constructor() {
    super();
    this.observe(() => this.services.jobs);
    // Render periodically, so that old jobs disappear from the list.
    new ClockController(this, () => EXPIRY_CHECK_INTERVAL_MS);
  }

  protected override render(): TemplateResult | typeof nothing {
    const { jobs } = this.services;
    if (!jobs.isTrayOpen) return nothing;
    return html`<section class="tray" aria-label="Jobs">
      <header>
        <h2>Jobs</h2>
        <button class="icon-btn" aria-label="Close" @click=${() => jobs.setTrayOpen(false)}>${icon("i-x")}</button>
      </header>
      <ul>
        ${repeat(
          recentJobs(jobs.all, this.view.serverNow),
          (job) => job.id,
          (job) => this.renderJob(job),
        )}
      </ul>
    </section>`;
  }

  private renderJob(job: Job): TemplateResult {
    const openDialog = () => this.services.dialogs.open(new JobDialog(job.id, { isNew: false }));
    return html`<li data-state=${job.state}>
      <button class="tray-title" @click=${openDialog}>${jobTitle(job)}</button>
      ${job.state === "running" ? [this.renderStopButton(job), renderJobProgress(job)] : this.renderEndTime(job)}
      ${renderJobStatus(job)}
    </li>`;
  }

  private renderStopButton(job: Job): TemplateResult {
    return html`<button
      class="btn-quiet"
      ?disabled=${job.canceling}
      aria-label="Stop: ${jobTitle(job)}"
      @click=${() => void this.services.jobs.cancel(job.id)}
    >
      Stop
    </button>`;
  }

  private renderEndTime({ ended_at: endedAtMs }: Job): TemplateResult | typeof nothing {
    if (!endedAtMs) return nothing;
    return html`<time data-tooltip="Finish time">${formatExactTime(endedAtMs, this.view.serverNow)}</time>`;
  }
}
