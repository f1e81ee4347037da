// Divides the upper part of the diagram into slots, and chooses their font sizes. From top to bottom, a slot holds the
// space for watch arcs, the node's ring, and its lines of text.
//
// The grid depends only on the width and the number of slots in use, so nodes rarely move when others join or leave.
import { clamp } from "../../format/numbers";
import type { Point } from "../../ui/geometry";

/**
 * How much text fits under a node, which depends on the width of its slot.
 *
 * - "full": the name, the znode and two status lines.
 * - "medium": the same lines, abbreviated.
 * - "small": the name and one status line.
 * - "tiny": status lines only.
 */
type DetailLevel = "full" | "medium" | "small" | "tiny";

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

function getDetailLevel(slotWidth: number): DetailLevel {
  if (slotWidth >= MIN_SLOT_WIDTH_FOR_DETAIL.full) return "full";
  if (slotWidth >= MIN_SLOT_WIDTH_FOR_DETAIL.medium) return "medium";
  return slotWidth >= MIN_SLOT_WIDTH_FOR_DETAIL.small ? "small" : "tiny";
}

function getSlotTypography(slotWidth: number, density: RowDensity, presentationMode: boolean): SlotTypography {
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

export interface SlotGrid {
  columns: number;
  rows: number;
  slotWidth: number;
  /** The radius of the session ring around a node's disc. */
  ringRadius: number;
  /** How much text fits under a node, from "full" in wide slots to "tiny" in narrow ones. */
  detailLevel: DetailLevel;
  /** The space above each row, for watch arcs and the leader's crown. */
  arcHeight: number;
  /** The distance from a node's center to the baseline of its first line of text. */
  firstBaseline: number;
  lineHeight: number;
  nameFontSize: number;
  fontSize: number;
  /** The number of text lines under a node, including its name and its znode. */
  lineCount: number;
  /** Whether the znode's number follows the name, because it has no line of its own. */
  hasInlineZnode: boolean;
  rowHeight: number;
  height: number;
  /** The space under each row for workload bars, while a workload runs. */
  workloadHeight?: number;
  /** Whether lines connect nodes to their servers. With more than one row, they would cross other nodes. */
  hasSessionLines: boolean;
}

/** The slot width that a name followed by a two-digit sequence number needs. */
export const MIN_INLINE_ZNODE_SLOT_WIDTH = 90;
export const NARROW_DIAGRAM_WIDTH = 560;

/** The number of columns grows in these steps, so that adding a node rarely moves the others. */
const COLUMN_STEPS = [7, 9, 12, 14, 16, 20, 24];
const MIN_COLUMNS = 4;
const MAX_SINGLE_ROW_SLOTS = 12;
const MIN_SLOT_WIDTH = 60;
const NARROW_DIAGRAM_MIN_SLOT_WIDTH = 50;

// The sizes that depend on how tightly the rows are packed.
const MAX_RING_RADIUS: Record<RowDensity, number> = { relaxed: 52, compact: 28, dense: 25 };
const MAX_LINE_COUNT: Record<RowDensity, number> = { relaxed: 4, compact: 3, dense: 2 };
const BOTTOM_PADDING: Record<RowDensity, number> = { relaxed: 8, compact: 6, dense: 6 };

const MIN_RING_RADIUS = 12;
/** With fewer lines of text, the znode has no line of its own. */
export const MIN_LINES_FOR_ZNODE = 3;

// The space for arcs. It is relative to the slot width in a single row, and to the ring's radius between rows.
const SINGLE_ROW_ARC_RATIO = 0.76;
const MIN_SINGLE_ROW_ARC_HEIGHT = 66;
const MAX_SINGLE_ROW_ARC_HEIGHT = 104;
const MULTI_ROW_ARC_RATIO = 0.95;
const COMPACT_ARC_PADDING = 6;
const ARC_PADDING = 12;

/** Returns the grid for `slotCount` nodes. A single row ignores `requestedDensity` and is always relaxed. */
export function layoutSlots(
  width: number,
  slotCount: number,
  requestedDensity: RowDensity = "relaxed",
  presentationMode = false,
): SlotGrid {
  const { rows, columns } = countRowsAndColumns(width, slotCount);
  const slotWidth = width / columns;
  const density = rows > 1 ? requestedDensity : "relaxed";
  const detailLevel = getDetailLevel(slotWidth);
  const ringRadius = clamp(getPreferredRingRadius(slotWidth), MIN_RING_RADIUS, MAX_RING_RADIUS[density]);
  const arcHeight =
    rows === 1 ? getSingleRowArcHeight(slotWidth) : getMultiRowArcHeight(ringRadius, detailLevel, density);

  const { nameFontSize, fontSize, lineHeight, textOffset } = getSlotTypography(slotWidth, density, presentationMode);
  const firstBaseline = ringRadius + textOffset;
  const lineCount = Math.min(countTextLines(detailLevel, rows), MAX_LINE_COUNT[density]);
  const heightAboveCenter = arcHeight + ringRadius;
  const rowHeight = heightAboveCenter + firstBaseline + (lineCount - 1) * lineHeight + BOTTOM_PADDING[density];
  return {
    columns,
    rows,
    slotWidth,
    ringRadius,
    detailLevel,
    arcHeight,
    firstBaseline,
    lineHeight,
    nameFontSize,
    fontSize,
    lineCount,
    hasInlineZnode: lineCount < MIN_LINES_FOR_ZNODE && slotWidth >= MIN_INLINE_ZNODE_SLOT_WIDTH,
    rowHeight,
    height: rows * rowHeight,
    hasSessionLines: rows === 1,
  };
}

function countRowsAndColumns(width: number, slotCount: number): { rows: number; columns: number } {
  const minSlotWidth = width < NARROW_DIAGRAM_WIDTH ? NARROW_DIAGRAM_MIN_SLOT_WIDTH : MIN_SLOT_WIDTH;
  const maxColumns = Math.max(MIN_COLUMNS, Math.floor(width / minSlotWidth));
  const fitsOneRow = slotCount <= Math.min(maxColumns, MAX_SINGLE_ROW_SLOTS);
  const rows = fitsOneRow ? 1 : Math.max(2, Math.ceil(slotCount / maxColumns));
  const minColumns = Math.ceil(slotCount / rows);
  const steppedColumns = COLUMN_STEPS.find((step) => step >= minColumns) ?? minColumns;
  return { rows, columns: Math.min(maxColumns, steppedColumns) };
}

/** The ring grows with the slot, but more slowly in wide slots. The factors were chosen by eye. */
function getPreferredRingRadius(slotWidth: number): number {
  return Math.min(slotWidth * 0.4, 14 + slotWidth * 0.215);
}

function getSingleRowArcHeight(slotWidth: number): number {
  return clamp(slotWidth * SINGLE_ROW_ARC_RATIO, MIN_SINGLE_ROW_ARC_HEIGHT, MAX_SINGLE_ROW_ARC_HEIGHT);
}

/** Between rows, the arcs get little more than the radius of a ring. */
function getMultiRowArcHeight(ringRadius: number, detailLevel: DetailLevel, density: RowDensity): number {
  const padding = density === "relaxed" && detailLevel !== "tiny" ? ARC_PADDING : COMPACT_ARC_PADDING;
  return ringRadius * MULTI_ROW_ARC_RATIO + padding;
}

/** Wide slots show the name, the znode and two status lines. Narrow ones show two lines, or one if space is tight. */
function countTextLines(detailLevel: DetailLevel, rows: number): number {
  if (detailLevel === "full" || detailLevel === "medium") return 4;
  return detailLevel === "tiny" && rows > 1 ? 1 : 2;
}

/** Returns the center of the ring of the node in a slot. */
export function getSlotCenter(slots: SlotGrid, slot: number): Point {
  const row = Math.floor(slot / slots.columns);
  return {
    x: (slot % slots.columns) * slots.slotWidth + slots.slotWidth / 2,
    y: row * slots.rowHeight + slots.arcHeight + slots.ringRadius,
  };
}

/** Returns the distance from a node's center to the baseline of a text line. The first line has index 0. */
export function getBaseline(slots: SlotGrid, lineIndex: number): number {
  return slots.firstBaseline + lineIndex * slots.lineHeight;
}
