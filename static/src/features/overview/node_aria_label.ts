import { escapeInvisible } from "../../format/names";
import { formatList } from "../../format/text";
import type { Diagram, Ensemble, Node } from "../../live/protocol";
import { getWatchedNodes, hasUnknownWatches } from "./node_state";
import { getNodeStatusLines } from "./node_status";

/** Returns everything that the diagram shows about a node (a client process), for screen readers. */
export function getNodeAriaLabel(node: Node, diagram: Diagram, ensemble: Ensemble | null, now: number): string {
  // A line's first variant is its longest wording.
  const status = getNodeStatusLines(node, diagram, now).map(({ variants }) => variants[0]!);
  const parts = [escapeInvisible(node.name), ...status];
  if (node.znode) parts.push(`znode ${escapeInvisible(node.znode)}`);
  const watchedNames = getWatchedNodes(node, diagram).map(({ name }) => escapeInvisible(name));
  if (watchedNames.length) parts.push(`watches ${formatList(watchedNames)}`);
  else if (hasUnknownWatches(node)) parts.push("watches unknown");
  if (node.server && node.state !== "dead") {
    parts.push(`session on server ${escapeInvisible(node.server)}`);
    if (ensemble?.leader === node.server) parts.push("the quorum leader");
  }
  return parts.join(", ");
}
