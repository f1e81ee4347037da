// Sample data with which the gallery previews the Servers page: ensembles of various sizes, with failures, hierarchical
// quorums and missing metrics. Times are in milliseconds, relative to the fixed time `NOW`.
import type { MissingMetrics, Server, Servers } from "../src/live/protocol";
import { type Overrides, withOverrides } from "./overrides";
import { NOW } from "./builders/clock";
import { ensembleSample, leaderTerms, serverDetail } from "./builders/ensemble_sample";
import { server } from "./builders/server";
import type { SampleParts } from "./builders/view";

const LEADER: Overrides<Server> = { role: "leading", lag: undefined };

/** Returns the servers 1 to `count`, of which server number `leader` is the leader. */
const buildServers = ({ count, leader }: { count: number; leader: number }): Server[] =>
  Array.from({ length: count }, (_, i) => server(i + 1, i + 1 === leader ? LEADER : {}));

/** Returns the fields of a server that is down, and therefore reports no metrics. */
const downFields = (overrides: Overrides<Server> = {}): Overrides<Server> => ({
  role: "down",
  since: NOW - 12_400,
  version: "",
  zxid: "",
  process: "",
  reason: "connection refused",
  latency: undefined,
  connections: undefined,
  outstanding: undefined,
  znodes: undefined,
  lag: undefined,
  ...overrides,
});

function threeServers(): SampleParts {
  return ensembleSample(buildServers({ count: 3, leader: 2 }), [
    "A quorum is 2 of 3: more than half of the voters.",
    "The quorum survives the failure of any one server.",
  ]);
}

function singleServer(): SampleParts {
  const standalone = server(1, { role: "standalone", lag: undefined });
  return ensembleSample([standalone], ["This is a single server, with no fault tolerance."], {
    serversTopic: { terms: { 1: { epoch: 0, leader: "1", since: NOW - 400_000, first_observed: true } } },
    ensembleTopic: { epoch: 0, leader: "1" },
  });
}

function fiveServers(): SampleParts {
  const servers = [
    server(1),
    server(2, downFields({ process: "killed", reason: "its process was killed" })),
    server(3),
    server(4, downFields({ reason: "the service on this port is not ZooKeeper: it returned a web page" })),
    server(5, LEADER),
  ];
  return ensembleSample(servers, [
    "A quorum is 3 of 5: more than half of the voters.",
    "If one more server fails, the quorum is lost: writes fail and sessions stop expiring.",
  ]);
}

function sevenServers(): SampleParts {
  const servers = [
    ...buildServers({ count: 5, leader: 5 }),
    server(6, downFields()),
    server(7, { role: "observing", voter: false, lag: 1_204, latency: 42.4 }),
  ];
  return ensembleSample(servers, [
    "A quorum is 4 of 6: more than half of the voters.",
    "The quorum survives the failure of any one server.",
    "6 voters tolerate no more failures than 5.",
    "Server 7 is an observer and has no vote.",
  ]);
}

function noQuorum(): SampleParts {
  const servers = [
    server(1, downFields({ process: "killed", reason: "its process was killed" })),
    server(2, downFields({ process: "killed", reason: "its process was killed" })),
    server(3, {
      role: "looking",
      since: NOW - 11_200,
      reason: "",
      lag: undefined,
      version: "",
      zxid: "",
      latency: undefined,
      connections: undefined,
      outstanding: undefined,
      znodes: undefined,
    }),
  ];
  return {
    ...ensembleSample(
      servers,
      ["A quorum is 2 of 3: more than half of the voters.", "1 more server must come up to restore the quorum."],
      {
        serversTopic: {
          details: {},
          leaderless_since: NOW - 12_400,
          terms: {
            ...leaderTerms(),
            3: { ...leaderTerms()["3"]!, until: NOW - 12_400, reason: "its process was killed" },
          },
        },
        ensembleTopic: { leader: "" },
      },
    ),
    connection: {
      state: "NO QUORUM",
      since: NOW - 12_000,
      reason:
        "The ensemble has no quorum: it needs 2 of 3, has 1. It recovers once enough servers are running and " +
        "have elected a leader.",
      stale: false,
    },
  };
}

/**
 * A hierarchical quorum of three groups. Server 1 outweighs the rest of its group, server 5 is down, and server 7 has
 * no weight.
 */
