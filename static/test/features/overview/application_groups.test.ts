// A group is a set of znodes that an application uses together, such as an election. Its `layout` is the name of the
// application that Zooscope has recognized, or "".
import { expect, it } from "vitest";
import { node, buildDiagram } from "../../../gallery/samples";
import { describeGroup } from "../../../src/features/overview/group_captions";
import { formatGroupKind } from "../../../src/features/overview/labels";
import { getNodeStatusLines } from "../../../src/features/overview/node_status";
import type { Group } from "../../../src/live/protocol";

/** `role` is the application's term for its leader. */
const KAFKA: Group = { path: "/kafka", kind: "election", layout: "Kafka", members: [], role: "controller" };
const brokers = [node(0, { id: "node-1", name: "node-1", leads: true }), node(1, { id: "node-2", name: "node-2" })];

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
