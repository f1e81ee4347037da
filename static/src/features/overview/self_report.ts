// A node (a client process) reports its own view of the election, which can disagree with the tree of znodes.
import { formatTimeOfDay } from "../../format/times";
import type { Diagram, Node } from "../../live/protocol";
import { getNodeName } from "./node_description";
import { claimsToLead, isRunningWithoutSession } from "./node_state";

export interface SelfReport {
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
  const claims: string[] = [];
  // `acknowledges` is the ID of the node that this one considers the leader.
  if (node.elected_at !== undefined) claims.push(`“I am the leader”, since ${formatTimeOfDay(node.elected_at)}`);
  else if (node.acknowledges) claims.push(`“${getNodeName(node.acknowledges, diagram)} leads”`);
  if (node.connection === "suspended") claims.push("connection suspended");
  if (node.connection === "lost") claims.push("session lost");
  return claims.length ? { report: claims.join("; "), conflict: describeConflict(node, diagram) } : null;
}

/** Compares the node's claims with `node.leads` and `diagram.leader`, which both come from the tree. */
function describeConflict(node: Node, diagram: Diagram): string {
  const { leader } = diagram;
  const actualState = leader
    ? `The tree shows that ${getNodeName(leader, diagram)} leads.`
    : "The tree shows no leader.";
  if (claimsToLead(node)) return node.leads ? "" : actualState;
  const hasOtherLeader = Boolean(leader) && leader !== node.id;
  const acknowledgesWrongLeader = Boolean(node.acknowledges) && node.acknowledges !== leader;
  return hasOtherLeader && acknowledgesWrongLeader ? actualState : "";
}
