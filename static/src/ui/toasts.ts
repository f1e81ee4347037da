import { html, nothing, type TemplateResult } from "lit";
import { repeat } from "lit/directives/repeat.js";
import { icon } from "./icons";
import { Observable } from "./observable";
import { escapeInvisible } from "../format/names";
import { formatTimeOfDay } from "../format/times";
import "./toasts.css";

export interface Toast {
  id: number;
  /** "unknown" means that Zooscope cannot determine whether the action succeeded. */
  tone: "done" | "note" | "problem" | "unknown";
  title: string;
  text: string;
  /** When the toast appeared, on the browser's clock. */
  at: number;
  undo?: (() => void) | undefined;
  /** A transient toast is dismissed when its cause, such as a lost connection, has ended. */
  transient?: boolean;
  /** The label of the action whose outcome the toast reports. */
  action?: string;
}

type ToastOptions = Pick<Toast, "undo" | "transient" | "action">;

const DURATION_MS = 6_000;
const DURATION_WITH_UNDO_MS = 20_000;
const MAX_TOASTS = 4;

/** The notifications at the bottom of the page. Successes and notes expire; errors stay until they are dismissed. */
export class ToastQueue extends Observable {
  items: readonly Toast[] = [];
  private lastId = 0;

  /** Shows a toast, and returns its ID. */
  add(tone: Toast["tone"], title: string, text: string, options: ToastOptions = {}): number {
    const id = ++this.lastId;
    this.show({ id, tone, title, text, at: Date.now(), ...options });
    return id;
  }

  /** Updates a toast, or shows it again if it was dismissed. */
  replace(id: number, tone: Toast["tone"], title: string, text: string, options: ToastOptions = {}): void {
    this.show({ id, tone, title, text, at: Date.now(), ...options });
  }

  /** Dismisses the toasts about earlier attempts of an action. */
  dismissFor(action: string): void {
    this.retain((toast) => toast.action !== action);
  }

  readonly dismissTransient = (): void => this.retain(({ transient }) => !transient);

  private show(toast: Toast): void {
    const isVisible = this.items.some(({ id }) => id === toast.id);
    this.items = isVisible
      ? this.items.map((item) => (item.id === toast.id ? toast : item))
      : [...this.items, toast].slice(-MAX_TOASTS);
    if (toast.tone === "done" || toast.tone === "note")
      setTimeout(() => this.dismiss(toast.id), toast.undo ? DURATION_WITH_UNDO_MS : DURATION_MS);
    this.notify();
  }

  readonly dismiss = (id: number): void => {
    this.retain((toast) => toast.id !== id);
  };

  private retain(predicate: (toast: Toast) => boolean): void {
    const remaining = this.items.filter(predicate);
    if (remaining.length === this.items.length) return;
    this.items = remaining;
    this.notify();
  }
}

export function toastList(toasts: ToastQueue): TemplateResult {
  return html`${repeat(
    toasts.items,
    (toast) => toast.id,
    (toast) => renderToast(toast, () => toasts.dismiss(toast.id)),
  )}`;
}

function renderToast({ tone, title, text, at, undo }: Toast, dismiss: () => void): TemplateResult {
  const staysUntilDismissed = tone === "problem" || tone === "unknown";
  const handleUndo = (): void => {
    dismiss();
    undo?.();
  };
  return html`<div class="toast" data-tone=${tone}>
    ${icon(tone === "done" ? "i-check" : "i-warn")}
    <p>
      <b>${escapeInvisible(title)}</b> ${escapeInvisible(text)}
      ${staysUntilDismissed ? html`<time>${formatTimeOfDay(at)}</time>` : nothing}
    </p>
    ${undo ? html`<button type="button" class="link" @click=${handleUndo}>Undo…</button>` : nothing}
    <button class="icon-btn" aria-label="Dismiss" @click=${dismiss}>${icon("i-x")}</button>
  </div>`;
}
