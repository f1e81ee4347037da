// Tests where the diagram places the number of a step from the summary of recent events.
import { expect, it } from "vitest";
import { NOW, sample } from "../../../gallery/samples";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import type { Mark, SummaryEntry } from "../../../src/live/protocol";

/**
 * Returns the part of the diagram that marks the summary's step "node-5's watch in /election fired". The step names
 * only the node. The kind of its timeline event selects the part of that node.
 */
function getFiredWatchAnchor({ displayedGroup }: { displayedGroup: string }): string {
  // The sample's diagram contains node-5.
  const view = sample("failover");
  const event = { id: "watch-fired", lane: "node-5", at: NOW, kind: "watch" as const, label: "watch fired" };
  const step: Mark = { n: 1, at: NOW, on: "node", ref: "node-5", event: event.id };
  const entry: SummaryEntry = { id: "failover", at: NOW, parts: [], marks: [step] };
  const timeline = { ...view.timeline!, events: { [event.id]: event } };
  // `followed` is the group that the summary describes.
  const diagram = { ...view.diagram!, group: displayedGroup, followed: "/election" };
  const serverIds: string[] = [];
  return anchorSteps(entry, diagram, timeline, serverIds)[0]!.anchor;
}

it("marks a fired watch on its arrow, but only while its election is displayed", () => {
  expect(getFiredWatchAnchor({ displayedGroup: "/election" })).toBe("watch");
  expect(getFiredWatchAnchor({ displayedGroup: "/service_registry" })).toBe("none");
});
