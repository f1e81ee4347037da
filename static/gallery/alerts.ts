// Sample alerts. In an alert, `since` is when its condition became true, and `fired_at` is when the rule's delay ended.
import type { Alerts } from "../src/live/protocol";
import type { TopicStore } from "../src/live/store";
import { NOW } from "./samples";

const RULES: NonNullable<Alerts["rules"]> = {
  "no-quorum": { kind: "no-quorum", severity: "critical", description: "there is no quorum for at least 3 s" },
  "server-down": { kind: "server-down", severity: "warning", description: "a server is down for at least 5 s" },
  lag: {
    kind: "lag",
    severity: "warning",
    description: "a server is more than 1,000 transactions behind the leader for at least 30 s",
  },
  "few workers": {
    kind: "members",
    severity: "info",
    description: "/service_registry has fewer than 3 members for at least 10 s",
  },
  stale: {
    kind: "stale",
    severity: "warning",
    description: "Zooscope has no connection to the ensemble for at least 15 s",
  },
};

interface ResolvedAlertOptions {
  message: string;
  severity: "warning" | "critical";
  firedAt: number;
  durationMs: number;
}

/**
 * Builds an alert that has ended. The page does not show the rule of such an alert, so all of them use "server-down"
 * and its delay of 5 s, whatever their message.
 */
function resolvedAlert({ message, severity, firedAt, durationMs }: ResolvedAlertOptions) {
  const since = firedAt - 5_000;
  return { rule: "server-down", severity, since, fired_at: firedAt, ended_at: firedAt + durationMs, message };
}

/** Two alert states. In "quiet", nothing is wrong. In "firing", two servers are down and the quorum is lost. */
export const ALERTS: Record<string, Alerts> = {
  quiet: { rules: RULES },
  firing: {
    rules: {
      ...RULES,
      "no-quorum": { ...RULES["no-quorum"]!, state: "firing" },
      "server-down": { ...RULES["server-down"]!, state: "firing" },
      "few workers": { ...RULES["few workers"]!, state: "unknown" }, // The rule has no data.
      lag: { ...RULES["lag"]!, state: "pending" }, // The condition is true, but the delay has not ended.
    },
    // The keys are "RULE:SUBJECT". The subject is a server ID or a path, or empty for the whole ensemble.
    firing: {
      "no-quorum:": {
        rule: "no-quorum",
        severity: "critical",
        since: NOW - 48_000,
        fired_at: NOW - 45_000,
        message: "The ensemble has no quorum: it needs 2 of 3, has 1.",
      },
      "server-down:1": {
        rule: "server-down",
        severity: "warning",
        since: NOW - 50_000,
        fired_at: NOW - 45_000,
        subject: "1",
        message: "Server 1 is down: connection refused.",
      },
      "server-down:3": {
        rule: "server-down",
        severity: "warning",
        since: NOW - 49_000,
        fired_at: NOW - 44_000,
        subject: "3",
        message: "Server 3 is down: its process was killed.",
        unknown: true, // The alert keeps firing, although there is no current data to confirm it.
      },
      "few workers:/service_registry": {
        rule: "few workers",
        severity: "info",
        since: NOW - 600_000,
        fired_at: NOW - 590_000,
        subject: "/service_registry",
        value: 2,
        message: "/service_registry has 2 members, fewer than 3.",
      },
    },
    // The keys are serial numbers.
    resolved: {
      "1": resolvedAlert({
        message: "Server 2 is down: connection refused.",
        severity: "warning",
        firedAt: NOW - 7_200_000,
        durationMs: 12_000,
      }),
      "2": resolvedAlert({
        message: "Server 1 is 1,203 transactions behind the leader, more than 1,000.",
        severity: "warning",
        firedAt: NOW - 3_000_000,
        durationMs: 4_000,
      }),
      "3": resolvedAlert({
        message: "The ensemble has no quorum: it needs 2 of 3, has 1.",
        severity: "critical",
        firedAt: NOW - 300_000,
        durationMs: 61_000,
      }),
    },
    // Three notifications are waiting, because the webhook that receives them is unreachable.
    webhook: { state: "failing", queued: 3, since: NOW - 40_000, reason: "connection refused" },
  },
};

/** Publishes the alerts, as if the backend had sent them. */
export function feedAlerts(store: TopicStore, alerts: Alerts): void {
  // The store ignores frames for a topic that it is not subscribed to.
  store.subscribe("alerts", () => {});
  store.handleFrame({ type: "snapshot", topic: "alerts", epoch: 1, seq: 1, data: { ...alerts } });
}
