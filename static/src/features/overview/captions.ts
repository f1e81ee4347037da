// The sentences that explain the two halves of the diagram: the application's group and the ensemble.
//
// A group is a znode whose children represent the application's processes, which are called nodes. In a lock or an
// election, the nodes form a line in the order of their sequence numbers. The ensemble is the set of ZooKeeper servers.
import { escapeInvisible } from "../../format/names";
import { formatAge, formatDuration } from "../../format/times";
import type { Diagram, Ensemble, Group } from "../../live/protocol";
import { formatGroupKind, splitZnodeName } from "./labels";
import { getWatchedNodes, hasUnknownWatches } from "./node_state";

const DEPARTURE_CAPTION_MS = 60_000;
/** A shorter delay between a member's exit and the deletion of its znode is not mentioned. */
const MIN_REPORTED_DETECTION_MS = 500;

/**
 * Explains how the group in the diagram works, or returns "" if the diagram has no group.
 *
 * `diagram.group` is only the group's path. `group` has the details, and is undefined if they have not loaded or the
 * group has been deleted. The `brief` form omits the watches, to leave space for the failover bar. `now` is the time of
 * the displayed state, from which ages are calculated.
 */
export function describeGroup(diagram: Diagram, group: Group | undefined, brief = false, now = 0): string {
  const groupPath = diagram.group;
  if (!groupPath) return "";
  // A group without a kind matches no known recipe. `reason` describes how the group was recognized.
  if (group?.kind === "") return escapeInvisible(group.reason ?? "");
  if (group?.kind === "membership" || group?.kind === "registry")
    return (
      describeDeparture(diagram, group, now) || `Members of ${escapeInvisible(groupPath)}. This group has no leader.`
    );
  // `blocked_by` is a persistent znode with the lowest number. No session expiry deletes it, so no candidate can win.
  if (diagram.blocked_by) {
    const role = group?.kind === "lock" ? "lock holder" : "leader";
    return `No ${role}: no session owns ${abbreviateZnode(diagram.blocked_by)}, the lowest number.`;
  }
  if (group && !isPlainLockOrElection(group)) return describeApplication(diagram, group);
  const watches = brief ? "" : describeWatches(diagram, now);
  return `${describeRule(group)}${watches ? `; ${watches}` : ""}.`;
}

/** Returns whether the lowest sequence number wins, and the group is not part of a recognized application. */
function isPlainLockOrElection(group: Group): boolean {
  const isRankedBySequence = Boolean(group.line);
  return isRankedBySequence && !isRecognizedApplication(group);
}

/** Returns whether the group's label is an application's name, such as "Kafka", rather than a kind, such as "lock". */
function isRecognizedApplication(group: Group): boolean {
  const applicationName = group.layout;
  return formatGroupKind(group) === applicationName;
}

function describeRule(group: Group | undefined): string {
  // `certain` is false if the znodes' names fit both recipes.
  if (group?.certain === false) return "A lock or an election. The lowest number wins";
  return group?.kind === "lock" ? "Lowest number holds the lock" : "Lowest number leads";
}

/** Describes the pattern of watches, such as "each node watches its predecessor". Returns "" if there are none. */
export function describeWatches(diagram: Diagram, now = 0): string {
  const nodes = Object.values(diagram.nodes);
  const watches = nodes.flatMap((watcher) =>
    getWatchedNodes(watcher, diagram).map((watched) => ({ watcher, watched })),
  );
  const isIncomplete = nodes.some((node) => !node.leads && hasUnknownWatches(node));
  if (!watches.length) return isIncomplete ? "watches unknown" : "";
  // `watches_listed_at` is set only if the list of watches is more than a few seconds old.
  const age = diagram.watches_listed_at ? `, as of ${formatAge(now - diagram.watches_listed_at)} ago` : "";
  if (isIncomplete) return `each arrow is a watch${age}; other watches are unknown`;
  const isChain = watches.every(
    ({ watcher, watched }) => watcher.position !== undefined && watched.position === watcher.position - 1,
  );
  if (isChain) return `each node watches its predecessor${age}`;
  if (watches.every(({ watched }) => watched.id === diagram.leader))
    return `all nodes watch the leader (herd effect)${age}`;
  return `each arrow is a watch${age}`;
}

/** Describes the member that left last, or returns "" if none has left recently. */
function describeDeparture(diagram: Diagram, group: Group, now: number): string {
  const [member] = Object.values(diagram.nodes)
    .filter((node) => node.state === "dead" && node.znode && now - node.since < DEPARTURE_CAPTION_MS)
    .toSorted((a, b) => b.since - a.since);
  if (!member?.znode) return "";
  const { detection_ms: detectionMs = 0 } = member;
  const timing = detectionMs > MIN_REPORTED_DETECTION_MS ? `${formatDuration(detectionMs)} later` : "with its session";
  const noun = group.kind === "registry" ? "address" : "znode";
  return `${escapeInvisible(member.name)} left: its ${noun} ${abbreviateZnode(member.znode)} was deleted ${timing}.`;
}

/** Describes an application that records its leader in a dedicated znode instead of ranking candidates. */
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

/**
 * Returns alternative captions for the title "The ensemble", longest first, so that the caller can pick one that fits.
 * Most continue the title as a sentence. The exceptions are the "no response" message and the shortest leader caption.
 */
export function describeEnsemble(ensemble: Ensemble): string[] {
  const { quorum } = ensemble;
  const leader = escapeInvisible(ensemble.leader ?? "");
  if (ensemble.answered === false) return ["No ZooKeeper server has responded yet."];
  // `lower_bound` means that Zooscope cannot see every voting server, so there may be others.
  const hasOnlyOneServer = Object.keys(ensemble.servers).length === 1 && !quorum.lower_bound;
  if (hasOnlyOneServer) {
    const warning = leader
      ? "If it stops, nothing can be read or written."
      : "Nothing can be read or written until it runs again.";
    return [`has only one server. ${warning}`, "has only one server."];
  }
  if (quorum.uncertain)
    return ["may have a leader: too few servers are reachable to confirm it.", "may have a leader."];
  const areEnoughServersUp = quorum.up >= quorum.required;
  if (!quorum.has_quorum && areEnoughServersUp)
    return ["has no leader. Nothing can be written until one is elected.", "has no leader."];
  if (!quorum.has_quorum) return ["cannot elect a leader, because too few servers are up.", "has no leader."];
  if (!leader) return ["has a leader, but Zooscope cannot identify it.", "has a leader."];
  return [
    `elected its own leader, server ${leader}, in a separate election. All writes go through it.`,
    `elected its own leader, server ${leader}, in a separate election.`,
    `has its own leader: server ${leader}.`,
    `led by server ${leader}`,
  ];
}
