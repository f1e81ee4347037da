// Fits the diagram into its container. The diagram has a grid of nodes (client processes) at the top, and a band with
// the ensemble's servers below it.
//
// The diagram is first arranged at its natural size, and then enlarged or compressed to suit the container's height.
// Lengths are in SVG units unless stated otherwise.
//
// Two spaces can stretch: the one above each row, where arcs show which node watches which, and the gap above the band,
// where session lines connect a single row of nodes to their servers.
//
// A slot is the grid cell of one node. The density says how tightly rows are packed:
// "relaxed" shows all text under a node, while "compact" and "dense" use smaller nodes and fewer lines.
import type { Diagram, Ensemble } from "../../live/protocol";
import type { Size } from "../../ui/sized";
import { clamp } from "./geometry";
import { measureQuorumMeter } from "./quorum_meter";
import { layoutServerBoxes, type ServerBox } from "./server_layout";
import {
  layoutSlots,
  MIN_INLINE_ZNODE_SLOT_WIDTH,
  NARROW_DIAGRAM_WIDTH,
  type RowDensity,
  type SlotGrid,
} from "./slot_grid";
import { withWorkloadSpace } from "./workload_bar";

/** One possible placement of the nodes and the ensemble. */
interface Arrangement {
  width: number;
  height: number;
  /** CSS pixels per SVG unit. It is above 1 on large screens. */
  scale: number;
  slots: SlotGrid;
  serverBoxes: ServerBox[];
  /** The top of the tinted band behind the ensemble, which extends to the bottom of the diagram. */
  bandTop: number;
  /** The baseline of the ensemble's title. */
  titleBaseline: number;
  /** Whether the quorum meter is under the ensemble's title instead of next to it. */
  isMeterStacked: boolean;
}

export interface DiagramLayout extends Arrangement {
  /** The height in CSS pixels without any compression. */
  naturalHeight: number;
  /** The smallest height in CSS pixels at which the diagram is legible. */
  minHeight: number;
}

export const ENSEMBLE_TITLE_WIDTH = 134;
export const TITLE_TO_METER_GAP = 44;
/** The leftmost position of a quorum meter next to the ensemble's title. */
const MIN_METER_X = ENSEMBLE_TITLE_WIDTH + TITLE_TO_METER_GAP;

const UNCONSTRAINED_HEIGHT = 0;
const MIN_WIDTH = 240;
/** A wider diagram is scaled up if its height allows. */
export const REFERENCE_WIDTH = 912;
const NATURAL_SCALE = 1;
const MAX_SCALE = 1.7;
/** The diagram is enlarged only if its scale would exceed this. */
const SCALE_THRESHOLD = 1.04;
const MIN_ARC_HEIGHT = 60;
const MAX_ARC_GROWTH = 60;
const MAX_MULTI_ROW_ARC_GROWTH = 18;
/** A single row is adjusted only if the diagram's height differs from the container's by at least this much. */
const MIN_HEIGHT_ADJUSTMENT = 4;

// The gap between the nodes and the ensemble. Under a single row, it holds the session lines.
const SINGLE_ROW_GAP = 34;
const MULTI_ROW_GAP = 14;
const MAX_GAP_REDUCTION = 12;
const MAX_GAP_GROWTH = 40;

/** The fraction of a single row's change in height that goes to the space for arcs. */
const ARC_SHARE_OF_SPARE_HEIGHT = 0.6;

// Vertical distances within the ensemble's band.
const BAND_TOP_PADDING = 28;
const SERVERS_TO_TITLE_BASELINE = 36;
const STACKED_METER_GAP = 6;
const BAND_BOTTOM_PADDING = 14;
/** Takes the place of the servers and the padding above them if no server is known. */
const EMPTY_SERVER_ROW_HEIGHT = 20;
/** The size of the band until the ensemble has loaded. */
const PLACEHOLDER_BAND_HEIGHT = 132;
const PLACEHOLDER_TITLE_BASELINE = 114;

/** Lays out the diagram for a container of `size`, in CSS pixels. A height of 0 means unconstrained. */
export function layoutDiagram(
  diagram: Diagram | null,
  ensemble: Ensemble | null,
  size: Size,
  hasWorkload = false,
  presentationMode = false,
): DiagramLayout {
  // `diagram.slots` is the highest slot index in use plus one, so empty slots between nodes are counted too.
  const slotCount = Math.max(
    1,
    diagram?.slots ?? 0,
    ...Object.values(diagram?.nodes ?? {}).map(({ slot }) => slot + 1),
  );
  const arrange: Arranger = (width, scale, density) => {
    const slots = layoutSlots(width, slotCount, density, presentationMode);
    const gap = slots.hasSessionLines ? SINGLE_ROW_GAP : MULTI_ROW_GAP;
    return addEnsemble({ width, scale, slots: hasWorkload ? withWorkloadSpace(slots) : slots }, ensemble, gap);
  };
  const natural = arrange(Math.max(MIN_WIDTH, size.width), NATURAL_SCALE);
  const fit = natural.slots.rows > 1 ? fitMultipleRows : fitSingleRow;
  return { ...fit(natural, size, arrange, ensemble), naturalHeight: natural.height };
}

/** Arranges the current nodes and servers for a given width, scale and density. */
type Arranger = (width: number, scale: number, density?: RowDensity) => Arrangement;

type FittedArrangement = Omit<DiagramLayout, "naturalHeight">;

