// The overview summarizes events in numbered steps. A step's anchor is the part of the diagram that shows its number,
// such as the "disc" that represents a node (a ZooKeeper client).
//
// In each step, `n` is its number, `on` is the kind of its subject, and `ref` is the subject's ID or path.
import { describe, expect, it } from "vitest";
import { NOW, sample } from "../../../gallery/samples";
import { anchorSteps } from "../../../src/features/overview/step_anchors";
import type { Mark, SummaryEntry, TimelineEvent } from "../../../src/live/protocol";

const VIEW = sample("five");
const SERVER_IDS = ["1", "2", "3"];

/** Returns an event in the timeline's row `lane`. Its kind also serves as its ID. */
const createEvent = (kind: TimelineEvent["kind"], lane: string): TimelineEvent => ({
  id: kind,
  lane,
  at: NOW,
  kind,
  label: "",
});

/** Anchors the steps in a diagram of node-1 to node-5. Each result reads "NUMBER ANCHOR TARGET": "1 disc node-2". */
function getAnchors(steps: Mark[], events: TimelineEvent[] = []): string[] {
  const entry: SummaryEntry = { id: "entry-1", at: NOW, parts: [], marks: steps };
  const timeline = { ...VIEW.timeline!, events: Object.fromEntries(events.map((event) => [event.id, event])) };
  const anchoredSteps = anchorSteps(entry, VIEW.diagram, timeline, SERVER_IDS);
  return anchoredSteps.map(({ step, anchor, targetId }) => `${step.n} ${anchor} ${targetId}`.trim());
}

describe("a step about one node", () => {
  it.each(["started", "other"] as const)("is anchored at the node's disc if its event is of the kind %j", (kind) => {
    const event = createEvent(kind, "node-5");
    const step: Mark = { n: 1, at: NOW, on: "node", ref: "node-5", event: event.id };
    expect(getAnchors([step], [event])).toEqual(["1 disc node-5"]);
  });

  it("is anchored at the node's disc if the node reconnects after a server failure", () => {
    const event = createEvent("reconnected", "node-2");
    const reconnect: Mark = { n: 1, at: NOW, on: "node", ref: "node-2", event: event.id };
    const serverFailure: Mark = { n: 2, at: NOW, on: "server", ref: "1" };
    expect(getAnchors([reconnect, serverFailure], [event])).toEqual(["1 disc node-2", "2 server 1"]);
  });
});

describe("a step about several nodes", () => {
  const aboutThreeNodes: Mark = { n: 1, at: NOW, on: "node", ref: "node-2", also: ["node-3", "node-4"] };

  it("is anchored at each node's disc if their watches fired", () => {
    const event = createEvent("watch", "node-2");
    const watchesFired = { ...aboutThreeNodes, event: event.id };
    expect(getAnchors([watchesFired], [event])).toEqual(["1 disc node-2", "1 disc node-3", "1 disc node-4"]);
  });

  it("is anchored once, at the ensemble, if they reconnect after a server failure", () => {
    const event = createEvent("reconnected", "node-2");
    const reconnect = { ...aboutThreeNodes, event: event.id };
    const serverFailure: Mark = { n: 2, at: NOW, on: "server", ref: "1" };
    expect(getAnchors([reconnect, serverFailure], [event])).toEqual(["1 ensemble", "2 server 1"]);
  });
});

describe("a step about a znode", () => {
  it("is anchored at the znode of the node that owns it", () => {
    const path = VIEW.diagram!.nodes["node-5"]!.znode!;
    const event = createEvent("created", "node-5");
    const step: Mark = { n: 1, at: NOW, on: "znode", ref: path, path, event: event.id };
    expect(getAnchors([step], [event])).toEqual(["1 znode node-5"]);
  });

  it("has no anchor if no node owns the znode", () => {
    expect(getAnchors([{ n: 1, at: NOW, on: "znode", ref: "/unowned", path: "/unowned" }])).toEqual(["1 none"]);
  });
});

describe("a step about a server", () => {
  it("is anchored at that server, or at the ensemble if it names no server", () => {
    const serverKilled: Mark = { n: 1, at: NOW, on: "server", ref: "3" };
    const quorumLost: Mark = { n: 2, at: NOW, on: "server", ref: "" };
    expect(getAnchors([serverKilled, quorumLost])).toEqual(["1 server 3", "2 ensemble"]);
  });

  it("is anchored at the ensemble if it reports that Zooscope has reconnected, even if it names a server", () => {
    const event = createEvent("reconnected", "ensemble");
    const step: Mark = { n: 1, at: NOW, on: "server", ref: "1", event: event.id };
    expect(getAnchors([step], [event])).toEqual(["1 ensemble"]);
  });
});
