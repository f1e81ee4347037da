import { html, render } from "lit";
import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { renderNodePane } from "../../../src/features/overview/node_pane";
import type { Command } from "../../../src/live/view";

it("lets the user close the pane of a node (a client process) that has been removed", () => {
  const commands: Command[] = [];
  const view = { ...sample("failover"), dispatch: (command: Command) => commands.push(command) };
  const root = document.createElement("div");
  render(html`${renderNodePane(view, "removed-node")}`, root);
  expect(root.textContent.replace(/\s+/g, " ")).toContain("no longer in the diagram");
  root.querySelector("button")!.click();
  expect(commands).toEqual([{ type: "close-inspector" }]);
});
