// Fits the diagram into its container. From top to bottom, it has rows of nodes, a gap, and a band with the servers'
// boxes. It is first arranged at its natural size, and then enlarged or compressed to suit the container's height. Only
// the gap and the space for the arcs above each row can stretch or shrink.
//
// The container's size is in CSS pixels, while an arrangement is in SVG units. `scale` is the pixels per unit.
import { clamp } from "../../format/numbers";
import { sortServers } from "../../format/servers";
import type { Diagram, Ensemble, Server } from "../../live/protocol";
import type { Size } from "../../ui/sized";
import { measureQuorumMeter } from "./quorum_meter";
import {
  layoutSlots,
  MIN_INLINE_ZNODE_SLOT_WIDTH,
  NARROW_DIAGRAM_WIDTH,
  type RowDensity,
  type SlotGrid,
} from "./slot_grid";
import { withWorkloadSpace } from "./workload";

export interface ServerBox {
  server: Server;
  x: number;
  y: number;
  width: number;
  height: number;
  /** The side of the square with the server's id, or 0 if the box is too narrow for it. */
  badgeSize: number;
  isLeader: boolean;
}

// The grid of boxes.
const MIN_COLUMNS = 3;
const MIN_COLUMN_WIDTH = 62;
const MAX_WIDELY_SPACED_COLUMNS = 5;
const NARROW_COLUMN_GAP = 8;
const WIDE_COLUMN_GAP = 16;
const ROW_GAP = 22;

// One box.
const MAX_BOX_WIDTH = 340;
const BOX_HEIGHT = 68;
/** A narrower box shows only the server's id. */
const MIN_WIDTH_FOR_TEXT = 84;
const ID_ONLY_BOX_HEIGHT = 44;
/** The size of the badge, by the width of the box. The first matching entry applies. */
const BADGE_SIZES = [
  { minWidth: 240, size: 48 },
  { minWidth: 190, size: 40 },
  { minWidth: 140, size: 36 },
  { minWidth: 100, size: 26 },
];
const MIN_WIDTH_FOR_WIDE_BADGE_MARGINS = 140;
/** The space on both sides of the badge together. */
const NARROW_BADGE_MARGINS = 16;
const WIDE_BADGE_MARGINS = 20;
/** From the left edge of a box to its badge. */
export const BADGE_INSET = 10;
export const TEXT_INSET_WITHOUT_BADGE = 8;

/** Lays out the servers in a centered row, which wraps if they do not fit. */
export function layoutServerBoxes(ensemble: Ensemble, diagramWidth: number, top: number): ServerBox[] {
  const servers = sortServers(ensemble.servers);
  if (!servers.length) return [];
  const columns = Math.min(servers.length, Math.max(MIN_COLUMNS, Math.floor(diagramWidth / MIN_COLUMN_WIDTH)));
  const gap =
    columns > MAX_WIDELY_SPACED_COLUMNS || diagramWidth < NARROW_DIAGRAM_WIDTH ? NARROW_COLUMN_GAP : WIDE_COLUMN_GAP;
  const width = Math.min(MAX_BOX_WIDTH, (diagramWidth - gap * (columns - 1)) / columns);
  const height = width < MIN_WIDTH_FOR_TEXT ? ID_ONLY_BOX_HEIGHT : BOX_HEIGHT;
  const left = (diagramWidth - (width * columns + gap * (columns - 1))) / 2;
  return servers.map((server, index) => ({
    server,
    x: left + (index % columns) * (width + gap),
    y: top + Math.floor(index / columns) * (height + ROW_GAP),
    width,
    height,
    badgeSize: BADGE_SIZES.find(({ minWidth }) => width >= minWidth)?.size ?? 0,
    isLeader: server.role === "leading",
  }));
}

/** Returns whether the id fits into the badge. A server whose id is unknown is identified by its address instead. */
export function hasShortId(server: Server): boolean {
  return /^\d{1,3}$/.test(server.id);
}

/** Returns the distance from the left edge of a box to its text. */
export function getTextInset({ badgeSize, width }: ServerBox): number {
  if (badgeSize === 0) return TEXT_INSET_WITHOUT_BADGE;
  return badgeSize + (width < MIN_WIDTH_FOR_WIDE_BADGE_MARGINS ? NARROW_BADGE_MARGINS : WIDE_BADGE_MARGINS);
}

/** One possible placement of the nodes and the ensemble. */
interface Arrangement {
  width: number;
  height: number;
  /** CSS pixels per SVG unit. It is above 1 on large screens. */
  scale: number;
  /** The grid, with one slot for each node. */
  slots: SlotGrid;
  serverBoxes: ServerBox[];
  /** The top of the tinted band behind the ensemble, which extends to the bottom of the diagram. */
  bandTop: number;
  /** The baseline of the ensemble's title. */
  titleBaseline: number;
  /** Whether the quorum meter is under the ensemble's title instead of next to it. */
  isMeterStacked: boolean;
}

export const ENSEMBLE_TITLE_WIDTH = 134;
export const TITLE_TO_METER_GAP = 44;
/** The leftmost position of a quorum meter next to the ensemble's title. */
const MIN_METER_X = ENSEMBLE_TITLE_WIDTH + TITLE_TO_METER_GAP;

// The default gap between the nodes and the band. Under a single row, it holds the lines from nodes to their servers.
const SINGLE_ROW_GAP = 34;
const MULTI_ROW_GAP = 14;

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
function getMinSingleRowHeight({ height, slots }: Arrangement): number {
  return height - getMaxArcReduction(slots) - MAX_GAP_REDUCTION;
}

/** Grows or shrinks a diagram with one row to approach `targetHeight`. */
function fitRowToHeight(arrangement: Arrangement, ensemble: Ensemble | null, targetHeight: number): Arrangement {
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
function spreadRows(arrangement: Arrangement, ensemble: Ensemble | null, targetHeight: number): Arrangement {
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

/** Empty slots between nodes count too, and there is always at least one. */
function countSlots(diagram: Diagram | null): number {
  const countsUpToEachNode = Object.values(diagram?.nodes ?? {}).map(({ slot }) => slot + 1);
  return Math.max(1, diagram?.slot_count ?? 0, ...countsUpToEachNode);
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
