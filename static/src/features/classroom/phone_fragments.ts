// Templates that the screens on a student's phone share.
import { html, nothing, type TemplateResult } from "lit";
import type { PhoneAction } from "./phone_session";
import type { PhoneView } from "./phone_view";

export function renderMessage(heading: string, detail: unknown): TemplateResult {
  return html`<h1>${heading}</h1>
    <p class="phone-detail">${detail}</p>`;
}

export function renderJoin(view: PhoneView, label: string, hint = ""): TemplateResult {
  return html`<div class="phone-actions">${renderButton(view, "join", label, hint)}</div>`;
}

export function renderButton(view: PhoneView, action: PhoneAction, label: string, hint: string): TemplateResult {
  return html`<button type="button" class="is-${action}" ?disabled=${view.isBusy} @click=${() => view.onAction(action)}>
    <b>${label}</b>${hint ? html`<span>${hint}</span>` : nothing}
  </button>`;
}
