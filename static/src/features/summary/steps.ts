// Decides which part of the diagram shows the number of each step, and draws the marker. That part is the step's
// anchor.
import { svg, type SVGTemplateResult } from "lit";
import { parentOf } from "../../format/paths";
import type { Diagram, SummaryMarker, Node, SummaryEntry, Timeline } from "../../live/protocol";

/**
 * One numbered step. `target_kind` is the kind of its subject, such as "server", and `target` is that subject's ID or
 * path.
 */
export type SummaryStep = SummaryMarker;

type StepAnchor =
  | "disc" // The disc that stands for a node, which is a client process.
  | "status" // The first status line under the node.
  | "detail" // The second status line.
  | "znode" // The name of the node's znode.
  | "watch" // The arc of the node's watch.
  | "session" // The line from the node to its server.
  | "storage" // The node's write to external storage, in the scenario about fencing tokens.
  | "server"
  | "ensemble"
  | "none"; // The step is not shown.

export interface AnchoredStep {
  step: SummaryStep;
  anchor: StepAnchor;
  /** The id of the node or server, or "" for the anchors "ensemble" and "none". */
  targetId: string;
}

/** These events concern a whole process, rather than its role in one group, such as an election. */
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
  const steps = entry?.markers ?? [];
  const chainInvolvesServer = steps.some((step) => step.target_kind === "server");
  return steps.flatMap((step): AnchoredStep[] => {
    // `event` is the ID of the timeline event that the step describes.
    const eventKind = timeline?.events[step.event ?? ""]?.kind ?? "";
    const otherTargets = step.other_targets ?? [];
    // "reconnected" is reported for clients, and also for Zooscope's own connection. Only clients reconnect in numbers,
    // which happens when their server fails. Show that step once, at the ensemble.
    const isMassReconnect = chainInvolvesServer && eventKind === "reconnected" && otherTargets.length > 0;
    if (isMassReconnect) return [{ step, anchor: "ensemble", targetId: "" }];

    const stepsBySubject = [step, ...otherTargets.map((target) => ({ ...step, target }))];
    if (step.target_kind === "server")
      return stepsBySubject.map((copy) => anchorServerStep(copy, eventKind, serverIds));
    return stepsBySubject.map((copy) => anchorNodeStep(copy, eventKind, diagram));
  });
}

function anchorServerStep(step: SummaryStep, eventKind: string, serverIds: readonly string[]): AnchoredStep {
  // In a server step, these events mean that Zooscope itself lost ("gap") or regained its connection to the ensemble.
  const concernsOwnConnection = eventKind === "gap" || eventKind === "reconnected";
  const concernsEnsemble = concernsOwnConnection || !serverIds.includes(step.target);
  return concernsEnsemble
    ? { step, anchor: "ensemble", targetId: "" }
    : { step, anchor: "server", targetId: step.target };
}

function anchorNodeStep(step: SummaryStep, eventKind: string, diagram: Diagram | null): AnchoredStep {
  const node = diagram && findStepNode(diagram, step);
  if (!node) return { step, anchor: "none", targetId: "" };
  // A process can belong to several groups. Steps about the process itself are shown in all of them.
  const concernsProcess = step.target_kind === "session" || PROCESS_EVENT_KINDS.has(eventKind);
  if (!concernsProcess && isInOtherGroup(step, diagram)) return { step, anchor: "none", targetId: "" };
  return { step, anchor: getNodeAnchor(node, step, eventKind), targetId: node.id };
}

/** The diagram shows one group of nodes at a time. A group is identified by the parent path of its members' znodes. */
function isInOtherGroup(step: SummaryStep, { group: displayedGroup, default_group: defaultGroup }: Diagram): boolean {
  // `path` is the znode that the step concerns. A step without one belongs to the group that is shown by default.
  const stepGroup = step.path ? parentOf(step.path) : defaultGroup;
  return Boolean(stepGroup && displayedGroup && stepGroup !== displayedGroup);
}

/** Finds the node that a step refers to, by node id, by session id or by a znode that the node owns. */
function findStepNode(diagram: Diagram, step: SummaryStep): Node | undefined {
  const nodes = Object.values(diagram.nodes);
  const nodeById = diagram.nodes[step.target];
  if (nodeById) return nodeById;
  const nodeBySession = nodes.find((node) => node.session && node.session === step.target);
  if (nodeBySession) return nodeBySession;
  const path = step.path || (step.target_kind === "znode" ? step.target : "");
  if (!path) return undefined;
  // Prefer the znode that represents a node in its group to the node's other ephemeral znodes.
  return nodes.find((node) => node.znode === path) ?? nodes.find((node) => node.ephemerals?.includes(path));
}

function getNodeAnchor(node: Node, step: SummaryStep, eventKind: string): StepAnchor {
  if (step.target_kind === "session") return getSessionAnchor(node, step);
  if (step.target_kind === "znode") return "znode";
  // If several watches fired, their arcs converge and a marker on one arc would be ambiguous, so use the discs.
  const hasSeveralSubjects = Boolean(step.other_targets?.length);
  if (eventKind === "watch") return hasSeveralSubjects ? "disc" : "watch";
  if (step.target_kind === "storage") return "storage";
  // The first status line shows that a node has become the leader, or has acknowledged a new leader.
  return eventKind === "elected" || eventKind === "acknowledged" ? "status" : "disc";
}

function getSessionAnchor(node: Node, step: SummaryStep): StepAnchor {
  // The session has ended, so there is no session line. The second status line reports its end.
  if (node.state === "dead") return "detail";
  // The node has restarted since this step, so its session line shows a newer session.
  if (node.joined_at !== undefined && step.at < node.joined_at) return "disc";
  // If the node's server is unknown, there is no session line either.
  return node.server ? "session" : "status";
}

/** The position and size of the number, relative to the radius of the disc. */
const BASELINE_RATIO = 0.43;
const FONT_SIZE_RATIO = 1.36;

/**
 * Renders a numbered disc in the diagram or the timeline. The summary above the diagram describes recent events in
 * numbered steps, and the disc shows where a step happened.
 */
export function renderStepMarker(step: number, x: number, y: number, radius: number, label = ""): SVGTemplateResult {
  const name = label ? `step ${step}: ${label}` : `step ${step}`;
  // Without a label, a tooltip would only repeat the number, and cover the details that the timeline shows on hover.
  return svg`<g class="step-marker" role="img" aria-label=${name} data-tooltip=${label && name}
    transform="translate(${x} ${y})">
    <circle r=${radius}></circle>
    <text y=${radius * BASELINE_RATIO} font-size=${radius * FONT_SIZE_RATIO}>${step}</text>
  </g>`;
}
