// Template functions for the input fields of dialogs.
import { html, nothing, type TemplateResult } from "lit";
import { live } from "lit/directives/live.js";
import { escapeInvisible, renderZnodePath } from "../format/names";
import { formatBytes } from "../format/numbers";
import "./form.css";

export interface TextFieldOptions {
  label: string;
  value: string;
  /** Shown below the field unless there is an error. */
  hint?: unknown;
  error?: string;
  /** Fixed content before the input, such as a parent path. */
  prefix?: unknown;
  /** Shows the default that applies if the field is left empty. */
  placeholder?: string;
  autofocus?: boolean;
  /** Whether to use a monospace font. */
  mono?: boolean;
  type?: "text" | "password" | "number" | "datetime-local";
  onInput(value: string): void;
}

const getFieldId = (label: string): string => `field-${label.toLowerCase().replace(/[^a-z]+/g, "-")}`;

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
  const id = getFieldId(label);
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

/** Folds the fields that few people need. `values` sums them up in one line, and may contain empty strings. */
export function foldedOptions(values: readonly string[], fields: unknown, { isOpen = false } = {}): TemplateResult {
  return html`<details class="form-options" ?open=${isOpen}>
    <summary><b>Options:</b> ${values.filter(Boolean).join(", ")}</summary>
    ${fields}
  </details>`;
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
  { autofocus = false } = {},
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
            ?autofocus=${autofocus}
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
    <label for=${getFieldId(label)}>${label}</label>
    <div class="field-line">
      <select id=${getFieldId(label)} @change=${(event: Event) => onChange((event.target as HTMLSelectElement).value)}>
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
  { autofocus = false } = {},
): TemplateResult {
  return html`<label class="choice checkbox-choice">
    <input
      type="checkbox"
      .checked=${live(checked)}
      ?autofocus=${autofocus}
      @change=${(event: Event) => onChange((event.target as HTMLInputElement).checked)}
    />
    <b>${label}</b><span>${description}</span>
  </label>`;
}
