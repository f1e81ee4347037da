// Labels stale data. During an outage of the ensemble, the backend answers reads from the last known state.
import { formatPointInTime } from "../format/times";
import type { ViewState } from "./view";

/** Returns whether Zooscope is known to have a connection. Otherwise, what it knows of any connection is outdated. */
export function isConnected({ connection }: ViewState): boolean {
  return ["LIVE", "READ-ONLY", "CATCHING UP", "ON DEMAND"].includes(connection.state);
}

/** Returns the time at which the displayed data became stale. Returns null for live data and during playback. */
export function getStaleSince({ status, playback }: ViewState): number | null {
  return playback ? null : (status?.stale_since ?? null);
}

/** Returns a sentence that says since when the data is stale, or "" if it is not stale. */
export function formatStaleLabel(view: ViewState): string {
  const staleSince = getStaleSince(view);
  return staleSince === null ? "" : `Stale: last known state, from ${formatPointInTime(staleSince, view.serverNow)}.`;
}
