// Describes a node, which is a client process, in sentences: its role, what it waits for, and what would happen next.
//
// In an election, each candidate creates a sequential znode, and the lowest sequence number leads. `node.position` is
// the rank in that order, starting at 1. A node is "dead" once its session has ended, even if its process still runs.
import { formatOrdinal } from "../../format/numbers";
import { formatCountdown } from "../../format/times";
import type { Diagram, Node } from "../../live/protocol";
import { describeEndedSession } from "./ended_session_description";
import { describeFollower } from "./follower_description";
import { isMissingHeartbeats, isPausedWithoutSession, isRunningWithoutSession } from "./node_state";
import { linkTo, type SentencePart } from "./sentence_part";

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

/** The text continues a sentence that starts with the node's name. */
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
  // A leader that misses heartbeats keeps its znode, and therefore its role, until its session expires.
  if (!isChosenBySequenceNumber) return [isAlive ? "It leads." : "According to the tree it still leads."];
  const reason = isAlive ? "It leads, because its number is the lowest. " : "According to the tree it still leads. ";
  const successorId = diagram.next;
  if (!successorId) return [reason, "It has no successor."];
  return [reason, isAlive ? "If it fails, " : "When its znode is deleted, ", linkTo(successorId, diagram), " leads."];
}
