import { html, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { escapeInvisible, renderMessage } from "../../format/names";
import type { Problem } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form";
import { selectField, textField } from "../../ui/form_fields";

const HOUR_SECONDS = 3_600;
const DAY_SECONDS = 24 * HOUR_SECONDS;

const DURATIONS = [
  { label: "1 hour", value: String(HOUR_SECONDS) },
  { label: "8 hours", value: String(8 * HOUR_SECONDS) },
  { label: "1 day", value: String(DAY_SECONDS) },
  { label: "7 days", value: String(7 * DAY_SECONDS) },
  { label: "30 days", value: String(30 * DAY_SECONDS) },
];

/** Temporarily suppresses the notifications of a problem and its effect on the status. */
@customElement("zs-silence-dialog")
export class SilenceDialog extends Dialog {
  readonly kind = "silence";

  @state() private reason = "";
  @state() private durationSeconds = DAY_SECONDS;

  private readonly form = new FormController(this, {
    describe: () => `Silence ${this.problem.title}`,
    isValid: () => this.reason.trim() !== "",
    send: () =>
      this.services.api.request("POST", "/api/health/silence", {
        body: { problem: this.problem.id, reason: this.reason.trim(), duration_seconds: this.durationSeconds },
      }),
    onSuccess: () => this.close(),
  });

  constructor(private readonly problem: Problem) {
    super();
  }

  override get isDirty(): boolean {
    return this.reason !== "";
  }

  protected override render(): TemplateResult {
    const reasonField = textField({
      label: "Reason",
      value: this.reason,
      hint: "Shown with the problem, and stored in the audit log.",
      autofocus: true,
      mono: false,
      onInput: (value) => (this.reason = value),
    });
    const durationField = selectField("Duration", String(this.durationSeconds), DURATIONS, (value) => {
      this.durationSeconds = Number(value);
    });
    return this.form.render(
      html`<h2 id="dialog-title">Silence “${escapeInvisible(this.problem.title)}”?</h2>
        <p>${renderMessage(this.problem.message)}</p>
        <p>The problem stays on the Health page, but it does not affect the status and sends no notifications.</p>
        ${reasonField}${durationField}`,
      { label: "Silence" },
    );
  }
}
