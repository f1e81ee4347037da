import { escapeInvisible } from "../../format/names";
import type { Ensemble } from "../../live/protocol";

/**
 * Describes the state of the ZooKeeper servers, in a caption that follows the diagram's title "The ensemble".
 * Returns several versions, longest first, so that the caller can pick one that fits.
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
