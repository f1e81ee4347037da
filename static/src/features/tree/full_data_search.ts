import type { ApiClient } from "../../api/client";
import type { Hit, ErrorInfo } from "../../live/protocol";
import type { SearchMode } from "../../live/topics";

const TIMEOUT_MS = 40_000;

/**
 * The state of a one-time search that reads complete values from ZooKeeper. The regular search can miss matches,
 * because the backend caches only the start of each value.
 */
export interface FullDataSearch {
  isLoading: boolean;
  hits: readonly (Hit & { matched_in: "name" | "data" })[];
  /** The number of znodes that were not read in time, or whose last known value is incomplete. */
  partialCount: number;
  /** Whether the hits come from the last known state, because ZooKeeper is unreachable. */
  isStale?: boolean;
  problem: ErrorInfo | null;
}

/** Searches the complete values. It keeps only the hits in data, because the regular search finds those in names. */
export async function fetchFullDataSearch(
  api: ApiClient,
  text: string,
  mode: SearchMode,
  limit: number,
): Promise<FullDataSearch> {
  const query = { q: text, mode, limit, full_data: true };
  const { ok, value, problem } = await api.request("GET", "/api/search", { query, timeoutMs: TIMEOUT_MS });
  if (!ok) return { isLoading: false, hits: [], partialCount: 0, isStale: false, problem };
  return {
    isLoading: false,
    hits: value.hits.filter((hit) => hit.matched_in === "data"),
    partialCount: value.partial_count,
    isStale: typeof value.stale_since === "number",
    problem,
  };
}
