import type { Znode } from "../../live/protocol";

/** Identifies one value of one znode. The version alone is ambiguous, because a re-created znode starts at 0 again. */
export interface ZnodeRevision {
  version: number;
  /** The transaction that created the znode. */
  czxid: string;
  /** The transaction that last modified its data. */
  mzxid: string;
}

/** Returns null if the znode has not loaded or does not exist. */
export function getRevision(znode: Znode | null): ZnodeRevision | null {
  if (!znode?.exists) return null;
  const { version = 0, czxid = "", mzxid = "" } = znode.stat ?? {};
  return { version, czxid, mzxid };
}

/** Returns what happened to a znode between two revisions. If either is missing, no change is reported. */
export function compareRevisions(
  before: ZnodeRevision | null,
  after: ZnodeRevision | null,
): "same" | "changed" | "recreated" {
  if (!before || !after) return "same";
  if (before.czxid !== after.czxid) return "recreated";
  return before.mzxid === after.mzxid && before.version === after.version ? "same" : "changed";
}
