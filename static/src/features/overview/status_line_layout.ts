// Chooses the status lines below a node (client process) in the diagram, and their wording, to fit the node's slot
// (grid cell). The `variants` of a line are its alternative wordings, longest first. Widths are in SVG units.
import type { Diagram, Node } from "../../live/protocol";
import { firstFit, truncateToWidth } from "../../ui/text_width";
import { getNodeStatusLines, selectSingleStatusLine } from "./node_status";
import type { StatusLine } from "./status_line";
import type { SlotGrid } from "./slot_grid";

/** The lines that are reserved for the node's name and its znode. */
const NAME_AND_ZNODE_LINE_COUNT = 2;
/** With a smaller gap, the status lines of adjacent nodes read as one phrase. */
const MIN_GAP_BETWEEN_SLOTS = 7;

/** Returns the node's one or two status lines, reduced to one if the slot has no space for a second. */
export function selectStatusLines(node: Node, diagram: Diagram, slots: SlotGrid, now: number): StatusLine[] {
  const lines = getNodeStatusLines(node, diagram, now);
  // A tiny slot shows neither the name nor the znode.
  const reservedLineCount = slots.detailLevel === "tiny" ? 0 : NAME_AND_ZNODE_LINE_COUNT;
  const hasSpaceForTwoLines = slots.lineCount - reservedLineCount >= 2;
  return hasSpaceForTwoLines ? lines : [selectSingleStatusLine(node, lines)];
}

/**
 * Returns the longest variant that fits.
 *
 * @param maxWidth The slot's width without its padding.
 * @param markerWidth The width of the numbered badge next to the line, or 0 if there is none.
 */
export function fitStatusLine(line: StatusLine, slots: SlotGrid, maxWidth: number, markerWidth: number): string {
  const variants = getUniformVariants(line, slots);
  const style = { bold: line.tone !== "plain" };
  const preferredWidth = Math.min(maxWidth - markerWidth, slots.slotWidth - MIN_GAP_BETWEEN_SLOTS);
  const fittingVariant = firstFit(variants, preferredWidth, slots.fontSize, style);
  if (fittingVariant) return fittingVariant;
  // As a last resort, the shortest variant also takes the badge's space, because the badge can move elsewhere.
  return truncateToWidth(variants.at(-1)!, maxWidth, slots.fontSize, style);
}

/** In a crowded diagram, drops the variants that would fit for only some nodes, so that all look uniform. */
function getUniformVariants({ variants, showsPosition, showsAge }: StatusLine, slots: SlotGrid): string[] {
  const isNarrow = slots.detailLevel === "small" || slots.detailLevel === "tiny";
  // Narrow slots use only the shortest form of a position, such as "2nd".
  if (isNarrow && showsPosition) return variants.slice(-1);
  // With several rows of nodes, drop the first variant, which adds the node's age, as in "2nd in line · 5 min".
  return slots.rows > 1 && showsAge ? variants.slice(1) : variants;
}
