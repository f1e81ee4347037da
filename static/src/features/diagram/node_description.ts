// Describes a node in sentences: its role, what it waits for, what would happen next, and its own view of the election,
// which can disagree with the tree. `node.position` is its rank among the candidates, starting at 1.
import { escapeInvisible } from "../../format/names";
import { formatOrdinal } from "../../format/numbers";
import { nameOf } from "../../format/paths";
import { formatCountdown, formatDuration, formatTimeOfDay } from "../../format/times";
import {
  claimsToLead,
  getPartition,
  getWatchedNodes,
  hasUnknownWatches,
  isMissingHeartbeats,
  isPausedWithoutSession,
  isRunningWithoutSession,
} from "../../live/nodes";
import type { Diagram, Node } from "../../live/protocol";

/** Plain text, or a link to a node in the diagram. */
export type SentencePart = string | { id: string; name: string };

function linkTo(id: string, diagram: Diagram): SentencePart {
  return { id, name: getNodeName(id, diagram) };
}

function getNodeName(id: string, diagram: Diagram): string {
  return diagram.nodes[id]?.name ?? id;
}

/** Returns the application's word for its leader, such as "overseer". */
function getLeaderTitle(diagram: Diagram): string {
  return escapeInvisible(diagram.leader_title || "leader");
}

/** Returns the predicate for the node that is first in line, as in "atlas leads". */
function getLeaderPredicate(diagram: Diagram): string {
  return diagram.leader_title === "holder" ? "holds the lock" : "leads";
}

/** Returns a short label such as "leader" or "3rd in line". */
export function formatNodeRole(node: Node, diagram: Diagram): string {
  if (isPausedWithoutSession(node) || isRunningWithoutSession(node)) return "no session";
  // Only the lab knows whether the process still runs.
  if (node.state === "dead") return node.lab ? "down" : "left";
  if (node.state === "starting") return "starting";
  if (node.is_leader) return getLeaderTitle(diagram);
  if (node.position) return `${formatOrdinal(node.position)} in line`;
  return node.znode ? "member" : "not a candidate";
}

/** Describes a node's situation according to the tree of znodes, in a few sentences. */
export function describeNode(node: Node, diagram: Diagram, now: number): SentencePart[] {
  const subject = linkTo(node.id, diagram);
  if (node.state === "dead") return [subject, describeEndedSession(node)];
  if (node.state === "starting") return [subject, " is starting. It has no session yet."];
  const role = node.is_leader ? describeLeader(node, diagram) : describeFollower(node, diagram);
  if (!isMissingHeartbeats(node)) return [...describeDeletedZnodes(node), ...role];
  return [subject, describeMissingHeartbeats(node), describeExpiry(node, diagram, now), ...role];
}

function describeDeletedZnodes({ lab }: Node): string[] {
  const paths = lab?.deleted_znodes ?? [];
  if (!paths.length) return [];
  const subject = paths.length > 1 ? "Its znodes were" : `Its znode ${nameOf(paths[0]!)} was`;
  return [`${subject} deleted, but its session is still open. “Reset lab” replaces the node. `];
}

/** The text continues a sentence that starts with the node's name. */
function describeMissingHeartbeats(node: Node): string {
  if (node.state === "paused") return " is paused. It cannot send or receive anything. ";
  return node.lab?.exited_at === undefined ? " is unresponsive. " : " has exited, but its session is still alive. ";
}

function describeExpiry(node: Node, diagram: Diagram, now: number): string {
  // `leaderless` refers to the ZooKeeper ensemble, not to the application.
  if (diagram.leaderless) return "Its session cannot expire while there is no quorum. ";
  if (node.expires_at === undefined) return "";
  const remainingMs = node.expires_at - now;
  if (remainingMs <= 0) return "Its session is about to expire. ";
  return `Its session expires in ${node.expiry_source === "estimated" ? "about " : ""}${formatCountdown(remainingMs)}. `;
}

