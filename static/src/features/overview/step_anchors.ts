// Decides where in the diagram each numbered step of the summary sentence is shown. That place is the step's anchor.
//
// The summary sentence describes a chain of events, such as a failover. The diagram shows one group of nodes, such as
// the candidates of an election. A node is a client process, drawn as a disc with a line to the server of its session.

import { parentOf } from "../../format/paths";
import type { Diagram, Mark, Node, SummaryEntry, Timeline } from "../../live/protocol";

/**
 * One numbered step of the summary sentence. The protocol lists the steps of an entry in `SummaryEntry.marks`.
 *
 * - `n`: the step's number.
 * - `on`: the kind of its subject, such as "node" or "znode".
 * - `ref`: the ID or path of its subject.
 * - `also`: the IDs of any further subjects.
 * - `path`: the znode that it concerns, if any. The parent of that znode is the step's group.
 * - `event`: the ID of its event in the timeline.
 */
export type SummaryStep = Mark;

/**
 * - "disc": the node's disc.
 * - "status" and "detail": the first and second status lines under the node.
 * - "znode", "watch" and "session": the name of the node's znode, its watch arc, and the line to its server.
 * - "storage": the node's write to the external storage, in the scenario about fencing tokens.
 * - "server" and "ensemble": one server, or the ensemble as a whole.
 * - "none": the step is not shown in the diagram.
 */
type StepAnchor =
  "disc" | "status" | "detail" | "znode" | "watch" | "session" | "storage" | "server" | "ensemble" | "none";

export interface AnchoredStep {
  step: SummaryStep;
  anchor: StepAnchor;
  /** The id of the node or server, or "" for the anchors "ensemble" and "none". */
  targetId: string;
}

/** These events concern a whole process, so their steps are shown in every group that the process belongs to. */
const PROCESS_EVENT_KINDS = new Set([
  "killed",
  "stopped",
  "exited",
  "paused",
  "resumed",
  "cut",
  "healed",
  "started",
  "suspended",
  "expired",
  "session",
]);

/** Anchors the steps of a summary entry. A step that concerns several nodes is anchored at each of them. */
export function anchorSteps(
  entry: SummaryEntry | null,
  diagram: Diagram | null,
  timeline: Timeline | null,
  serverIds: readonly string[],
): AnchoredStep[] {
  const steps = entry?.marks ?? [];
  const involvesServer = steps.some((step) => step.on === "server");
  return steps.flatMap((step): AnchoredStep[] => {
    const eventKind = timeline?.events[step.event ?? ""]?.kind ?? "";
    const otherRefs = step.also ?? [];
    // When a server fails, many clients reconnect at once. Show that step once, at the ensemble.
    if (involvesServer && otherRefs.length && eventKind === "reconnected")
      return [{ step, anchor: "ensemble", targetId: "" }];
    const copyPerSubject = [step, ...otherRefs.map((ref) => ({ ...step, ref }))];
    return copyPerSubject.map((copy) =>
      step.on === "server" ? anchorServerStep(copy, eventKind, serverIds) : anchorNodeStep(copy, eventKind, diagram),
    );
  });
}

function anchorServerStep(step: SummaryStep, eventKind: string, serverIds: readonly string[]): AnchoredStep {
  // A "gap" is a period in which Zooscope was disconnected, which cannot be attributed to one server.
  const concernsEnsemble = !serverIds.includes(step.ref) || eventKind === "gap" || eventKind === "reconnected";
  return concernsEnsemble ? { step, anchor: "ensemble", targetId: "" } : { step, anchor: "server", targetId: step.ref };
}

function anchorNodeStep(step: SummaryStep, eventKind: string, diagram: Diagram | null): AnchoredStep {
  const node = diagram && findStepNode(diagram, step);
  const concernsProcess = step.on === "session" || PROCESS_EVENT_KINDS.has(eventKind);
  if (!node || (isInOtherGroup(step, diagram) && !concernsProcess)) return { step, anchor: "none", targetId: "" };
  return { step, anchor: getNodeAnchor(node, step, eventKind), targetId: node.id };
}

/**
 * Returns whether a step concerns a group other than the displayed one, `diagram.group`. A step without a path concerns
 * the group that is shown by default, `diagram.followed`.
 */
function isInOtherGroup(step: SummaryStep, diagram: Diagram): boolean {
  const group = step.path ? parentOf(step.path) : diagram.followed;
  return Boolean(group && diagram.group && diagram.group !== group);
}

/** Finds the node that a step refers to, by node id, by session id or by a znode that the node owns. */
function findStepNode(diagram: Diagram, step: SummaryStep): Node | undefined {
  const nodes = Object.values(diagram.nodes);
  const nodeById = diagram.nodes[step.ref] ?? nodes.find((node) => node.session && node.session === step.ref);
  if (nodeById) return nodeById;
  const path = step.path || (step.on === "znode" ? step.ref : "");
  if (!path) return undefined;
  return nodes.find((node) => node.znode === path) ?? nodes.find((node) => node.ephemerals?.includes(path));
}

function getNodeAnchor(node: Node, step: SummaryStep, eventKind: string): StepAnchor {
  if (step.on === "session") return getSessionAnchor(node, step);
  if (step.on === "znode") return "znode";
  // If several watches fired, their arcs converge and a marker on one arc would be ambiguous, so use the discs.
  if (eventKind === "watch") return step.also?.length ? "disc" : "watch";
  if (step.on === "storage") return "storage";
  // The first status line shows that a node has become the leader, or has acknowledged a new leader.
  return eventKind === "leads" || eventKind === "acknowledged" ? "status" : "disc";
}

function getSessionAnchor(node: Node, step: SummaryStep): StepAnchor {
  // The session has ended, so there is no session line. The second status line reports its end.
  if (node.state === "dead") return "detail";
  // The node has restarted since this step, so its session line shows a newer session.
  if (node.joined_at !== undefined && step.at < node.joined_at) return "disc";
  // If the node's server is unknown, there is no session line either.
  return node.server ? "session" : "status";
}
