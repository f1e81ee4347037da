// Describes a node, which is a client process, in sentences: its role, what it waits for, and what would happen next.
//
// In an election, each candidate creates a sequential znode, and the lowest sequence number leads. `node.position` is
// the rank in that order, starting at 1. A node is "dead" once its session has ended, even if its process still runs.
import { formatOrdinal } from "../../format/numbers";
import { formatCountdown, formatDuration, formatTimeOfDay } from "../../format/times";
import type { Diagram, Node } from "../../live/protocol";
import {
  claimsToLead,
  getPartition,
  getWatchedNodes,
  hasUnknownWatches,
  isMissingHeartbeats,
  isPausedWithoutSession,
  isRunningWithoutSession,
} from "./node_state";

/** A shorter delay between a node's exit and the deletion of its znodes is described as simultaneous. */
const SIMULTANEOUS_MS = 200;

/** Plain text, or a link to a node. */
export type SentencePart = string | { id: string; name: string };

function linkTo(id: string, diagram: Diagram): SentencePart {
  return { id, name: getNodeName(id, diagram) };
}

export function getNodeName(id: string, diagram: Diagram): string {
  return diagram.nodes[id]?.name ?? id;
}

/** Returns a short label such as "leader" or "3rd in line". */
export function formatNodeRole(node: Node): string {
  if (isPausedWithoutSession(node) || isRunningWithoutSession(node)) return "no session";
  if (node.state === "dead") return "down";
  if (node.state === "starting") return "starting";
  if (node.leads) return "leader";
  if (node.position) return `${formatOrdinal(node.position)} in line`;
  return node.znode ? "member" : "not a candidate";
}

/** Describes a node's situation according to the tree of znodes, in a few sentences. */
export function describeNode(node: Node, diagram: Diagram, now: number): SentencePart[] {
  const subject = linkTo(node.id, diagram);
  if (node.state === "dead") return [subject, describeEndedSession(node)];
  if (node.state === "starting") return [subject, " is starting. It has no session yet."];
  const role = node.leads ? describeLeader(node, diagram) : describeFollower(node, diagram);
  if (!isMissingHeartbeats(node)) return role;
  return [subject, describeMissingHeartbeats(node), describeExpiry(node, diagram, now), ...role];
}

function describeMissingHeartbeats(node: Node): string {
  if (node.state === "paused") return " is paused. It cannot send or receive anything. ";
  // `ended_at` is the time at which the process exited.
  return node.ended_at === undefined ? " is unresponsive. " : " has exited, but its session is still alive. ";
}

function describeExpiry(node: Node, diagram: Diagram, now: number): string {
  // `leaderless` refers to the ZooKeeper ensemble, not to the application.
  if (diagram.leaderless) return "Its session cannot expire while there is no quorum. ";
  if (node.expires_at === undefined) return "";
  const remainingMs = node.expires_at - now;
  if (remainingMs <= 0) return "Its session is about to expire. ";
  return `Its session expires in ${node.expiry === "estimated" ? "about " : ""}${formatCountdown(remainingMs)}. `;
}

function describeLeader(node: Node, diagram: Diagram): SentencePart[] {
  const isAlive = node.state === "alive";
  const isChosenBySequenceNumber = Boolean(node.position);
  if (!isChosenBySequenceNumber) return [isAlive ? "It leads." : "According to the tree it still leads."];
  const reason = isAlive ? "It leads, because its number is the lowest. " : "According to the tree it still leads. ";
  const successorId = diagram.next;
  if (!successorId) return [reason, "It has no successor."];
  return [reason, isAlive ? "If it fails, " : "When its znode is deleted, ", linkTo(successorId, diagram), " leads."];
}

function describeFollower(node: Node, diagram: Diagram): SentencePart[] {
  if (!node.position && !node.znode) return ["It is not a candidate, so it cannot lead."];
  const position = node.position ?? 0;
  const predecessor =
    position > 1 ? Object.values(diagram.nodes).find((other) => other.position === position - 1) : undefined;
  const watches = describeWatchedNodes(node, diagram, predecessor);
  return predecessor ? [...watches, ...describePromotion(node, position, predecessor, diagram)] : watches;
}

/** Predicts what a failure would change, as in "If node-3 fails, node-4 moves up to 3rd." */
function describePromotion(node: Node, position: number, predecessor: Node, diagram: Diagram): SentencePart[] {
  const subject = linkTo(node.id, diagram);
  const failure = isMissingHeartbeats(predecessor) ? " expires, " : " fails, ";
  const promotion = position === 2 ? " leads." : ` moves up to ${formatOrdinal(position - 1)}.`;
  const parts = [" If ", linkTo(predecessor.id, diagram), failure, subject, promotion];
  // The third in line is two failures away from leading, so the second failure is described as well.
  if (position === 3 && diagram.leader && diagram.leader !== predecessor.id)
    parts.push(" If ", linkTo(diagram.leader, diagram), " then fails, ", subject, " leads.");
  return parts;
}

/** Returns a sentence such as "It watches node-1, the leader; not its predecessor, node-2." */
function describeWatchedNodes(node: Node, diagram: Diagram, predecessor: Node | undefined): SentencePart[] {
  const watchedNodes = getWatchedNodes(node, diagram);
  if (!watchedNodes.length)
    return [hasUnknownWatches(node) ? "It is not known which nodes it watches." : "It watches no other node."];
  const parts: SentencePart[] = ["It watches "];
  for (const [index, watched] of watchedNodes.entries()) {
    if (index > 0) parts.push(index === watchedNodes.length - 1 ? " and " : ", ");
    parts.push(linkTo(watched.id, diagram));
    if (isMissingHeartbeats(watched)) parts.push(`, which is ${watched.state}`);
    else if (watched.leads) parts.push(", the leader");
  }
  if (predecessor && !watchedNodes.includes(predecessor))
    parts.push("; not its predecessor, ", linkTo(predecessor.id, diagram));
  return [...parts, "."];
}

/** Describes a node whose session has ended. The text continues a sentence that starts with the node's name. */
function describeEndedSession(node: Node): string {
  if (isPausedWithoutSession(node))
    return " is paused. Its session has expired and its znodes are deleted. It will notice when it is resumed.";
  if (isRunningWithoutSession(node)) {
    const partition = getPartition(node);
    const state = partition ? `running, ${partition}` : "running";
    const recovery = partition ? "its link works again" : "it reaches a server again";
    const belief = claimsToLead(node) ? "It may still believe that it leads." : `It will notice when ${recovery}.`;
    return ` has lost its session and its znodes. The process is still ${state}. ${belief}`;
  }
  const event = node.ended_at === undefined ? "has left" : `exited at ${formatTimeOfDay(node.ended_at)}`;
  const exit = ` ${event}${node.cause ? ` (${node.cause})` : ""}. `;
  // `detection_ms` is the time from the exit until ZooKeeper deleted the node's ephemeral znodes.
  if (node.detection_ms === undefined) return exit;
  return node.detection_ms < SIMULTANEOUS_MS
    ? `${exit}Its znodes were deleted at the same time.`
    : `${exit}ZooKeeper deleted its znodes ${formatDuration(node.detection_ms)} later.`;
}
