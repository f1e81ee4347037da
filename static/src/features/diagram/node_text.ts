// Fits a node's name, znode and status lines into its slot, measures them and draws them.
//
// A sequential znode's name is split into `prefix`, `zeros` and `digits`: "c_0000000012" is "c_", eight zeros and "12".
import { nothing, svg, type SVGTemplateResult } from "lit";
import { splitZnodeName } from "../../format/groups";
import { escapeInvisible } from "../../format/names";
import { nameOf } from "../../format/paths";
import type { SequentialName } from "../../format/sequential_names";
import type { Diagram, Node } from "../../live/protocol";
import { type BoundingBox, PAUSE_PATH, type Point } from "../../ui/geometry";
import { firstFit, textWidth, truncateNameToWidth, truncateToWidth } from "../../ui/text_width";
import type { AnchoredStep } from "../summary";
import { getNodeStatusLines, selectSingleStatusLine, type StatusLine } from "./node_status";
import { getBaseline, MIN_LINES_FOR_ZNODE, type SlotGrid } from "./slot_grid";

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
const INLINE_ZNODE_GAP = 6;
const MIN_GAP_BETWEEN_NAMES = 12;
const STEP_MARKER_WIDTH = 32;

const WIDE_SLOT_PADDING = 8;
const NARROW_SLOT_PADDING = 3;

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

/** The lines that are reserved for the node's name and its znode. */
const NAME_AND_ZNODE_LINE_COUNT = 2;
/** With a smaller gap, the status lines of adjacent nodes read as one phrase. */
const MIN_GAP_BETWEEN_SLOTS = 7;

