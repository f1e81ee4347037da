import type { AlertRules } from "../../api/endpoints";
import type { AlertRule } from "../../live/protocol";

export type RuleKind = AlertRule["kind"];
/**
 * `below` and `above` are thresholds, and `path` is the group that a "members" rule counts. An alert fires once its
 * rule has been breached for `for` seconds, and resolves once the condition has been clear for `clear_for` seconds.
 */
export type RuleSetting = "path" | "below" | "above" | "for" | "clear_for";

/** A rule as written in the configuration. The API validates it, but its schema declares only a plain object. */
export type RuleConfig = {
  kind: RuleKind;
  severity?: AlertRule["severity"];
  to?: string[];
  text?: string;
} & Partial<Record<RuleSetting, string | number>>;

export function getRuleConfigs({ rules }: AlertRules): Record<string, RuleConfig> {
  return rules as Record<string, RuleConfig>;
}

export interface RuleField {
  setting: RuleSetting;
  label: string;
  hint?: string;
  placeholder?: string;
}

export const RULE_KINDS: Record<RuleKind, { label: string; description: string; requiredFields?: RuleField[] }> = {
  "no-quorum": { label: "No quorum", description: "The ensemble cannot process writes." },
  "no-fault-tolerance": { label: "No fault tolerance", description: "One more server failure would break the quorum." },
  "server-down": { label: "Server down", description: "A server has failed." },
  "outside-quorum": {
    label: "Voter outside the quorum",
    description: "A voter has not joined the quorum, although it is not known to be down.",
  },
  "separate-installations": {
    label: "Separate installations",
    description: "The connect string includes servers that do not share their data.",
  },
  lag: {
    label: "Replication lag",
    description: "A server is too many transactions behind the leader.",
    requiredFields: [{ setting: "above", label: "Threshold (transactions)" }],
  },
  latency: {
    label: "High latency",
    description: "A server’s average request latency is too high.",
    requiredFields: [{ setting: "above", label: "Threshold (ms)" }],
  },
  members: {
    label: "Too few members",
    description: "A group has fewer members than required.",
    requiredFields: [
      { setting: "path", label: "Group path", hint: "For example, /registry/web." },
      { setting: "below", label: "Minimum members" },
    ],
  },
  sessions: {
    label: "Session churn",
    description: "Too many sessions close or expire per minute.",
    requiredFields: [{ setting: "above", label: "Threshold (sessions per minute)" }],
  },
  application: { label: "Application critical", description: "Solr shards or Kafka partitions have no leader." },
  health: { label: "Health finding", description: "A health check has a finding with at least this rule’s severity." },
  stale: { label: "Zooscope disconnected", description: "Zooscope has no connection to the ensemble." },
};
