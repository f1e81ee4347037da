// Sample results of the health checks. A finding is a problem that a check has found.
import type { Finding, FindingTrend, Health } from "../src/live/protocol";
import type { TopicStore } from "../src/live/store";
import { encode, type TopicKey } from "../src/live/topics";
import { NOW } from "./samples";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const MIB = 2 ** 20;
const TREND_SAMPLE_COUNT = 61;

type FindingFields = Pick<Finding, "check" | "title" | "severity" | "subject_kind" | "subject" | "message">;

function buildFinding(fields: FindingFields & Partial<Finding>): Finding {
  return {
    id: `${fields.check}:${fields.subject}`,
    impact:
      "Past `jute.maxbuffer`, servers drop the connection of a client that writes the znode, and Java " +
      "clients cannot read it. The client sees only ConnectionLoss.",
    remedy:
      "Compress the data or split it over several znodes. Otherwise raise `jute.maxbuffer` on all servers " +
      "and Java clients, and set `jute_maxbuffer` in Zooscope to match.",
    docs: `/health/reference#${fields.check}`,
    since: NOW - 20 * MINUTE_MS,
    ...fields,
  };
}

export const FINDINGS = {
  session: buildFinding({
    check: "session-close-size",
    title: "Session close size",
    severity: "critical",
    subject_kind: "session",
    subject: "0x1000a3f2c40017",
    subject_name: "rpc-gateway-4",
    message:
      "rpc-gateway-4 owns 12,000 ephemeral znodes, for example under `/dubbo`. When the session ends, " +
      "ZooKeeper writes all their paths into one transaction of 2,474,639 bytes.",
    impact:
      "If the session ends past the limit, followers reject the transaction and the ensemble loses its " +
      "quorum. Servers that have logged it fail to start. A standalone server fails only at its next " +
      "restart.",
    remedy:
      "Do not restart this client or expire its session. Delete its ephemeral znodes in batches first. " +
      "Otherwise set this on all servers with a rolling restart, and then `close_session_txn = false` in " +
      "Zooscope:",
    snippet: "-Dzookeeper.closeSessionTxn.enabled=false",
    measurement: { value: 2.36 * MIB, unit: "bytes", limit: 2 * MIB, limit_source: "assumed" },
  }),
  data: buildFinding({
    check: "znode-data-size",
    title: "Znode data size",
    severity: "warning",
    subject_kind: "znode",
    subject: "/config",
    message: "`/config` holds 901,775 bytes of data.",
    measurement: { value: 0.86 * MIB, unit: "bytes", limit: MIB, limit_source: "configured" },
    limit_reached_at: NOW + 9.5 * DAY_MS,
  }),
  certificate: buildFinding({
    check: "certificate-expiry",
    title: "Certificate expiry",
    severity: "warning",
    subject_kind: "server",
    subject: "2",
    message: "The certificate of server 2 expires on 2026-03-15 at 22:42 UTC.",
    impact: "Once the certificate has expired, clients cannot connect to this server with TLS.",
    remedy: "Renew the certificate in `ssl.keyStore.location`, and restart the server.",
    limit_reached_at: NOW + 12.5 * DAY_MS,
  }),
  silenced: buildFinding({
    check: "child-list-size",
    title: "Child list size",
    severity: "critical",
    subject_kind: "znode",
    subject: "/dubbo/com.shop.Cart/providers",
    message: "`/dubbo/com.shop.Cart/providers` has 9,800 children. Listing them takes a reply of 2,243,953 bytes.",
    impact:
      "Past their `jute.maxbuffer`, Java clients cannot list the children. They lose their connection on " +
      "each attempt, and log “Packet len … is out of range”.",
    remedy:
      "Delete the children that are no longer needed, or spread them over several parents. Otherwise raise " +
      "`jute.maxbuffer` on the Java clients that list them.",
    measurement: { value: 2.14 * MIB, unit: "bytes", limit: MIB, limit_source: "assumed" },
    silence: { reason: "The cleanup is scheduled for Monday.", author: "ann", expires_at: NOW + 2 * DAY_MS },
  }),
  acl: buildFinding({
    check: "world-writable",
    title: "World-writable znodes",
    severity: "warning",
    subject_kind: "znode",
    subject: "/kafka",
    message: "Anyone has write, create, delete and admin permission on 3,118 znodes in this subtree.",
    impact: "Any client that can connect to ZooKeeper can change or delete this data, without credentials.",
    remedy:
      "Configure the application to authenticate and to create its znodes with an ACL. Then restrict the " +
      "existing znodes in `zkCli.sh`, with an `addauth` for each user that needs access, including " +
      "Zooscope's.",
  }),
};

