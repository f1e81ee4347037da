import type { Change, Changes } from "../../live/protocol";
import type { PastChange, Recording } from "../../playback/recording";

const PAGE_SIZE = 200;

/**
 * Joins recent and older znode changes into one list, newest first.
 *
 * The recent changes come from the `changes` topic, a value that the server keeps up to date. The older changes are
 * loaded from the recorded history, one page at a time.
 */
export class ChangeBuffer {
  private recent: readonly Change[] = [];
  private older: readonly Change[] = [];
  private isLoading = false;
  private isHistoryExhausted = false;

  get changes(): readonly Change[] {
    return [...this.recent, ...this.older];
  }

  get canLoadOlder(): boolean {
    return !this.isLoading && !this.isHistoryExhausted;
  }

  /** Applies a new value of the topic. */
  setRecent(value: Changes): void {
    const recent = Object.values(value.changes).sort((a, b) => b.id - a.id);
    const newOldest = recent.at(-1);
    if (this.recent.length) {
      this.reconcileWithPreviousValue(newOldest);
    } else if (newOldest) {
      // The history may have been loaded while the topic was empty. It then includes changes that the topic now has.
      this.older = this.older.filter((change) => isBefore(change, newOldest));
    }
    this.recent = recent;
  }

  /** Prepares `older` to follow a new value of the topic, whose oldest change is `newOldest`. */
  private reconcileWithPreviousValue(newOldest: Change | undefined): void {
    const previous = this.recent;
    const newOldestIndex = previous.findLastIndex(({ id, zxid }) => id === newOldest?.id && zxid === newOldest.zxid);
    const continuesPreviousValue = newOldestIndex >= 0;
    if (!continuesPreviousValue) {
      // This happens after time travel, for example.
      this.older = [];
      this.isHistoryExhausted = false;
    } else if (this.older.length) {
      // The topic holds a limited number of changes. Keep those that it has dropped, so that no change is missing
      // between `recent` and `older`.
      const droppedChanges = previous.slice(newOldestIndex + 1);
      this.older = [...droppedChanges, ...this.older];
    }
  }

  /** Appends the next page of the history. */
  async loadOlder(recording: Pick<Recording, "changes">): Promise<void> {
    if (!this.canLoadOlder) return;
    const oldest = this.changes.at(-1);
    this.isLoading = true;
    // With an empty zxid, the page starts at the newest recorded change.
    const page = (await recording.changes(oldest?.zxid ?? "", PAGE_SIZE)).value ?? [];
    this.isLoading = false;
    // If the end of the list has changed during the request, the page no longer continues it.
    const isPageStale = oldest !== this.changes.at(-1);
    if (isPageStale) return;
    this.isHistoryExhausted = page.length < PAGE_SIZE;
    // The page is sorted oldest first.
    const pastChanges = page.filter((change) => !isStartOfHistory(change)).reverse();
    // The IDs count down from -1, so they cannot collide with those of the topic.
    const firstId = -this.older.length - 1;
    this.older = [...this.older, ...pastChanges.map((change, index) => toChange(change, firstId - index))];
  }
}

/** A "gap" is a period in which changes were not observed. One without a start time marks the start of the history. */
function isStartOfHistory({ kind, from: gapStart }: PastChange): boolean {
  return kind === "gap" && !gapStart;
}

function isBefore(change: Change, other: Change): boolean {
  return BigInt(change.zxid || 0) < BigInt(other.zxid || 0);
}

function toChange(pastChange: PastChange, id: number): Change {
  const { at, kind, path, zxid, certain, version, writes, session, author, from: gapStart } = pastChange;
  const change: Change = { id, at, kind, path, zxid, certain, writes, session, session_name: author };
  if (version !== null) change.version = version;
  if (gapStart) change.gap_ms = at - gapStart;
  return change;
}
