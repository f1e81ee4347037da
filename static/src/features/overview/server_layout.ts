// Places the servers' boxes in the diagram. A box holds a badge, which is a square with the server's id, and text next
// to it. Lengths are in SVG units.
import type { Ensemble, Server } from "../../live/protocol";
import { sortServers } from "./server_status";
import { NARROW_DIAGRAM_WIDTH } from "./slot_grid";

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
const TEXT_INSET_WITHOUT_BADGE = 8;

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
