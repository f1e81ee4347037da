import { Task } from "@lit/task";
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { AlertRules, RuleField, RuleForm, RuleTestResult } from "../../api/endpoints";
import { clusterUrl } from "../../api/urls";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { AlertRule } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { FormController, note } from "../../ui/form";
import { checkbox, type Choice, foldedOptions, radioGroup, selectField, textField } from "../../ui/form_fields";
import { TopicController } from "../../ui/topic_controller";
import "./rules.css";

/** A rule as written in the configuration. The API validates it, and describes the other keys of each kind. */
export interface RuleConfig {
  kind: string;
  severity?: AlertRule["severity"];
  to?: string[];
  text?: string;
  path?: string;
  [key: string]: string | number | boolean | string[];
}

type Field = RuleField & { placeholder?: string };

/** The timeout is long, because a test waits until the notification has been delivered to each receiver. */
export const TEST_TIMEOUT_MS = 70_000;

const NEW_RULE: RuleConfig = { kind: "lag" };

const MAX_SUGGESTED_NAME_LENGTH = 40;

const SEVERITY_CHOICES: Choice<AlertRule["severity"]>[] = [
  { value: "critical", label: "Critical", description: "Needs immediate action." },
  { value: "warning", label: "Warning", description: "Needs attention soon." },
  { value: "advice", label: "Advice", description: "Does not affect the status." },
];

const PENDING_FIELD: Field = {
  key: "for",
  type: "number",
  label: "Pending period (seconds)",
  hint: "How long the condition must hold before it is a problem.",
  placeholder: "10",
};

const RECOVERY_FIELD: Field = {
  ...PENDING_FIELD,
  key: "clear_for",
  label: "Recovery period (seconds)",
  hint: "How long it must be clear before the problem resolves.",
};

const QUIET_PERIOD_FIELD: Field = {
  ...RECOVERY_FIELD,
  hint: "The rule fires at once, and resolves after this long without a change. Until then, further changes send no notification.",
};

const CLEAR_FIELD: Field = { key: "clear", type: "number", label: "Clears at", is_optional: true };

/** Adds, edits, tests or deletes one rule. */
@customElement("zs-rule-dialog")
export class RuleDialog extends Dialog {
  readonly kind = "rules";

  @state() private name: string;
  /** The rule being edited. A numeric setting becomes a string once its field has been edited. */
  @state() private draft: RuleConfig;
  @state() private testResult: RuleTestResult | null = null;
  @state() private isTesting = false;
  private isEdited = false;
  /** Whether "Alert me…" has filled in a new rule, which most people save without a test. */
  private readonly isPrepared: boolean;

  private readonly alerts = new TopicController(this, () => "alerts" as const, { live: true });
  /** Reads the receivers again when the user adds one in another tab. */
  private readonly reloaded = new Task(this, {
    args: () => [Object.keys(this.alerts.value?.receivers ?? {}).length] as const,
    task: async ([count]) =>
      count > this.ruleSet.receivers.length ? this.services.api.request("GET", "/api/alerts") : null,
  });

  private readonly form = new FormController(this, {
    describe: () => this.heading,
    isValid: () => this.isValid,
    send: () => this.saveRule(),
    onSuccess: () => this.close(),
  });

  /** `originalName` names the rule to edit. If it is null, a new one starts from `template`, named after `subject`. */
  constructor(
    private readonly ruleSet: AlertRules,
    private readonly originalName: string | null,
    template?: RuleConfig,
    private readonly subject?: string,
  ) {
    super();
    this.name = originalName ?? (template ? suggestName(template, subject) : "");
    this.draft = this.saved ?? template ?? NEW_RULE;
    this.isPrepared = originalName === null && template !== undefined;
  }

  override get isDirty(): boolean {
    return this.isEdited;
  }

  private get routing(): Pick<AlertRules, "receivers" | "routed_receivers"> {
    const outcome = this.reloaded.value;
    return outcome?.ok ? outcome.value : this.ruleSet;
  }

  private get heading(): string {
    return this.originalName === null ? "Add rule" : `Edit rule ${this.originalName}`;
  }

  private get saved(): RuleConfig | undefined {
    return this.ruleSet.rules[this.originalName ?? ""] as RuleConfig | undefined;
  }

  /**
   * The description of the form for this kind of rule, such as "lag". It is undefined if this release of Zooscope does
   * not know the kind, because a later release saved the rule.
   */
  private get kindForm(): RuleForm | undefined {
    return this.ruleSet.kinds[this.draft.kind];
  }

  /**
   * The fields that are specific to this kind of rule. `clear` is the value at which the problem resolves, as in "fire
   * above 500, clear at 100". Its field is shown only if the saved rule has it, because it then limits the threshold.
   */
  private get kindFields(): Field[] {
    return [...(this.kindForm?.fields ?? []), ...(this.saved?.["clear"] === undefined ? [] : [CLEAR_FIELD])];
  }

