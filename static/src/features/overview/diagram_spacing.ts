// Stretches or shrinks the diagram toward a height, in SVG units, without resizing its nodes or servers.
//
// Two spaces can change: the one above each row of nodes, where arcs show which node watches which, and the gap between
// the nodes and the ensemble.
import type { Ensemble } from "../../live/protocol";
import { addEnsemble, type Arrangement, MULTI_ROW_GAP, SINGLE_ROW_GAP } from "./diagram_arrangement";
import { clamp } from "./geometry";
import type { SlotGrid } from "./slot_grid";

const MIN_ARC_HEIGHT = 60;
const MAX_ARC_GROWTH = 60;
const MAX_MULTI_ROW_ARC_GROWTH = 18;
const MAX_GAP_REDUCTION = 12;
const MAX_GAP_GROWTH = 40;
/** A single row is adjusted only if its height would change by at least this much. */
const MIN_HEIGHT_ADJUSTMENT = 4;
/** The fraction of a single row's change in height that goes to the space for arcs. */
const ARC_SHARE_OF_HEIGHT_CHANGE = 0.6;

/** Returns the height of a diagram with one row when the space for arcs and the gap have shrunk as far as they can. */
export function getMinSingleRowHeight({ height, slots }: Arrangement): number {
  return height - getMaxArcReduction(slots) - MAX_GAP_REDUCTION;
}

/** Grows or shrinks a diagram with one row to approach `height`. */
export function fitRowToHeight(arrangement: Arrangement, ensemble: Ensemble | null, height: number): Arrangement {
  const { slots } = arrangement;
  // All of the changes are negative if the diagram must shrink.
  const heightChange = height - arrangement.height;
  if (slots.rows !== 1 || Math.abs(heightChange) < MIN_HEIGHT_ADJUSTMENT) return arrangement;
  const arcChange = clamp(getDesiredArcChange(heightChange), -getMaxArcReduction(slots), MAX_ARC_GROWTH);
  const gapChange = clamp(heightChange - arcChange, -MAX_GAP_REDUCTION, MAX_GAP_GROWTH);
  return addEnsemble({ ...arrangement, slots: growArcs(slots, arcChange) }, ensemble, SINGLE_ROW_GAP + gapChange);
}

/** The arcs and the gap share a change in height. The gap can shrink only a little, so the arcs absorb the excess. */
function getDesiredArcChange(heightChange: number): number {
  const arcShare = heightChange * ARC_SHARE_OF_HEIGHT_CHANGE;
  const gapShare = heightChange - arcShare;
  return gapShare < -MAX_GAP_REDUCTION ? heightChange + MAX_GAP_REDUCTION : arcShare;
}

function getMaxArcReduction(slots: SlotGrid): number {
  return slots.arcHeight - MIN_ARC_HEIGHT;
}

/** Moves the rows slightly further apart if `height` allows. */
export function spreadRows(arrangement: Arrangement, ensemble: Ensemble | null, height: number): Arrangement {
  const { slots } = arrangement;
  const spareHeight = height - arrangement.height;
  const arcChange = Math.min(MAX_MULTI_ROW_ARC_GROWTH, spareHeight / slots.rows);
  if (arcChange < 1) return arrangement;
  const gapChange = clamp(spareHeight - arcChange * slots.rows, 0, MULTI_ROW_GAP);
  return addEnsemble({ ...arrangement, slots: growArcs(slots, arcChange) }, ensemble, MULTI_ROW_GAP + gapChange);
}

function growArcs(slots: SlotGrid, change: number): SlotGrid {
  return {
    ...slots,
    arcHeight: slots.arcHeight + change,
    rowHeight: slots.rowHeight + change,
    height: slots.height + change * slots.rows,
  };
}