/** Returns the node's one or two status lines, reduced to one if the slot has no space for a second. */
function selectStatusLines(node: Node, diagram: Diagram, slots: SlotGrid, now: number): StatusLine[] {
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
function fitStatusLine(line: StatusLine, slots: SlotGrid, maxWidth: number, markerWidth: number): string {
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

/** In narrower slots, an inline znode shows only its digits, so that all nodes look uniform. */
const MIN_SLOT_WIDTH_FOR_ZNODE_PREFIX = 118;
/** An abbreviation replaces a longer prefix with an ellipsis. */
const MAX_RETAINED_PREFIX_LENGTH = 3;
const ZNODE_PADDING = 2;

/**
 * Abbreviates a znode's name for a line of its own. The prefix and the leading zeros are shortened first, because the
 * digits determine the order of the nodes.
 */
function fitZnodeName(path: string, width: number, fontSize: number): SequentialName {
  const fullName = splitZnodeName(path);
  const { prefix, zeros, digits } = fullName;
  if (!digits) return { prefix: truncateNameToWidth(prefix, [], width, fontSize), zeros: "", digits: "" };
  // "member_0000000012" becomes "…0000000012", "…0012" or "…12". A short prefix is kept if possible, as in "c_…0012".
  const abbreviations = [abbreviatePrefix(prefix), "…"].flatMap((shortPrefix) =>
    [zeros, zeros.slice(0, 2), ""].map((shortZeros) => ({ prefix: shortPrefix, zeros: shortZeros, digits })),
  );
  const match = [fullName, ...abbreviations].find(
    (candidate) => getZnodeWidth(candidate, fontSize) + ZNODE_PADDING <= width,
  );
  return match ?? { prefix: "", zeros: "", digits: truncateToWidth(digits, width, fontSize) };
}

/**
 * Abbreviates a znode's name for display after the node's name, on the same line. Returns null if the znode has no
 * sequence number, or if not even its digits fit.
 */
function fitInlineZnodeName(path: string, width: number, { slotWidth, fontSize }: SlotGrid): SequentialName | null {
  const fullName = splitZnodeName(path);
  const { digits } = fullName;
  if (!digits) return null;
  const withPrefix = (prefix: string): SequentialName => ({ prefix, zeros: "", digits });
  const shortPrefixes = [abbreviatePrefix(fullName.prefix), "…", ""];
  const candidates =
    slotWidth < MIN_SLOT_WIDTH_FOR_ZNODE_PREFIX ? [withPrefix("")] : [fullName, ...shortPrefixes.map(withPrefix)];
  const digitsWidth = textWidth(digits, fontSize, { bold: true }); // The digits are drawn in bold.
  const fits = ({ prefix, zeros }: SequentialName): boolean =>
    textWidth(prefix + zeros, fontSize) + digitsWidth + ZNODE_PADDING <= width;
  return candidates.find(fits) ?? null;
}

/** Returns the approximate width of a name. It ignores that the digits are drawn in bold. */
function getZnodeWidth({ prefix, zeros, digits }: SequentialName, fontSize: number): number {
  return textWidth(prefix + zeros + digits, fontSize);
}

/** The ellipsis stands for a long prefix, and for any leading zeros that the caller omits. */
function abbreviatePrefix(prefix: string): string {
  return prefix.length > MAX_RETAINED_PREFIX_LENGTH ? "…" : `${prefix}…`;
}

/** How far text extends above and below its baseline, as fractions of the font size. */
const FONT_ASCENT_RATIO = 0.72;
const FONT_DESCENT_RATIO = 0.2;
/** The leader's status line has wider letter spacing. */
const LEADER_LETTER_SPACING_FACTOR = 1.17;
/** A status line that reports a failure can start with a pause icon. */
const PAUSE_ICON_WIDTH = 18;

/** Returns the bounding box of each text line under a node, from top to bottom. */
export function getTextBoxes(
  center: Point,
  { name, inlineZnode, znode, lines }: NodeText,
  slots: SlotGrid,
): BoundingBox[] {
  const { fontSize, nameFontSize } = slots;
  const boxes: BoundingBox[] = [];
  const addLine = (width: number, size: number): void => {
    const baseline = center.y + getBaseline(slots, boxes.length);
    boxes.push({
      left: center.x - width / 2,
      right: center.x + width / 2,
      top: baseline - size * FONT_ASCENT_RATIO,
      bottom: baseline + size * FONT_DESCENT_RATIO,
    });
  };
  if (name) {
    // In a compact layout, the znode's name follows the node's name on the same line.
    const suffixWidth = inlineZnode
      ? textWidth(inlineZnode.prefix + inlineZnode.zeros, fontSize) +
        textWidth(inlineZnode.digits, fontSize, { bold: true }) +
        INLINE_ZNODE_GAP
      : 0;
    addLine(textWidth(name, nameFontSize, { bold: true }) + suffixWidth, nameFontSize);
  }
  if (znode) addLine(getZnodeWidth(znode, fontSize) + ZNODE_PADDING, fontSize);
  for (const { text, tone } of lines) {
    const letterSpacingFactor = tone === "lead" ? LEADER_LETTER_SPACING_FACTOR : 1;
    const pauseIconWidth = tone === "fail" ? PAUSE_ICON_WIDTH : 0;
    addLine(textWidth(text, fontSize, { bold: tone !== "plain" }) * letterSpacingFactor + pauseIconWidth, fontSize);
  }
  return boxes;
}

/** The word "paused" moves right by this much, so that it is centered together with its icon. */
const PAUSED_TEXT_SHIFT = 9;
const PAUSE_ICON_OFFSET_X = 4;
const PAUSE_ICON_OFFSET_Y = 5;

// Whitespace inside a <text> element is rendered, so the templates below break lines only inside tags.

/** Renders the node's name, followed by the name of its znode if the layout puts both on one line. */
export function renderName({ name, inlineZnode }: NodeText, slots: SlotGrid): SVGTemplateResult {
  const suffix = inlineZnode
    ? svg`<tspan class="inline-znode" dx=${INLINE_ZNODE_GAP} font-size=${slots.fontSize}
        ><tspan class="muted">${inlineZnode.prefix}${inlineZnode.zeros}</tspan
        ><tspan class="digits">${inlineZnode.digits}</tspan></tspan>`
    : nothing;
  return svg`<text class="node-name" y=${slots.firstBaseline} font-size=${slots.nameFontSize}>${name}${suffix}</text>`;
}

/** Renders the name of the node's znode. In a sequential name, the prefix and the leading zeros are muted. */
export function renderZnode(
  { prefix, zeros, digits }: SequentialName,
  baseline: number,
  slots: SlotGrid,
): SVGTemplateResult {
  const spans = [
    prefix ? svg`<tspan class=${digits ? "muted" : ""}>${prefix}</tspan>` : nothing,
    zeros ? svg`<tspan class="muted">${zeros}</tspan>` : nothing,
    svg`<tspan class="digits">${digits}</tspan>`,
  ];
  return svg`<text class="znode" y=${baseline} font-size=${slots.fontSize}>${spans}</text>`;
}

export function renderStatusLines(nodeText: NodeText, slots: SlotGrid): SVGTemplateResult[] {
  const isTiny = slots.detailLevel === "tiny";
  return nodeText.lines.map(({ text, tone }, index) => {
    // The header lines, which show the node's name and its znode, come first.
    const baseline = getBaseline(slots, countHeaderLines(nodeText) + index);
    const hasPauseIcon = !isTiny && tone === "fail" && text === "paused";
    return svg`
      <text class="line ${tone} ${isTiny ? "tight" : ""}" x=${hasPauseIcon ? PAUSED_TEXT_SHIFT : 0} y=${baseline}
        font-size=${slots.fontSize}>${text}</text>
      ${hasPauseIcon ? renderPauseIcon(text, slots.fontSize, baseline) : nothing}`;
  });
}

/** Renders the icon to the left of a centered line of text. */
function renderPauseIcon(text: string, fontSize: number, baseline: number): SVGTemplateResult {
  const x = -textWidth(text, fontSize, { bold: true }) / 2 - PAUSE_ICON_OFFSET_X;
  const y = baseline - PAUSE_ICON_OFFSET_Y;
  return svg`<path class="pause-icon" d=${PAUSE_PATH} transform="translate(${x} ${y})"></path>`;
}
