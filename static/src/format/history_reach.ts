import type { HistoryReach } from "../live/protocol";
import { formatPointInTime } from "./times";

/** Says how far back the change history reaches, or returns "" if that is unknown. */
export function formatHistoryReach(reach: HistoryReach | undefined, now: number): string {
  if (!reach) return "";
  const { complete_since: completeSince, archived_since: archivedSince, values_since: valuesSince } = reach;
  const values = valuesSince ? `, for large values only to ${formatPointInTime(valuesSince, now)}` : "";
  const rare = archivedSince ? `, and for rare changes to ${formatPointInTime(archivedSince, now)}` : "";
  return `The history reaches back to ${formatPointInTime(completeSince, now)}${values}${rare}.`;
}