  private get periodFields(): Field[] {
    return this.kindForm?.has_pending_period ? [PENDING_FIELD, RECOVERY_FIELD] : [QUIET_PERIOD_FIELD];
  }

  private get isNameTaken(): boolean {
    const name = this.name.trim();
    return name !== this.originalName && Object.hasOwn(this.ruleSet.rules, name);
  }

  private get isValid(): boolean {
    if (this.isNameTaken || !this.kindForm) return false;
    return (
      this.name.trim() !== "" && this.kindFields.every((field) => field.is_optional || this.getFieldText(field) !== "")
    );
  }

  private getFieldText({ key }: Field): string {
    return String(this.draft[key] ?? "");
  }

  private rename(name: string): void {
    this.name = name;
    this.markEdited();
  }

  private edit(changes: Record<string, RuleConfig[string]>): void {
    this.draft = { ...this.draft, ...changes };
    this.markEdited();
  }

  private changeKind(kind: string): void {
    const isSuggested = this.name === suggestName(this.draft, this.subject);
    if (isSuggested) this.name = suggestName({ ...this.draft, kind }, this.subject);
    this.edit({ kind });
  }

  private markEdited(): void {
    this.isEdited = true;
    this.testResult = null;
  }

  /** Returns the saved rule, if any, with the values of the form. An empty field removes its key. */
  private buildRule(): Record<string, unknown> {
    const { kind, severity = "warning", to, text } = this.draft;
    const rule: Record<string, unknown> = { ...this.saved, kind, severity, to: to?.length ? to : "", text };
    for (const { key, type } of [...this.kindFields, ...this.periodFields]) {
      const value = this.draft[key] ?? "";
      rule[key] = type === "number" && value !== "" ? Number(value) : value;
    }
    return Object.fromEntries(Object.entries(rule).filter(([, value]) => (value ?? "") !== ""));
  }

  private saveRule() {
    const { api } = this.services;
    const name = this.name.trim();
    const rule = this.buildRule();
    if (this.originalName === null) return api.request("POST", "/api/alerts/rules", { body: { name, rule } });
    const body = { new_name: name, rule, version: this.ruleSet.versions[this.originalName] ?? "" };
    return api.request("PUT", "/api/alerts/rules/{name}", { params: { name: this.originalName }, body });
  }

  private async deleteRule(): Promise<void> {
    const name = this.originalName ?? "";
    const { ok, error } = await this.services.api.request("DELETE", "/api/alerts/rules/{name}", {
      params: { name },
      query: { version: this.ruleSet.versions[name] ?? "" },
    });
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
    const fields = this.kindForm
      ? this.renderFields(this.kindForm)
      : note("unknown", "This release does not know the rule’s kind or settings, so it can only delete the rule.");
    const content = html`<h2 id="dialog-title">${escapeInvisible(this.heading)}</h2>
      <div class="rules-reach">${this.kindForm ? this.renderReach() : nothing}</div>
      ${this.renderDubboNote()} ${fields} ${this.isPrepared ? nothing : this.renderActions()}`;
    return this.form.render(content, { label: "Save rule" });
  }

  private renderDubboNote(): unknown {
    const { kind, path = "" } = this.draft;
    // A service's group is gone once ZooKeeper has removed its container, but its problem remains.
    const problem = this.view.store.value("health")?.problems?.find(({ subject }) => subject === path);
    const group = this.view.groups?.groups[String(path)];
    const isDubboService = group
      ? group.is_service && group.layout === "Dubbo"
      : problem?.application?.startsWith("Dubbo at ");
    if (kind !== "members" || !isDubboService) return nothing;
    const text =
      "Zooscope already pages when a Dubbo application loses its last provider while it has consumers. " +
      "This rule would send that outage a second time.";
    return note("plain", text);
  }

