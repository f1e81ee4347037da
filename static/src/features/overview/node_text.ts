// Fits a node's name, znode and status lines into its slot.
//
// A node is a client process in the diagram. A slot is the grid cell of a node. Lengths are in SVG units.
//
// A sequential znode's name is split into `prefix`, `zeros` and `digits`: "c_0000000012" is "c_", eight zeros and "12".
// The `variants` of a status line are its alternative wordings, longest first.

import { escapeInvisible, type SequentialName } from "../../format/names";
import { nameOf } from "../../format/paths";
import type { Diagram, Node } from "../../live/protocol";
import { firstFit, textWidth, truncateNameToWidth, truncateToWidth } from "../../ui/text_width";
import { splitZnodeName } from "./labels";
import type { AnchoredStep } from "./step_anchors";
import { getNodeStatusLines, selectSingleStatusLine, type StatusLine } from "./node_status";
import type { SlotGrid } from "./slot_grid";

export interface NodeText {
  /** The node's name, truncated to fit. It is "" in the narrowest slots, which show no name. */
  name: string;
  /** The abbreviated name of the node's znode, if it has a line of its own. */
  znode: SequentialName | null;
  /** The abbreviated name of the node's znode, if it follows the node's name. */
  inlineZnode: SequentialName | null;
  lines: { text: string; tone: StatusLine["tone"] }[];
  /** Half the width of the widest line. */
  halfWidth: number;
}

/** The gap between a name and its inline znode. */
export const INLINE_ZNODE_GAP = 6;
const MIN_GAP_BETWEEN_NAMES = 12;
/** In narrower slots, an inline znode shows only its digits, so that all nodes look uniform. */
const MIN_SLOT_WIDTH_FOR_ZNODE_PREFIX = 118;
const STEP_MARKER_WIDTH = 32;

const WIDE_SLOT_PADDING = 8;
const NARROW_SLOT_PADDING = 3;
/** The name and the znode, which take precedence over a second status line. Tiny slots show neither. */
const HEADER_LINE_COUNT = 2;
/** The znode gets its own line only in a slot with this many lines, because the name and a status line come first. */
const MIN_LINES_FOR_ZNODE = 3;
/** When a znode's name is abbreviated, prefixes longer than this are replaced by an ellipsis. */
const MAX_RETAINED_PREFIX_LENGTH = 3;
const ZNODE_PADDING = 2;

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
    return { tone: line.tone, text: fitStatusLine(line, slots, hasMarker ? STEP_MARKER_WIDTH : 0) };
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

export function getZnodeWidth({ prefix, zeros, digits }: SequentialName, fontSize: number): number {
  return textWidth(prefix + zeros + digits, fontSize);
}

function getMaxTextWidth({ slotWidth, detailLevel }: SlotGrid): number {
  return slotWidth - (detailLevel === "full" ? WIDE_SLOT_PADDING : NARROW_SLOT_PADDING);
}

/**
 * Returns the longest variant that leaves `markerWidth` free. If there is none, the shortest variant may take the full
 * width, because the marker can move.
 */
function fitStatusLine(line: StatusLine, slots: SlotGrid, markerWidth: number): string {
  const width = getMaxTextWidth(slots);
  const variants = getUniformVariants(line, slots);
  const style = { bold: line.tone !== "plain" };
  return (
    firstFit(variants, width - markerWidth, slots.fontSize, style) ||
    truncateToWidth(variants.at(-1)!, width, slots.fontSize, style)
  );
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

function abbreviatePrefix(prefix: string): string {
  return prefix.length > MAX_RETAINED_PREFIX_LENGTH ? "…" : `${prefix}…`;
}

/** Shortens the prefix and the leading zeros first, because the digits determine the order of the nodes. */
function fitZnodeName(path: string, width: number, fontSize: number): SequentialName {
  const fullName = splitZnodeName(path);
  const { prefix, zeros, digits } = fullName;
  if (!digits) return { prefix: truncateNameToWidth(prefix, [], width, fontSize), zeros: "", digits: "" };
  // For "c_0000000012": "c_…0000000012", "c_…0012" and "c_…12", and then the same without "c_".
  const abbreviations = [abbreviatePrefix(prefix), "…"].flatMap((shortPrefix) =>
    [zeros, zeros.slice(0, 2), ""].map((shortZeros) => ({ prefix: shortPrefix, zeros: shortZeros, digits })),
  );
  const match = [fullName, ...abbreviations].find(
    (candidate) => getZnodeWidth(candidate, fontSize) + ZNODE_PADDING <= width,
  );
  return match ?? { prefix: "", zeros: "", digits: truncateToWidth(digits, width, fontSize) };
}

/** Returns null if the znode has no sequence number, or if not even its digits fit. */
function fitInlineZnodeName(path: string, width: number, { slotWidth, fontSize }: SlotGrid): SequentialName | null {
  const fullName = splitZnodeName(path);
  const { digits } = fullName;
  if (!digits) return null;
  const withPrefix = (prefix: string): SequentialName => ({ prefix, zeros: "", digits });
  const shortPrefixes = [abbreviatePrefix(fullName.prefix), "…", ""];
  const candidates =
    slotWidth < MIN_SLOT_WIDTH_FOR_ZNODE_PREFIX ? [withPrefix("")] : [fullName, ...shortPrefixes.map(withPrefix)];
  const digitsWidth = textWidth(digits, fontSize, { bold: true });
  const fits = ({ prefix, zeros }: SequentialName): boolean =>
    textWidth(prefix + zeros, fontSize) + digitsWidth + ZNODE_PADDING <= width;
  return candidates.find(fits) ?? null;
}

/** Returns the status lines for which the slot has space. */
function selectStatusLines(node: Node, diagram: Diagram, slots: SlotGrid, now: number): StatusLine[] {
  const lines = getNodeStatusLines(node, diagram, now);
  const freeLineCount = slots.detailLevel === "tiny" ? slots.lineCount : slots.lineCount - HEADER_LINE_COUNT;
  return freeLineCount > 1 ? lines : [selectSingleStatusLine(node, lines)];
}

/** In a crowded diagram, drops the variants that would fit for only some nodes, so that all look uniform. */
function getUniformVariants({ variants, showsPosition, showsAge }: StatusLine, slots: SlotGrid): string[] {
  const isNarrow = slots.detailLevel === "small" || slots.detailLevel === "tiny";
  // Narrow slots use only the shortest form of a position, such as "2nd".
  if (isNarrow && showsPosition) return variants.slice(-1);
  // With several rows of nodes, drop the first variant, which includes the node's age.
  return slots.rows > 1 && showsAge ? variants.slice(1) : variants;
}
