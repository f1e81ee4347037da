// A group is a set of znodes that an application uses together, such as an election. Its `layout` is the name of the
// application that Zooscope has recognized, or "". `node(0)` is a client named "node-1".
import { render } from "lit";
import { expect, it } from "vitest";
import { node, sample, buildDiagram } from "../../../gallery/samples";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { describeGroup } from "../../../src/features/overview/captions";
import { formatGroupKind, splitZnodeName } from "../../../src/features/overview/labels";
import { getNodeStatusLines } from "../../../src/features/overview/node_status";
import type { Group } from "../../../src/live/protocol";

const KAFKA: Group = { path: "/kafka", kind: "election", layout: "Kafka", members: [], role: "controller" };
const brokers = [node(0, { leads: true }), node(1)];

it("uses the application's own term for its leader", () => {
  const diagram = buildDiagram(brokers, { leader: "node-1", role: "controller" });
  expect(formatGroupKind(KAFKA)).toBe("Kafka");
  expect(describeGroup(diagram, KAFKA)).toBe("Kafka: node-1 is the controller.");
  const now = 0;
  const [roleLine] = getNodeStatusLines(diagram.nodes["node-1"]!, diagram, now);
  const [longestText] = roleLine!.variants;
  expect(longestText).toContain("CONTROLLER");
  expect(describeGroup(buildDiagram(brokers, { leader: "" }), KAFKA)).toBe("Kafka: it has no controller.");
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

it("labels similar groups so that they differ even if the closed menu cuts off the end", () => {
  const visibleLength = 17;
  const groups: Group[] = ["/election", "/election_herd", "/election-ann", "/services/production/election"].map(
    (path) => ({ path, kind: "election", layout: "", members: [] }),
  );
  const root = document.createElement("div");
  render(
    renderDiagram({
      ...sample("five"),
      groups: { groups: Object.fromEntries(groups.map((group) => [group.path, group])) },
    }),
    root,
  );
  const visibleLabels = [...root.querySelectorAll(".diagram-group-select option")].map((option) =>
    option.textContent!.slice(0, visibleLength),
  );
  const fullLabels = ["/election (election)", "/election_herd (election)", "/election-ann (election)"];
  expect(visibleLabels.slice(0, 3)).toEqual(fullLabels.map((label) => label.slice(0, visibleLength)));
  expect(new Set(visibleLabels).size).toBe(groups.length);
});
