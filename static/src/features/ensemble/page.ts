import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { isServing } from "../../format/servers";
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
import { renderServerCards, renderServerTable } from "./server_table";
import "../../ui/styles/status_page.css";
import "./page.css";

/** The Servers page: the quorum, charts, the table of servers, maintenance, the configuration and leader history. */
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
    const charts = html`<zs-metric-charts .details=${details}></zs-metric-charts>`;

    // Put the table above the charts during playback, because charts are not recorded. Do the same during an outage,
    // when the charts have no current values but the table has the last seen zxids.
    const members = Object.values(view.ensemble?.servers ?? {});
    const showsTableFirst = view.playback !== null || (members.length > 0 && !members.some(isServing));
    const chartsAboveTable = showsTableFirst ? nothing : charts;
    const chartsBelowTable = showsTableFirst ? charts : nothing;

    // In the teaching lab, a class can be asked a question about the cluster. While the question is open, hide the
    // server cards, the maintenance actions and the leader history, because they could reveal the answer.
    const hidesExplanations = overviewHooks.hidesExplanations(view);
    const serverCards = showsTableFirst || hidesExplanations ? nothing : renderServerCards(view);
    const maintenanceActions = hidesExplanations ? nothing : this.renderActions();
    const leaderHistory = hidesExplanations ? nothing : renderLeaderHistory(view, servers);

    return html`<div class="status-page">
      ${renderQuorumSummary(view, servers, error, serverCards)} ${chartsAboveTable} ${renderServerTable(view, details)}
      ${renderRollingRestart(view, servers?.restart)} ${maintenanceActions} ${chartsBelowTable}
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
