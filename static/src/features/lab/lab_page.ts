import "./lab_page.css";
import "./fault_list.css";
import "./resource_usage.css";
import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { AppComponent } from "../../ui/app_component";
import { Draft } from "../../ui/draft";
import { ClockController } from "../../ui/clock";
import { TopicController } from "../../ui/topic_controller";
import { isScenarioActive } from "../classroom";
import "../tracing";
import { renderFaultList } from "./fault_list";
import { renderHealAllButton } from "./heal_all_button";
import "./link_panel";
import { renderMembership } from "./membership";
import { renderProcesses } from "./processes";
import { renderRunButton } from "./scenario_controls";
import { renderScenarioList } from "./scenario_list";
import "./workload_panel";

/** While a scenario runs, the page is rendered more often, because it shows the elapsed time in tenths of a second. */
const SCENARIO_CLOCK_INTERVAL_MS = 250;
const IDLE_CLOCK_INTERVAL_MS = 1_000;

/**
 * The Lab page, on which users inject faults into a demo ensemble and run scenarios (scripted experiments).
 *
 * A topic is a value that the page subscribes to on the server. The controllers render the page again whenever a topic
 * changes or the clock ticks.
 */
@customElement("zs-lab-page")
export class LabPage extends AppComponent {
  /**
   * Whether a scenario started from this page pauses at its end, so that users can inspect the result before the lab is
   * reset. A `Draft` keeps its value when the user leaves the page.
   */
  private readonly holdsEndState = new Draft(this, "scenario.holdsEndState", true);

  private readonly tracing = new TopicController(this, () => "tracing");

  constructor() {
    super();
    new TopicController(this, () => "scenario");
    new ClockController(this, () =>
      isScenarioActive(this.view) ? SCENARIO_CLOCK_INTERVAL_MS : IDLE_CLOCK_INTERVAL_MS,
    );
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const scenarios = renderScenarioList(view, {
      holdsEndState: this.holdsEndState.value,
      onHoldsEndStateChange: (value) => (this.holdsEndState.value = value),
    });
    return html`<div class="lab">
      <div class="lab-header">
        <h1 class="title">Lab</h1>
        ${renderHealAllButton(view)}
      </div>
      ${renderFaultList(view)} ${scenarios}
      <zs-link-panel></zs-link-panel>
      ${renderProcesses(view)} ${this.renderTracing()} ${renderMembership(view)}
      <zs-workload-panel></zs-workload-panel>
    </div>`;
  }

  private renderTracing(): TemplateResult {
    const { view } = this;
    const holdsEndState = this.holdsEndState.value;
    // The "my-client" scenario tests the user's own ZooKeeper client. That client must be connected through the tracing
    // proxy and must have joined an election (`client.group`).
    const canTestClient = this.tracing.value?.clients.some((client) => client.group && !client.disconnected_at);
    return html`<section class="lab-section" aria-label="Client tracing">
      <h2>Client tracing</h2>
      <zs-traced-clients></zs-traced-clients>
      ${canTestClient ? renderRunButton(view, "my-client", { holdsEndState, label: "Test my client" }) : nothing}
    </section>`;
  }
}

export const renderLabPage = (): TemplateResult => html`<zs-lab-page></zs-lab-page>`;
