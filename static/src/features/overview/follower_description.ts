// Describes a node (a client process) that does not lead its election. The candidates wait in line, ordered by the
// sequence numbers of their znodes. `node.position` is the place in that line, where 1 is the front.
import { formatOrdinal } from "../../format/numbers";
import type { Diagram, Node } from "../../live/protocol";
import { getWatchedNodes, hasUnknownWatches, isMissingHeartbeats } from "./node_state";
import { linkTo, type SentencePart } from "./sentence_part";

/** Says which nodes the follower watches, and how it would move up if its predecessor failed. */
export function describeFollower(node: Node, diagram: Diagram): SentencePart[] {
  if (!node.position && !node.znode) return ["It is not a candidate, so it cannot lead."];
  const predecessor = findPredecessor(node, diagram);
  const watches = describeWatchedNodes(node, diagram, predecessor);
  return predecessor ? [...watches, ...describePromotion(node, diagram, predecessor)] : watches;
}

/** Returns the candidate that is directly ahead of `node` in line. */
function findPredecessor({ position }: Node, diagram: Diagram): Node | undefined {
  if (!position || position <= 1) return undefined;
  return Object.values(diagram.nodes).find((other) => other.position === position - 1);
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
    // The state is then "paused" or "unresponsive".
    if (isMissingHeartbeats(watched)) parts.push(`, which is ${watched.state}`);
    else if (watched.leads) parts.push(", the leader");
  }
  if (predecessor && !watchedNodes.includes(predecessor))
    parts.push("; not its predecessor, ", linkTo(predecessor.id, diagram));
  return [...parts, "."];
}

/** Predicts what a failure would change, as in "If node-3 fails, node-4 moves up to 3rd." */
function describePromotion(node: Node, diagram: Diagram, predecessor: Node): SentencePart[] {
  const subject = linkTo(node.id, diagram);
  const newPosition = predecessor.position!;
  const failure = isMissingHeartbeats(predecessor) ? " expires, " : " fails, ";
  const promotion = newPosition === 1 ? " leads." : ` moves up to ${formatOrdinal(newPosition)}.`;
  const parts = [" If ", linkTo(predecessor.id, diagram), failure, subject, promotion];
  // In second place, the node would be one more failure away from leading, so that failure is described as well.
  if (newPosition === 2 && diagram.leader && diagram.leader !== predecessor.id)
    parts.push(" If ", linkTo(diagram.leader, diagram), " then fails, ", subject, " leads.");
  return parts;
}
