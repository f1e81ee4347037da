// Sample data with which the gallery previews production clusters that have 0, 1, 9 or about 100 applications.
//
// The protocol calls an application a `Group`, and its `layout` is the name of the product or recipe. The status line
// of an application joins its `subject` (the leader's name), its `description` and its `problems`.
import type { Group, Groups, Leadership, Member } from "../src/live/protocol";
import { ensemble, NOW, server, buildDiagram, type SampleParts } from "./samples";

const HOUR_MS = 3_600_000;

/**
 * Returns an application with the members `names`. It is an election, or a service registry if `leaderIndex` is null.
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
    session: `0x1000${(i + 1).toString(16)}`,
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

/** Builds leader terms from [leader, hours ago] pairs, oldest first. An empty name is a leaderless period. */
function leaderHistory(...terms: [leader: string, hours: number][]): Leadership[] {
  return terms.map(([leader, hours], i) => {
    const since = NOW - hours * HOUR_MS;
    const nextTerm = terms[i + 1];
    if (nextTerm) return { leader, since, session: leader && `0x${i}`, until: NOW - nextTerm[1] * HOUR_MS };
    // `application` derives a member's session ID from its position. Use the number at the end of the leader's name as
    // that position, so that the leader "pg3" gets the session of the third member.
    const memberNumber = Number(/\d+$/.exec(leader)?.[0] ?? 1);
    return { leader, since, session: leader && `0x1000${memberNumber.toString(16)}` };
  });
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
      "/service/orders-db": leaderHistory(["pg1", 21], ["", 6.71], ["pg3", 6.7]).map((term) =>
        term.leader === "pg3"
          ? { ...term, failover: { election_ms: 36_000, reason: "expired", session_timeout_ms: 30_000 } }
          : term,
      ),
      "/kafka": leaderHistory(["kafka-2", 19], ["", 0.3]),
      "/solr": leaderHistory(["10.0.0.12:8983_solr", 24], ["10.0.0.11:8983_solr", 14]),
      "/hbase": leaderHistory(["hmaster-1", 30]),
      "/hadoop-ha/nameservice1": leaderHistory(["nn2", 3]),
      "/apps/payments": leaderHistory(["worker-4", 26], ["worker-2", 22], ["worker-7", 11]),
    },
  );
}

/** Returns 48 elections, one of which has no leader, 52 service registries, and one unrecognized application. */
function hundredApplications(): Groups {
  const kinds = ["Patroni", "Curator LeaderLatch", "kazoo election", "HDFS", "Solr collection"];
  const list = Array.from({ length: 48 }, (_, i) =>
    application(
      `/teams/team-${(i % 7) + 1}/${["orders", "billing", "search", "mail", "stock"][i % 5]}-${i + 1}`,
      kinds[i % 5]!,
      numbered("node-", 3 + (i % 4)),
      i % 3,
      { subject: `node-${(i % 3) + 1}`, description: "leads." },
    ),
  );
  const services = Array.from({ length: 52 }, (_, i) =>
    application(
      `/dubbo/org.example.shop.${["Order", "Cart", "Price", "Stock"][i % 4]}Service${i}`,
      "Dubbo",
      numbered("10.0.0.", 2 + (i % 9)),
      null,
      { description: `${2 + (i % 9)} members.` },
    ),
  );
  const leaderlessIndex = 11;
  list[leaderlessIndex] = {
    ...list[leaderlessIndex]!,
    leader: "",
    leader_session: "",
    subject: "",
    state: "broken",
    description: "There is no leader.",
  };
  return groups(
    [...list, ...services, UNRECOGNIZED_APPLICATION],
    Object.fromEntries(
      list.map((group, i) => [
        group.path,
        i === leaderlessIndex
          ? leaderHistory(["node-3", 20], ["", 0.02])
          : leaderHistory([`node-${(i % 3) + 1}`, 2 + ((i * 7) % 22)]),
      ]),
    ),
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
  // Only the HDFS application, which is at index 4.
  "systems-1": () =>
    productionCluster(
      groups([Object.values(nineApplications().groups)[4]!], {
        "/hadoop-ha/nameservice1": leaderHistory(["nn2", 0.1]),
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
