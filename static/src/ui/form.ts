// Template functions for the common parts of dialogs: the heading, notes, the close button and the form element.
import { html, nothing, type TemplateResult } from "lit";
import { ref } from "lit/directives/ref.js";
import type { ErrorInfo } from "../live/protocol";
import { icon } from "./icons";
import { escapeInvisible, renderZnodePath } from "../format/names";
import { truncateName } from "../format/truncated_names";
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

/** Renders an error as an alert. `onAppear` is Lit's `ref` callback, so it receives the element once that exists. */
export function problemNote(
  problem: ErrorInfo | null,
  onAppear?: (note?: Element) => void,
): TemplateResult | typeof nothing {
  if (!problem) return nothing;
  // The code "unknown" means that the request may or may not have taken effect.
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
