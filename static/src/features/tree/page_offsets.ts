// A znode's children are loaded in pages of `CHILD_ROWS` children. A page's offset is the index of its first child.
import { CHILD_ROWS } from "../../live/topics";

/** Pages overlap by half, so any range of up to this many children lies within a single page. */
const PAGE_STRIDE = CHILD_ROWS / 2;

/** Returns the offset of the page that is centered on the children from `from` up to, but not including, `to`. */
export function getPageOffset(from: number, to: number): number {
  const centerIndex = (from + to) / 2;
  const idealOffset = centerIndex - CHILD_ROWS / 2;
  // Pages start only at multiples of the stride.
  return Math.max(0, Math.round(idealOffset / PAGE_STRIDE) * PAGE_STRIDE);
}

/** Returns the offsets of the pages that cover a range of children. */
export function getPageOffsets(from: number, to: number): number[] {
  // The first page covers the start of the range. Any further pages follow it without overlap.
  const firstOffset = getPageOffset(from, Math.min(to, from + PAGE_STRIDE));
  const offsets = [firstOffset];
  for (let offset = firstOffset + CHILD_ROWS; offset < to; offset += CHILD_ROWS) offsets.push(offset);
  return offsets;
}
