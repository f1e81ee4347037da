// Stretches or shrinks the diagram toward a target height, in SVG units, by changing only its empty space.
//
// From top to bottom, the diagram has rows of nodes (client processes), a gap, and the ensemble's servers. Each row has
// space above it for arcs, which show which node watches which. Only that space and the gap can change.
import type { Ensemble } from "../../live/protocol";
import { addEnsemble, type Arrangement, MULTI_ROW_GAP, SINGLE_ROW_GAP } from "./diagram_arrangement";
import { clamp } from "./geometry";
import type { SlotGrid } from "./slot_grid";

// Limits for a diagram with one row, which can grow or shrink.
const MIN_ARC_HEIGHT = 60;
const MAX_ARC_GROWTH = 60;
const MAX_GAP_REDUCTION = 12;
const MAX_GAP_GROWTH = 40;
/** A smaller difference from the target height is ignored. */
const MIN_HEIGHT_CHANGE = 4;
/** The fraction of a change in height that goes to the space for arcs. The rest goes to the gap. */
const ARC_SHARE_OF_HEIGHT_CHANGE = 0.6;

// Limits for a diagram with several rows, which can only grow.
const MAX_ARC_GROWTH_PER_ROW = 18;
/** The gap can grow to twice its default size. */
const MAX_MULTI_ROW_GAP_GROWTH = MULTI_ROW_GAP;

/** Returns the height of a diagram with one row when the space for arcs and the gap have shrunk as far as they can. */
export function getMinSingleRowHeight({ height, slots }: Arrangement): number {
  return height - getMaxArcReduction(slots) - MAX_GAP_REDUCTION;
}

/** Grows or shrinks a diagram with one row to approach `targetHeight`. */
export function fitRowToHeight(arrangement: Arrangement, ensemble: Ensemble | null, targetHeight: number): Arrangement {
  const { slots } = arrangement;
  // A positive change grows the diagram, and a negative one shrinks it.
  const heightChange = targetHeight - arrangement.height;
  if (slots.rows !== 1 || Math.abs(heightChange) < MIN_HEIGHT_CHANGE) return arrangement;
  const desiredArcChange =
    heightChange > 0 ? heightChange * ARC_SHARE_OF_HEIGHT_CHANGE : -getDesiredArcReduction(-heightChange);
  const arcChange = clamp(desiredArcChange, -getMaxArcReduction(slots), MAX_ARC_GROWTH);
  const gapChange = clamp(heightChange - arcChange, -MAX_GAP_REDUCTION, MAX_GAP_GROWTH);
  const resizedSlots = changeArcHeight(slots, arcChange);
  return addEnsemble({ ...arrangement, slots: resizedSlots }, ensemble, SINGLE_ROW_GAP + gapChange);
}

/** The arcs give up their share of the height, or more if the gap cannot shrink enough to give up the rest. */
function getDesiredArcReduction(heightReduction: number): number {
  const arcShare = heightReduction * ARC_SHARE_OF_HEIGHT_CHANGE;
  const remainderWithSmallestGap = heightReduction - MAX_GAP_REDUCTION;
  return Math.max(arcShare, remainderWithSmallestGap);
}

function getMaxArcReduction(slots: SlotGrid): number {
  return slots.arcHeight - MIN_ARC_HEIGHT;
}

/** Grows a diagram with several rows toward `targetHeight`. Spare height goes to the arcs first, then to the gap. */
export function spreadRows(arrangement: Arrangement, ensemble: Ensemble | null, targetHeight: number): Arrangement {
  const { slots } = arrangement;
  const spareHeight = targetHeight - arrangement.height;
  const arcGrowthPerRow = Math.min(MAX_ARC_GROWTH_PER_ROW, spareHeight / slots.rows);
  if (arcGrowthPerRow < 1) return arrangement;
  const gapGrowth = clamp(spareHeight - arcGrowthPerRow * slots.rows, 0, MAX_MULTI_ROW_GAP_GROWTH);
  const resizedSlots = changeArcHeight(slots, arcGrowthPerRow);
  return addEnsemble({ ...arrangement, slots: resizedSlots }, ensemble, MULTI_ROW_GAP + gapGrowth);
}

/** Returns the grid of nodes with `change` added to the space for arcs above each row. */
function changeArcHeight(slots: SlotGrid, change: number): SlotGrid {
  return {
    ...slots,
    arcHeight: slots.arcHeight + change,
    rowHeight: slots.rowHeight + change,
    height: slots.height + change * slots.rows,
  };
}
