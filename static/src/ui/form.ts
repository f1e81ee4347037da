// Template functions for the fields, notes and buttons of dialogs.
import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { ref } from "lit/directives/ref.js";
import type { Problem } from "../live/protocol";
import { icon } from "./icons";
import { escapeInvisible, renderZnodePath, truncateName } from "../format/names";
import { formatBytes } from "../format/numbers";
import { nameOf } from "../format/paths";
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

export interface TextFieldOptions {
  label: string;
  value: string;
  /** Shown below the field unless there is an error. */
  hint?: unknown;
  error?: string;
  prefix?: unknown;
  /** Shows the default that applies if the field is left empty. */
  placeholder?: string;
  autofocus?: boolean;
  /** Whether to use a monospace font. */
  mono?: boolean;
  type?: "text" | "password" | "number" | "datetime-local";
  onInput(value: string): void;
}

export function textField({
  label,
  value,
  hint,
  error = "",
  prefix,
  placeholder = "",
  autofocus = false,
  mono = true,
  type = "text",
  onInput,
}: TextFieldOptions): TemplateResult {
  const id = `field-${label.toLowerCase().replace(/[^a-z]+/g, "-")}`;
  return html`<div class="field">
    <label for=${id}>${label}</label>
    <div class="field-line" data-mono=${mono} data-invalid=${error !== ""}>
      ${prefix === undefined ? nothing : html`<span class="field-prefix">${prefix}</span>`}
      <input
        id=${id}
        type=${type}
        step=${type === "datetime-local" ? "1" : nothing}
        .value=${live(value)}
        placeholder=${placeholder}
        ?autofocus=${autofocus}
        spellcheck="false"
        autocomplete=${type === "password" ? "new-password" : "off"}
        autocapitalize="off"
        aria-invalid=${error !== ""}
        aria-describedby="${id}-message"
        @input=${(event: Event) => onInput((event.target as HTMLInputElement).value)}
      />
    </div>
    <p class="field-message" id="${id}-message" data-invalid=${error !== ""} aria-live="polite">
      ${error || (hint ?? nothing)}
    </p>
  </div>`;
}

/** Asks the user to retype a path before an irreversible change. */
export function confirmPathField(
  label: string,
  path: string,
  typed: string,
  onInput: (typed: string) => void,
  { autofocus = false } = {},
): TemplateResult {
  // Report no error while the text is a correct but incomplete path.
  const error = typed !== "" && !path.startsWith(typed) ? "The path does not match." : "";
  return textField({ label, value: typed, autofocus, hint: renderZnodePath(path), error, onInput });
}

export function fileField(label: string, file: File | null, onChange: (file: File | null) => void): TemplateResult {
  return html`<label class="payload-file"
    ><input
      type="file"
      aria-label=${label}
      @change=${(event: Event) => onChange((event.target as HTMLInputElement).files?.[0] ?? null)}
    />
    <span>${file ? `${escapeInvisible(file.name)}, ${formatBytes(file.size)}` : "No file selected."}</span></label
  >`;
}

export interface Choice<T extends string> {
  value: T;
  label: unknown;
  description: unknown;
  disabledReason?: string;
}

export function radioGroup<T extends string>(
  name: string,
  title: string,
  selected: T,
  options: readonly Choice<T>[],
  onChange: (value: T) => void,
): TemplateResult {
  return html`<fieldset class="choices">
    <legend>${title}</legend>
    ${options.map(
      ({ value, label, description, disabledReason = "" }) =>
        html`<label class="choice" aria-disabled=${disabledReason !== ""}>
          <input
            type="radio"
            name=${name}
            value=${value}
            .checked=${live(value === selected)}
            ?disabled=${disabledReason !== ""}
            @change=${() => onChange(value)}
          />
          <b>${label}</b><span>${disabledReason || description}</span>
        </label>`,
    )}
  </fieldset>`;
}

export function selectField(
  label: string,
  selected: string,
  options: readonly { value: string; label: string }[],
  onChange: (value: string) => void,
): TemplateResult {
  return html`<div class="field">
    <label for="field-select">${label}</label>
    <div class="field-line">
      <select id="field-select" @change=${(event: Event) => onChange((event.target as HTMLSelectElement).value)}>
        ${options.map(
          ({ value, label }) => html`<option value=${value} ?selected=${value === selected}>${label}</option>`,
        )}
      </select>
    </div>
  </div>`;
}

export function checkbox(
  label: unknown,
  description: unknown,
  checked: boolean,
  onChange: (checked: boolean) => void,
): TemplateResult {
  return html`<label class="choice checkbox-choice">
    <input
      type="checkbox"
      .checked=${live(checked)}
      @change=${(event: Event) => onChange((event.target as HTMLInputElement).checked)}
    />
    <b>${label}</b><span>${description}</span>
  </label>`;
}

/**
 * Renders an error as an alert. `onAppear` is the element's `ref` callback. The code "unknown" means that the request
 * may or may not have taken effect.
 */
export function problemNote(
  problem: Problem | null,
  onAppear?: (note?: Element) => void,
): TemplateResult | typeof nothing {
  if (!problem) return nothing;
  return html`<p
    ${ref(onAppear)}
    class="note"
    role="alert"
    data-tone=${problem.code === "unknown" ? "unknown" : "problem"}
  >
    ${icon("i-warn")}<span><b>${problem.message}</b> ${problem.hint ?? ""}</span>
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
  disabled?: boolean;
  busy?: boolean;
  onCancel: () => void;
}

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
  const keyHint = isPending || disabled || focus === "cancel" ? nothing : html` <kbd>Enter</kbd>`;
  return html`<div class="button-row">
    <button type="button" class="btn-quiet" ?autofocus=${focus === "cancel"} @click=${onCancel}>
      Cancel <kbd>Esc</kbd>
    </button>
    ${
      secondary
        ? html`<button type="button" class="btn-quiet" ?disabled=${disabled || isPending} @click=${secondary.onClick}>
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
    if (event.key === "Enter" && !event.isComposing && event.target instanceof HTMLInputElement) handleSubmit(event);
  };
  return html`<form class="dialog-form" novalidate @submit=${handleSubmit} @keydown=${handleKeyDown}>${content}</form>`;
}
