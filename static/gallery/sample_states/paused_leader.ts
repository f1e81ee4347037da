import type { Summary, SummaryEntry } from "../../src/live/protocol";
import { NOW } from "../builders/clock";
import { buildDiagram } from "../builders/diagram";
import { node } from "../builders/node";
import { rankCandidates } from "../builders/rank_candidates";
import { nodePart, numeralPart, textPart } from "../builders/summary_parts";
import { quietTimeline } from "../builders/timeline";
import type { SampleParts } from "../builders/view";

const PAUSED_AT = NOW - 2_100;
const SESSION_TIMEOUT_MS = 4_000;

/** The leader, node-1, is paused. `expiry` says whether the server reported the session's expiry time. */
export function pausedLeader(expiry: "server" | "estimated"): SampleParts {
  const leader = node(0, {
    state: "paused",
    since: PAUSED_AT,
    expires_at: PAUSED_AT + SESSION_TIMEOUT_MS,
    expiry,
    actions: ["resume", "kill"],
  });
  const nodes = rankCandidates([leader, node(1), node(2), node(3), node(4)]);

  const timeline = quietTimeline(nodes, [{ id: "p1", lane: "node-1", at: PAUSED_AT, kind: "paused", label: "paused" }]);
  // Replace the leader's ongoing span with one that ends at the pause, and continue with a paused span.
  timeline.spans["s-node-1"] = {
    id: "s-node-1",
    lane: "node-1",
    start: NOW - 240_000,
    end: PAUSED_AT,
    kind: "leading",
  };
  timeline.spans["p"] = { id: "p", lane: "node-1", start: PAUSED_AT, kind: "paused" };
  return { diagram: buildDiagram(nodes), timeline, summary: pausedSummary("node-1") };
}

function pausedSummary(nodeId: string): Summary {
  const entry: SummaryEntry = {
    id: "c1",
    at: PAUSED_AT,
    open: true, // The chain of events has not ended yet.
    parts: [
      nodePart(nodeId),
      textPart(" was paused "),
      numeralPart(1),
      textPart(". Its session is still alive: after 4 s without a heartbeat, ZooKeeper deletes its znodes."),
    ],
    marks: [{ n: 1, at: PAUSED_AT, on: "node", ref: nodeId, label: "paused" }],
  };
  return { entries: { c1: entry }, order: ["c1"] };
}
