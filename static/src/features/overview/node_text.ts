// Fits the text of a node (a client process in the diagram) into its slot (grid cell): the node's name, its znode and
// its status lines. Lengths are in SVG units.

import { escapeInvisible } from "../../format/names";
import type { SequentialName } from "../../format/sequential_names";
import { nameOf } from "../../format/paths";
import type { Diagram, Node } from "../../live/protocol";
import { textWidth, truncateNameToWidth } from "../../ui/text_width";
import type { StatusLine } from "./status_line";
import type { SlotGrid } from "./slot_grid";
import { fitStatusLine, selectStatusLines } from "./status_line_layout";
import type { AnchoredStep } from "./step_anchors";
import { fitInlineZnodeName, fitZnodeName, getZnodeWidth } from "./znode_abbreviation";

export interface NodeText {
  /** The node's name, truncated to fit. It is "" in the narrowest slots, which show no name. */
  name: string;
  /** The abbreviated name of the node's znode, if it has a line of its own. */
  znode: SequentialName | null;
  /** The abbreviated name of the node's znode, if it follows the node's name. */
  inlineZnode: SequentialName | null;
  /** The status lines. `tone` selects their color and weight. */
  lines: { text: string; tone: StatusLine["tone"] }[];
  /** Half the width of the widest line. */
  halfWidth: number;
}

/** The gap between a name and its inline znode. */
export const INLINE_ZNODE_GAP = 6;
const MIN_GAP_BETWEEN_NAMES = 12;
const STEP_MARKER_WIDTH = 32;

const WIDE_SLOT_PADDING = 8;
const NARROW_SLOT_PADDING = 3;
/** The znode gets its own line only in a slot with this many lines, because the name and a status line come first. */
const MIN_LINES_FOR_ZNODE = 3;

/**
 * Chooses the longest form of each line that fits. `markers` are the numbered steps that link the diagram to the
 * summary of an event. A status line that has a marker prefers a variant that leaves space for it.
 */
export function layoutNodeText(
  node: Node,
  diagram: Diagram,
  slots: SlotGrid,
  now: number,
  markers: readonly AnchoredStep[] = [],
): NodeText {
  const { fontSize } = slots;
  const width = getMaxTextWidth(slots);
  const name = slots.detailLevel === "tiny" ? "" : fitNodeName(node, diagram, width, slots.nameFontSize);
  const nameWidth = textWidth(name, slots.nameFontSize, { bold: true });

  // The znode is omitted if it would only repeat the node's name.
  const path = node.znode && nameOf(node.znode) !== node.name ? node.znode : null;
  const znode = path && slots.lineCount >= MIN_LINES_FOR_ZNODE ? fitZnodeName(path, width, fontSize) : null;
  const inlineWidth = slots.slotWidth - MIN_GAP_BETWEEN_NAMES - nameWidth - INLINE_ZNODE_GAP;
  const inlineZnode = path && slots.hasInlineZnode ? fitInlineZnodeName(path, inlineWidth, slots) : null;

  const lines = selectStatusLines(node, diagram, slots, now).map((line, index) => {
    // A marker's anchor is "status" for the first status line, and "detail" for the second.
    const anchor = index === 0 ? "status" : "detail";
    const hasMarker = markers.some((marker) => marker.targetId === node.id && marker.anchor === anchor);
    const markerWidth = hasMarker ? STEP_MARKER_WIDTH : 0;
    return { tone: line.tone, text: fitStatusLine(line, slots, width, markerWidth) };
  });

  const maxWidth = Math.max(
    nameWidth + (inlineZnode ? getZnodeWidth(inlineZnode, fontSize) + INLINE_ZNODE_GAP : 0),
    znode ? getZnodeWidth(znode, fontSize) : 0,
    ...lines.map(({ text, tone }) => textWidth(text, fontSize, { bold: tone !== "plain" })),
  );
  return { name, znode, inlineZnode, lines, halfWidth: maxWidth / 2 };
}

/** Counts the lines above the status lines. */
export function countHeaderLines(text: NodeText): number {
  return (text.name ? 1 : 0) + (text.znode ? 1 : 0);
}

export function getLastLineIndex(text: NodeText): number {
  return countHeaderLines(text) + text.lines.length - 1;
}

function getMaxTextWidth({ slotWidth, detailLevel }: SlotGrid): number {
  return slotWidth - (detailLevel === "full" ? WIDE_SLOT_PADDING : NARROW_SLOT_PADDING);
}

function fitNodeName(node: Node, diagram: Diagram, width: number, fontSize: number): string {
  const fullName = escapeInvisible(node.name);
  if (textWidth(fullName, fontSize, { bold: true }) <= width) return fullName;
  const allNames = Object.values(diagram.nodes).map(getBareName);
  return truncateNameToWidth(getBareName(node), allNames, width, fontSize, { bold: true });
}

/** Returns the node's name. For an anonymous client, which is named "session 0x…", returns only the session ID. */
function getBareName(node: Node): string {
  return escapeInvisible(node.name).replace(/^session /, "");
}
