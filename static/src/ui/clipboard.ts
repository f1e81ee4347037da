import { html, nothing, type TemplateResult } from "lit";
import { customElement, property, state } from "lit/decorators.js";
import { Component } from "./component";
import { icon } from "./icons";

/**
 * Copies text to the clipboard, and returns whether that succeeded. Over plain HTTP, where the Clipboard API is
 * missing, it falls back to selecting the text in a hidden field.
 */
export async function copyToClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyBySelection(text);
  }
}

function copyBySelection(text: string): boolean {
  const textarea = document.createElement("textarea");
  textarea.value = text;
  textarea.className = "visually-hidden";
  textarea.setAttribute("aria-hidden", "true");
  const previousFocus = document.activeElement;
  // While dialogs are open, nothing outside the topmost one can be selected.
  const topmostDialog = [...document.querySelectorAll("dialog[open]")].at(-1);
  (topmostDialog ?? document.body).append(textarea);
  textarea.select();
  let wasCopied = false;
  try {
    wasCopied = document.execCommand("copy");
  } catch {
    // The browser does not support the command.
  }
  textarea.remove();
  if (previousFocus instanceof HTMLElement) previousFocus.focus();
  return wasCopied;
}

const FEEDBACK_DURATION_MS = 2_500;
const FEEDBACK = { copied: "Copied", failed: "Copy failed. Select the text instead" };

/** Copies text to the clipboard, and briefly shows the result in place of its label. */
@customElement("zs-copy-button")
export class CopyButton extends Component {
  /** Identifies the button in its `data-copy` attribute, for example "path" or "data". It is not displayed. */
  @property() name = "";
  @property() label = "";
  /** Returns the text to copy. It is a function, so that a large value is converted only on a click. */
  @property({ attribute: false }) getText: () => string = () => "";
  @state() private result: keyof typeof FEEDBACK | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;

  protected override render(): TemplateResult {
    const text = this.result ? FEEDBACK[this.result] : this.label;
    return html`<button type="button" class="btn-text" data-copy=${this.name} @click=${this.handleClick}>
      ${this.result === "copied" ? icon("i-check") : nothing}<span aria-live="polite">${text}</span>
    </button>`;
  }

  private readonly handleClick = async (): Promise<void> => {
    const wasCopied = await copyToClipboard(this.getText());
    this.result = wasCopied ? "copied" : "failed";
    clearTimeout(this.timer);
    this.timer = setTimeout(() => (this.result = null), FEEDBACK_DURATION_MS);
  };
}
