// Estimates the space that the text under a node (a client process) takes in the diagram. Lengths are in SVG units.
import { textWidth } from "../../ui/text_width";
import type { BoundingBox, Point } from "./geometry";
import { INLINE_ZNODE_GAP, type NodeText } from "./node_text";
import { getZnodeWidth } from "./znode_abbreviation";
import { getBaseline, type SlotGrid } from "./slot_grid";

/** How far text extends above and below its baseline, as fractions of the font size. */
const FONT_ASCENT_RATIO = 0.72;
const FONT_DESCENT_RATIO = 0.2;
/** The leader's status line has wider letter spacing. */
const LEADER_LETTER_SPACING_FACTOR = 1.17;
/** A status line that reports a failure can start with a pause icon. */
const PAUSE_ICON_WIDTH = 18;
const ZNODE_PADDING = 2;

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
