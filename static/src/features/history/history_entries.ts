// Turns recorded changes into the entries of the History tab. All lists are ordered newest first.
import type { RecordedChange } from "../../api/endpoints";
import { type DiffLine, diffValues } from "./line_diff";

export interface HistoryEntry {
  change: RecordedChange;
  /** The diff of a write, or the last value of a deleted znode. */
  lines: readonly DiffLine[];
}

export type HistoryGroup = [HistoryEntry, ...HistoryEntry[]];

/**
 * Pairs each change with its diff. `previous` is the result of the last call, and its diffs are reused.
 *
 * The oldest entry of `previous` is an exception. Its diff is computed again, because the older change that it must be
 * compared with may have been loaded since then.
 */
export function buildEntries(changes: readonly RecordedChange[], previous: readonly HistoryEntry[]): HistoryEntry[] {
  const cache = new Map(previous.slice(0, -1).map(({ change, lines }) => [cacheKey(change), lines]));
  return changes.map((change, index) => ({
    change,
    lines: cache.get(cacheKey(change)) ?? diffChange(change, changes.slice(index + 1)),
  }));
}

/** Groups consecutive deletions by the same author, because a recursive delete is recorded once per znode. */
export function groupDeletions(entries: readonly HistoryEntry[]): HistoryGroup[] {
  const groups: HistoryGroup[] = [];
  for (const entry of entries) {
    const lastGroup = groups.at(-1);
    if (lastGroup && areRelatedDeletions(lastGroup[0].change, entry.change)) lastGroup.push(entry);
    else groups.push([entry]);
  }
  return groups;
}

export function isDataWrite({ kind }: RecordedChange): boolean {
  return kind === "created" || kind === "data";
}

/**
 * `missing_reason` says why a change's data is unavailable, and is "" if the data is available. The key includes it, so
 * that the diff is computed again if the data arrives later.
 */
function cacheKey(change: RecordedChange): string {
  return `${change.id} ${change.missing_reason}`;
}

function areRelatedDeletions(first: RecordedChange, second: RecordedChange): boolean {
  const areDeletions = first.kind === "deleted" && second.kind === "deleted";
  return areDeletions && first.session === second.session && first.author === second.author;
}

function diffChange(change: RecordedChange, olderChanges: readonly RecordedChange[]): DiffLine[] {
  const oldValue = findOldValue(change, olderChanges);
  if (change.kind === "deleted") return diffValues(null, oldValue ?? "");
  return isDataWrite(change) && !change.missing_reason ? diffValues(oldValue, change.data ?? "") : [];
}

/** Returns the value that a change replaced or deleted, or null if there was none or it is unknown. */
function findOldValue(change: RecordedChange, olderChanges: readonly RecordedChange[]): string | null {
  if (change.kind === "created") return null;
  // Skip the entries that carry no value: ACL changes, and gaps (periods that were not recorded).
  const previous = olderChanges.find(({ kind, path }) => path === change.path && kind !== "acl" && kind !== "gap");
  return previous && isDataWrite(previous) && !previous.missing_reason ? (previous.data ?? "") : null;
}