export function indexFindings(...findings: Finding[]): Record<string, Finding> {
  return Object.fromEntries(findings.map((finding) => [finding.id, finding]));
}

const HEALTHY: Health = {
  passed: [
    { check: "sequence-counter", title: "Sequence counter" },
    { check: "tree-depth", title: "Tree depth" },
    { check: "voter-count", title: "Number of voters" },
  ],
  skipped: [
    {
      check: "purge",
      title: "Snapshot purging",
      reason: "Add `conf` to `4lw.commands.whitelist`, or set `admin_port`.",
    },
    {
      check: "replicas",
      title: "Replica consistency",
      reason: "The comparison runs only on request.",
      scan: "replicas",
    },
  ],
};

export const HEALTH_SAMPLES = {
  healthy: { health: HEALTHY, security: { passed: [{ check: "version", title: "Known vulnerabilities" }] } },
  scanning: {
    health: {
      ...HEALTHY,
      scans: { replicas: { state: "running", started_at: NOW, znodes_read: 4_200, znodes_expected: 12_000 } },
    },
    security: {},
  },
  failing: {
    health: {
      ...HEALTHY,
      findings: indexFindings(FINDINGS.silenced, FINDINGS.certificate, FINDINGS.data, FINDINGS.session),
      incidents: [
        {
          kind: "sessions-expired",
          at: NOW - 8 * MINUTE_MS,
          message: "14 sessions expired within a minute.",
          possible_causes: [
            {
              at: NOW - 9 * MINUTE_MS,
              check: "slow-fsync",
              message: "Slow fsync: Server 2 took 7 s to sync its transaction log.",
            },
          ],
        },
      ],
    },
    security: {
      findings: indexFindings(FINDINGS.acl),
      scans: { acls: { state: "finished", started_at: NOW - MINUTE_MS, finished_at: NOW, znodes_read: 12_000 } },
    },
  },
} satisfies Record<string, HealthSample>;

export interface HealthSample {
  health: Health;
  security?: Health;
}

/** Returns one sample per minute for the last hour. The samples grow quadratically from 10% of `value` to `value`. */
function buildTrend(value: number): FindingTrend {
  const fractions = Array.from({ length: TREND_SAMPLE_COUNT }, (_, index) => index / (TREND_SAMPLE_COUNT - 1));
  return {
    times: fractions.map((fraction) => NOW - (1 - fraction) * 60 * MINUTE_MS),
    values: fractions.map((fraction) => value * (0.1 + 0.9 * fraction ** 2)),
  };
}

/** Puts a sample into the store as if the server had sent it. A topic is a value that the page subscribes to. */
export function feedHealth(store: TopicStore, sample: HealthSample): void {
  const feed = (topic: TopicKey, data: object): void => {
    // Subscribe first, as `App` does, because the store keeps only the topics that have a subscriber.
    store.subscribe(topic, () => {});
    store.handleFrame({ type: "snapshot", topic, epoch: 1, seq: 1, data });
  };
  feed("health", { current: true, ...sample.health });
  if (sample.security) feed("security", sample.security);
  for (const { id, measurement } of Object.values(sample.health.findings ?? {})) {
    if (measurement) feed(`finding?id=${encode(id)}`, buildTrend(measurement.value));
  }
}
