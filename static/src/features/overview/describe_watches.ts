import { formatAge } from "../../format/times";
import type { Diagram } from "../../live/protocol";
import { getWatchedNodes, hasUnknownWatches } from "./node_state";

/**
 * Describes the pattern of watches between the diagram's nodes (client processes), such as "each node watches its
 * predecessor". Returns "" if there are none.
 */
export function describeWatches(diagram: Diagram, now = 0): string {
  const nodes = Object.values(diagram.nodes);
  const watches = nodes.flatMap((watcher) =>
    getWatchedNodes(watcher, diagram).map((watched) => ({ watcher, watched })),
  );
  // The leader waits for no other node, so its watches do not affect the pattern.
  const areSomeUnknown = nodes.some((node) => !node.leads && hasUnknownWatches(node));
  if (!watches.length) return areSomeUnknown ? "watches unknown" : "";

  // `watches_listed_at` is set only if the list of watches is more than a few seconds old.
  const ageSuffix = diagram.watches_listed_at ? `, as of ${formatAge(now - diagram.watches_listed_at)} ago` : "";
  if (areSomeUnknown) return `each arrow is a watch${ageSuffix}; other watches are unknown`;

  // `position` is a node's place in the order of sequence numbers.
  const isChain = watches.every(
    ({ watcher, watched }) => watcher.position !== undefined && watched.position === watcher.position - 1,
  );
  if (isChain) return `each node watches its predecessor${ageSuffix}`;
  const isHerd = watches.every(({ watched }) => watched.id === diagram.leader);
  if (isHerd) return `all nodes watch the leader (herd effect)${ageSuffix}`;
  return `each arrow is a watch${ageSuffix}`;
}
