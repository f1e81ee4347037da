import type { Tombstone } from "./layout";

const MAX_REMEMBERED_DELETIONS = 50;

/**
 * Lists the tombstones under one parent in the tree. A tombstone is the row of a deleted child.
 *
 * A child has a tombstone while the backend lists it as recently deleted. After that, it keeps a faded one for as long
 * as the summary of events on the overview page mentions it.
 */
export class TombstoneCollector {
  /** Past deletions by name, oldest first. They supply a faded tombstone's kind and owner. */
  private readonly rememberedDeletions = new Map<string, Tombstone>();

  /**
   * Returns the possible tombstones. The summary also mentions children that still exist, which the caller must drop.
   *
   * @param recentlyDeleted The backend's list of deleted children, by name.
   * @param mentionTimes The time of the event for each child that the summary mentions, by name.
   */
  collect(
    recentlyDeleted: Readonly<Record<string, Tombstone>>,
    mentionTimes: ReadonlyMap<string, number>,
  ): Tombstone[] {
    const tombstones = Object.values(recentlyDeleted);
    for (const tombstone of tombstones.slice(-MAX_REMEMBERED_DELETIONS)) {
      this.rememberedDeletions.set(tombstone.name, tombstone);
    }
    for (const [name, eventTime] of mentionTimes) {
      if (Object.hasOwn(recentlyDeleted, name)) continue;
      // The kind stays null if the deletion is not remembered.
      const remembered = this.rememberedDeletions.get(name);
      tombstones.push({ kind: null, ...remembered, name, at: eventTime, isFaded: true });
    }
    this.forgetOldestDeletions();
    return tombstones;
  }

  private forgetOldestDeletions(): void {
    for (const name of this.rememberedDeletions.keys()) {
      if (this.rememberedDeletions.size <= MAX_REMEMBERED_DELETIONS) break;
      this.rememberedDeletions.delete(name);
    }
  }
}