function describeLeader(node: Node, diagram: Diagram): SentencePart[] {
  const isAlive = node.state === "alive";
  const isChosenBySequenceNumber = Boolean(node.position);
  // A leader that misses heartbeats keeps its znode, and therefore its role, until its session expires.
  const role = diagram.leader_title ? `It is the ${getLeaderTitle(diagram)}` : "It leads";
  const cause = isChosenBySequenceNumber && !diagram.leader_title ? ", because its number is the lowest" : "";
  const reason = isAlive ? `${role}${cause}. ` : `According to the tree it still ${getLeaderPredicate(diagram)}. `;
  const successorId = diagram.successor;
  if (!isChosenBySequenceNumber)
    return successorId
      ? [reason, linkTo(successorId, diagram), " is on standby."]
      : [reason, "The tree does not show who would take over."];
  if (!successorId) return [reason, "It has no successor."];
  return [
    reason,
    isAlive ? "If it fails, " : "When its znode is deleted, ",
    linkTo(successorId, diagram),
    ` ${getLeaderPredicate(diagram)}.`,
  ];
}

/** States the follower's role, what a failure would change, and which nodes it watches if that is known. */
function describeFollower(node: Node, diagram: Diagram): SentencePart[] {
  if (!node.position && !node.znode) return ["It is not a candidate, so it cannot lead."];
  const predecessor = findPredecessor(node, diagram);
  const watches = hasUnknownWatches(node) ? [] : describeWatchedNodes(node, diagram, predecessor);
  const consequence = predecessor ? describePromotion(node, diagram, predecessor) : describeDeparture(diagram);
  // In the lab, the watch is the lesson.
  if (node.lab?.is_managed) return predecessor ? [...watches, ...consequence] : watches;
  const unorderedRole = node.id === diagram.successor ? "It is on standby." : "It is a member.";
  const role = node.position ? `It is ${formatOrdinal(node.position)} in line.` : unorderedRole;
  return [role, ...consequence, ...(watches.length ? [" ", ...watches] : [])];
}

function describeDeparture(diagram: Diagram): SentencePart[] {
  if (!diagram.leader) return [" It leaves the group when its znode is deleted."];
  return [" If it fails, ", linkTo(diagram.leader, diagram), ` stays the ${getLeaderTitle(diagram)}.`];
}

/** Returns the candidate that is directly ahead of `node` in line. */
function findPredecessor({ position }: Node, diagram: Diagram): Node | undefined {
  if (!position || position <= 1) return undefined;
  return Object.values(diagram.nodes).find((other) => other.position === position - 1);
}

/** Returns a sentence such as "It watches atlas, the leader; not its predecessor, boreas." */
function describeWatchedNodes(node: Node, diagram: Diagram, predecessor: Node | undefined): SentencePart[] {
  const watchedNodes = getWatchedNodes(node, diagram);
  if (!watchedNodes.length) return ["It watches no other node."];
  const parts: SentencePart[] = ["It watches "];
  for (const [index, watched] of watchedNodes.entries()) {
    if (index > 0) parts.push(index === watchedNodes.length - 1 ? " and " : ", ");
    parts.push(linkTo(watched.id, diagram));
    // The state is then "paused" or "unresponsive".
    if (isMissingHeartbeats(watched)) parts.push(`, which is ${watched.state}`);
    else if (watched.is_leader) parts.push(`, the ${getLeaderTitle(diagram)}`);
  }
  if (predecessor && !watchedNodes.includes(predecessor))
    parts.push("; not its predecessor, ", linkTo(predecessor.id, diagram));
  return [...parts, "."];
}

/** Predicts what a failure would change, as in "If ceres fails, draco moves up to 3rd." */
function describePromotion(node: Node, diagram: Diagram, predecessor: Node): SentencePart[] {
  const subject = linkTo(node.id, diagram);
  const newPosition = predecessor.position!;
  const failure = isMissingHeartbeats(predecessor) ? " expires, " : " fails, ";
  const promotion =
    newPosition === 1 ? ` ${getLeaderPredicate(diagram)}.` : ` moves up to ${formatOrdinal(newPosition)}.`;
  const parts = [" If ", linkTo(predecessor.id, diagram), failure, subject, promotion];
  // In second place, the node would be one more failure away from leading, so that failure is described as well.
  if (newPosition === 2 && diagram.leader && diagram.leader !== predecessor.id)
    parts.push(" If ", linkTo(diagram.leader, diagram), " then fails, ", subject, ` ${getLeaderPredicate(diagram)}.`);
  return parts;
}

