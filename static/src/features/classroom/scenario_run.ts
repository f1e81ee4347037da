// A scenario is a scripted experiment in the demo lab, and a run is one execution of a scenario.
import type { ScenarioRun, Scenarios } from "../../live/protocol";
import type { ViewState } from "../../live/view";

/** How long pages other than the lab page keep showing a run after it has ended. */
export const RECENT_RUN_MS = 12_000;

/**
 * Returns the available scenarios and their runs, or null outside the lab and while they are loading. `LabController`
 * holds the subscription that keeps this value up to date.
 */
export function getScenarios(view: ViewState): Scenarios | null {
  return view.status?.lab ? view.store.value("scenario") : null;
}

/** Whether a run is executing, pausing at its end so that users can inspect the result, or resetting the lab. */
export function isRunActive(run: ScenarioRun | undefined): boolean {
  return run?.state === "running" || run?.state === "holding" || run?.state === "resetting";
}

export function isScenarioActive(view: ViewState): boolean {
  return isRunActive(getScenarios(view)?.current);
}

/** Returns the run that is active or has just ended. */
export function getRecentRun(view: ViewState): ScenarioRun | null {
  const run = getScenarios(view)?.current;
  if (!run) return null;
  return isRunActive(run) || view.now - (run.ended_at ?? 0) < RECENT_RUN_MS ? run : null;
}

/** Returns the description of the current step, or the result if the run has finished. */
export function describeRun(run: ScenarioRun): string {
  const step = run.steps?.at(-1);
  return step && (run.state === "running" || run.state === "resetting") ? step.description : (run.message ?? "");
}
