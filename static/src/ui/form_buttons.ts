import { html, nothing, type TemplateResult } from "lit";

export interface SubmitButton {
  label: string;
  /** Whether the action deletes or overwrites something. */
  destructive?: boolean;
  /** The initially focused button in a form without text fields. Use "cancel" for irreversible changes. */
  focus?: "submit" | "cancel";
  /** A text such as "Counting…", which replaces the label while the form is not ready to be submitted. */
  pendingLabel?: string;
  /** An additional button that also requires a valid form. */
  secondary?: { label: string; onClick: () => void };
}

interface FormButtonOptions extends SubmitButton {
  /** Whether the form cannot be submitted, for example because its input is invalid. */
  disabled?: boolean;
  /** Whether the form has been submitted and is waiting for the response. */
  busy?: boolean;
  onCancel: () => void;
}

/** Renders the last row of a form: Cancel, the optional secondary button and the submit button. */
export function formButtons({
  label,
  destructive = false,
  focus,
  pendingLabel = "",
  secondary,
  disabled = false,
  busy = false,
  onCancel,
}: FormButtonOptions): TemplateResult {
  const isPending = busy || pendingLabel !== "";
  // A pending button stays enabled, because a disabled one cannot have the focus.
  const isSubmitDisabled = disabled && !isPending;
  const canSubmit = !disabled && !isPending;
  // While Cancel has the focus, Enter cancels.
  const keyHint = canSubmit && focus !== "cancel" ? html` <kbd>Enter</kbd>` : nothing;
  return html`<div class="button-row">
    <button type="button" class="btn-quiet" ?autofocus=${focus === "cancel"} @click=${onCancel}>
      Cancel <kbd>Esc</kbd>
    </button>
    ${
      secondary
        ? html`<button type="button" class="btn-quiet" ?disabled=${!canSubmit} @click=${secondary.onClick}>
            ${secondary.label}
          </button>`
        : nothing
    }
    <button
      type="submit"
      class=${destructive ? "btn-danger" : "btn-main"}
      ?autofocus=${focus === "submit"}
      ?disabled=${isSubmitDisabled}
      aria-busy=${isPending}
    >
      ${busy ? "Working…" : pendingLabel || label}${keyHint}
    </button>
  </div>`;
}
