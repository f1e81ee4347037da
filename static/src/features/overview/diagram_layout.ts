// Fits the diagram of the nodes (client processes) and the ensemble into its container. The diagram is first arranged
// at its natural size, and then enlarged or compressed to suit the container's height.
//
// The container's size is in CSS pixels, while an arrangement is in SVG units. `scale` is the pixels per unit.
import type { Diagram, Ensemble } from "../../live/protocol";
import type { Size } from "../../ui/sized";
import { addEnsemble, type Arrangement, MULTI_ROW_GAP, SINGLE_ROW_GAP } from "./diagram_arrangement";
import { fitRowToHeight, getMinSingleRowHeight, spreadRows } from "./diagram_spacing";
import { clamp } from "./geometry";
import { layoutSlots, MIN_INLINE_ZNODE_SLOT_WIDTH } from "./slot_grid";
import type { RowDensity } from "./slot_typography";
import { withWorkloadSpace } from "./workload_bar";

export interface DiagramLayout extends Arrangement {
  /** The height in CSS pixels without any compression. */
  naturalHeight: number;
  /** The smallest height in CSS pixels at which the diagram is legible. */
  minHeight: number;
}

const UNCONSTRAINED_HEIGHT = 0;
const MIN_WIDTH = 240;
/** A wider diagram is scaled up if its height allows. */
export const REFERENCE_WIDTH = 912;
const NATURAL_SCALE = 1;
const MAX_SCALE = 1.7;
/** The diagram is enlarged only if its scale would exceed this. */
const ENLARGEMENT_THRESHOLD = 1.04;

/** Lays out the diagram for a container of `size`, in CSS pixels. A height of 0 means unconstrained. */
export function layoutDiagram(
  diagram: Diagram | null,
  ensemble: Ensemble | null,
  size: Size,
  hasWorkload = false,
  presentationMode = false,
): DiagramLayout {
  const slotCount = countSlots(diagram);
  const arrange: Arranger = (width, scale, density) => {
    const slots = layoutSlots(width, slotCount, density, presentationMode);
    // Under a single row, the gap to the ensemble holds the lines from the nodes to their servers.
    const gap = slots.hasSessionLines ? SINGLE_ROW_GAP : MULTI_ROW_GAP;
    return addEnsemble({ width, scale, slots: hasWorkload ? withWorkloadSpace(slots) : slots }, ensemble, gap);
  };
  const natural = arrange(Math.max(MIN_WIDTH, size.width), NATURAL_SCALE);
  const fit = natural.slots.rows > 1 ? fitMultipleRows : fitSingleRow;
  return { ...fit(natural, size, arrange, ensemble), naturalHeight: natural.height };
}

/** A slot is the grid cell of one node. Empty slots between nodes count too, and there is always at least one. */
function countSlots(diagram: Diagram | null): number {
  const countsUpToEachNode = Object.values(diagram?.nodes ?? {}).map(({ slot }) => slot + 1);
  return Math.max(1, diagram?.slots ?? 0, ...countsUpToEachNode);
}

/** Arranges the nodes and servers within `width` SVG units. Denser rows have smaller nodes and less text. */
type Arranger = (width: number, scale: number, density?: RowDensity) => Arrangement;

type FittedArrangement = Omit<DiagramLayout, "naturalHeight">;

/** Enlarges the diagram if the container allows it, and then adjusts the row to the remaining height. */
function fitSingleRow(
  natural: Arrangement,
  size: Size,
  arrange: Arranger,
  ensemble: Ensemble | null,
): FittedArrangement {
  const minHeight = getMinSingleRowHeight(natural);
  if (size.height === UNCONSTRAINED_HEIGHT) return { ...natural, minHeight };
  const scale = getLargestScale(size, natural.height);
  // At a larger scale, fewer SVG units fit into the same width.
  const scaled = scale > ENLARGEMENT_THRESHOLD ? arrange(size.width / scale, scale) : natural;
  return { ...fitRowToHeight(scaled, ensemble, size.height / scaled.scale), minHeight };
}

const DENSITIES: readonly RowDensity[] = ["relaxed", "compact", "dense"];

/** Picks the first arrangement that fits the height. It tries each density enlarged, and then at the natural width. */
function fitMultipleRows(
  natural: Arrangement,
  size: Size,
  arrange: Arranger,
  ensemble: Ensemble | null,
): FittedArrangement {
  const naturalWidth = natural.width;
  const minHeight = arrange(naturalWidth, NATURAL_SCALE, "dense").height;
  if (size.height === UNCONSTRAINED_HEIGHT) return { ...natural, minHeight };
  const arrangeAllDensities = (widthInUnits: number): Arrangement[] => {
    // `naturalWidth` is the container's width, but at least `MIN_WIDTH`. In a narrower container, this is below 1.
    const pixelsPerUnit = size.width / widthInUnits;
    return DENSITIES.map((density) => arrange(widthInUnits, pixelsPerUnit, density));
  };
  // The densest arrangement is the shortest, so it determines how far the diagram can be enlarged.
  const scale = getLargestScale(size, minHeight);
  const enlarged = scale > ENLARGEMENT_THRESHOLD ? arrangeAllDensities(naturalWidth / scale) : [];
  // An enlarged layout has narrower slots, which must still have room for the sequence numbers of the znodes.
  const legibleEnlarged = enlarged.filter(({ slots }) => slots.slotWidth >= MIN_INLINE_ZNODE_SLOT_WIDTH);
  const candidates = [...legibleEnlarged, ...arrangeAllDensities(naturalWidth)];
  const smallest = candidates.at(-1)!;
  const best = candidates.find((candidate) => candidate.height * candidate.scale <= size.height) ?? smallest;
  return { ...spreadRows(best, ensemble, size.height / best.scale), minHeight };
}

/** Returns the largest scale at which the diagram fits the container, from 1 to `MAX_SCALE`. */
function getLargestScale(size: Size, contentHeight: number): number {
  return clamp(Math.min(size.width / REFERENCE_WIDTH, size.height / contentHeight), NATURAL_SCALE, MAX_SCALE);
}
