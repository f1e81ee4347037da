import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { AlertRules, RuleTestResult } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import type { AlertRule } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { checkbox, type Choice, radioGroup, textField } from "../../ui/form_fields";
import { FormController } from "../../ui/form_controller";
import { getRuleConfigs, RULE_KINDS, type RuleConfig, type RuleField, type RuleKind } from "./rule_kinds";
import { renderTestResult } from "./rule_test_result";
import "./rules.css";

/** The timeout is long, because a test waits until the notification has been delivered to each receiver. */
const TEST_TIMEOUT_MS = 70_000;

const NEW_RULE: RuleConfig = { kind: "no-fault-tolerance" };

const KIND_CHOICES = Object.entries(RULE_KINDS).map(([kind, { label, description }]) => ({
  value: kind as RuleKind,
  label,
  description,
}));

const SEVERITY_CHOICES: Choice<AlertRule["severity"]>[] = [
  { value: "critical", label: "Critical", description: "Needs immediate action." },
  { value: "warning", label: "Warning", description: "Needs attention soon." },
  { value: "info", label: "Info", description: "Needs no action." },
];

const PERIOD_FIELDS: RuleField[] = [
  {
    setting: "for",
    label: "Pending period (seconds)",
    hint: "How long the condition must hold before the alert fires.",
    placeholder: "10",
  },
  {
    setting: "clear_for",
    label: "Recovery period (seconds)",
    hint: "How long it must be clear before the alert resolves.",
    placeholder: "10",
  },
];

/** Adds, edits, tests or deletes one alert rule. The API replaces all rules at once, so each save sends every rule. */
@customElement("zs-rule-dialog")
export class RuleDialog extends Dialog {
  readonly kind = "rules";

  @state() private name: string;
  /** The rule being edited. A numeric setting becomes a string once its field has been edited. */
  @state() private draft: RuleConfig;
  @state() private testResult: RuleTestResult | null = null;
  @state() private isTesting = false;
  private isEdited = false;

  private readonly form = new FormController(this, {
    describe: () => this.heading,
    isValid: () => this.isValid,
    send: () => this.saveRules(this.buildAllRules()),
    onSuccess: () => this.onSaved(),
  });

  /** `originalName` is the name of the rule to edit, or null to add a rule. */
  constructor(
    private readonly ruleSet: AlertRules,
    private readonly originalName: string | null,
    private readonly onSaved: () => void,
  ) {
    super();
    this.name = originalName ?? "";
    this.draft = originalName === null ? NEW_RULE : getRuleConfigs(ruleSet)[originalName]!;
  }

  override get isDirty(): boolean {
    return this.isEdited;
  }

  private get heading(): string {
    return this.originalName === null ? "Add rule" : `Edit rule ${this.originalName}`;
  }

  /** The fields that are specific to this kind of rule, such as a threshold. */
  private get requiredFields(): RuleField[] {
    return RULE_KINDS[this.draft.kind].requiredFields ?? [];
  }

  private get isNameTaken(): boolean {
    const name = this.name.trim();
    return name !== this.originalName && Object.hasOwn(this.ruleSet.rules, name);
  }

  private get isValid(): boolean {
    if (this.isNameTaken) return false;
    return this.name.trim() !== "" && this.requiredFields.every((field) => this.getFieldText(field) !== "");
  }

  private getFieldText({ setting }: RuleField): string {
    return String(this.draft[setting] ?? "");
  }

  private rename(name: string): void {
    this.name = name;
    this.markEdited();
  }

  private edit(changes: Partial<RuleConfig>): void {
    this.draft = { ...this.draft, ...changes };
    this.markEdited();
  }

  private markEdited(): void {
    this.isEdited = true;
    this.testResult = null;
  }

  /** Returns the rule to save, without empty settings and without settings that belong to other kinds of rules. */
  private buildRule(): RuleConfig {
    // `to` lists the receivers to notify, and `text` is appended to their notifications.
    const { kind, severity = "warning", to, text } = this.draft;
    const rule: RuleConfig = { kind, severity };
    if (to?.length) rule.to = to;
    if (text) rule.text = text;
    for (const field of [...this.requiredFields, ...PERIOD_FIELDS]) {
      const value = this.getFieldText(field);
      if (value !== "") rule[field.setting] = isNumeric(field) ? Number(value) : value;
    }
    return rule;
  }

  /** Returns all rules, including this one. An edited rule keeps its position, even if it is renamed. */
  private buildAllRules(): AlertRules["rules"] {
    const entries = Object.entries(this.ruleSet.rules);
    const index = entries.findIndex(([name]) => name === this.originalName);
    const entry: [string, RuleConfig] = [this.name.trim(), this.buildRule()];
    if (index < 0) entries.push(entry);
    else entries[index] = entry;
    return Object.fromEntries(entries);
  }

