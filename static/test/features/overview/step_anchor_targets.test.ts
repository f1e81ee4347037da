// The overview summarizes events in numbered steps. A step's anchor is the part of the diagram that shows its number,
// such as the "disc" that represents a node (a ZooKeeper client).
import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/builders/clock";
import { buildDiagram } from "../../../gallery/builders/diagram";
import { node } from "../../../gallery/builders/node";
import { quietTimeline } from "../../../gallery/builders/timeline";
import { anchorSteps, type SummaryStep } from "../../../src/features/overview/step_anchors";
import type { SummaryEntry, TimelineEvent } from "../../../src/live/protocol";

const SERVER_IDS = ["1", "2", "3"];
const NODES = ["a", "b", "c"].map((name, slot) => node(slot, { id: `node-${name}`, znode: `/election/${name}` }));

interface StepInput {
  /** The kind of the step's subject. */
  on: SummaryStep["on"];
  /** The subject's ID or path. */
  ref: string;
  /** The IDs of further subjects. */
  also?: string[];
  path?: string;
  /** The kind of the timeline event that the step describes. */
  event?: TimelineEvent["kind"];
}

/** Numbers the steps from 1 and anchors them. Each result reads "NUMBER ANCHOR TARGET", such as "1 disc node-a". */
function getAnchors(...inputs: StepInput[]): string[] {
  const steps = inputs.map((input, index): SummaryStep => ({ ...input, n: index + 1, at: NOW }));
  const entry: SummaryEntry = { id: "entry-1", at: NOW, parts: [], marks: steps };
  // A step refers to its event by ID, so each event gets its kind as its ID.
  const events: Record<string, TimelineEvent> = {};
  for (const { event: kind, ref } of inputs) {
    if (kind) events[kind] = { id: kind, kind, lane: ref, at: NOW, label: "" };
  }
  const anchoredSteps = anchorSteps(entry, buildDiagram(NODES), { ...quietTimeline(NODES), events }, SERVER_IDS);
  return anchoredSteps.map(({ step, anchor, targetId }) => `${step.n} ${anchor} ${targetId}`.trim());
}

describe("a step about one node", () => {
  it.each(["started", "other"] as const)("is anchored at the node's disc if its event is of the kind %j", (event) => {
    expect(getAnchors({ on: "node", ref: "node-a", event })).toEqual(["1 disc node-a"]);
  });

  it("is anchored at the node's disc if the node reconnects because of a server failure", () => {
    const reconnect: StepInput = { on: "node", ref: "node-a", event: "reconnected" };
    const serverFailure: StepInput = { on: "server", ref: "3" };
    expect(getAnchors(reconnect, serverFailure)).toEqual(["1 disc node-a", "2 server 3"]);
  });
});

describe("a step about several nodes", () => {
  it("is anchored at each node's disc if their watches fired", () => {
    const watchesFired: StepInput = { on: "node", ref: "node-a", also: ["node-b", "node-c"], event: "watch" };
    expect(getAnchors(watchesFired)).toEqual(["1 disc node-a", "1 disc node-b", "1 disc node-c"]);
  });

  it("is anchored once, at the ensemble, if they reconnect because of a server failure", () => {
    const reconnect: StepInput = { on: "node", ref: "node-a", also: ["node-b", "node-c"], event: "reconnected" };
    const serverFailure: StepInput = { on: "server", ref: "3" };
    expect(getAnchors(reconnect, serverFailure)).toEqual(["1 ensemble", "2 server 3"]);
  });
});

describe("a step about a znode", () => {
  it("is anchored at the znode of the node that owns it", () => {
    const path = "/election/b";
    expect(getAnchors({ on: "znode", ref: path, path, event: "created" })).toEqual(["1 znode node-b"]);
  });

  it("has no anchor if no node owns the znode", () => {
    const path = "/unowned";
    expect(getAnchors({ on: "znode", ref: path, path })).toEqual(["1 none"]);
  });
});

describe("a step about a server", () => {
  it("is anchored at that server, or at the ensemble if it names no server", () => {
    const serverKilled: StepInput = { on: "server", ref: "3" };
    const quorumLost: StepInput = { on: "server", ref: "" };
    expect(getAnchors(serverKilled, quorumLost)).toEqual(["1 server 3", "2 ensemble"]);
  });

  it("is anchored at the ensemble if it reports that the dashboard itself has reconnected to a server", () => {
    expect(getAnchors({ on: "server", ref: "3", event: "reconnected" })).toEqual(["1 ensemble"]);
  });
});
