// The dialog that closes a problem whose recovery Zooscope cannot observe.
import { html, nothing, type TemplateResult } from "lit";
import { customElement, state } from "lit/decorators.js";
import { renderMessage } from "../../format/names";
import type { Problem } from "../../live/protocol";
import { Dialog } from "../../ui/dialog";
import { FormController } from "../../ui/form";
import { textField } from "../../ui/form_fields";

@customElement("zs-dismiss-dialog")
export class DismissDialog extends Dialog {
  readonly kind = "dismiss";

  @state() private reason = "";

  private readonly form = new FormController(this, {
    describe: () => "Dismiss problem",
    isValid: () => this.reason.trim() !== "",
    send: () =>
      this.services.api.request("POST", "/api/health/dismiss", {
        body: { problem: this.problem.id, reason: this.reason.trim(), members: this.problem.members ?? [] },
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
    const { id, subject, message, check, members = [] } = this.problem;
    // The loss of a service or a provider closes although the znodes still show it.
    const alwaysCloses = /^:(no-instance|no-provider|dropped|unprovided)/.test(
      id.replace(`application:${subject}`, ""),
    );
    const forgetsMembers = check === "application" && members.length > 0;
    const reasonField = textField({
      label: "Reason",
      value: this.reason,
      hint: "Stored in the audit log.",
      autofocus: true,
      mono: false,
      onInput: (value) => (this.reason = value),
    });
    return this.form.render(
      html`<h2 id="dialog-title">Dismiss this problem?</h2>
        <p>${renderMessage(message)}</p>
        <p>
          ${forgetsMembers ? "Zooscope stops expecting what is missing." : nothing} The problem and its alert close as
          “no longer observed”${alwaysCloses ? nothing : ", unless Zooscope still sees a fault"}. Nothing changes in
          ZooKeeper.
        </p>
        ${reasonField}`,
      { label: "Dismiss" },
    );
  }
}
