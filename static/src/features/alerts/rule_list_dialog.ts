import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { AlertRules } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { capitalize } from "../../format/text";
import { formatTimestamp } from "../../format/times";
import { Dialog } from "../../ui/dialog";
import { closeButton, messageDialog, note, problemNote } from "../../ui/form";
import { icon } from "../../ui/icons";
import { TopicController } from "../../ui/topic_controller";
import { RuleDialog } from "./rule_dialog";
import { getRuleConfigs, RULE_KINDS, type RuleConfig } from "./rule_kinds";
import "./rules.css";

const TITLE = "Alert rules";

const NO_RECEIVERS_NOTE = html`<p class="rules-note">
  No receivers are configured, so alerts appear only in the dashboard. To send them to Slack, email, PagerDuty or a
  webhook, see <code>docs/operations/alerts.md</code>.
</p>`;

/** Lists the alert rules, each with a button that opens the rule editor. */
@customElement("zs-rule-list-dialog")
export class RuleListDialog extends Dialog {
  readonly kind = "rules";

  @state() private ruleSet: AlertRules | null = null;
  /** The live alert state, which includes a description of each rule. */
  private readonly alerts = new TopicController(this, () => "alerts" as const, { live: true });

  /** Loads the rules with GET, or resets them to the configured ones with DELETE. Both return the rules in effect. */
  private readonly loadOrResetTask = new Task(this, {
    autoRun: false,
    task: ([method]: ["GET" | "DELETE"]) => this.services.api.request(method, "/api/alerts"),
    onComplete: (outcome) => {
      if (outcome.ok) this.ruleSet = outcome.value;
    },
  });

  override connectedCallback(): void {
    super.connectedCallback();
    void this.loadOrResetTask.run(["GET"]);
  }

  protected override render(): TemplateResult {
    const { ruleSet } = this;
    const problem = this.loadOrResetTask.value?.problem ?? null;
    if (!ruleSet) return messageDialog(TITLE, problem ? problemNote(problem) : html`<p>Loading…</p>`, this.close);
    const rules = Object.entries(getRuleConfigs(ruleSet));
    return html`<h2 id="dialog-title">${TITLE}</h2>
      <ul class="rules">
        ${rules.map(([name, rule]) => this.renderRule(ruleSet, name, rule))}
      </ul>
      ${rules.length ? nothing : note("plain", "There are no rules, so no alerts can fire.")}
      <button type="button" class="btn-small" @click=${() => this.openEditor(ruleSet, null)}>
        ${icon("i-plus")}Add rule
      </button>
      ${this.renderRuleSourceNote(ruleSet)} ${ruleSet.receivers.length ? nothing : NO_RECEIVERS_NOTE}
      ${problemNote(problem)}
      <div class="button-row">${closeButton(this.close)}</div>`;
  }

  private renderRule(ruleSet: AlertRules, name: string, rule: RuleConfig): TemplateResult {
    const description = this.alerts.value?.rules?.[name]?.description ?? RULE_KINDS[rule.kind].description;
    return html`<li>
      <p>
        <b>${escapeInvisible(name)}</b> <span>${rule.severity ?? "warning"}</span><br />
        ${capitalize(escapeInvisible(description))}
        ${rule.to?.length ? html`<br />Receivers: ${escapeInvisible(rule.to.join(", "))}` : nothing}
      </p>
      <button type="button" class="btn-line" @click=${() => this.openEditor(ruleSet, name)}>
        Edit<span class="visually-hidden"> ${escapeInvisible(name)}</span>
      </button>
    </li>`;
  }

  /** Says whether the rules come from the configuration or were edited here, and offers to reset edited rules. */
  private renderRuleSourceNote({ user = "", changed_at: changedAt }: AlertRules): TemplateResult {
    if (changedAt === undefined) {
      return html`<p class="rules-note">
        These rules come from the configuration. Once you edit them here, the edited rules override the configured ones.
      </p>`;
    }
    return html`<p class="rules-note">
      Edited by ${escapeInvisible(user)} on ${formatTimestamp(changedAt)}.
      <button type="button" class="btn-text" @click=${() => void this.loadOrResetTask.run(["DELETE"])}>
        Reset to configured rules
      </button>
    </p>`;
  }

  /** Edits the named rule, or a new rule if `name` is null. The editor's callback reopens this list. */
  private openEditor(ruleSet: AlertRules, name: string | null): void {
    const { dialogs } = this.services;
    dialogs.open(new RuleDialog(ruleSet, name, () => dialogs.open(new RuleListDialog())));
  }
}
