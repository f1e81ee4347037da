import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { capitalize } from "../../format/text";
import { formatDuration, formatPointInTime, formatTimeAgo } from "../../format/times";
import { getFiringAlerts } from "../../live/alerts";
import type { Alert, AlertRule, Alerts } from "../../live/protocol";
import { timeTravelLink } from "../../playback/point_in_time";
import { AppComponent } from "../../ui/app_component";
import { ClockController } from "../../ui/clock_controller";
import { icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import { overviewHooks } from "../overview";
import { renderDeliveryNotes } from "./delivery_notes";
import { RuleListDialog } from "./rule_list_dialog";
import "../../ui/styles/status_page.css";
import "./page.css";

const STATE_LABELS: Record<NonNullable<AlertRule["state"]>, string> = {
  inactive: "OK",
  pending: "Pending",
  firing: "Firing",
  unknown: "No data",
};

/** The Alerts page: firing alerts, the delivery status, the rules, and recently resolved alerts. */
@customElement("zs-alerts-page")
export class AlertsPage extends AppComponent {
  private readonly alerts = new TopicController(this, () => "alerts" as const);

  constructor() {
    super();
    new ClockController(this);
  }

  protected override render(): TemplateResult {
    if (overviewHooks.hidesExplanations(this.view)) {
      return renderPage(renderEmptyState("Alerts are hidden while a classroom question is open."));
    }
    const alerts = this.alerts.value;
    if (!alerts) return renderPage(renderEmptyState("No data yet."));
    return renderPage(
      [this.renderFiringAlerts(alerts), renderDeliveryNotes(this.view, alerts)],
      [this.renderRules(alerts), this.renderResolvedAlerts(alerts)],
    );
  }

  private renderFiringAlerts(alerts: Alerts): TemplateResult {
    const firing = getFiringAlerts(alerts);
    if (!firing.length) return renderEmptyState(summarizeRules(alerts));
    return html`<ul class="alerts-list" aria-label="Firing alerts">
      ${firing.map((alert) => this.renderFiringAlert(alert))}
    </ul>`;
  }

  private renderFiringAlert(alert: Alert): TemplateResult {
    // An alert is `recovering` if its condition has cleared, but not yet for long enough to resolve it. Its row is
    // toned down, while its text keeps the actual severity.
    const rowSeverity = alert.recovering ? "info" : alert.severity;
    const status = formatAlertStatus(alert);
    return html`<li class="alerts-row" data-severity=${rowSeverity}>
      ${icon(rowSeverity === "info" ? "i-info" : "i-warn")}
      <div>
        <p class="alerts-message">${escapeInvisible(alert.message)}</p>
        <p class="alerts-details">
          <b>${alert.severity}</b> · ${escapeInvisible(alert.rule)} · since ${this.renderTime(alert.since)},
          ${formatTimeAgo(this.view.now - alert.since)} ${status ? html`· <b>${status}</b>` : nothing}
        </p>
      </div>
    </li>`;
  }

  private renderRules({ rules = {} }: Alerts): TemplateResult {
    const rows = Object.entries(rules).map(
      ([name, { state = "inactive", severity, description }]) =>
        html`<tr data-state=${state}>
          <th scope="row">${escapeInvisible(name)}</th>
          <td class="alerts-state">${STATE_LABELS[state]}</td>
          <td>${severity}</td>
          <td>${capitalize(escapeInvisible(description))}</td>
        </tr>`,
    );
    const content = rows.length
      ? renderTable(["Name", "State", "Severity", "Condition"], rows)
      : html`<p class="alerts-note">No rules.</p>`;
    return html`<section class="alerts-rules" aria-labelledby="alerts-rules">
      <header class="status-header">
        <h2 id="alerts-rules">Rules</h2>
        ${this.renderEditButton()}
      </header>
      ${content}
    </section>`;
  }

  private renderEditButton(): unknown {
    if (!this.view.permissions.has("alerts.change")) return nothing;
    const open = () => this.services.dialogs.open(new RuleListDialog());
    return html`<button class="btn-small" ?disabled=${this.view.connection.stale} @click=${open}>Edit rules…</button>`;
  }

  private renderResolvedAlerts({ resolved = {} }: Alerts): unknown {
    // The keys are serial numbers.
    const newestFirst = Object.entries(resolved).sort(([a], [b]) => Number(b) - Number(a));
    if (!newestFirst.length) return nothing;
    const rows = newestFirst.map(
      ([, alert]) =>
        html`<tr>
          <td>${this.renderTime(alert.since)}</td>
          <td>${formatDuration(alert.ended_at - alert.since)}</td>
          <td>${alert.severity}</td>
          <td>${escapeInvisible(alert.message)}</td>
        </tr>`,
    );
    return html`<section class="alerts-resolved" aria-labelledby="alerts-resolved">
      <header class="status-header"><h2 id="alerts-resolved">Recently resolved</h2></header>
      ${renderTable(["Started", "Duration", "Severity", "Message"], rows)}
    </section>`;
  }

  private renderTime(at: number): unknown {
    return timeTravelLink(this.view, at, formatPointInTime(at, this.view.now));
  }
}

function renderPage(status: unknown, sections: unknown = nothing): TemplateResult {
  return html`<div class="status-page">
    <div>
      <h1 class="title">Alerts</h1>
      ${status}
    </div>
    ${sections}
  </div>`;
}

function formatAlertStatus(alert: Alert): string {
  if (alert.unknown) return "no current data";
  return alert.recovering ? "recovering" : "";
}

function renderEmptyState(text: string): TemplateResult {
  return html`<p class="alerts-empty">${text}</p>`;
}

function renderTable(columns: string[], rows: TemplateResult[]): TemplateResult {
  return html`<table class="alerts-table">
    <thead>
      <tr>
        ${columns.map((label) => html`<th scope="col">${label}</th>`)}
      </tr>
    </thead>
    <tbody>
      ${rows}
    </tbody>
  </table>`;
}

/** Describes the rules while none of them is firing. */
function summarizeRules({ rules = {} }: Alerts): string {
  const names = Object.keys(rules);
  if (!names.length) return "This cluster has no alert rules.";
  const unknown = names.filter((name) => rules[name]!.state === "unknown");
  const pending = names.filter((name) => rules[name]!.state === "pending");
  if (unknown.length === names.length) return "The rules cannot be evaluated because there is no data.";
  const sentences = [`No alerts are firing. ${pluralize(names.length - unknown.length, "rule")} evaluated.`];
  if (pending.length) sentences.push(`Pending: ${pending.join(", ")}.`);
  if (unknown.length) sentences.push(`No data: ${unknown.join(", ")}.`);
  return escapeInvisible(sentences.join(" "));
}