/** A shorter delay between a node's exit and the deletion of its znodes is described as simultaneous. */
const SIMULTANEOUS_MS = 200;

/**
 * Describes a node whose ZooKeeper session has ended. The text starts with a space, because it continues a sentence
 * that starts with the node's name.
 */
function describeEndedSession(node: Node): string {
  if (isPausedWithoutSession(node))
    return " is paused. Its session has expired and its znodes are deleted. It will notice when it is resumed.";
  return isRunningWithoutSession(node) ? describeRunningProcess(node) : describeExit(node);
}

function describeRunningProcess(node: Node): string {
  // A phrase that describes the node's network partition, or "" if there is none.
  const partition = getPartition(node);
  const state = partition ? `running, ${partition}` : "running";
  const recovery = partition ? "its link works again" : "it reaches a server again";
  const belief = claimsToLead(node) ? "It may still believe that it leads." : `It will notice when ${recovery}.`;
  return ` has lost its session and its znodes. The process is still ${state}. ${belief}`;
}

function describeExit({ cause, lab }: Node): string {
  const { exited_at: exitedAt, detection_ms: deletionDelayMs } = lab ?? {};
  const predicate = exitedAt === undefined ? "has left" : `exited at ${formatTimeOfDay(exitedAt)}`;
  const causeSuffix = cause ? ` (${cause})` : "";
  const exitSentence = ` ${predicate}${causeSuffix}. `;
  if (deletionDelayMs === undefined) return exitSentence;
  return deletionDelayMs < SIMULTANEOUS_MS
    ? `${exitSentence}Its znodes were deleted at the same time.`
    : `${exitSentence}ZooKeeper deleted its znodes ${formatDuration(deletionDelayMs)} later.`;
}

interface SelfReport {
  /** What the node itself believes. */
  report: string;
  /** How the tree contradicts the report, or "" if they agree. */
  conflict: string;
}

/** Returns what a node itself reports about the election and its connection, or null if it reports nothing. */
export function getSelfReport(node: Node, diagram: Diagram): SelfReport | null {
  // A node is "dead" once its session has ended, but it can still report while its process runs.
  const hasStopped = node.state === "dead" && !isRunningWithoutSession(node);
  if (hasStopped || node.state === "starting") return null;
  const claims = [describeLeaderClaim(node, diagram), describeConnectionClaim(node)].filter(Boolean);
  if (!claims.length) return null;
  return {
    report: claims.join("; "),
    conflict: isContradictedByTree(node, diagram) ? describeActualLeader(diagram) : "",
  };
}

function describeLeaderClaim(node: Node, diagram: Diagram): string {
  const { elected_at: electedAt, known_leader: believedLeaderId } = node.lab ?? {};
  if (electedAt !== undefined) return `“I am the leader”, since ${formatTimeOfDay(electedAt)}`;
  return believedLeaderId ? `“${getNodeName(believedLeaderId, diagram)} leads”` : "";
}

function describeConnectionClaim(node: Node): string {
  const connection = node.lab?.connection;
  if (connection === "suspended") return "connection suspended";
  return connection === "lost" ? "session lost" : "";
}

function isContradictedByTree(node: Node, diagram: Diagram): boolean {
  // `node.is_leader` and `diagram.leader` both come from the tree.
  if (claimsToLead(node)) return !node.is_leader;
  const actualLeaderId = diagram.leader;
  const believedLeaderId = node.lab?.known_leader;
  if (!actualLeaderId || !believedLeaderId) return false;
  // A node that has not noticed its own promotion yet does not count as a conflict.
  if (actualLeaderId === node.id) return false;
  return believedLeaderId !== actualLeaderId;
}

function describeActualLeader(diagram: Diagram): string {
  const { leader } = diagram;
  return leader ? `The tree shows that ${getNodeName(leader, diagram)} leads.` : "The tree shows no leader.";
}
