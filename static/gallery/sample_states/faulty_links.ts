import type { TimelineEvent } from "../../src/live/protocol";
import { NOW } from "../builders/clock";
import { buildDiagram } from "../builders/diagram";
import { threeServers } from "../builders/ensemble";
import { node } from "../builders/node";
import { rankCandidates } from "../builders/rank_candidates";
import { quietTimeline } from "../builders/timeline";
import type { SampleParts } from "../builders/view";

/** Partitioned and slow network links of nodes and servers, with the matching timeline events. */
export function faultyLinks(): SampleParts {
  const nodes = rankCandidates([
    node(0, { number: 3 }),
    { ...node(1, { number: 4 }), link: "partitioned", connection: "suspended" },
    { ...node(2, { number: 5 }), link: "one-way partition" },
    { ...node(3, { number: 6 }), link: "slow" },
    { ...node(4, { number: 7 }), link: "partial partition" },
  ]);
  const events: TimelineEvent[] = [
    { id: "k1", lane: "node-2", at: NOW - 3_000, kind: "cut", label: "partitioned" },
    { id: "k2", lane: "node-2", at: NOW - 1_300, kind: "suspended", label: "connection lost" },
    { id: "k3", lane: "node-4", at: NOW - 6_000, kind: "cut", label: "link slowed" },
    { id: "k4", lane: "node-5", at: NOW - 2_000, kind: "healed", label: "link healed" },
    { id: "k5", lane: "ensemble", at: NOW - 4_000, kind: "cut", label: "server 1 partitioned from server 2" },
  ];
  const ensemble = threeServers();
  ensemble.servers["1"]!.link = "partial partition";
  ensemble.servers["2"]!.link = "slow";
  return { diagram: buildDiagram(nodes), ensemble, timeline: quietTimeline(nodes, events) };
}
