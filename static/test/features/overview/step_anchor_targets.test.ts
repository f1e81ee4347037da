// The overview summarizes events in numbered steps. A step's anchor is the part of the diagram that shows its number,
// such as the "disc" that represents a node (a ZooKeeper client).
import { describe, expect, it } from "vitest";
import { NOW, sample } from "../../../gallery/samples";
import { type AnchoredStep, anchorSteps } from "../../../src/features/overview/step_anchors";
import type { Mark, SummaryEntry, TimelineEvent } from "../../../src/live/protocol";

const SERVER_IDS = ["1", "2", "3"];

/** In each step, `n` is its number, `on` is the kind of its subject, and `ref` is the subject's ID or path. */
const createEntry = (steps: Mark[]): SummaryEntry => ({ id: "entry-1", at: NOW, parts: [], marks: steps });

/** Returns an event in the timeline's row `lane`. Its kind also serves as its ID. */
const createEvent = (kind: TimelineEvent["kind"], lane: string): TimelineEvent => ({
  id: kind,
  lane,
  at: NOW,
  kind,
  label: "",
});

/** Formats a step as "NUMBER ANCHOR TARGET", such as "1 disc node-2". */
const describeAnchor = (marker: AnchoredStep) => `${marker.step.n} ${marker.anchor} ${marker.targetId}`.trim();

it("anchors each step at its node or the ensemble, and gives unrelated steps no anchor", () => {
  const view = sample("sixteen");
  const znodeOfNode16 = view.diagram!.nodes["node-16"]!.znode!;
  const started = createEvent("started", "node-16");
  const created = createEvent("created", "node-16");
  const other = createEvent("other", "node-16");
  // It is Zooscope that reconnects, which concerns no server in particular.
  const reconnected = createEvent("reconnected", "ensemble");
  const timeline = { ...view.timeline!, events: { started, created, other, reconnected } };
  const entry = createEntry([
    { n: 1, at: NOW, on: "node", ref: "node-16", event: started.id },
    { n: 2, at: NOW, on: "znode", ref: znodeOfNode16, path: znodeOfNode16, event: created.id },
    { n: 3, at: NOW, on: "node", ref: "node-16", event: other.id },
    { n: 4, at: NOW, on: "server", ref: "1", event: reconnected.id },
    // No node owns this znode.
    { n: 5, at: NOW, on: "znode", ref: "/lab", path: "/lab" },
  ]);
  expect(anchorSteps(entry, view.diagram, timeline, SERVER_IDS).map(describeAnchor)).toEqual([
    "1 disc node-16",
    "2 znode node-16",
    "3 disc node-16",
    "4 ensemble",
    "5 none",
  ]);
});

it("anchors a server's step at that server, or at the ensemble if it names no server", () => {
  const view = sample("sixteen");
  const quorumLoss = createEntry([
    { n: 1, at: NOW, on: "server", ref: "3", label: "server 3 killed" },
    { n: 2, at: NOW, on: "server", ref: "", label: "quorum lost" },
  ]);
  expect(anchorSteps(quorumLoss, view.diagram, view.timeline, SERVER_IDS).map(describeAnchor)).toEqual([
    "1 server 3",
    "2 ensemble",
  ]);
});

describe("a step about nodes", () => {
  const threeNodes: [string, ...string[]] = ["node-2", "node-3", "node-4"];
  const serverFailure: Mark = { n: 2, at: NOW, on: "server", ref: "1" };

  /** Describes the anchors of a summary whose step 1 is an event of the given kind that concerns the given nodes. */
  function getAnchors(kind: "watch" | "reconnected", nodeIds: [string, ...string[]], ...laterSteps: Mark[]): string[] {
    const view = sample("five");
    const [firstNodeId, ...otherNodeIds] = nodeIds;
    const event = createEvent(kind, firstNodeId);
    const timeline = { ...view.timeline!, events: { [event.id]: event } };
    const nodeStep: Mark = { n: 1, at: NOW, on: "node", ref: firstNodeId, also: otherNodeIds, event: event.id };
    const entry = createEntry([nodeStep, ...laterSteps]);
    return anchorSteps(entry, view.diagram, timeline, [serverFailure.ref]).map(describeAnchor);
  }

  it("is anchored at each node's disc if the watches of several nodes fired", () => {
    expect(getAnchors("watch", threeNodes)).toEqual(["1 disc node-2", "1 disc node-3", "1 disc node-4"]);
  });

  it("is anchored once, at the ensemble, if several nodes reconnect after a server failure", () => {
    expect(getAnchors("reconnected", threeNodes, serverFailure)).toEqual(["1 ensemble", "2 server 1"]);
  });

  it("is anchored at the node's disc if only one node reconnects after a server failure", () => {
    expect(getAnchors("reconnected", ["node-2"], serverFailure)).toEqual(["1 disc node-2", "2 server 1"]);
  });
});
