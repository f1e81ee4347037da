// Sample data with which the gallery previews production clusters that have 0, 1, 9 or about 100 applications.
//
// The protocol calls an application a `Group`, and its `layout` is the name of the product or recipe. The status line
// of an application joins its `subject` (the leader's name), its `description` and its `problems`.
import type { Group, Groups, Leadership, Member } from "../src/live/protocol";
import { NOW } from "./builders/clock";
import { buildDiagram } from "./builders/diagram";
import { ensemble } from "./builders/ensemble";
import { server } from "./builders/server";
import type { SampleParts } from "./builders/view";

const HOUR_MS = 3_600_000;

/** Returns the session ID of an application's member. The first member has the position 1. */
function memberSessionId(position: number): string {
  return `0x1000${position.toString(16)}`;
}

/**
 * Returns an application with the members `names`. If `leaderIndex` is null, it has no leader, and its kind defaults to
 * a service registry instead of an election.
 */
export function application(
  path: string,
  layout: string,
  names: readonly string[],
  leaderIndex: number | null,
  overrides: Partial<Group> = {},
): Group {
  const members: Member[] = names.map((label, i) => ({
    path: `${path}/members/${label}`,
    session: memberSessionId(i + 1),
    label,
  }));
  return {
    path,
    kind: leaderIndex === null ? "registry" : "election",
    layout,
    members,
    name: path.slice(path.lastIndexOf("/") + 1),
    state: "ok",
    description: "",
    ...(leaderIndex === null
      ? {}
      : { leader: members[leaderIndex]!.path, leader_session: members[leaderIndex]!.session! }),
    ...overrides,
  };
}

interface SampleTerm {
  leader: string;
  hoursAgo: number;
}

const NO_LEADER = "";

/** Builds a leader history from terms that are listed oldest first. Each term ends when the next one starts. */
function leaderHistory(...terms: SampleTerm[]): Leadership[] {
  const startOf = ({ hoursAgo }: SampleTerm): number => NOW - hoursAgo * HOUR_MS;
  return terms.map((term, i) => {
    const { leader } = term;
    const nextTerm = terms[i + 1];
    const closedSessionId = `0x${i}`;
    const session = nextTerm ? closedSessionId : guessSessionId(leader);
    return {
      leader,
      since: startOf(term),
      session: leader === NO_LEADER ? "" : session,
      ...(nextTerm ? { until: startOf(nextTerm) } : {}),
    };
  });
}

/** Assumes that "pg3" is the third member, and that a name without a trailing number is the first. */
function guessSessionId(memberName: string): string {
  return memberSessionId(Number(/\d+$/.exec(memberName)?.[0] ?? 1));
}

