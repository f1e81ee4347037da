// A group is a set of znodes that an application uses together, such as an election. Its `layout` is the name of the
// application that Zooscope has recognized, or "".
import { render } from "lit";
import { expect, it } from "vitest";
import { node, sample, buildDiagram } from "../../../gallery/samples";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { describeGroup } from "../../../src/features/overview/group_captions";
import { formatGroupKind, splitZnodeName } from "../../../src/features/overview/labels";
import { getNodeStatusLines } from "../../../src/features/overview/node_status";
import type { Group } from "../../../src/live/protocol";

const KAFKA: Group = { path: "/kafka", kind: "election", layout: "Kafka", members: [], role: "controller" };
const brokers = [node(0, { id: "node-1", name: "node-1", leads: true }), node(1)];

it("names a recognized group after its application", () => {
  expect(formatGroupKind(KAFKA)).toBe("Kafka");
});

it("uses the application's term for its leader in the group's description", () => {
  const diagram = buildDiagram(brokers, { leader: "node-1", role: "controller" });
  expect(describeGroup(diagram, KAFKA)).toBe("Kafka: node-1 is the controller.");
  expect(describeGroup(buildDiagram(brokers, { leader: "" }), KAFKA)).toBe("Kafka: it has no controller.");
});

it("uses the application's term for its leader in the text below the leading client", () => {
  const diagram = buildDiagram(brokers, { leader: "node-1", role: "controller" });
  const [firstLine] = getNodeStatusLines(diagram.nodes["node-1"]!, diagram, /* now */ 0);
  // A line has several variants, from the full text to the shortest abbreviation.
  expect(firstLine!.variants[0]).toContain("CONTROLLER");
});

it("describes an unrecognized group with the reason that the backend gives", () => {
  const reason = "2 sessions own ephemeral znodes here. No known application uses this layout.";
  expect(
    describeGroup(buildDiagram(brokers, { leader: "" }), {
      path: "/x",
      kind: "",
      layout: "",
      members: [],
      reason,
    }),
  ).toBe(reason);
});

it("does not mistake a timestamp for a sequence number", () => {
  expect(splitZnodeName("/hbase/rs/rs-1,16020,1797639612040")).toEqual({
    prefix: "rs-1,16020,1797639612040",
    zeros: "",
    digits: "",
  });
  // In contrast, this is the prefix "node-1" followed by the ten-digit sequence number 3.
  expect(splitZnodeName("/q/node-10000000003").digits).toBe("3");
});

/** Returns the labels in the diagram's group menu, for one election at each path. */
function renderGroupMenuLabels(paths: string[]): string[] {
  const groups = paths.map((path): [string, Group] => [path, { path, kind: "election", layout: "", members: [] }]);
  const root = document.createElement("div");
  render(renderDiagram({ ...sample("five"), groups: { groups: Object.fromEntries(groups) } }), root);
  return [...root.querySelectorAll(".diagram-group-select option")].map((option) => option.textContent);
}

it("starts each label in the group menu with the path, so that labels differ even if their end is cut off", () => {
  const paths = ["/election", "/election_herd", "/election-ann", "/services/production/election"];
  // Simulate a closed menu that has room for 17 characters.
  const cutOff = (label: string) => label.slice(0, 17);
  const visibleLabels = renderGroupMenuLabels(paths).map(cutOff);
  // The three short paths are shown in full. The long one is abbreviated, and only needs to differ from them.
  expect(visibleLabels.slice(0, 3)).toEqual(
    ["/election (election)", "/election_herd (election)", "/election-ann (election)"].map(cutOff),
  );
  expect(new Set(visibleLabels).size).toBe(paths.length);
});
