// Predicts whether the ensemble keeps its quorum when a server goes down. Only voters count toward the quorum. A server
// whose `voter` field is false is an observer.
import type { Ensemble, Server } from "../../live/protocol";
import { getVoters, isQuorumLost, isServing, usesMajorityQuorum } from "./quorum";

const GERUNDS: Record<string, string> = {
  "server.stop": "Stopping",
  "server.kill": "Killing",
  "server.pause": "Pausing",
  "server.wipe": "Wiping",
};

export interface QuorumForecast {
  /**
   * The number of voters that would still be up. Null if that number does not decide the outcome: the server is an
   * observer, or the quorum is hierarchical.
   */
  remainingVoters: number | null;
  /** Whether the ensemble would have no quorum. */
  lost: boolean;
  message: string;
}

/** The parts of a forecast's message that depend on how the server goes down. */
interface OutageWording {
  /** The start of the message, such as "Killing server 2". */
  action: string;
  /** How the server comes back. */
  recovery: "resumed" | "started again";
}

/** Predicts the state of the quorum after `server` is stopped, killed, paused or wiped. */
export function forecastQuorum(server: Server, ensemble: Ensemble, method = "server.kill"): QuorumForecast {
  const action = `${GERUNDS[method] ?? "Killing"} server ${server.id}`;
  if (server.voter === false) {
    const message = `${action} does not affect the quorum, because it has no vote.`;
    return { remainingVoters: null, lost: false, message };
  }
  const wording: OutageWording = { action, recovery: method === "server.pause" ? "resumed" : "started again" };
  return usesMajorityQuorum(ensemble)
    ? forecastMajorityQuorum(server, ensemble, wording)
    : forecastHierarchicalQuorum(server, ensemble, wording);
}

function forecastMajorityQuorum(
  server: Server,
  ensemble: Ensemble,
  { action, recovery }: OutageWording,
): QuorumForecast {
  const { size, required, has_quorum: hasQuorum } = ensemble.quorum;
  const remainingVoters = Math.max(0, countUpVoters(ensemble) - (isUp(server, ensemble) ? 1 : 0));
  if (!hasQuorum) {
    const outcome = `${action} would leave ${remainingVoters} of ${size} servers, and ${required} are needed.`;
    return { remainingVoters, lost: true, message: `${describeMissingQuorum(ensemble)}. ${outcome}` };
  }
  if (remainingVoters < required) {
    const votersLeft = `${remainingVoters || "none"} of ${size} ${isOrAre(remainingVoters)} left`;
    const message =
      `${action} would lose the quorum: ${votersLeft}, and ${required} ${isOrAre(required)} needed. ` +
      `Until a server is ${recovery} nothing can be written and no session can expire.`;
    return { remainingVoters, lost: true, message };
  }
  const margin = describeSpareVoters(remainingVoters - required);
  const message = `${action} leaves ${remainingVoters} of ${size} servers. ${margin}`;
  return { remainingVoters, lost: false, message };
}

function isOrAre(count: number): string {
  return count === 1 ? "is" : "are";
}

/**
 * With groups or weights, counting servers is not enough. Instead, the backend sets `quorum_critical` on each server
 * whose loss would break the quorum.
 */
function forecastHierarchicalQuorum(
  server: Server,
  ensemble: Ensemble,
  { action, recovery }: OutageWording,
): QuorumForecast {
  const { quorum } = ensemble;
  if (!quorum.has_quorum) {
    // For example, "There is no quorum now: the ensemble needs 3 of 5 votes, has 2."
    const message = `${describeMissingQuorum(ensemble)}: the ensemble ${quorum.message}.`;
    return { remainingVoters: null, lost: true, message };
  }
  if (server.quorum_critical) {
    const message =
      `${action} would lose the quorum: the other servers do not have enough votes. ` +
      `Until it is ${recovery} nothing can be written and no session can expire.`;
    return { remainingVoters: null, lost: true, message };
  }
  const message = `${action} keeps the quorum: the other servers have enough votes.`;
  return { remainingVoters: null, lost: false, message };
}

/** A voter is up if it serves clients. Without a quorum none does, so a voter then counts as up if it responds. */
function isUp(voter: Server, { quorum }: Ensemble): boolean {
  return quorum.has_quorum ? isServing(voter) : voter.role !== "down" && voter.role !== "unknown";
}

/** Counts the voters of a majority quorum that are up. `quorum.up` is the backend's count of responding voters. */
export function countUpVoters(ensemble: Ensemble): number {
  return ensemble.quorum.has_quorum ? getVoters(ensemble).filter(isServing).length : ensemble.quorum.up;
}

export function describeMissingQuorum(ensemble: Ensemble): string {
  return isQuorumLost(ensemble.quorum) ? "There is no quorum now" : "It is not known whether there is a quorum";
}

/** `spareVoters` is the number of voters that are up, minus the number that the quorum requires. */
export function describeSpareVoters(spareVoters: number): string {
  return `There is still a quorum, and it can lose ${spareVoters || "no"} more.`;
}
