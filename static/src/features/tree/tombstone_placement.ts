// Decides where tombstones appear among a znode's children.
import { sequenceNumber } from "../../format/sequential_names";
import type { Children } from "../../live/protocol";
import type { ChildOrder } from "../../live/topics";
import type { PlacedTombstone, Tombstone } from "./layout";

/** How a parent's children are listed. */
interface ChildListing {
  readonly order: ChildOrder;
  /** Only names that contain this text are listed. */
  readonly filter: string;
  /** The number of children that match the filter, whether they are loaded or not. */
  readonly total: number;
}

/**
 * Positions tombstones among the loaded pages of children, and returns them in display order. Drops a tombstone if it
 * does not match the filter, if its child exists, or if no single loaded page contains its neighbors.
 */
export function placeTombstones(
  tombstones: readonly Tombstone[],
  pages: readonly Children[],
  listing: ChildListing,
): PlacedTombstone[] {
  const placed: PlacedTombstone[] = [];
  for (const tombstone of tombstones) {
    const { name } = tombstone;
    if (!name.includes(listing.filter)) continue;
    const childExists = pages.some(({ rows }) => Object.hasOwn(rows, name));
    if (childExists) continue;
    const nextChildIndex = findInsertionIndex(name, pages, listing);
    if (nextChildIndex !== undefined) placed.push({ before: nextChildIndex, tombstone });
  }
  return placed.sort((a, b) => {
    if (a.before !== b.before) return a.before - b.before;
    return sortsBefore(a.tombstone.name, b.tombstone.name, listing.order) ? -1 : 1;
  });
}

/**
 * Returns the index that a deleted child would have among all children, or undefined if no page covers it. Pages can
 * overlap, so a name at the edge of one may lie inside another. A name between two adjacent pages is not covered.
 */
function findInsertionIndex(name: string, pages: readonly Children[], listing: ChildListing): number | undefined {
  const sortOrder = listing.order;
  // A page lists the names of consecutive children, starting with the child at index `offset`.
  for (const { offset = 0, order: names } of pages) {
    const position = findPosition(name, names, sortOrder);
    const mayBeInEarlierPage = position === 0 && offset > 0;
    const mayBeInLaterPage = position === names.length && offset + position < listing.total;
    if (!mayBeInEarlierPage && !mayBeInLaterPage) return offset + position;
  }
  return undefined;
}

/** Finds the position of a deleted child in a sorted list of names, by binary search. */
function findPosition(deletedName: string, names: readonly string[], order: ChildOrder): number {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sortsBefore(deletedName, names[middle]!, order)) high = middle;
    else low = middle + 1;
  }
  return low;
}

function sortsBefore(deletedName: string, otherName: string, order: ChildOrder): boolean {
  // The age and size of a deleted child are unknown, so it goes first.
  if (order === "newest" || order === "size") return true;
  if (order === "number") {
    const deletedNumber = sequenceNumber(deletedName) ?? Infinity;
    const otherNumber = sequenceNumber(otherName) ?? Infinity;
    if (deletedNumber !== otherNumber) return deletedNumber < otherNumber;
  }
  return deletedName < otherName;
}
