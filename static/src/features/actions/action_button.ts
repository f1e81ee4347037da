import { html, nothing, type TemplateResult } from "lit";
import type { ActionBody, ActionMethod } from "../../api/client";
import type { RunActionCommand, ViewState } from "../../live/view";

/** The `id` of an action that has no target, such as "Heal everything". */
export const NO_TARGET = "";

export interface LabAction<Method extends ActionMethod = ActionMethod> {
  method: Method;
  /** The target, such as the name of a client process, or `NO_TARGET`. */
  id: string;
  body?: ActionBody<Method>;
}

interface ActionButtonOptions<Method extends ActionMethod> extends LabAction<Method> {
  className?: string;
  ariaLabel?: string;
  /** An empty string shows no tooltip. */
  tooltip?: string;
  disabled?: boolean;
}

export function isActionRunning(view: ViewState, method: string, id = NO_TARGET): boolean {
  return view.runningActions.has(`${method} ${id}`);
}

/** Renders a button that runs an action. A busy button ignores clicks but stays enabled, so that it keeps the focus. */
export function renderActionButton<Method extends ActionMethod>(
  view: ViewState,
  options: ActionButtonOptions<Method>,
  content: unknown,
): TemplateResult {
  const { method, id, body, className = "btn-small", ariaLabel, tooltip, disabled = false } = options;
  const isBusy = isActionRunning(view, method, id);
  // The cast is safe, because the type of `options` guarantees that the body matches the method.
  const command = { type: "run-action", method, id, ...(body && { body }) } as RunActionCommand;
  const run = (): void => {
    if (!isBusy) view.dispatch(command);
  };
  return html`<button
    class=${className}
    aria-label=${ariaLabel ?? nothing}
    data-tooltip=${tooltip || nothing}
    ?disabled=${disabled || view.connection.stale}
    aria-busy=${isBusy}
    @click=${run}
  >
    ${content}
  </button>`;
}
