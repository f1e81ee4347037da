import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { EXPIRY_CHECK_INTERVAL_MS, recentJobs } from "./recent_jobs";
import "./job_tray.css";

/**
 * The button in the top bar that toggles the job tray, which lists long-running operations such as copying a subtree.
 * The button is hidden while there are no recent jobs.
 */
@customElement("zs-job-tray-button")
export class JobTrayButton extends AppComponent {
  constructor() {
    super();
    this.observe(() => this.services.jobs);
    // Render periodically, so that the button disappears once the last job is no longer recent.
    new ClockController(this, () => EXPIRY_CHECK_INTERVAL_MS);
  }

  protected override render(): TemplateResult | typeof nothing {
    const { jobs } = this.services;
    if (!recentJobs(jobs.all, this.view.serverNow).length) return nothing;
    const runningCount = jobs.running.length;
    const label = `Jobs: ${runningCount || "none"} running`;
    return html`<button
      class="icon-btn tray-button"
      aria-label=${label}
      data-tooltip=${label}
      aria-expanded=${jobs.isTrayOpen}
      @click=${() => jobs.setTrayOpen(!jobs.isTrayOpen)}
    >
      ${icon("i-jobs")}${runningCount > 0 ? html`<b>${runningCount}</b>` : nothing}
    </button>`;
  }
}
