// The caption that explains the group in the diagram. A group is a znode whose children represent an application's
// processes ("nodes"), such as the candidates of an election.
import { escapeInvisible } from "../../format/names";
import { formatDuration } from "../../format/times";
import type { Diagram, Group } from "../../live/protocol";
import { describeWatches } from "./describe_watches";
import { formatGroupKind, splitZnodeName } from "./labels";

/** How long the caption reports that a member has left. */
const DEPARTURE_CAPTION_MS = 60_000;
/** A shorter delay between a member's exit and the deletion of its znode is not mentioned. */
const MIN_REPORTED_DETECTION_MS = 500;

export interface CaptionOptions {
  /** Whether to omit the description of the watches, to save space. */
  brief?: boolean;
  /** The time of the displayed state, from which ages are calculated. */
  now?: number;
}

/**
 * Explains how the group in the diagram works, or returns "" if the diagram has no group.
 * `group` is undefined if the group's details have not loaded, or if it has been deleted.
 */
export function describeGroup(
  diagram: Diagram,
  group: Group | undefined,
  { brief = false, now = 0 }: CaptionOptions = {},
): string {
  const groupPath = diagram.group;
  if (!groupPath) return "";

  // A group without a kind matches no known ZooKeeper recipe. `reason` says why it counts as a group.
  if (group?.kind === "") return escapeInvisible(group.reason ?? "");

  if (group?.kind === "membership" || group?.kind === "registry") {
    const departure = describeDeparture(diagram, group, now);
    return departure || `Members of ${escapeInvisible(groupPath)}. This group has no leader.`;
  }

  return describeLockOrElection(diagram, group, { brief, now });
}

/** Explains a lock or an election, in which the znode with the lowest sequence number normally wins. */
function describeLockOrElection(
  diagram: Diagram,
  group: Group | undefined,
  { brief, now }: Required<CaptionOptions>,
): string {
  // `blocked_by` is a persistent znode with the lowest number. No session expiry deletes it, so no candidate can win.
  if (diagram.blocked_by) {
    const role = group?.kind === "lock" ? "lock holder" : "leader";
    return `No ${role}: no session owns ${abbreviateZnode(diagram.blocked_by)}, the lowest number.`;
  }
  if (group && isApplicationSpecific(group)) return describeApplication(diagram, group);
  const watches = brief ? "" : describeWatches(diagram, now);
  return `${describeRule(group)}${watches ? `; ${watches}` : ""}.`;
}

/** Returns whether a lock or an election is described in its application's terms, instead of by sequence numbers. */
function isApplicationSpecific(group: Group): boolean {
  // `line` is set if the members wait in line, in the order of their sequence numbers.
  if (!group.line) return true;
  // A group's label is normally its kind, such as "election". If Zooscope has recognized the application, the label is
  // the application's name instead, such as "Kafka". That name is in `layout`.
  const label = formatGroupKind(group);
  return label === group.layout;
}

function describeRule(group: Group | undefined): string {
  // `certain` is false if the znodes' names fit both a lock and an election.
  if (group?.certain === false) return "A lock or an election. The lowest number wins";
  return group?.kind === "lock" ? "Lowest number holds the lock" : "Lowest number leads";
}

/** Describes the member that left last, or returns "" if none has left recently. */
function describeDeparture(diagram: Diagram, group: Group, now: number): string {
  const [member] = Object.values(diagram.nodes)
    .filter((node) => node.state === "dead" && node.znode && now - node.since < DEPARTURE_CAPTION_MS)
    .toSorted((a, b) => b.since - a.since);
  if (!member?.znode) return "";
  // The time from the member's exit until ZooKeeper deleted its znode.
  const { detection_ms: detectionMs = 0 } = member;
  const timing = detectionMs > MIN_REPORTED_DETECTION_MS ? `${formatDuration(detectionMs)} later` : "with its session";
  const noun = group.kind === "registry" ? "address" : "znode";
  return `${escapeInvisible(member.name)} left: its ${noun} ${abbreviateZnode(member.znode)} was deleted ${timing}.`;
}

/** Names the leader in the application's own terms, such as "Kafka: node-1 is the controller." */
function describeApplication(diagram: Diagram, group: Group): string {
  const application = escapeInvisible(group.layout);
  const leader = diagram.leader ? diagram.nodes[diagram.leader] : undefined;
  // `role` is the application's own word for its leader, such as "controller".
  const role = escapeInvisible(group.role || "leader");
  if (leader) return `${application}: ${escapeInvisible(leader.name)} is the ${role}.`;
  return group.role ? `${application}: it has no ${role}.` : `${application}.`;
}

function abbreviateZnode(path: string): string {
  const { prefix, digits } = splitZnodeName(path);
  return digits ? `${prefix}…${digits}` : prefix;
}
