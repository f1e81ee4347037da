import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { overviewHooks } from "../../live/overview";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock";
import { TopicController } from "../../ui/topic_controller";
import { canAddServer, renderAddServerButton } from "../actions";
import { renderConfiguration } from "./configuration_table";
import { renderLeaderHistory } from "./leader_history";
import "../../ui/charts/metric_charts";
import { renderQuorumSummary } from "./quorum_summary";
import { canReconfigure } from "./reconfig_dialog";
import { renderRollingRestart, renderRollingRestartButton } from "./rolling_restart";
import { renderServerTable } from "./server_table";
import "../../ui/styles/status_page.css";
import "./page.css";

/** The Servers page: the quorum, the table of servers, maintenance, charts, the configuration and leader history. */
@customElement("zs-servers-page")
export class ServersPage extends AppComponent {
  private readonly servers = new TopicController(this, () => "servers" as const);

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    const { view } = this;
    const { value: servers, error } = this.servers;
    const details = servers?.details ?? {};

    // In the teaching lab, a class can be asked a question about the cluster. While the question is open, hide the
    // maintenance actions and the leader history, because they could reveal the answer.
    const hidesExplanations = overviewHooks.hidesExplanations(view);
    const maintenanceActions = hidesExplanations ? nothing : this.renderActions();
    const leaderHistory = hidesExplanations ? nothing : renderLeaderHistory(view, servers);

    return html`<div class="status-page">
      ${renderQuorumSummary(view, servers, error)} ${renderServerTable(view, details)}
      ${renderRollingRestart(view, servers?.restart)} ${maintenanceActions}
      <zs-metric-charts .details=${details}></zs-metric-charts>
      ${renderConfiguration(view, servers)} ${leaderHistory}
    </div>`;
  }

  private renderActions(): TemplateResult {
    const addAction = html`<div class="ensemble-action">
      ${renderAddServerButton(this.view)}
      <p>Start another server, which joins the ensemble once it is in sync.</p>
    </div>`;
    const verbs = this.view.status?.lab ? "Remove" : "Add or remove";
    const reconfigAction = html`<div class="ensemble-action">
      <zs-reconfig-button></zs-reconfig-button>
      <p>${verbs} servers, or change their roles. A preview shows the effect on the quorum.</p>
    </div>`;
    return html`${renderRollingRestartButton(this.view, this.servers.value?.restart)}
    ${canAddServer(this.view) ? addAction : nothing} ${canReconfigure(this.view) ? reconfigAction : nothing}`;
  }
}
