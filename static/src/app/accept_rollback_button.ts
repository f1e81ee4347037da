import { html, nothing, type TemplateResult } from "lit";
import { ACCEPT_ENSEMBLE } from "../features/overview";
import type { ViewState } from "../live/view";
import { icon } from "../ui/icons";

/** These problems mean that the ensemble has lost changes that Zooscope has already seen. */
const ROLLBACK_PROBLEM_CODES = ["restored", "moved-backwards"];

/** The ID of an action that applies to the whole ensemble instead of one server or client. */
const NO_TARGET = "";

/** Renders the button with which an operator accepts the ensemble's state after a rollback, such as a restore. */
export function renderAcceptRollbackButton(view: ViewState): TemplateResult | typeof nothing {
  const { method } = ACCEPT_ENSEMBLE;
  const hasRolledBack = ROLLBACK_PROBLEM_CODES.includes(view.status?.problem?.code ?? "");
  if (!hasRolledBack || !view.permissions.has(method) || view.connection.stale) return nothing;
  const isRunning = view.runningActions.has(`${method} ${NO_TARGET}`);
  return html`<button
    class="btn-small"
    aria-busy=${isRunning}
    @click=${() => view.dispatch({ type: "run-action", method, id: NO_TARGET })}
  >
    ${icon(ACCEPT_ENSEMBLE.icon)}${ACCEPT_ENSEMBLE.label}
  </button>`;
}
