import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { AlertRules, RuleTestResult } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { AlertRule } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { FormController, note } from "../../ui/form";
import { checkbox, type Choice, radioGroup, selectField, textField } from "../../ui/form_fields";
import "./rules.css";

type RuleKind = AlertRule["kind"];
/**
 * `below` and `above` are thresholds, and `path` is the znode or group that a rule is about. A problem is reported once
 * its rule has been breached for `for` seconds, and resolves once the condition has been clear for `clear_for` seconds.
 */
type RuleSetting = "path" | "below" | "above" | "for" | "clear_for";

/** A rule as written in the configuration. The API validates it, but its schema declares only a plain object. */
export type RuleConfig = {
  kind: RuleKind;
  severity?: AlertRule["severity"];
  to?: string[];
  text?: string;
  recursive?: boolean;
} & Partial<Record<RuleSetting, string | number>>;

interface RuleField {
  setting: RuleSetting;
  label: string;
  hint?: string;
  placeholder?: string;
  isOptional?: boolean;
}

const RULE_KINDS: Record<RuleKind, { label: string; description: string; kindFields: RuleField[] }> = {
  changed: {
    label: "Changed znode",
    description: "A persistent znode is created, written or deleted.",
    kindFields: [{ setting: "path", label: "Path" }],
  },
  missing: {
    label: "Missing znode",
    description: "A znode does not exist.",
    kindFields: [{ setting: "path", label: "Path" }],
  },
  children: {
    label: "Too many children",
    description: "A znode has too many children, as in a queue’s backlog.",
    kindFields: [
      { setting: "path", label: "Path" },
      { setting: "above", label: "Maximum children" },
    ],
  },
  failover: {
    label: "New leader",
    description: "An application or the ensemble has a new leader.",
    kindFields: [
      { setting: "path", label: "Application path", hint: "Leave it empty for the ensemble.", isOptional: true },
    ],
  },
  lag: {
    label: "Replication lag",
    description: "A server is too many transactions behind the leader.",
    kindFields: [{ setting: "above", label: "Threshold (transactions)" }],
  },
  latency: {
    label: "High latency",
    description: "A server’s average request latency is too high.",
    kindFields: [{ setting: "above", label: "Threshold (ms)" }],
  },
  members: {
    label: "Too few members",
    description: "A group has fewer members than required.",
    kindFields: [
      { setting: "path", label: "Group path", hint: "For example, /registry/web." },
      { setting: "below", label: "Minimum members" },
    ],
  },
  sessions: {
    label: "Session churn",
    description: "Too many sessions close or expire per minute.",
    kindFields: [{ setting: "above", label: "Threshold (sessions per minute)" }],
  },
  requests: {
    label: "Request rate",
    description: "A server receives too many requests. Replaces the built-in check.",
    kindFields: [{ setting: "above", label: "Threshold (requests per second)" }],
  },
  response_bytes: {
    label: "Response bytes",
    description: "A server sends too much data to clients. Replaces the built-in check.",
    kindFields: [{ setting: "above", label: "Threshold (bytes per second)" }],
  },
};

/** The timeout is long, because a test waits until the notification has been delivered to each receiver. */
export const TEST_TIMEOUT_MS = 70_000;

const NEW_RULE: RuleConfig = { kind: "lag" };

const KIND_CHOICES = Object.entries(RULE_KINDS).map(([value, { label }]) => ({ value, label }));

const MAX_SUGGESTED_NAME_LENGTH = 40;

const SEVERITY_CHOICES: Choice<AlertRule["severity"]>[] = [
  { value: "critical", label: "Critical", description: "Needs immediate action." },
  { value: "warning", label: "Warning", description: "Needs attention soon." },
  { value: "advice", label: "Advice", description: "Does not affect the status." },
];

const PERIOD_FIELDS: RuleField[] = [
  {
    setting: "for",
    label: "Pending period (seconds)",
    hint: "How long the condition must hold before it is a problem.",
    placeholder: "10",
  },
  {
    setting: "clear_for",
    label: "Recovery period (seconds)",
    hint: "How long it must be clear before the problem resolves.",
    placeholder: "10",
  },
];

const QUIET_PERIOD_FIELD: RuleField = {
  setting: "clear_for",
  label: "Recovery period (seconds)",
  hint: "Fires at once, and resolves after this long without a change. Further changes send nothing meanwhile.",
  placeholder: "10",
};

