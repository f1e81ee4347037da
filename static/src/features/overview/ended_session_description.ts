import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Node } from "../../live/protocol";
import { claimsToLead, getPartition, isPausedWithoutSession, isRunningWithoutSession } from "./node_state";

/** A shorter delay between a node's exit and the deletion of its znodes is described as simultaneous. */
const SIMULTANEOUS_MS = 200;

/**
 * Describes a node (a client process) whose ZooKeeper session has ended. The text starts with a space, because it
 * continues a sentence that starts with the node's name.
 */
export function describeEndedSession(node: Node): string {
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

function describeExit({ ended_at: exitedAt, cause, detection_ms: deletionDelayMs }: Node): string {
  const predicate = exitedAt === undefined ? "has left" : `exited at ${formatTimeOfDay(exitedAt)}`;
  const causeSuffix = cause ? ` (${cause})` : "";
  const exitSentence = ` ${predicate}${causeSuffix}. `;
  if (deletionDelayMs === undefined) return exitSentence;
  return deletionDelayMs < SIMULTANEOUS_MS
    ? `${exitSentence}Its znodes were deleted at the same time.`
    : `${exitSentence}ZooKeeper deleted its znodes ${formatDuration(deletionDelayMs)} later.`;
}
