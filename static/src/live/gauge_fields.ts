import { isObject, type JsonObject } from "./merge_patch";

/** Measurements that change constantly. */
const GAUGE_FIELDS = new Set(["last_seen_at", "latency", "cpu", "memory", "free"]);

/** Returns whether a JSON merge patch only sets gauges to new numbers, at any depth. */
export function changesOnlyGauges(patch: JsonObject): boolean {
  return Object.entries(patch).every(([key, change]) =>
    isObject(change) ? changesOnlyGauges(change) : typeof change === "number" && GAUGE_FIELDS.has(key),
  );
}
