import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { TopicController } from "../../ui/topic_controller";
import "./workload_form";
import { renderWorkloadProgress } from "./workload_progress";
import "./workload_panel.css";
import "./workload_progress.css";

const AGE_INTERVAL_MS = 1_000;

/** The section of the lab page that starts the master-worker workload and shows its progress. */
@customElement("zs-workload-panel")
export class WorkloadPanel extends AppComponent {
  private readonly workload = new TopicController(this, () => "workload");

  constructor() {
    super();
    // While tasks are waiting, update the age of the oldest one every second. An interval of 0 stops the timer.
    new ClockController(this, () => (this.workload.value?.waiting ? AGE_INTERVAL_MS : 0));
  }

  protected override render(): TemplateResult | typeof nothing {
    const { view } = this;
    // The backend reports the state "" if there is no workload.
    const workload = this.workload.value?.state === "" ? null : this.workload.value;
    const canRun = view.permissions.has("workload.run") && !view.readOnly;
    if (!canRun && !workload) return nothing;
    return html`<section class="workload" aria-labelledby="workload-title">
      <h2 id="workload-title">Master-worker workload</h2>
      <p class="workload-description">
        The leader acts as the master: it moves tasks from /tasks to its workers under /assign. Results appear under
        /status. Each move is one transaction, so every task gets exactly one result, even when nodes fail.
      </p>
      ${canRun ? html`<zs-workload-form .workload=${workload}></zs-workload-form>` : nothing}
      ${workload ? renderWorkloadProgress(view, workload) : nothing}
    </section>`;
  }
}
