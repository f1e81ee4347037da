// A step of the summary sentence has a numbered marker in the diagram. Its anchor is the element that the marker is
// attached to. These tests cover a step about the session of a node, which is a ZooKeeper client.
import { expect, it } from "vitest";
import { buildDiagram, node, NOW } from "../../../gallery/samples";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import type { Mark } from "../../../src/live/protocol";

const step: Mark = { n: 2, at: NOW - 10_000, on: "session", ref: "node-1", label: "session expired" };

/** Returns the anchor of `step` if node-1 has these fields. */
const anchorFor = (overrides: Parameters<typeof node>[1]) => {
  const summaryEntry = { id: "c", at: NOW, parts: [], marks: [step] };
  const diagram = buildDiagram([node(0, overrides)]);
  const timeline = null;
  const serverIds: string[] = [];
  return anchorSteps(summaryEntry, diagram, timeline, serverIds)[0]!.anchor;
};

it("anchors the step to the line to the server if the node still has the session that it had at that step", () => {
  expect(anchorFor({ joined_at: step.at - 50_000 })).toBe("session");
});

it("anchors the step to the node's disc if the node has rejoined with a new session since that step", () => {
  expect(anchorFor({ joined_at: step.at + 5_000 })).toBe("disc");
});

it("anchors the step to the second status line ('detail') of a dead node, which has no line to a server", () => {
  expect(anchorFor({ state: "dead", joined_at: step.at - 50_000 })).toBe("detail");
});
