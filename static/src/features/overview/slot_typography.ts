// Chooses the font sizes and line spacing of the text under a node (client process) in the diagram. Each node has a
// slot, which is a cell of a grid. All lengths are in SVG units.

/**
 * How much text fits under a node, which depends on the width of its slot.
 *
 * - "full": the name, the znode and two status lines.
 * - "medium": the same lines, abbreviated.
 * - "small": the name and one status line.
 * - "tiny": status lines only.
 */
export type DetailLevel = "full" | "medium" | "small" | "tiny";

/** How tightly several rows are packed. "compact" shows name, znode and status, and "dense" omits the znode's line. */
export type RowDensity = "relaxed" | "compact" | "dense";

interface SlotTypography {
  nameFontSize: number;
  /** The font size of the lines other than the name. */
  fontSize: number;
  lineHeight: number;
  /** The distance from the bottom of the ring that depicts the node to the baseline of the first line. */
  textOffset: number;
}

const MIN_SLOT_WIDTH_FOR_DETAIL = { full: 112, medium: 72, small: 58 };

const DEFAULT_TYPOGRAPHY: Record<DetailLevel, SlotTypography> = {
  full: { nameFontSize: 17, fontSize: 15, lineHeight: 19, textOffset: 25 },
  medium: { nameFontSize: 15, fontSize: 15, lineHeight: 18, textOffset: 25 },
  small: { nameFontSize: 15, fontSize: 15, lineHeight: 18, textOffset: 21 },
  tiny: { nameFontSize: 15, fontSize: 14, lineHeight: 18, textOffset: 20 },
};

/** Replaces the default spacing in rows that are "compact" or "dense". */
const TIGHT_SPACING = { lineHeight: 17, textOffset: 19 };

/** In presentation mode, names are as large as the slots allow, to be legible from the back of a lecture hall. */
const PRESENTATION_FONT_SIZES = [
  { minSlotWidth: 180, fontSize: 25 },
  { minSlotWidth: 148, fontSize: 22 },
  { minSlotWidth: 118, fontSize: 20 },
  { minSlotWidth: 84, fontSize: 17 },
];
/** How much less presentation mode enlarges the names in rows that are "compact" or "dense". */
const TIGHT_FONT_REDUCTION = 3;

// How much the spacing grows for each unit by which presentation mode enlarges the name.
const LINE_HEIGHT_GROWTH = 0.9;
const TEXT_OFFSET_GROWTH = 0.6;

export function getDetailLevel(slotWidth: number): DetailLevel {
  if (slotWidth >= MIN_SLOT_WIDTH_FOR_DETAIL.full) return "full";
  if (slotWidth >= MIN_SLOT_WIDTH_FOR_DETAIL.medium) return "medium";
  return slotWidth >= MIN_SLOT_WIDTH_FOR_DETAIL.small ? "small" : "tiny";
}

export function getSlotTypography(slotWidth: number, density: RowDensity, presentationMode: boolean): SlotTypography {
  const defaults = DEFAULT_TYPOGRAPHY[getDetailLevel(slotWidth)];
  const typography = density === "relaxed" ? defaults : { ...defaults, ...TIGHT_SPACING };
  return presentationMode ? enlargeForPresentation(typography, slotWidth, density) : typography;
}

function enlargeForPresentation(normal: SlotTypography, slotWidth: number, density: RowDensity): SlotTypography {
  const largestFit = PRESENTATION_FONT_SIZES.find(({ minSlotWidth }) => slotWidth >= minSlotWidth);
  if (!largestFit) return normal;
  const reduction = density === "relaxed" ? 0 : TIGHT_FONT_REDUCTION;
  const nameFontSize = Math.max(normal.nameFontSize, largestFit.fontSize - reduction);
  const nameGrowth = nameFontSize - normal.nameFontSize;
  // The other lines grow only by as much as the name exceeds its largest default size.
  const otherLinesGrowth = Math.max(0, nameFontSize - DEFAULT_TYPOGRAPHY.full.nameFontSize);
  return {
    nameFontSize,
    fontSize: normal.fontSize + otherLinesGrowth,
    lineHeight: normal.lineHeight + Math.round(nameGrowth * LINE_HEIGHT_GROWTH),
    textOffset: normal.textOffset + Math.round(nameGrowth * TEXT_OFFSET_GROWTH),
  };
}
