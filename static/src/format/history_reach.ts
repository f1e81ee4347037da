import type { AclCoverage, HistoryReach } from "../live/protocol";
import { formatCount } from "./numbers";
import { formatPointInTime } from "./times";

/** Says how far back the change history reaches, or returns "" if that is unknown. */
export function formatHistoryReach(reach: HistoryReach | undefined, now: number): string {
  if (!reach) return "";
  const { complete_since: completeSince, archived_since: archivedSince, values_since: valuesSince } = reach;
  const values = valuesSince ? `, for large values only to ${formatPointInTime(valuesSince, now)}` : "";
  const rare = archivedSince ? `, and for rare changes to ${formatPointInTime(archivedSince, now)}` : "";
  return `The history reaches back to ${formatPointInTime(completeSince, now)}${values}${rare}.`;
}

/** Says how many ACLs a restore could bring back, or returns "" if that is unknown. */
export function formatAclCoverage(coverage: AclCoverage | undefined): string {
  if (!coverage) return "";
  return `ACLs are recorded for about ${formatCount(coverage.recorded)} of ${formatCount(coverage.total)} persistent znodes.`;
}
