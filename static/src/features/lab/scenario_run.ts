// Finds the current run of a scenario, and builds the commands that control it.
import type { Scenario, ScenarioRun, Scenarios, Step } from "../../live/protocol";
import type { Command, ViewState } from "../../live/view";

/** The scenario that tests a traced client. It is started from that client's row, not from the list. */
export const CLIENT_TEST = "my-client";

/**
 * Returns the available scenarios and their runs, or null outside the lab and while they are loading. `LabController`
 * holds the subscription that keeps this value up to date.
 */
export function getScenarios(view: ViewState): Scenarios | null {
  return view.status?.lab ? view.store.value("scenario") : null;
}

/** Returns the run that is being played, or after which the lab is being reset. */
export function getActiveRun(view: ViewState): ScenarioRun | null {
  const run = getScenarios(view)?.current;
  return run?.state === "running" || run?.state === "resetting" ? run : null;
}

/** Returns whether a scenario or "Reset lab" is changing the lab. */
export function isLabBusy(view: ViewState): boolean {
  return getActiveRun(view) !== null || getScenarios(view)?.reset?.state === "running";
}

/** Returns the run that takes the place of the overview on the current page. */
export function getShownRun(view: ViewState): ScenarioRun | null {
  const run = getActiveRun(view);
  return view.page === "overview" && (run?.step || run?.activity) ? run : null;
}

/** Returns the scenario that follows another in the course, if there is one. */
export function getNextScenario(view: ViewState, name: string): Scenario | undefined {
  const { order = [], available = {} } = getScenarios(view) ?? {};
  const next = order[order.indexOf(name) + 1];
  return next && next !== CLIENT_TEST && name !== CLIENT_TEST ? available[next] : undefined;
}

export const isLastStep = (step: Step | undefined): boolean => step?.kind === "conclusion" || step?.kind === "failure";

/** Returns the command that shows the previous or next step, or null if the user cannot go there now. */
export function getStepCommand(view: ViewState, direction: -1 | 1): Command | null {
  const run = getShownRun(view);
  if (!run?.step || !view.permissions.has("scenario.run")) return null;
  const number = run.step.number + direction;
  if (number < 1 || (direction > 0 && (run.activity || isLastStep(run.step)))) return null;
  return { type: "run-action", method: "scenario.step", id: run.name, body: { number } };
}

/** Returns the command for a key. A presenter's remote sends one of these pairs of keys, depending on the model. */
export function getStepCommandForKey(key: string, view: ViewState): Command | null {
  if (["ArrowLeft", "ArrowUp", "PageUp"].includes(key)) return getStepCommand(view, -1);
  if (!["ArrowRight", "ArrowDown", "PageDown", " "].includes(key)) return null;
  const run = getShownRun(view);
  if (run?.step?.kind !== "conclusion" || !view.permissions.has("scenario.run")) return getStepCommand(view, 1);
  const next = getNextScenario(view, run.name);
  return next ? { type: "switch-scenario", run, name: next.name } : null;
}
