import { STATE_LABELS } from "./cluster_status";
import type { Heartbeat, Hello } from "./protocol";
import type { ClusterSummary } from "./view";

const CLUSTER_STATE_LABELS = { ...STATE_LABELS, critical: "CRITICAL" } as const;

/** Lists all clusters with their states. The list is empty if there is only one cluster. */
export function listClusters(hello: Hello | null, heartbeat: Heartbeat | null): ClusterSummary[] {
  return (hello?.clusters ?? []).map(({ name, title, label }) => ({
    name,
    title,
    label: label ?? "",
    state: CLUSTER_STATE_LABELS[heartbeat?.states?.[name] ?? "connecting"],
    isCurrent: name === hello?.name,
  }));
}