const numbered = (name: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${name}${i + 1}`);

function groups(list: readonly Group[], terms: Record<string, Leadership[]> = {}): Groups {
  return { groups: Object.fromEntries(list.map((group) => [group.path, group])), leader_history: terms };
}

const UNRECOGNIZED_APPLICATION: Group = {
  path: "/legacy/sync",
  kind: "",
  layout: "",
  members: numbered("worker-", 3).map((name, i) => ({ path: `/legacy/sync/${name}`, session: `0x9${i}`, label: name })),
  name: "sync",
  description: "3 sessions own ephemeral znodes here.",
  reason: "3 sessions own ephemeral znodes here. No known application uses this layout.",
};

function nineApplications(): Groups {
  const lagProblem = "pg1 is 3,200,000,000 bytes behind, too far to be promoted.";
  const orders = application("/service/orders-db", "Patroni", ["pg1", "pg2", "pg3"], 2, {
    role: "primary",
    state: "attention",
    subject: `pg3`,
    description: "is the primary.",
    problems: [lagProblem],
  });
  orders.missing = [{ name: "pg4", since: NOW - 6.71 * HOUR_MS }];
  orders.members = orders.members.map((member, i) => ({
    ...member,
    note: ["replica, 3,200,000,000 bytes behind", "replica, 0 bytes behind", "primary, 10.0.3.13:5432"][i]!,
  }));
  const ordersHistory = leaderHistory(
    { leader: "pg1", hoursAgo: 21 },
    { leader: NO_LEADER, hoursAgo: 6.71 },
    { leader: "pg3", hoursAgo: 6.7 },
  );
  ordersHistory.at(-1)!.failover = { election_ms: 36_000, reason: "expired", session_timeout_ms: 30_000 };
  const partitionProblem = "14 partitions are under-replicated.";
  return groups(
    [
      orders,
      application("/kafka", "Kafka", numbered("kafka-", 4), null, {
        kind: "election",
        role: "controller",
        name: "events",
        state: "broken",
        description: "There is no controller.",
        problems: [partitionProblem],
      }),
      application("/solr", "Solr", ["10.0.0.11:8983_solr", "10.0.0.12:8983_solr", "10.0.0.13:8983_solr"], 0, {
        role: "overseer",
        subject: "10.0.0.11:8983_solr",
        description: "is the overseer. All 36 replicas are active.",
      }),
      application("/hbase", "HBase", ["hmaster-1", "hmaster-2", ...numbered("rs-", 6)], 0, {
        role: "active master",
        subject: "hmaster-1",
        description: "is the active master, hmaster-2 is on standby. 6 region servers.",
      }),
      application("/hadoop-ha/nameservice1", "HDFS", ["nn1", "nn2"], 1, {
        role: "active NameNode",
        subject: "nn2",
        description: "is the active NameNode.",
      }),
      application("/clickhouse/clicks", "ClickHouse", numbered("ch-", 3), null, {
        description: "42 tables, all 126 replicas active.",
      }),
      application("/apps/payments", "Curator LeaderLatch", ["worker-7", "worker-2", "worker-9", "worker-4"], 0, {
        // The members form a queue, ordered by sequence number.
        line: true,
        subject: "worker-7",
        description: "leads, worker-2 is next in line.",
        next: "/apps/payments/members/worker-2",
      }),
      application("/dubbo/org.example.shop.OrderService", "Dubbo", numbered("10.0.0.", 14), null, {
        description: "14 members.",
      }),
      UNRECOGNIZED_APPLICATION,
    ],
    {
      "/service/orders-db": ordersHistory,
      "/kafka": leaderHistory({ leader: "kafka-2", hoursAgo: 19 }, { leader: NO_LEADER, hoursAgo: 0.3 }),
      "/solr": leaderHistory(
        { leader: "10.0.0.12:8983_solr", hoursAgo: 24 },
        { leader: "10.0.0.11:8983_solr", hoursAgo: 14 },
      ),
      "/hbase": leaderHistory({ leader: "hmaster-1", hoursAgo: 30 }),
      "/hadoop-ha/nameservice1": leaderHistory({ leader: "nn2", hoursAgo: 3 }),
      "/apps/payments": leaderHistory(
        { leader: "worker-4", hoursAgo: 26 },
        { leader: "worker-2", hoursAgo: 22 },
        { leader: "worker-7", hoursAgo: 11 },
      ),
    },
  );
}

/** Picks the item for `index`, starting again from the first after the last. */
const cycle = (items: readonly string[], index: number): string => items[index % items.length]!;

/** Returns an election and its leader history. The names, sizes and times are arbitrary, and vary with `index`. */
function generateElection(index: number): { group: Group; history: Leadership[] } {
  const team = `team-${(index % 7) + 1}`;
  const name = `${cycle(["orders", "billing", "search", "mail", "stock"], index)}-${index + 1}`;
  const layout = cycle(["Patroni", "Curator LeaderLatch", "kazoo election", "HDFS", "Solr collection"], index);
  const members = numbered("node-", 3 + (index % 4));
  const leaderIndex = index % 3;
  const leader = members[leaderIndex]!;
  const status = { subject: leader, description: "leads." };
  return {
    group: application(`/teams/${team}/${name}`, layout, members, leaderIndex, status),
    history: leaderHistory({ leader, hoursAgo: 2 + ((index * 7) % 22) }),
  };
}

function generateRegistry(index: number): Group {
  const path = `/dubbo/org.example.shop.${cycle(["Order", "Cart", "Price", "Stock"], index)}Service${index}`;
  const memberCount = 2 + (index % 9);
  return application(path, "Dubbo", numbered("10.0.0.", memberCount), null, { description: `${memberCount} members.` });
}

/** Returns 48 elections, one of which has no leader, 52 service registries, and one unrecognized application. */
function hundredApplications(): Groups {
  const elections = Array.from({ length: 48 }, (_, i) => generateElection(i));
  const registries = Array.from({ length: 52 }, (_, i) => generateRegistry(i));
  const leaderless = elections[11]!;
  leaderless.group = {
    ...leaderless.group,
    leader: "",
    leader_session: "",
    subject: "",
    state: "broken",
    description: "There is no leader.",
  };
  leaderless.history = leaderHistory({ leader: "node-3", hoursAgo: 20 }, { leader: NO_LEADER, hoursAgo: 0.02 });
  return groups(
    [...elections.map(({ group }) => group), ...registries, UNRECOGNIZED_APPLICATION],
    Object.fromEntries(elections.map(({ group, history }) => [group.path, history])),
  );
}

const fiveServers = () =>
  ensemble(
    [1, 2, 3, 4, 5].map((number) => server(number, { process: "", ...(number === 4 ? { role: "leading" } : {}) })),
  );

function productionCluster(applications: Groups, overrides: SampleParts = {}): SampleParts {
  const status = {
    state: "live",
    since: NOW - 600_000,
    cluster: "production",
    epoch: 1,
    zxid: "0x2f00081c04",
    server: "zk-2:2181",
    session: "0x1",
    timeout: 6_000,
    znodes: 184_207,
    rate: 212,
  } as const;
  return {
    status,
    groups: applications,
    ensemble: fiveServers(),
    diagram: buildDiagram([], { group: "" }),
    topics: { alerts: { rules: {}, firing: {} } },
    ...overrides,
  };
}

export const APPLICATION_SAMPLES: Record<string, () => SampleParts> = {
  "systems-1": () =>
    productionCluster(
      groups([nineApplications().groups["/hadoop-ha/nameservice1"]!], {
        "/hadoop-ha/nameservice1": leaderHistory({ leader: "nn2", hoursAgo: 0.1 }),
      }),
    ),
  "systems-9": () => productionCluster(nineApplications()),
  "systems-100": () => productionCluster(hundredApplications()),
  "systems-plain": () => productionCluster(groups([])),
  "systems-noquorum": () =>
    productionCluster(nineApplications(), {
      ensemble: ensemble(
        [1, 2, 3].map((number) =>
          server(number, { process: "", ...(number === 1 ? { role: "looking" } : { role: "down" }) }),
        ),
      ),
      connection: {
        state: "NO QUORUM",
        since: NOW - 190_000,
        reason:
          "The ensemble has no quorum: it needs 2 of 3, has 1. It recovers once enough servers are running and " +
          "have elected a leader.",
        stale: false,
      },
    }),
};
