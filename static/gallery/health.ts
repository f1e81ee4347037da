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
    impact: "Requests fail once the limit is reached.",
    remedy: "Reduce the value, or raise `jute.maxbuffer` on all servers and clients.",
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
    message: "rpc-gateway-4 owns 12,000 ephemeral znodes. Closing its session writes all paths in one transaction.",
    impact: "Followers reject the transaction and the ensemble loses its quorum.",
    remedy: "Do not restart this client. Have it delete its ephemeral znodes in batches, or set this on all servers:",
    snippet: "-Dzookeeper.closeSessionTxn.enabled=false",
    measurement: { value: 2.36 * MIB, unit: "bytes", limit: 2 * MIB, limit_source: "assumed" },
  }),
  data: buildFinding({
    check: "znode-data-size",
    title: "Znode data size",
    severity: "warning",
    subject_kind: "znode",
    subject: "/config",
    message: "`/config` has 881 KiB of data.",
    measurement: { value: 0.86 * MIB, unit: "bytes", limit: MIB, limit_source: "configured" },
    limit_reached_at: NOW + 9.5 * DAY_MS,
  }),
  certificate: buildFinding({
    check: "certificate-expiry",
    title: "Certificate expiry",
    severity: "warning",
    subject_kind: "server",
    subject: "2",
    message: "The certificate of server 2 expires in 12 days.",
    impact: "Clients cannot connect once it has expired.",
    remedy: "Renew the certificate.",
    limit_reached_at: NOW + 12.5 * DAY_MS,
  }),
  silenced: buildFinding({
    check: "child-list-size",
    title: "Child list size",
    severity: "critical",
    subject_kind: "znode",
    subject: "/dubbo/com.shop.Cart/providers",
    message: "The list of its 9,800 children takes 2.1 MiB.",
    measurement: { value: 2.14 * MIB, unit: "bytes", limit: MIB, limit_source: "assumed" },
    silence: { reason: "The cleanup is scheduled for Monday.", author: "ann", expires_at: NOW + 2 * DAY_MS },
  }),
  acl: buildFinding({
    check: "world-writable",
    title: "World-writable ACLs",
    severity: "warning",
    subject_kind: "znode",
    subject: "/kafka",
    message: "Anyone can change 3,118 znodes under `/kafka`.",
    impact: "Any client that can connect can change or delete them.",
    remedy: "Restrict their ACLs.",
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
    { check: "purge", title: "Snapshot purging", reason: "Add `dirs` to `4lw.commands.whitelist`." },
    { check: "replicas", title: "Replica consistency", reason: "It runs only on request.", scan: "replicas" },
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
          message: "14 sessions expired within 10 s.",
          possible_causes: [
            { at: NOW - 9 * MINUTE_MS, check: "slow-fsync", message: "An fsync on server 2 took 7 s." },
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
