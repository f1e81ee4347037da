// A node (a client process) reports its own view of the election, which can disagree with the tree of znodes.
import { formatTimeOfDay } from "../../format/times";
import type { Diagram, Node } from "../../live/protocol";
import { getNodeName } from "./sentence_part";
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
  const claims = [describeLeaderClaim(node, diagram), describeConnectionClaim(node)].filter(Boolean);
  if (!claims.length) return null;
  return {
    report: claims.join("; "),
    conflict: isContradictedByTree(node, diagram) ? describeActualLeader(diagram) : "",
  };
}

function describeLeaderClaim(node: Node, diagram: Diagram): string {
  const { elected_at: electedAt, acknowledges: believedLeaderId } = node;
  if (electedAt !== undefined) return `“I am the leader”, since ${formatTimeOfDay(electedAt)}`;
  return believedLeaderId ? `“${getNodeName(believedLeaderId, diagram)} leads”` : "";
}

function describeConnectionClaim({ connection }: Node): string {
  if (connection === "suspended") return "connection suspended";
  return connection === "lost" ? "session lost" : "";
}

function isContradictedByTree(node: Node, diagram: Diagram): boolean {
  // `node.leads` and `diagram.leader` both come from the tree.
  if (claimsToLead(node)) return !node.leads;
  const actualLeaderId = diagram.leader;
  const believedLeaderId = node.acknowledges;
  if (!actualLeaderId || !believedLeaderId) return false;
  // A node that has not noticed its own promotion yet does not count as a conflict.
  if (actualLeaderId === node.id) return false;
  return believedLeaderId !== actualLeaderId;
}

function describeActualLeader(diagram: Diagram): string {
  const { leader } = diagram;
  return leader ? `The tree shows that ${getNodeName(leader, diagram)} leads.` : "The tree shows no leader.";
}
