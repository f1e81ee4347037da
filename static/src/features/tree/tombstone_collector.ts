import type { Tombstone } from "./layout";

/** The number of deleted children whose kind and owner are kept, in case the overview page mentions them later. */
const MAX_REMEMBERED_DELETIONS = 50;

/** Lists the tombstones under one parent. A tombstone is the row of a deleted child, which stays for a while. */
export class TombstoneCollector {
  /** The most recent deletions by name, oldest first. They outlive the backend's own list of deletions. */
  private readonly recentDeletions = new Map<string, Tombstone>();

  /**
   * Returns a tombstone for each child in `deleted`, the backend's list of recent deletions.
   *
   * Each other child that the overview page mentions gets a faded tombstone, and the caller must drop those that still
   * exist. `summaryChildren` maps the names of these children to the times of their events.
   */
  collect(deleted: Readonly<Record<string, Tombstone>>, summaryChildren: ReadonlyMap<string, number>): Tombstone[] {
    const tombstones = Object.values(deleted);
    for (const tombstone of tombstones.slice(-MAX_REMEMBERED_DELETIONS))
      this.recentDeletions.set(tombstone.name, tombstone);
    for (const [name, eventTime] of summaryChildren) {
      if (Object.hasOwn(deleted, name)) continue;
      const rememberedDetails = this.recentDeletions.get(name);
      tombstones.push({ kind: null, ...rememberedDetails, name, at: eventTime, isFaded: true });
    }
    this.forgetOldestDeletions();
    return tombstones;
  }

  private forgetOldestDeletions(): void {
    for (const name of this.recentDeletions.keys()) {
      if (this.recentDeletions.size <= MAX_REMEMBERED_DELETIONS) break;
      this.recentDeletions.delete(name);
    }
  }
}
