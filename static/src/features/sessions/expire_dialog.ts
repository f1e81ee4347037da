import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import type { Outcome } from "../../api/client";
import type { ExpiredSession } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { ExpiryPreview } from "../../live/protocol";
import { sessionTopic } from "../../live/topics";
import { Dialog } from "../../ui/dialog";
import { FormController, messageDialog, note } from "../../ui/form";
import { checkbox, textField } from "../../ui/form_fields";
import { TopicController } from "../../ui/topic_controller";
import { renderPreview } from "./expiry_preview";
import "./expire_dialog.css";

// Beyond either limit, the user must confirm by typing the end of the session ID.
const MAX_UNCONFIRMED_EPHEMERALS = 20;
const MAX_UNCONFIRMED_GROUPS = 2;
const CONFIRMATION_LENGTH = 5;

/**
 * Expires a session. The dialog first shows a live preview of the znodes that would be deleted, and of the groups
 * (elections, locks and registries) that would change.
 */
@customElement("zs-expire-dialog")
export class ExpireDialog extends Dialog {
  readonly kind = "expire";

  @state() private confirmation = "";
  /**
   * Whether to expire the session even if the preview is out of date. This is needed if its znodes change faster than
   * the user can confirm.
   */
  @state() private isForced = false;
  /** Whether a request was refused because the preview was out of date. */
  @state() private wasPreviewStale = false;
  /** The displayed preview. It is frozen during the request, so that the dialog keeps showing what was confirmed. */
  private preview: ExpiryPreview | null = null;

  private readonly subscription = new TopicController(this, () => sessionTopic(this.sessionId), {
    live: true,
    onValue: (preview) => {
      if (!this.form.isSubmitting) this.preview = preview;
    },
  });

  private readonly form: FormController<ExpiredSession> = new FormController(this, {
    describe: () => `Expire ${this.sessionLabel}`,
    isValid: () => this.isValid,
    send: () => this.send(),
    onSuccess: (result) => this.handleSuccess(result),
  });

  constructor(private readonly sessionId: string) {
    super();
  }

  private get sessionLabel(): string {
    const name = this.preview?.session?.name;
    return name ? `the session of ${escapeInvisible(name)}` : `session ${this.sessionId}`;
  }

  private get ephemeralCount(): number {
    return this.preview?.session?.ephemeral_count ?? 0;
  }

  private get needsConfirmation(): boolean {
    return (
      this.ephemeralCount > MAX_UNCONFIRMED_EPHEMERALS || (this.preview?.group_count ?? 0) > MAX_UNCONFIRMED_GROUPS
    );
  }

  private get expectedConfirmation(): string {
    return this.sessionId.slice(-CONFIRMATION_LENGTH);
  }

  private get isValid(): boolean {
    // `refusal` is the reason why this session cannot be expired.
    if (!this.preview?.exists || this.preview.refusal || this.view.connection.stale) return false;
    return !this.needsConfirmation || this.confirmation === this.expectedConfirmation;
  }

  private async send(): Promise<Outcome<ExpiredSession>> {
    // The request describes the preview that the user confirmed, so that it fails if the preview is out of date.
    const expected = { ephemeral_count: this.ephemeralCount, fingerprint: this.preview?.fingerprint ?? "" };
    const outcome = await this.services.api.request("POST", "/api/sessions/{id}/expire", {
      params: { id: this.sessionId },
      body: this.isForced ? {} : expected,
    });
    // The dialog stays open after a failure, so catch up with the updates that were ignored during the request.
    if (!outcome.ok) this.preview = this.subscription.value ?? this.preview;
    const isPreviewStale = outcome.problem?.code === "wrong-version";
    if (isPreviewStale) this.wasPreviewStale = true;
    return outcome;
  }

  private handleSuccess({ duration_ms: durationMs, ephemeral_count: count }: ExpiredSession): void {
    const deleted = count > 0 ? pluralize(count, "znode was", "znodes were") : "No znodes were";
    const duration = durationMs === undefined ? "" : ` (${formatDuration(durationMs)})`;
    this.services.toasts.add("done", `Expired ${this.sessionLabel}.`, `${deleted} deleted${duration}.`);
    this.close();
  }

  protected override render(): TemplateResult {
    const { preview, ephemeralCount } = this;
    if (preview?.exists === false) {
      const id = html`<span class="mono">${escapeInvisible(this.sessionId)}</span>`;
      const message = html`<p>Session ${id} no longer exists. Its client may have opened a new one.</p>`;
      return messageDialog("Session not found", message, this.close);
    }
    const fields = html`<h2 id="dialog-title">Expire ${this.sessionLabel}?</h2>
      ${preview ? renderPreview(this.sessionId, preview) : html`<p>Loading…</p>`} ${this.renderRefusalOrConfirmation()}
      ${this.wasPreviewStale ? this.renderForceCheckbox() : nothing}`;
    return this.form.render(fields, {
      label: ephemeralCount > 0 ? `Expire session and delete ${pluralize(ephemeralCount, "znode")}` : "Expire session",
      destructive: true,
      // If there is a confirmation field, it takes the focus instead.
      ...(this.needsConfirmation ? {} : { focus: "cancel" }),
    });
  }

  private renderRefusalOrConfirmation(): unknown {
    const refusal = this.preview?.refusal;
    if (refusal) return note("problem", html`<b>${refusal.message}</b> ${refusal.hint ?? ""}`);
    if (!this.needsConfirmation) return nothing;
    return textField({
      label: `To confirm, type the last ${CONFIRMATION_LENGTH} characters of the session ID`,
      value: this.confirmation,
      autofocus: true,
      hint: html`<b class="mono">${this.expectedConfirmation}</b>`,
      error: this.expectedConfirmation.startsWith(this.confirmation) ? "" : "This does not match the session ID.",
      onInput: (value) => (this.confirmation = value.trim()),
    });
  }

  private renderForceCheckbox(): TemplateResult {
    return checkbox(
      "Expire anyway",
      "Its znodes are changing, so znodes that are not shown here may be deleted too.",
      this.isForced,
      (isChecked) => (this.isForced = isChecked),
    );
  }
}