  private saveRules(rules: AlertRules["rules"]) {
    return this.services.api.request("PUT", "/api/alerts", { body: { rules } });
  }

  private async deleteRule(): Promise<void> {
    const otherRules = Object.entries(this.ruleSet.rules).filter(([name]) => name !== this.originalName);
    const { ok, problem } = await this.saveRules(Object.fromEntries(otherRules));
    if (ok) this.onSaved();
    else this.form.setProblem(problem);
  }

  private async testRule({ sendsNotification }: { sendsNotification: boolean }): Promise<void> {
    if (this.isTesting) return;
    this.isTesting = true;
    const { ok, value, problem } = await this.services.api.request("POST", "/api/alerts/test", {
      body: { name: this.name.trim(), rule: this.buildRule(), send: sendsNotification },
      timeoutMs: TEST_TIMEOUT_MS,
    });
    this.isTesting = false;
    this.testResult = ok ? value : null;
    this.form.setProblem(problem);
  }

  protected override render(): TemplateResult {
    const { severity = "warning", text = "" } = this.draft;
    const nameField = textField({
      label: "Name",
      value: this.name,
      autofocus: true,
      mono: false,
      hint: "Appears in the title of notifications.",
      error: this.isNameTaken ? "A rule with this name already exists." : "",
      onInput: (name) => this.rename(name),
    });
    const additionalTextField = textField({
      label: "Additional text",
      value: text,
      mono: false,
      hint: "Appended to notifications, for example a runbook link.",
      onInput: (value) => this.edit({ text: value }),
    });
    const fields = html`<h2 id="dialog-title">${escapeInvisible(this.heading)}</h2>
      ${nameField} ${this.renderKind()} ${this.requiredFields.map((field) => this.renderField(field))}
      <div class="rules-periods">${PERIOD_FIELDS.map((field) => this.renderField(field))}</div>
      ${radioGroup("severity", "Severity", severity, SEVERITY_CHOICES, (value) => this.edit({ severity: value }))}
      ${this.renderReceivers()} ${additionalTextField} ${this.renderActions()}
      ${this.testResult ? renderTestResult(this.testResult) : nothing}`;
    return this.form.render(fields, { label: "Save rule" });
  }

  /** Renders the choice of condition for a new rule. An existing rule only displays its condition, which is fixed. */
  private renderKind(): TemplateResult {
    if (this.originalName === null) {
      return radioGroup("kind", "Condition", this.draft.kind, KIND_CHOICES, (kind) => this.edit({ kind }));
    }
    const { label, description } = RULE_KINDS[this.draft.kind];
    return html`<p class="rules-note">${label}: ${description}</p>`;
  }

  private renderField(field: RuleField): TemplateResult {
    const { setting, ...labels } = field;
    return textField({
      ...labels,
      value: this.getFieldText(field),
      type: isNumeric(field) ? "number" : "text",
      onInput: (value) => this.edit({ [setting]: value }),
    });
  }

  /** Renders the choice of receivers to notify, if there is more than one. */
  private renderReceivers(): unknown {
    const { receivers } = this.ruleSet;
    if (receivers.length < 2) return nothing;
    const selected = this.draft.to ?? [];
    const noDescription = "";
    const checkboxes = receivers.map((receiver) =>
      checkbox(escapeInvisible(receiver), noDescription, selected.includes(receiver), (isChecked) =>
        this.edit({ to: isChecked ? [...selected, receiver] : selected.filter((other) => other !== receiver) }),
      ),
    );
    return html`<fieldset class="choices">
      <legend>Receivers</legend>
      ${checkboxes}
      <p class="field-message">${selected.length ? nothing : "With none selected, all receivers are notified."}</p>
    </fieldset>`;
  }

  private renderActions(): TemplateResult {
    const renderTestButton = (label: string, { sendsNotification }: { sendsNotification: boolean }) =>
      html`<button
        type="button"
        class="btn-small"
        ?disabled=${!this.isValid}
        aria-busy=${this.isTesting}
        @click=${() => void this.testRule({ sendsNotification })}
      >
        ${label}
      </button>`;
    const deleteButton = html`<button type="button" class="btn-small" @click=${() => void this.deleteRule()}>
      Delete rule
    </button>`;
    const sendButton = renderTestButton("Send test notification", { sendsNotification: true });
    return html`<div class="rules-actions">
      ${renderTestButton("Evaluate now", { sendsNotification: false })}
      ${this.ruleSet.receivers.length ? sendButton : nothing} ${this.originalName === null ? nothing : deleteButton}
    </div>`;
  }
}

function isNumeric({ setting }: RuleField): boolean {
  return setting !== "path";
}
