import { isUnder } from "../format/paths";
import type { PastChange } from "./recording";

/** The query parameters of `/api/history`. A flag is set if its value is "true". */
interface HistoryQuery {
  path?: string;
  /** A flag that includes the descendants of `path`. */
  recursive?: string;
  kind?: string;
  /** A text that the path must contain, ignoring case. */
  q?: string;
  /** A zxid. Only earlier changes match. */
  before?: string;
  /** The time range, in ms since the epoch. */
  from?: string;
  to?: string;
  limit?: string;
  /** A flag that returns the last `limit` matches instead of the first. */
  latest?: string;
  /** A flag that includes the entries that mark unrecorded periods. */
  gaps?: string;
}

/** Answers a request to `/api/history` from a list of changes, for a recording file, which has no server. */
export function filterChanges(changes: readonly PastChange[], query: HistoryQuery): PastChange[] {
  const { path = "", kind, q = "", before, from = "0", to = "Infinity", limit = "1000" } = query;
  const searchText = q.toLowerCase();
  const matches = changes.filter((change) => {
    // If the exact time of a change is unknown, it happened between `change.from` and `change.at`.
    const earliestAt = change.from ?? change.at;
    if (change.at < Number(from) || earliestAt > Number(to)) return false;
    if (before && BigInt(change.zxid) >= BigInt(before)) return false;
    if (change.kind === "gap") return query.gaps === "true";
    const matchesPath = change.path === path || (query.recursive === "true" && isUnder(change.path, path));
    const matchesKind = !kind || change.kind === kind;
    return matchesPath && matchesKind && change.path.toLowerCase().includes(searchText);
  });
  return query.latest === "true" ? matches.slice(-Number(limit)) : matches.slice(0, Number(limit));
}
