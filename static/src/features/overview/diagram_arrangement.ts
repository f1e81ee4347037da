// Stacks the two parts of the diagram: a grid of nodes (client processes), and a band with the ensemble's servers below
// it. Lengths are in SVG units.
import type { Ensemble } from "../../live/protocol";
import { measureQuorumMeter } from "./quorum_meter";
import { layoutServerBoxes, type ServerBox } from "./server_layout";
import { NARROW_DIAGRAM_WIDTH, type SlotGrid } from "./slot_grid";

/** One possible placement of the nodes and the ensemble. */
export interface Arrangement {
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
export const SINGLE_ROW_GAP = 34;
export const MULTI_ROW_GAP = 14;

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
export function addEnsemble(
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
