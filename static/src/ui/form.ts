// The common parts of dialogs (heading, notes, form element and buttons), and the controller that submits a form.
import { html, nothing, type TemplateResult } from "lit";
import { ref } from "lit/directives/ref.js";
import type { Outcome } from "../api/client";
import { reportOutcome } from "../api/outcomes";
import { escapeInvisible, renderZnodePath } from "../format/names";
import { nameOf } from "../format/paths";
import { truncateName } from "../format/truncated_names";
import type { ErrorInfo } from "../live/protocol";
import type { AppComponent } from "./app_component";
import { icon } from "./icons";
import { renderSignInLink } from "./sign_in_again";
import "./form.css";

const MAX_HEADING_PATH_LENGTH = 28;

/** Renders a heading such as "Delete /config?". A long path is shortened, and shown in full below the heading. */
export function pathHeading(verb: string, path: string, suffix = ""): TemplateResult {
  const escapedPath = escapeInvisible(path);
  if (escapedPath.length <= MAX_HEADING_PATH_LENGTH)
    return html`<h2 id="dialog-title">${verb} ${escapedPath}${suffix}</h2>`;
  return html`<h2 id="dialog-title">${verb} ${truncateName(nameOf(path))}${suffix}</h2>
    <p class="dialog-subject">${renderZnodePath(path)}</p>`;
}

/** Renders an error as an alert. `onAppear` is Lit's `ref` callback, so it receives the element once that exists. */
export function errorNote(
  error: ErrorInfo | null,
  onAppear?: (note?: Element) => void,
): TemplateResult | typeof nothing {
  if (!error) return nothing;
  // The code "unknown" means that the request may or may not have taken effect.
  return html`<p
    ${onAppear ? ref(onAppear) : nothing}
    class="note"
    role="alert"
    data-tone=${error.code === "unknown" ? "unknown" : "problem"}
  >
    ${icon("i-warn")}<span
      ><b>${error.message}</b> ${error.code === "not-authenticated" ? renderSignInLink() : (error.hint ?? "")}</span
    >
  </p>`;
}

/**
 * Renders a note with an icon. The tones are "plain" for information, "problem" for an error, and "unknown" for a
 * warning or an uncertain outcome.
 */
export function note(tone: "plain" | "problem" | "unknown", description: unknown): TemplateResult {
  return html`<p class="note" data-tone=${tone}>
    ${icon(tone === "plain" ? "i-info" : "i-warn")}<span>${description}</span>
  </p>`;
}

export function closeButton(close: () => void, label = "Close"): TemplateResult {
  return html`<button type="button" autofocus class="btn-quiet" @click=${close}>${label} <kbd>Esc</kbd></button>`;
}

/** Renders the content of a dialog that has only a close button. */
export function messageDialog(title: unknown, content: unknown, close: () => void): TemplateResult {
  return html`<h2 id="dialog-title">${title}</h2>
    ${content}
    <div class="button-row">${closeButton(close)}</div>`;
}

/**
 * Wraps content in a form. Enter calls `submit` even while the submit button is disabled, because the button may not
 * reflect the last keystroke yet. `submit` must therefore validate the input itself.
 */
export function form(content: TemplateResult, submit: () => void): TemplateResult {
  const handleSubmit = (event: Event): void => {
    event.preventDefault();
    submit();
  };
  const handleKeyDown = (event: KeyboardEvent): void => {
    const isField = event.target instanceof HTMLInputElement && event.target.type !== "file";
    if (event.key === "Enter" && isField) handleSubmit(event);
  };
  return html`<form class="dialog-form" novalidate @submit=${handleSubmit} @keydown=${handleKeyDown}>${content}</form>`;
}

export interface SubmitButton {
  label: string;
  /** Whether the action deletes or overwrites something. */
  destructive?: boolean;
  /** The initially focused button in a form without text fields. Use "cancel" for irreversible changes. */
  focus?: "submit" | "cancel";
  /** A text such as "Counting…", which replaces the label while the form is not ready to be submitted. */
  pendingLabel?: string;
}

interface FormButtonOptions extends SubmitButton {
  /** Whether the form cannot be submitted, for example because its input is invalid. */
  disabled?: boolean;
  /** Whether the form has been submitted and is waiting for the response. */
  busy?: boolean;
  onCancel: () => void;
}

/** Renders the last row of a form: Cancel and the submit button. */
export function formButtons({
  label,
  destructive = false,
  focus,
  pendingLabel = "",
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

interface FormOptions<Result> {
  /** Names the action in notifications, such as "Delete /config". */
  describe(): string;
  isValid(): boolean;
  send(): Promise<Outcome<Result>>;
  onSuccess(result: Result): void;
}

/**
 * The submission state of a dialog's form. The host component holds the values of the fields.
 *
 * Only one request runs at a time. An error is shown above the buttons until the next edit. If it is unknown whether a
 * request took effect, a toast also says so.
 */
export class FormController<Result = unknown> {
  isSubmitting = false;
  error: ErrorInfo | null = null;

  constructor(
    private readonly host: AppComponent,
    private readonly options: FormOptions<Result>,
  ) {
    // An edit clears the error, but only once the field has stored its value: on "change" for choices, and on "input"
    // for text. Clearing it earlier would render the form with the old value, which would undo the edit.
    const clearError = ({ type, target }: Event): void => {
      const isChoice = (target as Element).matches("select, [type=checkbox], [type=radio], [type=file]");
      const isValueStored = isChoice ? type === "change" : type === "input";
      if (this.error && isValueStored) this.setError(null);
    };
    host.addEventListener("input", clearError);
    host.addEventListener("change", clearError);
  }

  /** Renders the form: the fields, the error and the buttons. */
  render(fields: unknown, button: SubmitButton): TemplateResult {
    const buttons = formButtons({
      ...button,
      disabled: !this.options.isValid(),
      busy: this.isSubmitting,
      onCancel: this.host.services.dialogs.requestClose,
    });
    return form(html`${fields} ${errorNote(this.error, scrollIntoView)} ${buttons}`, () => void this.submit());
  }

  /** Submits the form. Pass `send` to make a different request than the form's usual one. */
  async submit(send: FormOptions<Result>["send"] = () => this.options.send()): Promise<void> {
    if (this.isSubmitting || !this.options.isValid()) return;
    const { toasts } = this.host.services;
    const description = this.options.describe();
    this.isSubmitting = true;
    this.setError(null);
    const outcome = await send();
    this.isSubmitting = false;
    this.setError(outcome.error);
    if (outcome.ok) this.options.onSuccess(outcome.value);
    else if (outcome.error?.code === "unknown") reportOutcome(toasts, description, outcome);
  }

  setError(error: ErrorInfo | null): void {
    this.error = error;
    this.host.requestUpdate();
  }
}

/** Waits for a frame, because the element is not yet in the document when its `ref` callback runs. */
export function scrollIntoView(element?: Element): void {
  requestAnimationFrame(() => element?.scrollIntoView({ block: "nearest" }));
}
