import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible, renderMessage } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { capitalize } from "../../format/text";
import { formatPointInTime } from "../../format/times";
import type { AlertRule, Alerts, Delivery, Route } from "../../live/protocol";
import { AppComponent } from "../../ui/app_component";
import { note } from "../../ui/form";
import { TopicController } from "../../ui/topic_controller";
import { renderSection } from "./fragments";
import { renderStatusLabel } from "./problems";
import { openRuleDialog } from "./rule_actions";
import { TEST_TIMEOUT_MS } from "./rule_dialog";

const DELIVERY_LABELS = {
  ok: renderStatusLabel("healthy", "Delivering"),
  failing: renderStatusLabel("critical", "Failing"),
  unknown: renderStatusLabel("unknown", "Nothing sent yet"),
};

const ROUTED_PROBLEMS: Record<NonNullable<Route["severity"]>, string> = {
  advice: "Advice, warnings and critical problems",
  warning: "Warnings and critical problems",
  critical: "Critical problems",
};

const LOST_RECEIVERS_NOTE =
  "The receivers that this rule names have been removed. " +
  "Its problems are now sent like any other problem, as described under Receivers.";

/** The sections of the Health page about the receivers of notifications, and about the user's own rules. */
@customElement("zs-notifications")
export class Notifications extends AppComponent {
  private readonly alerts = new TopicController(this, () => "alerts" as const);
  private hasLoaded = false;

  protected override render(): unknown {
    const alerts = this.alerts.value;
    return alerts ? [this.renderReceivers(alerts), this.renderRules(alerts)] : nothing;
  }

  /** Follows a link such as /health#rules. The browser cannot, because the section appears after the page has loaded. */
  protected override updated(): void {
    if (this.hasLoaded || !this.alerts.value) return;
    this.hasLoaded = true;
    const label = /^#(rules|silences|receivers)$/.exec(location.hash)?.[1];
    if (label) document.querySelector(`section[aria-label=${capitalize(label)}]`)?.scrollIntoView({ block: "center" });
  }

  private renderReceivers({ receivers = {}, routes = [], sender, heartbeat }: Alerts): TemplateResult {
    const items = Object.entries(receivers).map(([name, delivery]) => this.renderReceiver(name, delivery));
    const notes = items.length ? routes.map(describeRoute) : [];
    const canManage = this.view.role === "admin";
    const link = (label: string) => html`<a class="health-link" href=${clusterUrl("/receivers")}>${label}</a>`;
    const advice = canManage ? link("Add a receiver") : "Ask an admin to add one.";
    const hasReceivers = items.length > 0;
    const emptyNote = html`<p class="health-note">
      No receivers are configured, so no notifications are sent. ${advice}
    </p>`;
    if (heartbeat) items.push(this.renderReceiver("Heartbeat URL", heartbeat, false));
    if (sender === "another") notes.push("Another Zooscope instance sends the notifications.");
    if (sender === "unknown")
      notes.push("No bridge is elected to send notifications, so they may arrive more than once.");
    const bridges = this.view.unreachableBridges.join(", ");
    const bridgeWarning = html`<b>Bridge down: ${bridges}.</b> If the last bridge also fails, this cluster is not
      monitored and no notifications are sent.`;
    const footer = html`${hasReceivers ? nothing : emptyNote}
    ${notes.map((text) => html`<p class="health-note">${renderMessage(text)}</p>`)}
    ${bridges ? note("problem", bridgeWarning) : nothing}`;
    return renderSection("Receivers", items, {
      footer,
      action: canManage && hasReceivers ? link("Manage receivers") : nothing,
    });
  }

  private renderReceiver(
    name: string,
    { state, queued, dropped, since, error }: Delivery,
    canTest = true,
  ): TemplateResult {
    const facts = [
      since && `Since ${formatPointInTime(since, this.view.now)}.`,
      queued && `${pluralize(queued, "notification")} queued.`,
      dropped && `${pluralize(dropped, "notification")} dropped.`,
      (state === "failing" || dropped) && error && `Last error: ${escapeInvisible(error)}`,
    ].filter(Boolean);
    return html`<li>
      <p class="health-item-header">
        <b>${escapeInvisible(name)}</b> ${DELIVERY_LABELS[state]}
        ${canTest ? this.renderButton("Send test", name, () => this.sendTest(name)) : nothing}
      </p>
      ${facts.length ? html`<p>${facts.join(" ")}</p>` : nothing}
    </li>`;
  }

  private renderRules({ rules = {} }: Alerts): TemplateResult {
    const items = Object.entries(rules).map(([name, rule]) => this.renderRule(name, rule));
    const emptyNote = html`<p class="health-note">
      None. A rule reports a changed znode, a new leader, or a threshold that you choose.
    </p>`;
    return renderSection("Rules", items, {
      count: items.length,
      action: this.renderButton("Add rule…", "", () => openRuleDialog(this.services, null)),
      footer: items.length ? nothing : emptyNote,
    });
  }

  private renderRule(name: string, rule: AlertRule): TemplateResult {
    const { severity, description, receivers = [] } = rule;
    const editButton = this.renderButton("Edit…", name, () => openRuleDialog(this.services, name));
    const summary = html`${capitalize(severity)} if ${renderMessage(description)}.
    ${rule.has_lost_receivers ? html`<b>${LOST_RECEIVERS_NOTE}</b>` : nothing} Notifies
    ${escapeInvisible(receivers.join(", ")) || "nobody"}.`;
    return html`<li>
      <p class="health-item-header"><b>${escapeInvisible(name)}</b> ${rule.is_configured ? nothing : editButton}</p>
      <p class="health-note">
        ${description ? summary : "Skipped, because this release does not know its kind or settings."}
        ${rule.is_configured ? "Set in the configuration file." : nothing}
      </p>
    </li>`;
  }

  /** Renders an action, if the user may change the alerts. `subject` completes its name for screen readers. */
  private renderButton(label: string, subject: string, run: () => unknown): unknown {
    const { permissions, connection } = this.view;
    if (!permissions.has("alerts.change")) return nothing;
    const name = subject ? `${label} ${subject}` : nothing;
    return html`<button class="health-link" aria-label=${name} ?disabled=${connection.stale} @click=${run}>
      ${label}
    </button>`;
  }

  private async sendTest(receiver: string): Promise<void> {
    const { api, toasts } = this.services;
    const title = `Test notification to ${receiver}`;
    const toastId = toasts.add("note", title, "Sending…");
    const outcome = await api.request("POST", "/api/alerts/notify", { body: { receiver }, timeoutMs: TEST_TIMEOUT_MS });
    const error = outcome.ok ? outcome.value.error : outcome.error?.message;
    const status = outcome.ok ? outcome.value.http_status : 0;
    const success = status ? `The webhook answered HTTP ${status}.` : "Delivered.";
    toasts.replace(toastId, error ? "problem" : "done", title, error ? `Failed. ${error}` : success);
  }
}

function describeRoute({ to = [], severity = "warning", checks = [] }: Route): string {
  const source = checks.length ? ` from ${checks.join(", ")}` : "";
  return `${ROUTED_PROBLEMS[severity]}${source} go to ${to.length ? to.join(", ") : "all receivers"}.`;
}
