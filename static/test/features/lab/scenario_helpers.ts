// Builders and DOM helpers for the tests of scenarios, which are scripted experiments in the demo lab.
import { render } from "lit";
import { NOW, sample } from "../../../gallery/samples";
import { renderScenarioList } from "../../../src/features/lab/scenario_list";
import type { Scenario, ScenarioRun, Scenarios, Step } from "../../../src/live/protocol";
import { TopicStore } from "../../../src/live/store";
import type { Command, ViewState } from "../../../src/live/view";
import { type Fixture, mount } from "../../support/mount";

const OPERATOR_PERMISSIONS = new Set(["scenario.run", "lab.heal"]);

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

export function step(description: string, state: NonNullable<Step["state"]>, { startedAt = NOW } = {}): Step {
  return { description, state, at: startedAt };
}

/** Returns an operator's view of a lab with these scenarios. The view collects dispatched commands in `commands`. */
export function createView(
  value: Scenarios | null,
  overrides: Partial<ViewState> = {},
): ViewState & { commands: Command[] } {
  const store = new TopicStore(() => {});
  const commands: Command[] = [];
  store.opened();
  store.subscribe("scenario", () => {});
  if (value) store.handleFrame({ type: "snapshot", topic: "scenario", epoch: 1, seq: 1, data: { ...value } });
  return {
    ...sample("five"),
    now: NOW,
    store,
    permissions: OPERATOR_PERMISSIONS,
    dispatch: (command) => void commands.push(command),
    ...overrides,
    commands,
  };
}

export function renderToElement(view: ViewState, renderPanel: (view: ViewState) => unknown): HTMLElement {
  const root = document.createElement("div");
  render(renderPanel(view), root);
  return root;
}

/** Renders the list of scenarios and the details of the current run, with "Keep the end state" checked. */
export function renderScenarioSection(view: ViewState): HTMLElement {
  return renderToElement(view, () => renderScenarioList(view, { holdsEndState: true, onHoldsEndStateChange() {} }));
}

/** Use this instead of `renderToElement` if the panel contains components, which need the services. */
export function mountWithServices(view: ViewState, renderPanel: (view: ViewState) => unknown): Promise<Fixture> {
  return mount(renderPanel(view), { view, store: view.store });
}

export const text = (element: Element | null): string => element?.textContent?.replace(/\s+/g, " ").trim() ?? "";
/** Returns the status of the run, and its duration or countdown. */
export const runState = (root: HTMLElement): string[] =>
  [...root.querySelectorAll(".run-state > :is(b, span)")].map(text);
/** Returns the button with exactly this name. Despite the cast, the result is undefined if there is none. */
export const button = (root: HTMLElement, name: string) =>
  [...root.querySelectorAll("button")].find(
    (candidate) => (candidate.getAttribute("aria-label") ?? text(candidate)) === name,
  ) as HTMLButtonElement;
