// The buttons that run, cancel and reset scenarios.
//
// A run is one execution of a scenario. It is "holding" when it has finished and keeps the lab in its end state until a
// reset.
import { html, nothing, type TemplateResult } from "lit";
import type { ScenarioRunRequest } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import type { ScenarioRun } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { getScenarios, isRunActive } from "../classroom";
import { isActionRunning, renderActionButton } from "./action_button";

/** Returns the run that has finished and is keeping its end state, or null. */
export function getHeldRun(view: ViewState): ScenarioRun | null {
  const run = getScenarios(view)?.current;
  return run?.state === "holding" ? run : null;
}

/** Scrolls to the top of the scenario section, which shows the steps of the current run. */
export function focusScenarios(): void {
  const section = document.getElementById("scenarios");
  section?.scrollIntoView();
  section?.focus({ preventScroll: true });
}

/**
 * Renders the button that runs the scenario `name`, or the reset button while its run is holding. With
 * `holdsEndState`, the run that the button starts will hold when it has finished.
 */
export function renderRunButton(
  view: ViewState,
  name: string,
  { holdsEndState, label = "Run" }: { holdsEndState: boolean; label?: string },
): TemplateResult | typeof nothing {
  const scenarios = getScenarios(view);
  const scenario = scenarios?.available[name];
  if (!scenarios || !scenario || !view.permissions.has("scenario.run")) return nothing;
  const { current } = scenarios;
  const isAnyScenarioActive = isRunActive(current);
  const isThisScenarioActive = isAnyScenarioActive && current?.name === name;
  if (isThisScenarioActive && current.state === "holding") return renderResetButton(view, current);

  // The button is busy while this scenario is starting, running or resetting. It is blocked if no run can start now.
  const isBusy = isThisScenarioActive || isActionRunning(view, "scenario.run", name);
  const isBlocked = Boolean(scenario.blocked_reason) || isAnyScenarioActive || view.connection.stale;
  const run = (): void => {
    if (isBusy) return;
    // `slow` adds pauses, so that viewers can follow the steps.
    const body: ScenarioRunRequest = holdsEndState ? { hold: true, slow: true } : { slow: true };
    view.dispatch({ type: "run-action", method: "scenario.run", id: name, body });
    focusScenarios();
  };
  // A busy button stays enabled, because a disabled one loses the focus.
  return html`<button
    class="btn-quiet"
    aria-label="Run: ${escapeInvisible(scenario.title)}"
    ?disabled=${isBlocked && !isBusy}
    aria-busy=${isBusy}
    @click=${run}
  >
    ${icon("i-play")}${isThisScenarioActive ? "Running" : label}
  </button>`;
}

export function renderCancelButton(view: ViewState, run: ScenarioRun): TemplateResult | typeof nothing {
  if (!isRunActive(run) || !view.permissions.has("scenario.run")) return nothing;
  return renderActionButton(
    view,
    { method: "scenario.cancel", id: run.name, className: "btn-quiet", disabled: run.state !== "running" },
    html`${icon("i-stop")}Cancel`,
  );
}

export function renderResetButton(view: ViewState, run: ScenarioRun): TemplateResult | typeof nothing {
  if (!view.permissions.has("scenario.run")) return nothing;
  const tooltip = `Undo what ${escapeInvisible(run.title)} changed (shortcut: B)`;
  return renderActionButton(
    view,
    { method: "scenario.reset", id: run.name, className: "btn-quiet scenario-reset", tooltip },
    html`${icon("i-undo")}Reset`,
  );
}
