// The text next to the buttons that act on a server. A server whose `voter` field is false is an observer.
import type { Ensemble, Server } from "../../live/protocol";
import { type Action, isAvailable } from "./actions";
import { countVoters, describeVoterChange, getMajority, getVoters, isServing, usesMajorityQuorum } from "./quorum";
import {
  countUpVoters,
  describeMissingQuorum,
  describeSpareVoters,
  forecastQuorum,
  type QuorumForecast,
} from "./quorum_forecast";

export const WIPE_CONSEQUENCE = "It starts empty and syncs a snapshot from the leader.";

/** Returns the text next to an action's button: what the action would do, or why it is unavailable. */
export function describeServerAction(action: Action, server: Server, ensemble: Ensemble): string {
  const { method } = action;
  if (method === "server.remove") return describeRemoval(server, ensemble);
  if (!isAvailable(action, server.actions)) return describeUnavailableAction(method, server);
  if (method === "server.resume") return "Resumes the process. It looks for the leader again.";
  if (method === "server.start") return describeStart(server, ensemble);
  return describeOutage(method, server, ensemble);
}

function describeUnavailableAction(method: string, server: Server): string {
  const isPaused = server.process === "paused";
  if (method === "server.resume") return "Only for a paused server.";
  if (method === "server.start") return isPaused ? "It is paused. Resume it instead." : "It is running.";
  // The remaining actions are stop, kill, pause and wipe.
  if (!isPaused) return "It is not running.";
  return method === "server.pause" ? "It is already paused." : "A paused process cannot be stopped.";
}

function describeRemoval(server: Server, ensemble: Ensemble): string {
  if (server.voter === false) return "It leaves the ensemble, and its process exits. The quorum is not affected.";
  const voterCount = countVoters(ensemble);
  return getRemovalBlocker(server, ensemble) || `Leaves ${describeVoterChange(voterCount, voterCount - 1)}.`;
}

/** Returns the reason why a server cannot be removed from the ensemble now, or "" if it can. */
export function getRemovalBlocker(server: Server, ensemble: Ensemble): string {
  if (server.voter === false) return "";
  const remaining = getVoters(ensemble).filter((voter) => voter.id !== server.id);
  if (!remaining.length) return "It is the last voting server.";
  const servingCount = remaining.filter(isServing).length;
  const required = getMajority(remaining.length);
  if (servingCount >= required) return "";
  if (remaining.length === 1) return "The only remaining voter would not be serving.";
  const howMany = servingCount > 0 ? `Only ${servingCount}` : "None";
  return `${howMany} of the ${remaining.length} remaining voters would be serving, and ${required} are needed.`;
}

function describeStart(server: Server, ensemble: Ensemble): string {
  if (server.voter === false) return "It serves reads again.";
  if (!usesMajorityQuorum(ensemble)) return "It catches up and votes again.";
  const { size } = ensemble.quorum;
  return `It catches up. Then ${Math.min(size, countUpVoters(ensemble) + 1)} of ${size} servers are up.`;
}

/** Describes stopping, killing, pausing or wiping a server. */
function describeOutage(method: string, server: Server, ensemble: Ensemble): string {
  const forecast = forecastQuorum(server, ensemble, method);
  if (method === "server.wipe" && !forecast.lost) return WIPE_CONSEQUENCE;
  if (method === "server.pause" && !forecast.lost) return describePause(server);
  return describeQuorumEffect(forecast, server, ensemble);
}

function describePause(server: Server): string {
  return server.role === "leading"
    ? "Pauses the process. The other servers elect a new leader."
    : "Pauses the process. It accepts connections but does not respond.";
}

function describeQuorumEffect({ remainingVoters, lost }: QuorumForecast, server: Server, ensemble: Ensemble): string {
  if (server.voter === false) return "Its clients move to other servers. The quorum is not affected.";
  if (!ensemble.quorum.has_quorum) return `${describeMissingQuorum(ensemble)}.`;
  // A hierarchical quorum does not depend on the number of voters, so the forecast has no count.
  if (remainingVoters === null) return lost ? "The quorum is lost." : "There is still a quorum.";
  const { size, required } = ensemble.quorum;
  const outcome = lost ? "The quorum is lost." : describeSpareVoters(remainingVoters - required);
  return `Leaves ${remainingVoters} of ${size}. ${outcome}`;
}
