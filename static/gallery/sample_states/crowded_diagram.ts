import type { Mark, Node, Summary, SummaryEntry, TimelineEvent } from "../../src/live/protocol";
import { NOW } from "../builders/clock";
import { buildDiagram } from "../builders/diagram";
import { node } from "../builders/node";
import { rankCandidates } from "../builders/rank_candidates";
import { nodePart, numeralPart, textPart, znodePart } from "../builders/summary_parts";
import { quietTimeline } from "../builders/timeline";
import type { SampleParts } from "../builders/view";
import { candidatePath } from "../builders/znode_paths";
import type { Overrides } from "../overrides";
import { FIRST_SEQUENCE_NUMBER } from "./healthy_election";

/** The positions of the dead nodes in the diagram. */
const DEAD_SLOTS = [3, 8];
/** The time at which the last node, the newcomer, was started. */
const STARTED_AT = NOW - 3_000;

/** Enough nodes to fill two rows. Two are dead, the last has just joined, and Zooscope has just reconnected. */
export function crowdedDiagram(nodeCount: number): SampleParts {
  const newcomerSlot = nodeCount - 1;
  const newcomerId = `node-${nodeCount}`;
  const newcomerPath = candidatePath(FIRST_SEQUENCE_NUMBER + newcomerSlot);
  const killed: Overrides<Node> = {
    state: "dead",
    cause: "kill -9",
    ended_at: NOW - 90_000,
    since: NOW - 86_000,
    server: "",
    connection: "",
    actions: ["dismiss"],
  };
  const nodes = rankCandidates(
    Array.from({ length: nodeCount }, (_, slot) => {
      const number = FIRST_SEQUENCE_NUMBER + slot;
      if (DEAD_SLOTS.includes(slot)) return node(slot, { number, ...killed });
      if (slot === newcomerSlot) return node(slot, { number, joined_at: STARTED_AT, since: STARTED_AT });
      return node(slot, { number });
    }),
  );
  return {
    diagram: buildDiagram(nodes),
    timeline: quietTimeline(nodes, newcomerEvents(newcomerId, newcomerPath)),
    summary: newcomerSummary(newcomerId, newcomerPath),
  };
}

function newcomerEvents(newcomerId: string, newcomerPath: string): TimelineEvent[] {
  return [
    { id: "j1", lane: newcomerId, at: STARTED_AT, kind: "started", label: "process started" },
    {
      id: "j2",
      lane: newcomerId,
      at: STARTED_AT + 22,
      kind: "created",
      label: "c_ created",
      path: newcomerPath,
    },
    { id: "j3", lane: newcomerId, at: STARTED_AT + 25, kind: "other", label: "watches", delta: 3, cause: "j2" },
    { id: "j4", lane: "ensemble", at: STARTED_AT + 30, kind: "reconnected", label: "reconnected" },
  ];
}

/** Returns a summary of one sentence. Its `marks` are the numbered steps in the diagram, most with a timeline event. */
function newcomerSummary(newcomerId: string, newcomerPath: string): Summary {
  const marks: Mark[] = [
    { n: 1, at: STARTED_AT, on: "node", ref: newcomerId, event: "j1", label: "started" },
    {
      n: 2,
      at: STARTED_AT + 22,
      on: "znode",
      ref: newcomerPath,
      event: "j2",
      path: newcomerPath,
      label: "joined",
    },
    { n: 3, at: STARTED_AT + 25, on: "node", ref: newcomerId, event: "j3", label: "watches" },
    { n: 4, at: STARTED_AT + 30, on: "server", ref: "1", event: "j4", label: "reconnected" },
    { n: 5, at: STARTED_AT + 30, on: "znode", ref: "/lab", path: "/lab", label: "changes" },
  ];
  const entry: SummaryEntry = {
    id: "c1",
    at: STARTED_AT,
    end: STARTED_AT + 40,
    marks,
    parts: [
      nodePart(newcomerId),
      textPart(" was started "),
      numeralPart(1),
      textPart(" and joined /election as "),
      znodePart(newcomerPath),
      textPart(" "),
      numeralPart(2),
      textPart(". It now watches its predecessor "),
      numeralPart(3),
      textPart(". Zooscope reconnected 5 ms later "),
      numeralPart(4),
      textPart("."),
    ],
  };
  return { entries: { c1: entry }, order: ["c1"] };
}
