import { pluralize } from "../../format/numbers";
import type { AppComponent } from "../../ui/app_component";
import type { SelectedZnode, ZnodeSelection } from "../znodes";
import type { TreeLayout, TreeLine } from "./layout";
import { isLoaded, toSelectedZnode } from "./loaded_line";

/** A range selection, such as a Shift-click, examines at most this many lines after its first line. */
const MAX_RANGE_LINES = 2_000;

/**
 * Adds a range of the tree's znodes to the selection, and notifies the user if some of them could not be added.
 *
 * The range runs from the selection's anchor, which an earlier click has set, to the line number `endLine`. If there is
 * no anchor yet, the line that had the keyboard focus (`previousLine`) becomes the anchor.
 */
export function selectRange(
  host: AppComponent,
  selection: ZnodeSelection,
  previousLine: TreeLine | undefined,
  endLine: number,
): void {
  const { layout } = host.services.tree;
  const fallbackAnchorPath = isLoaded(previousLine) ? previousLine.path : null;
  const anchorPath = selection.rangeStart(fallbackAnchorPath);
  if (anchorPath !== null) selection.setAnchor(anchorPath);
  // Without an anchor, or if the anchor has no line in the tree, the range is only `endLine`.
  const anchorLine = anchorPath === null ? undefined : layout.find(anchorPath);
  const startLine = anchorLine ?? endLine;

  const { znodes, skippedCount } = collectZnodes(layout, startLine, endLine);
  // The selection has a maximum size. `extend` adds as many znodes as fit, and returns whether all of them did.
  const isWithinLimit = selection.extend(znodes);
  if (isWithinLimit && skippedCount === 0) return;
  const skipped = pluralize(skippedCount, "row in the range is", "rows in the range are");
  const reason = isWithinLimit
    ? `${skipped} not loaded yet. Scroll through the range first.`
    : "This is the selection limit.";
  host.services.toasts.add("note", `${pluralize(selection.size, "znode")} selected.`, reason);
}

/**
 * Returns the loaded znodes between two lines, including both. `skippedCount` counts the znodes that are not loaded and
 * the lines beyond `MAX_RANGE_LINES`.
 */
function collectZnodes(layout: TreeLayout, startLine: number, endLine: number) {
  const first = Math.min(startLine, endLine);
  const last = Math.max(startLine, endLine);
  const lastExamined = Math.min(last, first + MAX_RANGE_LINES);
  const znodes: SelectedZnode[] = [];
  let skippedCount = last - lastExamined;
  for (let lineNumber = first; lineNumber <= lastExamined; lineNumber += 1) {
    const line = layout.at(lineNumber);
    if (isLoaded(line)) znodes.push(toSelectedZnode(line));
    else if (line?.kind === "znode") skippedCount += 1;
  }
  return { znodes, skippedCount };
}
