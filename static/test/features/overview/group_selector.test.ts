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
  render(renderDiagram({ ...sample("five"), groups: { groups: Object.fromEntries(groups) } }), root);
  return [...root.querySelectorAll(".diagram-group-select option")].map((option) => option.textContent);
}

/** Returns the part of a label that is visible in a closed menu with room for 17 characters. */
const getVisiblePart = (label: string): string => label.slice(0, 17);

const SHORT_PATHS = ["/election", "/election_herd", "/election-ann"];
const LONG_PATH = "/services/production/election";

it("starts each label with the path, followed by the kind of group", () => {
  const labels = renderGroupMenuLabels([...SHORT_PATHS, LONG_PATH]);
  expect(labels.slice(0, SHORT_PATHS.length)).toEqual([
    "/election (election)",
    "/election_herd (election)",
    "/election-ann (election)",
  ]);
});

it("keeps the labels distinct even if the closed menu cuts off their ends", () => {
  const paths = [...SHORT_PATHS, LONG_PATH];
  const visibleParts = renderGroupMenuLabels(paths).map(getVisiblePart);
  expect(new Set(visibleParts).size).toBe(paths.length);
});
