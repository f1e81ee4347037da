// Renders the panels of scenarios, which are scripted experiments in the demo lab.
import { render } from "lit";
import { NOW, sample } from "../../../gallery/samples";
import { renderScenarioList } from "../../../src/features/lab/scenario_list";
import type { Scenarios } from "../../../src/live/protocol";
import { TopicStore } from "../../../src/live/store";
import type { Command, ViewState } from "../../../src/live/view";
import { type Fixture, mount } from "../../support/mount";

const OPERATOR_PERMISSIONS = new Set(["scenario.run", "lab.heal"]);

/** Returns an operator's view of a lab with these scenarios. The view collects dispatched commands in `commands`. */
export function createView(
  scenarios: Scenarios | null,
  overrides: Partial<ViewState> = {},
): ViewState & { commands: Command[] } {
  const store = new TopicStore(/* sendRequest */ () => {});
  const commands: Command[] = [];
  // Play the server. The store accepts the snapshot of a topic only if the topic has a subscriber.
  store.opened();
  store.subscribe("scenario", () => {});
  if (scenarios) store.handleFrame({ type: "snapshot", topic: "scenario", epoch: 1, seq: 1, data: { ...scenarios } });
  return {
    ...sample("five"), // A healthy leader election among five clients.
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

/** Use this instead of `renderToElement` if the panel contains custom elements, which need the app's services. */
export function mountWithServices(view: ViewState, renderPanel: (view: ViewState) => unknown): Promise<Fixture> {
  return mount(renderPanel(view), { view, store: view.store });
}
