// Counts the voters of an ensemble and describes its fault tolerance. A server whose `voter` is false is an observer.

import { pluralize } from "./numbers";
import type { Ensemble, Quorum, Server } from "../live/protocol";

export function getVoters(ensemble: Ensemble): Server[] {
  return Object.values(ensemble.servers).filter((server) => server.voter !== false);
}

/** Counts the voting servers. `quorum.size` is no substitute: in a hierarchical quorum, it counts groups or votes. */
export function countVoters(ensemble: Ensemble): number {
  return getVoters(ensemble).length;
}

export function getMajority(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}

/** Returns how many voters can fail before the majority is lost. */
export function getFaultTolerance(voterCount: number): number {
  return Math.max(0, voterCount - getMajority(voterCount));
}

/** Returns true only if it is certain that there is no quorum. */
export function isQuorumLost(quorum: Quorum): boolean {
  return !quorum.has_quorum && !quorum.uncertain;
}

/** Returns whether every voter has the same weight, as opposed to a hierarchical quorum. */
export function usesMajorityQuorum(ensemble: Ensemble): boolean {
  // `unit` is what the quorum counts: "servers", "votes" or "groups".
  return (ensemble.quorum.unit ?? "servers") === "servers";
}

/** Returns, for example, "4 voters, quorum of 3, fault tolerance stays at 1". The backend uses the same wording. */
export function describeVoterChange(oldCount: number, newCount: number): string {
  const oldTolerance = getFaultTolerance(oldCount);
  const newTolerance = getFaultTolerance(newCount);
  const prefix = formatTolerancePrefix(newCount);
  if (oldCount === newCount) return describeVoters(newCount);
  if (oldTolerance === newTolerance) return `${prefix} stays at ${newTolerance}`;
  return `${prefix} ${newTolerance > oldTolerance ? "rises" : "drops"} from ${oldTolerance} to ${newTolerance}`;
}

/** Describes an ensemble, such as "3 voters, quorum of 2, fault tolerance 1". */
export function describeVoters(count: number): string {
  return `${formatTolerancePrefix(count)} ${getFaultTolerance(count)}`;
}

function formatTolerancePrefix(voterCount: number): string {
  return `${pluralize(voterCount, "voter")}, quorum of ${getMajority(voterCount)}, fault tolerance`;
}