/** Enlarges the diagram if the container allows it, and then adjusts the row to the remaining height. */
function fitSingleRow(
  natural: Arrangement,
  size: Size,
  arrange: Arranger,
  ensemble: Ensemble | null,
): FittedArrangement {
  const scale = getScale(size, natural.height);
  const scaled = scale > SCALE_THRESHOLD ? arrange(size.width / scale, scale) : natural;
  // The diagram is smallest when both the space for arcs and the gap have shrunk as far as they can.
  const minHeight = natural.height - (natural.slots.arcHeight - MIN_ARC_HEIGHT) - MAX_GAP_REDUCTION;
  return { ...fitRowToHeight(scaled, ensemble, size.height / scaled.scale), minHeight };
}

/** Picks the largest scale and the lowest density that fit the height. */
function fitMultipleRows(
  natural: Arrangement,
  size: Size,
  arrange: Arranger,
  ensemble: Ensemble | null,
): FittedArrangement {
  const { width } = natural;
  const minHeight = arrange(width, NATURAL_SCALE, "dense").height;
  if (size.height === UNCONSTRAINED_HEIGHT) return { ...natural, minHeight };
  const arrangeAllDensities = (scaledWidth: number): Arrangement[] =>
    (["relaxed", "compact", "dense"] as const).map((density) =>
      arrange(scaledWidth, size.width / scaledWidth, density),
    );
  const scale = getScale(size, minHeight);
  const enlarged = scale > SCALE_THRESHOLD ? arrangeAllDensities(width / scale) : [];
  // Skip enlarged layouts whose slots are too narrow to show the sequence numbers of the znodes.
  const candidates = [
    ...enlarged.filter(({ slots }) => slots.slotWidth >= MIN_INLINE_ZNODE_SLOT_WIDTH),
    ...arrangeAllDensities(width),
  ];
  const smallest = candidates.at(-1)!;
  const best = candidates.find((candidate) => candidate.height * candidate.scale <= size.height) ?? smallest;
  return { ...spreadRows(best, ensemble, size.height / best.scale), minHeight };
}

/** Returns the largest scale at which the diagram fits the container, from 1 to `MAX_SCALE`. */
function getScale(size: Size, contentHeight: number): number {
  return clamp(Math.min(size.width / REFERENCE_WIDTH, size.height / contentHeight), NATURAL_SCALE, MAX_SCALE);
}

/** Grows or shrinks the watch arcs and the session lines of a single row to approach `height`. */
function fitRowToHeight(arrangement: Arrangement, ensemble: Ensemble | null, height: number): Arrangement {
  const { slots } = arrangement;
  const spareHeight = height - arrangement.height;
  if (height === UNCONSTRAINED_HEIGHT || !slots.hasSessionLines) return arrangement;
  if (Math.abs(spareHeight) < MIN_HEIGHT_ADJUSTMENT) return arrangement;
  // `spareHeight` and both changes are negative if the row must shrink. The arcs take their share, and the gap with the
  // session lines takes the rest. The gap can shrink only a little, so the arcs absorb any further reduction.
  const arcShare = spareHeight * ARC_SHARE_OF_SPARE_HEIGHT;
  const isGapExhausted = spareHeight - arcShare < -MAX_GAP_REDUCTION;
  const desiredArcChange = isGapExhausted ? spareHeight + MAX_GAP_REDUCTION : arcShare;
  const maxArcReduction = slots.arcHeight - MIN_ARC_HEIGHT;
  const arcChange = clamp(desiredArcChange, -maxArcReduction, MAX_ARC_GROWTH);
  const gapChange = clamp(spareHeight - arcChange, -MAX_GAP_REDUCTION, MAX_GAP_GROWTH);
  return addEnsemble({ ...arrangement, slots: growArcs(slots, arcChange) }, ensemble, SINGLE_ROW_GAP + gapChange);
}

/** Moves the rows slightly further apart if `height` allows. */
function spreadRows(arrangement: Arrangement, ensemble: Ensemble | null, height: number): Arrangement {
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

/** Adds the ensemble's band `gap` below the nodes. It holds the servers, and then the title and the quorum meter. */
function addEnsemble(
  { width, scale, slots }: Pick<Arrangement, "width" | "scale" | "slots">,
  ensemble: Ensemble | null,
  gap: number,
): Arrangement {
  const bandTop = slots.height + gap;
  const common = { width, scale, slots, bandTop };
  // Reserve the ensemble's space, so that the layout does not shift when it loads.
  if (!ensemble)
    return {
      ...common,
      height: bandTop + PLACEHOLDER_BAND_HEIGHT,
      serverBoxes: [],
      titleBaseline: bandTop + PLACEHOLDER_TITLE_BASELINE,
      isMeterStacked: false,
    };
  const serversTop = bandTop + BAND_TOP_PADDING;
  const serverBoxes = layoutServerBoxes(ensemble, width, serversTop);
  const lastBox = serverBoxes.at(-1);
  const serversBottom = lastBox ? lastBox.y + lastBox.height : bandTop + EMPTY_SERVER_ROW_HEIGHT;
  const titleBaseline = serversBottom + SERVERS_TO_TITLE_BASELINE;
  const isMeterStacked = width < NARROW_DIAGRAM_WIDTH || MIN_METER_X + measureQuorumMeter(ensemble).width > width;
  const meterHeight = isMeterStacked ? STACKED_METER_GAP + measureQuorumMeter(ensemble, width).height : 0;
  return {
    ...common,
    height: titleBaseline + meterHeight + BAND_BOTTOM_PADDING,
    serverBoxes,
    titleBaseline,
    isMeterStacked,
  };
}
