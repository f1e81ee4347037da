// The summary describes a failover in numbered steps. A step's anchor is the part of the diagram that shows its number.
import { expect, it } from "vitest";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import { getSelectedEntry } from "../../../src/features/overview/summary_entries";
import { sample } from "../../../gallery/samples";

it("anchors each numbered step of the summary at the part of the diagram that it concerns", () => {
  const view = sample("failover");
  const latestEntry = getSelectedEntry(view.summary, null);
  const serverIds = ["1", "2", "3"];
  const anchoredSteps = anchorSteps(latestEntry, view.diagram, view.timeline, serverIds);
  expect(anchoredSteps.map(({ step, anchor, targetId }) => [step.n, anchor, targetId])).toEqual([
    [1, "disc", "node-2"], // node-2 is killed. Its disc is the circle that represents it.
    [2, "server", "2"], // Server 2 expires its session.
    [3, "znode", "node-2"], // Its znode is deleted.
    [4, "watch", "node-5"], // The watch of node-5 fires.
    [5, "status", "node-5"], // node-5 becomes the leader, which its status line shows.
  ]);
});
