// Builds test data about scenarios, which are scripted experiments in the demo lab. A run is one execution of one.
import { NOW } from "../../../gallery/samples";
import type { Scenario, ScenarioRun, Scenarios, Step } from "../../../src/live/protocol";

export function scenario(name: string, title: string, overrides: Partial<Scenario> = {}): Scenario {
  return { name, title, description: "", requirements: "", ...overrides };
}

/** Lists the scenarios in the given order. None of them has been run. */
export function listScenarios(...scenarios: Scenario[]): Scenarios {
  return {
    available: Object.fromEntries(scenarios.map((entry) => [entry.name, entry])),
    order: scenarios.map(({ name }) => name),
  };
}

export const IDLE_SCENARIOS = listScenarios(
  scenario("kill-leader", "Kill the leader"),
  scenario("herd-chain", "The herd effect"),
);

/** Returns scenarios whose current run is an execution of "Kill the leader". */
export function withKillLeaderRun(run: Pick<ScenarioRun, "state"> & Partial<ScenarioRun>): Scenarios {
  const current = { run: "r1", name: "kill-leader", title: "Kill the leader", user: "ann", started_at: NOW, ...run };
  return { ...IDLE_SCENARIOS, current };
}

/** Returns one step of a run. */
export function step(description: string, state: NonNullable<Step["state"]>, { startedAt = NOW } = {}): Step {
  return { description, state, at: startedAt };
}
