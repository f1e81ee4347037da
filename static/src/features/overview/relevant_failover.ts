// Decides whether the diagram's heading shows the last failover, which is a change of the application's leader.
import type { Failover } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { getSelectedEntry } from "./summary_entries";

const RECENT_FAILOVER_MS = 60_000;

// A summary entry also covers a failover that happened this long before its start or after its end.
const ENTRY_START_TOLERANCE_MS = 1;
const ENTRY_END_TOLERANCE_MS = 1_000;

export type MeasuredFailover = Failover & { detection_ms: number; election_ms: number };

/** Returns the last failover if it is recent, or if the selected summary entry describes it. */
export function getRelevantFailover(view: ViewState): MeasuredFailover | null {
  const failover = view.diagram?.failover;
  if (!failover || !isMeasured(failover)) return null;
  // The summary above the diagram shows one entry at a time. An entry describes the events from `at` to `end`.
  const entry = getSelectedEntry(view.summary, view.eventChainId);
  const isInSummary =
    entry &&
    failover.at >= entry.at - ENTRY_START_TOLERANCE_MS &&
    failover.at <= (entry.end ?? entry.at) + ENTRY_END_TOLERANCE_MS;
  return isInSummary || view.now - failover.at < RECENT_FAILOVER_MS ? failover : null;
}

function isMeasured(failover: Failover): failover is MeasuredFailover {
  return failover.detection_ms !== undefined && failover.election_ms !== undefined;
}