  private renderFields(kindForm: RuleForm): TemplateResult {
    const { severity = "warning", text = "", to = [] } = this.draft;
    const nameField = textField({
      label: "Name",
      value: this.name,
      autofocus: true,
      mono: false,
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
    const formatPeriod = (field: Field) => `${this.getFieldText(field) || field.placeholder} s`;
    const pending = kindForm.has_pending_period ? `after ${formatPeriod(PENDING_FIELD)}` : "at once";
    const recovery = `resolves after ${formatPeriod(RECOVERY_FIELD)}`;
    const values = [`${severity} ${pending}`, recovery, ...to, text].map((value) => escapeInvisible(value));
    const options = html`<div class="rules-periods">${this.periodFields.map((field) => this.renderField(field))}</div>
      ${radioGroup("severity", "Severity", severity, SEVERITY_CHOICES, (value) => this.edit({ severity: value }))}
      ${this.renderReceivers()} ${additionalTextField} ${this.isPrepared ? this.renderActions() : nothing}`;
    return html`${nameField} ${this.renderKind(kindForm)} ${this.kindFields.map((field) => this.renderField(field))}
    ${foldedOptions(values, options, { isOpen: this.originalName !== null })}`;
  }

  /** Renders the choice of condition for a new rule. An existing rule only displays its condition, which is fixed. */
  private renderKind({ label, description }: RuleForm): TemplateResult {
    if (this.originalName !== null) return html`<p class="rules-note">${label}: ${description}</p>`;
    const choices = Object.entries(this.ruleSet.kinds).map(([value, form]) => ({ value, label: form.label }));
    return html`${selectField("Condition", this.draft.kind, choices, (kind) => this.changeKind(kind))}
      <p class="field-message">${description}</p>`;
  }

  private renderField(field: Field): TemplateResult {
    const { key, type, label, hint = "", placeholder = "" } = field;
    const onInput = (value: string | boolean) => this.edit({ [key]: value });
    if (type === "checkbox") return checkbox(label, hint, Boolean(this.draft[key]), onInput);
    return textField({ label, hint, placeholder, type, value: this.getFieldText(field), onInput });
  }

  /** Renders the choice of receivers to notify. */
  private renderReceivers(): unknown {
    // The saved rule can name a receiver that has been removed since.
    const saved = this.saved?.to ?? [];
    const receivers = [...new Set([...this.routing.receivers, ...saved])];
    if (!receivers.length) return nothing;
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
      <p class="field-message">
        ${selected.length ? nothing : "If you select none, the notification routes choose the receivers."}
      </p>
    </fieldset>`;
  }

  /** Returns the receivers that the rule would notify. The routes apply unless it names a receiver that exists. */
  private listReachedReceivers(): string[] {
    const { receivers, routed_receivers: routed } = this.routing;
    const { to = [], severity = "warning" } = this.draft;
    const chosen = to.filter((receiver) => receivers.includes(receiver));
    return chosen.length ? chosen : (routed[this.name.trim()]?.[severity] ?? routed[""]?.[severity] ?? []);
  }

  private renderReach(): TemplateResult {
    const reached = this.listReachedReceivers();
    if (reached.length) return note("plain", html`This rule notifies <b>${escapeInvisible(reached.join(", "))}</b>.`);
    const cause = this.routing.receivers.length
      ? "No receiver gets this rule at this severity. Select one under Options."
      : "This cluster has no receivers, so the problem would appear only in Zooscope.";
    // A new tab keeps what has been entered here.
    const remedy =
      this.view.role === "admin"
        ? html`<a class="link" href=${clusterUrl("/receivers")} target="_blank">Add a receiver</a>`
        : "Ask an admin to add a receiver.";
    return note("unknown", html`<b>Nobody would be alerted.</b> ${cause} ${remedy}`);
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
        ${this.routing.receivers.length ? sendButton : nothing} ${this.originalName === null ? nothing : deleteButton}
      </div>
      ${this.testResult ? renderTestResult(this.testResult) : nothing}`;
  }
}

/** Returns a name such as "solrconfig.xml changed", with only the characters that a rule's name may have. */
function suggestName({ kind, path = "ensemble" }: RuleConfig, subject = path.split("/").at(-1) ?? ""): string {
  const allowed = subject
    .slice(0, MAX_SUGGESTED_NAME_LENGTH)
    .replace(/[^\w .-]+/g, "-")
    .replace(/^[ ._-]+/, "");
  return `${allowed} ${kind}`.trim();
}

/** Shows whether the condition of a tested rule is met, and whether the test notifications were delivered. */
function renderTestResult(result: RuleTestResult): TemplateResult {
  // Each receiver maps to an error message, or to "" on success.
  const deliveries = Object.entries(result.deliveries ?? {});
  const failures = deliveries.filter(([, error]) => error);
  // A webhook that accepted the notification is listed with its HTTP status, instead of being counted as delivered.
  const answers = Object.entries(result.http_statuses ?? {});
  const successCount = deliveries.length - failures.length - answers.length;
  const successMessage = `Test notification delivered to ${pluralize(successCount, "receiver")}.`;
  return html`<div role="status">
    ${note("plain", html`Reports a problem if ${escapeInvisible(result.description)}. ${renderEvaluation(result)}`)}
    ${successCount > 0 ? note("plain", successMessage) : nothing}
    ${answers.map(([receiver, status]) =>
      note("plain", html`<b>${escapeInvisible(receiver)}</b> answered HTTP ${status}.`),
    )}
    ${failures.map(([receiver, error]) =>
      note("problem", html`Delivery to <b>${escapeInvisible(receiver)}</b> failed. ${escapeInvisible(error)}`),
    )}
  </div>`;
}

function renderEvaluation({ has_data: hasData, messages = [] }: RuleTestResult): unknown {
  if (!hasData) return "There is no data to evaluate it.";
  if (!messages.length) return "The condition is not met.";
  return html`The condition is met: <b>${escapeInvisible(messages.join(" "))}</b>`;
}