/** Adds, edits, tests or deletes one rule. The API replaces all rules at once, so each save sends every rule. */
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
    onSuccess: () => this.close(),
  });

  /** `originalName` is the name of the rule to edit, or null to add a rule, starting from `template`. */
  constructor(
    private readonly ruleSet: AlertRules,
    private readonly originalName: string | null,
    template?: RuleConfig,
  ) {
    super();
    this.name = originalName ?? (template ? suggestName(template) : "");
    this.draft = originalName === null ? (template ?? NEW_RULE) : (ruleSet.rules[originalName] as RuleConfig);
  }

  override get isDirty(): boolean {
    return this.isEdited;
  }

  private get heading(): string {
    return this.originalName === null ? "Add rule" : `Edit rule ${this.originalName}`;
  }

  /** The fields that are specific to this kind of rule, such as a threshold. */
  private get kindFields(): RuleField[] {
    return RULE_KINDS[this.draft.kind].kindFields;
  }

  private get periodFields(): RuleField[] {
    return ["changed", "failover"].includes(this.draft.kind) ? [QUIET_PERIOD_FIELD] : PERIOD_FIELDS;
  }

  private get isNameTaken(): boolean {
    const name = this.name.trim();
    return name !== this.originalName && Object.hasOwn(this.ruleSet.rules, name);
  }

  private get isValid(): boolean {
    if (this.isNameTaken) return false;
    return (
      this.name.trim() !== "" && this.kindFields.every((field) => field.isOptional || this.getFieldText(field) !== "")
    );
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

  private changeKind(kind: RuleKind): void {
    if (this.name === suggestName(this.draft)) this.name = suggestName({ ...this.draft, kind });
    this.edit({ kind });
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
    if (kind === "changed" && this.draft.recursive) rule.recursive = true;
    for (const field of [...this.kindFields, ...this.periodFields]) {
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
    const { ok, error } = await this.saveRules(Object.fromEntries(otherRules));
    if (ok) this.close();
    else this.form.setError(error);
  }

  private async testRule({ sendsNotification }: { sendsNotification: boolean }): Promise<void> {
    if (this.isTesting) return;
    this.isTesting = true;
    const { ok, value, error } = await this.services.api.request("POST", "/api/alerts/test", {
      body: { name: this.name.trim(), rule: this.buildRule(), send: sendsNotification },
      timeoutMs: TEST_TIMEOUT_MS,
    });
    this.isTesting = false;
    this.testResult = ok ? value : null;
    this.form.setError(error);
    await this.updateComplete;
    this.querySelector(".rules-actions + [role=status]")?.scrollIntoView({ block: "center" });
  }

  protected override render(): TemplateResult {
    const { kind, severity = "warning", text = "", recursive = false } = this.draft;
    const recursiveField = checkbox("Descendants", "Include the znodes under it.", recursive, (value) =>
      this.edit({ recursive: value }),
    );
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
      ${nameField} ${this.renderKind()} ${this.kindFields.map((field) => this.renderField(field))}
      ${kind === "changed" ? recursiveField : nothing}
      <div class="rules-periods">${this.periodFields.map((field) => this.renderField(field))}</div>
      ${radioGroup("severity", "Severity", severity, SEVERITY_CHOICES, (value) => this.edit({ severity: value }))}
      ${this.renderReceivers()} ${additionalTextField} ${this.renderActions()}
      ${this.testResult ? renderTestResult(this.testResult) : nothing}`;
    return this.form.render(fields, { label: "Save rule" });
  }

  /** Renders the choice of condition for a new rule. An existing rule only displays its condition, which is fixed. */
  private renderKind(): TemplateResult {
    const { label, description } = RULE_KINDS[this.draft.kind];
    if (this.originalName !== null) return html`<p class="rules-note">${label}: ${description}</p>`;
    return html`${selectField("Condition", this.draft.kind, KIND_CHOICES, (kind) => this.changeKind(kind as RuleKind))}
      <p class="field-message">${description}</p>`;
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
    // The saved rule can name a receiver that has been removed since.
    const saved = (this.ruleSet.rules[this.originalName ?? ""]?.["to"] ?? []) as string[];
    const receivers = [...new Set([...this.ruleSet.receivers, ...saved])];
    if (receivers.length < 2 && !saved.length) return nothing;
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
      <p class="field-message">${selected.length ? nothing : "With none selected, the routes decide."}</p>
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

@customElement("zs-reset-rules-dialog")
export class ResetRulesDialog extends Dialog {
  readonly kind = "rules";

  private readonly form = new FormController(this, {
    describe: () => "Reset rules",
    isValid: () => true,
    send: () => this.services.api.request("DELETE", "/api/alerts"),
    onSuccess: () => this.close(),
  });

  protected override render(): TemplateResult {
    return this.form.render(
      html`<h2 id="dialog-title">Reset the rules?</h2>
        <p>The rules that were added or edited here are deleted. Only those in the configuration file remain.</p>`,
      { label: "Reset rules" },
    );
  }
}

/** Returns a name such as "solrconfig.xml changed", with only the characters that a rule's name may have. */
function suggestName({ kind, path = "ensemble" }: RuleConfig): string {
  const name = String(path).split("/").at(-1) ?? "";
  const allowed = name
    .slice(0, MAX_SUGGESTED_NAME_LENGTH)
    .replace(/[^\w.-]+/g, "-")
    .replace(/^[._-]+/, "");
  return `${allowed} ${kind}`.trim();
}

function isNumeric({ setting }: RuleField): boolean {
  return setting !== "path";
}

/** Shows whether the condition of a tested rule is met, and whether the test notifications were delivered. */
function renderTestResult(result: RuleTestResult): TemplateResult {
  // Each receiver maps to an error message, or to "" on success.
  const deliveries = Object.entries(result.deliveries ?? {});
  const failures = deliveries.filter(([, error]) => error);
  const successCount = deliveries.length - failures.length;
  const successMessage = `Test notification delivered to ${pluralize(successCount, "receiver")}.`;
  return html`<div role="status">
    ${note("plain", html`Reports a problem if ${escapeInvisible(result.description)}. ${renderEvaluation(result)}`)}
    ${successCount > 0 ? note("plain", successMessage) : nothing}
    ${failures.map(([receiver, error]) =>
      note("problem", html`Delivery to <b>${escapeInvisible(receiver)}</b> failed: ${escapeInvisible(error)}.`),
    )}
  </div>`;
}

function renderEvaluation({ has_data: hasData, messages = [] }: RuleTestResult): unknown {
  if (!hasData) return "There is no data to evaluate it.";
  if (!messages.length) return "The condition is not met.";
  return html`The condition is met: <b>${escapeInvisible(messages.join(" "))}</b>`;
}
