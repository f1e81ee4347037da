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
    const oldest = recent.at(-1);
    if (this.recent.length) {
      // Find the oldest change of the new value in the previous value.
      const overlapEnd = this.recent.findLastIndex(({ id, zxid }) => id === oldest?.id && zxid === oldest.zxid);
      if (overlapEnd < 0) {
        // The new value does not continue the previous one, for example after time travel.
        this.older = [];
        this.isHistoryExhausted = false;
      } else if (this.older.length) {
        // The topic holds a limited number of changes. Keep those that it has dropped, so that no change is missing
        // between `recent` and `older`.
        this.older = [...this.recent.slice(overlapEnd + 1), ...this.older];
      }
    } else if (oldest) {
      // The history was loaded while the topic was empty, so remove the changes that the topic now has.
      this.older = this.older.filter(({ zxid }) => BigInt(zxid || 0) < BigInt(oldest.zxid || 0));
    }
    this.recent = recent;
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
    // A "gap" is a period in which changes were not observed. A gap without a start time (`from`) only
    // marks the beginning of the history, so it is omitted.
    const pastChanges = page.filter(({ kind, from }) => kind !== "gap" || from).reverse();
    // Negative IDs cannot collide with those of the topic.
    const firstId = -this.older.length - 1;
    this.older = [...this.older, ...pastChanges.map((change, index) => toChange(change, firstId - index))];
  }
}

function toChange(pastChange: PastChange, id: number): Change {
  const { at, kind, path, zxid, certain, version, writes, session, author, from } = pastChange;
  const change: Change = { id, at, kind, path, zxid, certain, writes, session, session_name: author };
  if (version !== null) change.version = version;
  if (from) change.gap_ms = at - from;
  return change;
}
