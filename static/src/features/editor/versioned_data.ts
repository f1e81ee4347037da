// One version of a znode's data. ZooKeeper orders all writes by their transaction ID (zxid).
import type { Changed } from "../../api/endpoints";
import type { Failure } from "../../api/types";
import { fromBase64 } from "../../format/bytes";

export interface VersionedData {
  version: number;
  /** The zxid of the last write, or "" if unknown. Unlike the version, it does not repeat after a re-creation. */
  mzxid: string;
  /** The zxid that created the znode. It is missing if this version came from a draft or a conflict response. */
  czxid?: string;
  data: Uint8Array;
}

/** Whether `current` belongs to a znode that was created after `earlier` was written. */
export function wasRecreated(current: { czxid?: string }, earlier: { mzxid: string }): boolean {
  return !!current.czxid && earlier.mzxid !== "" && isLaterZxid(current.czxid, earlier.mzxid);
}

export function toVersionedData({ stat }: Pick<Changed, "stat">, data: Uint8Array): VersionedData {
  return { version: stat?.version ?? 0, mzxid: stat?.mzxid ?? "", czxid: stat?.czxid ?? "", data };
}

/** Returns the znode's current version from the response to a rejected save, or null if the response lacks it. */
export function parseConflict(response: Failure["value"]): VersionedData | null {
  const current = (response["current"] ?? {}) as { version?: number; mzxid?: string; data?: string };
  const { version, mzxid = "", data } = current;
  return typeof version === "number" && typeof data === "string" ? { version, mzxid, data: fromBase64(data) } : null;
}

/** Compares two zxids. If either cannot be parsed, any difference counts as later. */
export function isLaterZxid(zxid: string, other: string): boolean {
  try {
    return BigInt(zxid) > BigInt(other);
  } catch {
    return zxid !== other;
  }
}
