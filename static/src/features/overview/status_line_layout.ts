// Chooses the status lines below a node (client process) in the diagram, and their wording, to fit the node's slot
// (grid cell). The `variants` of a line are its alternative wordings, longest first. Widths are in SVG units.
import type { Diagram, Node } from "../../live/protocol";
import { firstFit, truncateToWidth } from "../../ui/text_width";
import { getNodeStatusLines, selectSingleStatusLine, type StatusLine } from "./node_status";
import type { SlotGrid } from "./slot_grid";

/** The node's name and its znode, which take precedence over a second status line. Tiny slots show neither. */
const HEADER_LINE_COUNT = 2;
/** With a smaller gap, the status lines of adjacent nodes read as one phrase. */
const MIN_GAP_BETWEEN_SLOTS = 7;

/** Returns the status lines for which the slot has space. */
export function selectStatusLines(node: Node, diagram: Diagram, slots: SlotGrid, now: number): StatusLine[] {
  const lines = getNodeStatusLines(node, diagram, now);
  const freeLineCount = slots.detailLevel === "tiny" ? slots.lineCount : slots.lineCount - HEADER_LINE_COUNT;
  return freeLineCount > 1 ? lines : [selectSingleStatusLine(node, lines)];
}

/**
 * Returns the longest variant that leaves `markerWidth` of `width` free for a step marker (a numbered badge), and keeps
 * clear of the adjacent slots. If there is none, the shortest variant may take the full width, because the marker can
 * move.
 */
export function fitStatusLine(line: StatusLine, slots: SlotGrid, width: number, markerWidth: number): string {
  const variants = getUniformVariants(line, slots);
  const style = { bold: line.tone !== "plain" };
  const preferredWidth = Math.min(width - markerWidth, slots.slotWidth - MIN_GAP_BETWEEN_SLOTS);
  return (
    firstFit(variants, preferredWidth, slots.fontSize, style) ||
    truncateToWidth(variants.at(-1)!, width, slots.fontSize, style)
  );
}

/** In a crowded diagram, drops the variants that would fit for only some nodes, so that all look uniform. */
function getUniformVariants({ variants, showsPosition, showsAge }: StatusLine, slots: SlotGrid): string[] {
  const isNarrow = slots.detailLevel === "small" || slots.detailLevel === "tiny";
  // Narrow slots use only the shortest form of a position, such as "2nd".
  if (isNarrow && showsPosition) return variants.slice(-1);
  // With several rows of nodes, drop the first variant, which includes the node's age.
  return slots.rows > 1 && showsAge ? variants.slice(1) : variants;
}