function weightedGroups(): SampleParts {
  const weightsByGroup: Record<string, Record<string, number>> = {
    // Group name: { server ID: weight }
    1: { 1: 3, 2: 1, 3: 1 },
    2: { 4: 1, 5: 1 },
    3: { 6: 1, 7: 0 },
  };
  const servers = buildServers({ count: 7, leader: 4 }).map((member) => {
    const [group, weights] = Object.entries(weightsByGroup).find(([, candidates]) => member.id in candidates)!;
    return withOverrides(member, { group, weight: weights[member.id]!, ...(member.id === "5" ? downFields() : {}) });
  });
  return ensembleSample(
    servers,
    [
      "A quorum is 2 of 3 groups. A group counts if it has more than half of its weight.",
      "The quorum depends on servers 1 and 6 and is lost if any one of them fails.",
      "In the best case, the quorum survives 4 failures.",
      "Server 7 has weight 0.",
    ],
    {
      quorumSummary: {
        status: "6 of 7 up",
        verdict: "can lose none",
        required: 2,
        // The smallest set of servers whose failure would break the quorum.
        worst: ["1"],
        groups: [
          { name: "1", weight: 5, required: 3, up_weight: 5, weights: weightsByGroup["1"]! },
          { name: "2", weight: 2, required: 2, up_weight: 1, weights: weightsByGroup["2"]! },
          { name: "3", weight: 1, required: 1, up_weight: 1, weights: weightsByGroup["3"]! },
        ],
      },
      ensembleTopic: {
        // The numbers count groups. Group 2 is down, because it has only half of its weight.
        quorum: {
          size: 3,
          required: 2,
          up: 2,
          fault_tolerance: 0,
          has_quorum: true,
          message: "needs 2 of 3 groups, can lose none",
          unit: "groups",
        },
      },
    },
  );
}

const MNTR_NOT_WHITELISTED: MissingMetrics = {
  source: "mntr",
  reason: "mntr is not in 4lw.commands.whitelist",
  setting: "mntr in 4lw.commands.whitelist in zoo.cfg",
};
const ADMIN_PORT_UNKNOWN: MissingMetrics = {
  source: "AdminServer",
  reason: "the AdminServer port is not configured",
  setting: "admin_port in Zooscope's cluster settings (ZooKeeper's default is 8080)",
};

/** A cluster outside the demo lab that responds only to `srvr`, so that most metrics are missing. */
function srvrOnly(): SampleParts {
  // The destructuring drops `recent_latency` and `requests`, which this cluster does not report.
  const servers = buildServers({ count: 3, leader: 1 }).map(({ recent_latency, requests, ...member }, i) => ({
    ...member,
    address: `zk-${i + 1}.internal.example:2181`,
    process: "" as const,
    actions: [],
    version: i > 0 ? "3.9.2" : "3.8.4",
  }));
  const details = Object.fromEntries(
    servers.map((member, i) => [
      member.id,
      { latency_min: 0, latency_max: 12 + i, missing: [MNTR_NOT_WHITELISTED, ADMIN_PORT_UNKNOWN] },
    ]),
  );
  return {
    ...ensembleSample(
      servers,
      ["A quorum is 2 of 3: more than half of the voters.", "The quorum survives the failure of any one server."],
      {
        serversTopic: { details, terms: { 1: { epoch: 5, leader: "1", since: NOW - 400_000, first_observed: true } } },
      },
    ),
    // The default status would mark the cluster as the demo lab.
    status: null,
  };
}

/** Servers whose ports return unexpected responses. */
function invalidResponses(): SampleParts {
  const sample = threeServers();
  const topic = sample.topics!["servers"] as Servers;
  topic.details["1"] = {
    latency_min: 0,
    latency_max: 9,
    missing: [
      {
        source: "mntr",
        reason: "mntr: the service on this port is not ZooKeeper: it returned a web page larger than 512 KiB",
      },
      {
        source: "AdminServer",
        reason: "the service on port 8081 is not AdminServer: it returned compressed data",
        setting: "admin.enableServer=true and a reachable admin.serverPort=8081 in zoo.cfg",
      },
    ],
  };
  topic.details["3"] = serverDetail(3, {
    open_files: 18_000,
    snapshot_at: undefined,
    snapshot_zxid: "",
    missing: [
      {
        source: "AdminServer",
        reason: "AdminServer on port 8083 timed out",
        setting: "admin.enableServer=true and a reachable admin.serverPort=8083 in zoo.cfg",
      },
    ],
  });
  return sample;
}

/** The samples, by their names in the gallery. */
export const ENSEMBLE_SAMPLES: Record<string, () => SampleParts> = {
  "ens-3": threeServers,
  "ens-1": singleServer,
  "ens-5": fiveServers,
  "ens-7": sevenServers,
  "ens-noquorum": noQuorum,
  "ens-groups": weightedGroups,
  "ens-foreign": srvrOnly,
  "ens-odd": invalidResponses,
  "ens-selected": () => ({ ...threeServers(), selection: { kind: "server", id: "2" } }),
  "ens-waiting": () => ({ ensemble: null, status: null }),
};
