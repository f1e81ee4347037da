// Decides where the diagram shows the marker of each step: at a node, at a server, or at the ensemble's title.
import { html, nothing, type TemplateResult } from "lit";
import { parentOf } from "../../format/paths";
import type { Diagram, Node, SummaryEntry, SummaryMarker, Timeline } from "../../live/protocol";
import { renderStepMarker } from "../../ui/step_marker";

export interface LocatedStep {
  step: SummaryMarker;
  place: "node" | "server" | "ensemble";
  /** The ID of the node or server, or "" for the ensemble. */
  id: string;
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

/** Locates the steps of a summary entry. A step that concerns several nodes is shown at each of them. */
export function locateSteps(
  entry: SummaryEntry | null,
  diagram: Diagram | null,
  timeline: Timeline | null,
  serverIds: readonly string[],
): LocatedStep[] {
  const steps = entry?.markers ?? [];
  const chainInvolvesServer = steps.some((step) => step.target_kind === "server");
  return steps.flatMap((step): LocatedStep[] => {
    // `event` is the ID of the timeline event that the step describes.
    const eventKind = timeline?.events[step.event ?? ""]?.kind ?? "";
    const otherTargets = step.other_targets ?? [];
    // "reconnected" is reported for clients, and also for Zooscope's own connection. Only clients reconnect in numbers,
    // which happens when their server fails. Show that step once, at the ensemble.
    const isMassReconnect = chainInvolvesServer && eventKind === "reconnected" && otherTargets.length > 0;
    if (isMassReconnect) return [{ step, place: "ensemble", id: "" }];

    const stepsBySubject = [step, ...otherTargets.map((target) => ({ ...step, target }))];
    if (step.target_kind === "server")
      return stepsBySubject.map((copy) => locateServerStep(copy, eventKind, serverIds));
    return stepsBySubject.flatMap((copy) => locateNodeStep(copy, eventKind, diagram));
  });
}

function locateServerStep(step: SummaryMarker, eventKind: string, serverIds: readonly string[]): LocatedStep {
  // In a server step, these events mean that Zooscope itself lost ("gap") or regained its connection to the ensemble.
  const concernsOwnConnection = eventKind === "gap" || eventKind === "reconnected";
  const concernsEnsemble = concernsOwnConnection || !serverIds.includes(step.target);
  return concernsEnsemble ? { step, place: "ensemble", id: "" } : { step, place: "server", id: step.target };
}

function locateNodeStep(step: SummaryMarker, eventKind: string, diagram: Diagram | null): LocatedStep[] {
  const node = diagram && findStepNode(diagram, step);
  if (!node) return [];
  // A process can belong to several groups. Steps about the process itself are shown in all of them.
  const concernsProcess = step.target_kind === "session" || PROCESS_EVENT_KINDS.has(eventKind);
  // A user's program can be in any group, so its steps without a znode are not those of the default group.
  const belongsHere = (!step.path && !node.lab?.is_managed) || !isInOtherGroup(step, diagram);
  return concernsProcess || belongsHere ? [{ step, place: "node", id: node.id }] : [];
}

/** The diagram shows one group of nodes at a time. A group is identified by the parent path of its members' znodes. */
function isInOtherGroup(step: SummaryMarker, { group: displayedGroup, default_group: defaultGroup }: Diagram): boolean {
  // `path` is the znode that the step concerns. A step without one belongs to the group that is shown by default.
  const stepGroup = step.path ? parentOf(step.path) : defaultGroup;
  return Boolean(stepGroup && displayedGroup && stepGroup !== displayedGroup);
}

/** Finds the node that a step refers to, by node id, by session id or by a znode that the node owns. */
function findStepNode(diagram: Diagram, step: SummaryMarker): Node | undefined {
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

/** Renders the markers that belong to one place. */
export function renderSteps(
  steps: readonly LocatedStep[],
  place: LocatedStep["place"],
  id: string,
): TemplateResult | typeof nothing {
  const markers = steps
    .filter((located) => located.place === place && located.id === id)
    .map(({ step }) => renderStepMarker(step.number, step.label));
  return markers.length ? html`<span class="steps">${markers}</span>` : nothing;
}
