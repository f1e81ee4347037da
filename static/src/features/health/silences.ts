// The list of silences on the Health page, and the dialog that creates one.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { reportOutcome } from "../../api/outcomes";
import { escapeInvisible, renderMessage } from "../../format/names";
import { fromInputValue, toInputValue } from "../../format/time_zone";
import type { Problem, Silence } from "../../live/protocol";
import type { AppComponent } from "../../ui/app_component";
import { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form";
import { selectField, textField } from "../../ui/form_fields";
import { renderSection } from "./fragments";
import { getProblemName, getReports } from "./problems";

const HOUR_SECONDS = 3_600;

/** Unlike `formatPointInTime`, this keeps the time of day in another year, which can be tomorrow. */
export const formatSilenceTime = (timeMs: number): string => toInputValue(timeMs).slice(0, 16).replace("T", " ");

const DURATIONS = Object.entries({
  "30 minutes": 0.5,
  "1 hour": 1,
  "2 hours": 2,
  "4 hours": 4,
  "8 hours": 8,
  "1 day": 24,
  "7 days": 7 * 24,
  "30 days": 30 * 24,
}).map(([label, hours]) => ({ label, value: String(hours * HOUR_SECONDS) }));

/** Creates a silence for one active problem or, without one, for a scope and a start that the user enters. */
@customElement("zs-silence-dialog")
export class SilenceDialog extends Dialog {
  readonly kind = "silence";

  @state() private reason = "";
  @state() private check = "";
  @state() private subject = "";
  /** Null until it is edited. An incomplete input has the value "", which must not mean "now". */
  @state() private start: string | null = null;
  private openedAt: string | undefined;
  @state() private durationSeconds = 2 * HOUR_SECONDS;

  /** Listed once, so that the options do not move while the user chooses. */
  private checkIds: string[] | undefined;

  private readonly form = new FormController(this, {
    describe: () => "Add silence",
    isValid: () => this.reason.trim() !== "" && this.start !== "",
    send: () =>
      this.services.api.request("POST", "/api/silences", {
        body: {
          ...(this.problem ? { problem: this.problem.id } : { check: this.check, subject: this.subject.trim() }),
          ...(this.start ? { starts_at: fromInputValue(this.start) } : {}),
          reason: this.reason.trim(),
          duration_seconds: this.durationSeconds,
        },
      }),
    onSuccess: () => this.close(),
  });

  constructor(private readonly problem?: Problem) {
    super();
  }

  override get isDirty(): boolean {
    return Boolean(this.reason || this.check || this.subject || this.start);
  }

  protected override render(): TemplateResult {
    const { problem } = this;
    const reasonField = textField({
      label: "Reason",
      value: this.reason,
      hint: "Shown with the silence, and stored in the audit log.",
      autofocus: true,
      mono: false,
      onInput: (value) => (this.reason = value),
    });
    const durationField = selectField("Duration", String(this.durationSeconds), DURATIONS, (value) => {
      this.durationSeconds = Number(value);
    });
    const content = problem
      ? html`<h2 id="dialog-title">Silence “${escapeInvisible(getProblemName(problem))}”?</h2>
          <p>${renderMessage(problem.message)}</p>
          <p>
            The problem sends no new notifications, unless it becomes more severe or further members go missing. It
            still affects the status.
          </p>
          ${reasonField}`
      : html`<h2 id="dialog-title">Add silence</h2>
          <p>Matching problems send no new notifications, even if they are critical. They still affect the status.</p>
          ${reasonField}${this.renderScopeAndStart()}`;
    return this.form.render(html`${content}${durationField}`, { label: "Silence" });
  }

  private renderScopeAndStart(): TemplateResult[] {
    const names = getReports(this.view).flatMap(({ counts = [], passed = [], pending = [], skipped = [] }) => [
      ...counts,
      ...passed,
      ...pending,
      ...skipped.flatMap(({ checks }) => checks),
    ]);
    this.checkIds ??= [...new Set(["", ...names.map(({ check }) => check)])].sort();
    const checks = this.checkIds.map((value) => ({ value, label: value || "All checks" }));
    return [
      selectField("Check", this.check, checks, (value) => (this.check = value)),
      textField({
        label: "Subject",
        value: this.subject,
        placeholder: "All subjects",
        hint: "A server, a session ID, an application's name, or a path with its descendants.",
        onInput: (value) => (this.subject = value),
      }),
      textField({
        label: "Start",
        type: "datetime-local",
        value: this.start ?? (this.openedAt ??= toInputValue(this.view.now)),
        error: this.start === "" ? "Enter a date and a time." : "",
        onInput: (value) => (this.start = value),
      }),
    ];
  }
}

/** Renders the button that silences an active problem, or ends its silence. */
export function renderSilenceButton(host: AppComponent, problem: Problem): unknown {
  const { permissions, connection } = host.view;
  if (!permissions.has("health.silence")) return nothing;
  const { silence } = problem;
  const toggle = () => (silence ? endSilence(host, silence) : host.services.dialogs.open(new SilenceDialog(problem)));
  return html`<button type="button" class="btn-small" ?disabled=${connection.stale} @click=${toggle}>
    ${silence ? "End silence" : "Silence…"}
  </button>`;
}

async function endSilence({ services }: AppComponent, { id = "" }: Silence): Promise<void> {
  const outcome = await services.api.request("DELETE", "/api/silences/{id}", { params: { id } });
  reportOutcome(services.toasts, "End silence", outcome);
}

/** Says what a silence covers, such as "server-unavailable on server 2". */
export function describeScope({ check, subject = "" }: Silence): string {
  const name = /^\d+$/.test(subject) ? `server ${subject}` : subject;
  return escapeInvisible(`${check || "All checks"}${name ? ` on ${name}` : ""}`);
}

export function renderSilences(host: AppComponent): TemplateResult {
  const { permissions, connection, now } = host.view;
  const renderButton = (label: string, name: string, run: () => unknown) =>
    permissions.has("health.silence")
      ? html`<button class="health-link" aria-label=${name} ?disabled=${connection.stale} @click=${run}>
          ${label}
        </button>`
      : nothing;
  const renderItem = (silence: Silence) => {
    const { starts_at: startsAt = 0, expires_at: expiresAt, severity = "critical", members } = silence;
    const scope = describeScope(silence);
    const end = formatSilenceTime(expiresAt);
    const facts = [
      startsAt > now ? `Scheduled from ${formatSilenceTime(startsAt)} to ${end}.` : `Active until ${end}.`,
      severity !== "critical" && `Highest severity: ${severity}.`,
      members?.length && `Members: ${escapeInvisible(members.join(", "))}.`,
      silence.coverage,
    ];
    return html`<li>
      <p class="health-item-header">
        <b>${scope}</b> ${renderButton("End", `End the silence of ${scope}`, () => endSilence(host, silence))}
      </p>
      <p>${escapeInvisible(silence.author)}: ${escapeInvisible(silence.reason)}</p>
      <p class="health-note">${facts.filter(Boolean).join(" ")}</p>
    </li>`;
  };
  const items = getReports(host.view).flatMap(({ silences = [] }) => silences.map(renderItem));
  return renderSection("Silences", items, {
    count: items.length,
    action: renderButton("Add silence…", "Add silence…", () => host.services.dialogs.open(new SilenceDialog())),
    footer: items.length ? nothing : html`<p class="health-note">None. A silence stops notifications for a period.</p>`,
  });
}
