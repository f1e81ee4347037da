// Dismissing a node (a client process) removes it from the diagram.
import { render } from "lit";
import { expect, it } from "vitest";
import { buildDiagram, node, sample } from "../../../gallery/samples";
import { getDismissibleNodeIds, renderDismissButton } from "../../../src/features/overview/dismiss_nodes";
import type { Command, ViewState } from "../../../src/live/view";

// A "dead" node has lost its session. If it offers "resume", its process is only paused and has not exited.
const exited = node(0, { id: "node-1", state: "dead", actions: ["dismiss"] });
const exitedRestartable = node(1, { id: "node-2", state: "dead", actions: ["dismiss", "start"] });
const paused = node(2, { id: "node-3", state: "dead", actions: ["dismiss", "resume"] });
const alive = node(3, { id: "node-4", state: "alive" });
const diagram = buildDiagram([exited, exitedRestartable, paused, alive]);

function renderButton(overrides: Partial<ViewState>): HTMLButtonElement | null {
  const view: ViewState = { ...sample("failover"), diagram, permissions: new Set(["node.dismiss"]), ...overrides };
  const root = document.createElement("div");
  render(renderDismissButton(view), root);
  return root.querySelector("button");
}

it("considers only exited nodes dismissible", () => {
  expect(getDismissibleNodeIds(diagram.nodes)).toEqual([exited.id, exitedRestartable.id]);
});

it("dismisses all exited nodes at once", () => {
  const commands: Command[] = [];
  const button = renderButton({ dispatch: (command) => commands.push(command) })!;
  expect(button.textContent.trim()).toBe("Dismiss 2 exited nodes");
  button.click();
  expect(commands).toEqual([{ type: "dismiss-nodes", ids: [exited.id, exitedRestartable.id] }]);
});

it("shows no button without the permission", () => {
  expect(renderButton({ permissions: new Set() })).toBeNull();
});

it("shows no button if only one node has exited", () => {
  expect(renderButton({ diagram: buildDiagram([exitedRestartable, paused, alive]) })).toBeNull();
});
