import { html, nothing, type TemplateResult } from "lit";
import type { Problem } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon, severityMeter } from "../../ui/icons";
import { ACCEPT_ENSEMBLE, type Action, type ActionImpact, isAvailable } from "./actions";
import { overviewHooks } from "./extensions";

/** `severity` is the level of the small meter in front of a group's title. */
const IMPACT_GROUPS: readonly { impact: ActionImpact; title: string; severity: number }[] = [
  { impact: "cosmetic", title: "Affects only the diagram", severity: 0 },
  { impact: "reversible", title: "Reversible", severity: 1 },
  { impact: "destructive", title: "Terminates the process", severity: 2 },
];

/**
 * Renders the actions that the user is allowed to run on a node (client process) or server, grouped by impact.
 *
 * `availableVerbs` names the actions that currently apply to the target, such as "stop" for "node.stop". The other
 * actions are disabled, and a group without any available action is omitted.
 *
 * `describe` returns the text next to a button: the effect of an available action, or why an action is unavailable.
 */
export function renderActionList(
  view: ViewState,
  targetId: string,
  actions: readonly Action[],
  availableVerbs: readonly string[],
  describe: (action: Action) => string,
): TemplateResult {
  const groups = IMPACT_GROUPS.map(({ impact, title, severity }) => {
    const permittedActions = actions.filter(
      (action) => action.impact === impact && view.permissions.has(action.method),
    );
    if (!permittedActions.some((action) => isAvailable(action, availableVerbs))) return nothing;
    const rows = permittedActions.map((action) =>
      renderAction(view, targetId, action, isAvailable(action, availableVerbs), describe(action)),
    );
    return html`<div class="action-group" data-impact=${impact === "destructive" ? "destructive" : nothing}>
      <h3>${severityMeter(severity)}${title}</h3>
      ${rows}
    </div>`;
  });
  return html`${groups}`;
}

/** Renders the button that accepts the ensemble's state after it has lost data, if that is the given problem. */
export function renderAcceptButton(view: ViewState, problem: Problem | undefined): unknown {
  const { method, label } = ACCEPT_ENSEMBLE;
  if (problem?.check !== "data-loss" || !view.permissions.has(method) || view.connection.stale) return nothing;
  return html`<button
    class="btn-small"
    aria-busy=${view.runningActions.has(`${method} `)}
    @click=${() => view.dispatch({ type: "run-action", method, id: "" })}
  >
    ${icon(ACCEPT_ENSEMBLE.icon)}${label}
  </button>`;
}

function renderAction(
  view: ViewState,
  targetId: string,
  action: Action,
  isApplicable: boolean,
  description: string,
): TemplateResult {
  const isOffline = view.connection.stale;
  const isBusy = view.runningActions.has(`${action.method} ${targetId}`);
  // A busy button stays enabled, because a disabled button would lose the focus.
  const isDisabled = !isApplicable || isOffline;
  // The description is hidden during a classroom question, because it could reveal the answer.
  const explanation = overviewHooks.hidesExplanations(view) ? nothing : description;
  const run = (): void => {
    if (!isBusy) view.dispatch({ type: "run-action", method: action.method, id: targetId });
  };
  return html`<div class="action-row" aria-disabled=${isDisabled || isBusy}>
    <button
      class="btn-line"
      aria-label="${action.label} ${targetId}"
      ?disabled=${isDisabled}
      aria-busy=${isBusy}
      @click=${run}
    >
      ${icon(action.icon)}${action.label}${action.needsConfirmation ? "…" : nothing}
    </button>
    <span>${isOffline && isApplicable ? "Unavailable while offline." : explanation}</span>
  </div>`;
}
