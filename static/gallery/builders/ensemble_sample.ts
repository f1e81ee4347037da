// Builds the topics of the Servers page. A topic is a value that the page would normally receive from the backend.
// The metrics are arbitrary but plausible, and times are in milliseconds.
import type { Ensemble, LeaderTerm, QuorumSummary, Server, ServerDetail, Servers } from "../../src/live/protocol";
import { type Overrides, withOverrides } from "../overrides";
import { NOW } from "./clock";
import { ensemble } from "./ensemble";
import type { SampleParts } from "./view";

/** Returns the metrics of the server with the given number, which starts at 1. */
export function serverDetail(number: number, overrides: Overrides<ServerDetail> = {}): ServerDetail {
  const defaults: ServerDetail = {
    latency_min: 0,
    latency_max: [9, 31, 14, 22, 8, 17, 40][number - 1] ?? 9,
    source: "mntr",
    watches: [3, 41, 5, 2, 8, 0, 1][number - 1] ?? 0,
    ephemerals: 14,
    data_size: 48_213,
    // When the server started serving, which is the start of the current term in `leaderTerms`.
    serving: NOW - 3_900_000,
    open_files: 46 + number,
    max_files: 20_000,
    snapshot_zxid: "0x5000015f0",
    snapshot_at: NOW - 312_000,
  };
  return withOverrides(defaults, overrides);
}

/** Summarizes a majority quorum in the same words as the backend. `sentences` are the explanation of the quorum. */
function majorityQuorum(
  servers: readonly Server[],
  sentences: string[],
  overrides: Partial<QuorumSummary> = {},
): QuorumSummary {
  const voters = servers.filter((member) => member.voter !== false);
  const up = voters.filter((member) => !["down", "unknown"].includes(member.role));
  const majority = Math.floor(voters.length / 2) + 1;
  const hasQuorum =
    up.length >= majority && servers.some((member) => member.role === "leading" || member.role === "standalone");
  const spareVoters = up.length - majority;
  return {
    status: `${up.length} of ${voters.length} up`,
    verdict: hasQuorum ? `can lose ${spareVoters || "none"}` : "no quorum",
    sentences,
    // A majority quorum is modeled as a hierarchical quorum that requires one group, in which every voter has weight 1.
    required: 1,
    groups: [
      {
        name: "",
        weight: voters.length,
        required: majority,
        up_weight: up.length,
        weights: Object.fromEntries(voters.map((member) => [member.id, 1])),
      },
    ],
    ...overrides,
  };
}

/** Returns two past leader terms and the current one. */
export const leaderTerms = (): Record<string, LeaderTerm> => ({
  1: {
    epoch: 3,
    leader: "3",
    since: NOW - 7_400_000,
    first_observed: true,
    exact: true, // The leader itself reported `since`.
    until: NOW - 5_310_000,
    reason: "its process was killed",
  },
  2: {
    epoch: 4,
    leader: "2",
    since: NOW - 5_308_640,
    exact: true,
    until: NOW - 3_901_100,
    reason: "connection refused",
    // The lower and upper bound of the time without a leader before this term.
    gap_low: 1_360,
    gap_high: 1_360,
    // Durations that the new leader measured.
    election: 259,
    outage: 553,
  },
  3: { epoch: 5, leader: "2", since: NOW - 3_900_000, gap_low: 120, gap_high: 2_140 },
});

interface SampleOverrides {
  /** Fields of the `servers` topic. */
  serversTopic?: Partial<Servers>;
  /** Fields of the quorum summary in the `servers` topic. */
  quorumSummary?: Partial<QuorumSummary>;
  /** Fields of the `ensemble` topic. */
  ensembleTopic?: Partial<Ensemble>;
}

/** Builds the topics of the Servers page. `sentences` are the explanation of the quorum. */
export function ensembleSample(
  servers: Server[],
  sentences: string[],
  { serversTopic = {}, quorumSummary = {}, ensembleTopic = {} }: SampleOverrides = {},
): SampleParts {
  const servingServers = servers.filter((member) => !["down", "looking"].includes(member.role));
  const details = Object.fromEntries(
    servingServers.map((member, i) => [
      member.id,
      serverDetail(i + 1, member.role === "leading" ? { followers: servingServers.length - 1, observers: 0 } : {}),
    ]),
  );
  return {
    ensemble: ensemble(servers, ensembleTopic),
    topics: {
      servers: {
        details,
        quorum: majorityQuorum(servers, sentences, quorumSummary),
        terms: leaderTerms(),
        observed_since: NOW - 7_400_000,
        ...serversTopic,
      },
    },
  };
}
