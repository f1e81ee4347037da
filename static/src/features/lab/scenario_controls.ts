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

interface RunButtonOptions {
  /** Whether the run keeps the lab in its end state when it has finished. */
  holdsEndState: boolean;
  label?: string;
}

/** Renders the button that runs the scenario `name`, or the reset button while its run is holding. */
export function renderRunButton(
  view: ViewState,
  name: string,
  { holdsEndState, label = "Run" }: RunButtonOptions,
): TemplateResult | typeof nothing {
  const scenarios = getScenarios(view);
  const scenario = scenarios?.available[name];
  if (!scenarios || !scenario || !view.permissions.has("scenario.run")) return nothing;
  // An active run is running, holding or resetting. There is at most one.
  const activeRun = isRunActive(scenarios.current) ? scenarios.current : undefined;
  const isThisScenarioActive = activeRun?.name === name;
  if (isThisScenarioActive && activeRun.state === "holding") return renderResetButton(view, activeRun);

  const isStarting = isActionRunning(view, "scenario.run", name);
  const isBusy = isStarting || isThisScenarioActive;
  const canStart = !activeRun && !scenario.blocked_reason && !view.connection.stale;
  const startRun = (): void => {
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
    ?disabled=${!canStart && !isBusy}
    aria-busy=${isBusy}
    @click=${startRun}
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
