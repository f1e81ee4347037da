// Tests the menu that chooses which group of znodes, such as an election, the diagram shows.
import { render } from "lit";
import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import type { Group } from "../../../src/live/protocol";

/** Returns the labels in the diagram's group menu, for one election at each path. */
function renderGroupMenuLabels(paths: string[]): string[] {
  const groups = paths.map((path): [string, Group] => [path, { path, kind: "election", layout: "", members: [] }]);
  const root = document.createElement("div");
  // Any sample of a running cluster would do, because its groups are replaced.
  const view = { ...sample("five"), groups: { groups: Object.fromEntries(groups) } };
  render(renderDiagram(view), root);
  return [...root.querySelectorAll(".diagram-group-select option")].map((option) => option.textContent);
}

it("starts each label with the path, followed by the kind of group", () => {
  expect(renderGroupMenuLabels(["/election", "/election_herd", "/election-ann"])).toEqual([
    "/election (election)",
    "/election_herd (election)",
    "/election-ann (election)",
  ]);
});

it("keeps the labels distinct even if the closed menu cuts off their ends", () => {
  const visibleCharacters = 17;
  const paths = ["/election", "/election_herd", "/election-ann", "/services/production/election"];
  const visibleParts = renderGroupMenuLabels(paths).map((label) => label.slice(0, visibleCharacters));
  expect(new Set(visibleParts).size).toBe(paths.length);
});
