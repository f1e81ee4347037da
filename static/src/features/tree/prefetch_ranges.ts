import { ROOT } from "../../format/paths";
import type { ChildList } from "./child_list";
import type { ChildRange, TreeLayout } from "./layout";

const STEP_LINES = 50;

/**
 * Returns the ranges of children that the znode tree should load: those on the visible lines (`from` to `to`), and
 * those within a margin of lines `above` and `below`.
 *
 * The number of subscriptions is limited, so the visible ranges come first, and the others follow outward in steps.
 */
export function getPrefetchRanges(
  layout: TreeLayout,
  listsByParent: ReadonlyMap<string, ChildList>,
  { from, to }: { from: number; to: number },
  { above, below }: { above: number; below: number },
): ChildRange[] {
  // Returns the children that would be visible after scrolling down by `lineCount`, or up if that is negative.
  const getRangesAfterScroll = (lineCount: number): ChildRange[] =>
    layout.getRangesByParent(from + lineCount, to + lineCount);

  const ranges = layout.getRangesByParent(from, to);
  for (let distance = 0; distance < below; distance += STEP_LINES)
    ranges.push(...getRangesAfterScroll(Math.min(distance + STEP_LINES, below)));
  for (let distance = 0; distance < above; distance += STEP_LINES)
    ranges.push(...getRangesAfterScroll(-Math.min(distance + STEP_LINES, above)));

  // An expanded parent with no known children has no child lines, so no range includes it. Request its first child if
  // the parent is near the viewport. The root always counts as near.
  for (const [parent, list] of listsByParent) {
    if (list.total > 0) continue;
    const lineNumber = parent === ROOT ? from : layout.find(parent);
    const isNearViewport = lineNumber !== undefined && lineNumber >= from - above && lineNumber < to + below;
    if (isNearViewport) ranges.push({ parent, from: 0, to: 1 });
  }
  return ranges;
}
