import { html, nothing, type TemplateResult } from "lit";
import { customElement } from "lit/decorators.js";
import { escapeInvisible } from "../format/names";
import { Dialog } from "../ui/dialog";
import { form, messageDialog } from "../ui/form";
import { formButtons } from "../ui/form_buttons";
import { icon } from "../ui/icons";
import { type ActionRequest, getConfirmation } from "./confirmation";

/** Asks the user to confirm an action. While the dialog is open, its text is updated as the cluster's state changes. */
@customElement("zs-confirm-dialog")
export class ConfirmDialog extends Dialog {
  readonly kind = "confirm";

  /**
   * Whether the dialog has warned about the quorum ever since it opened. A warning that appears later may not have been
   * read, so it does not force the action. The backend then rejects the action, and the user is asked again.
   */
  private hasAlwaysWarned = true;

  constructor(
    readonly request: ActionRequest,
    /** `force` is true if the user has accepted losing the quorum. */
    private readonly onConfirm: (force: boolean) => void,
  ) {
    super();
  }

  protected override render(): TemplateResult {
    const confirmation = getConfirmation(this.request, this.view);
    if (!confirmation)
      return messageDialog("Not found", html`<p>${escapeInvisible(this.request.id)} no longer exists.</p>`, this.close);
    const { title, paragraphs, buttonLabel, losesQuorum } = confirmation;
    this.hasAlwaysWarned &&= losesQuorum;
    const explanation = paragraphs.map((text, index) => {
      // If the action would break the quorum, the first paragraph is the warning about that.
      const isWarning = losesQuorum && index === 0;
      return html`<p class=${isWarning ? "dialog-warning" : ""}>
        ${isWarning ? icon("i-warn") : nothing}<span>${text}</span>
      </p>`;
    });
    const buttons = formButtons({
      label: escapeInvisible(buttonLabel),
      destructive: true,
      focus: "cancel",
      onCancel: this.close,
    });
    return form(
      html`<h2 id="dialog-title">${escapeInvisible(title)}</h2>
        ${explanation}${buttons}`,
      () => {
        this.close();
        this.onConfirm(this.hasAlwaysWarned);
      },
    );
  }
}
