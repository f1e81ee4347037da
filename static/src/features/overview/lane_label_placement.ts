// Places the labels in the timeline. A lane is one row of the timeline, such as the events of one client.

/** A label to place beside an event's symbol. The symbol is at `x`, and `y` identifies its lane. */
export interface LabelRequest {
  id: string;
  x: number;
  y: number;
  symbolRadius: number;
  priority: number;
  /** Alternative texts, longest first. The first one that fits is used, and the label is dropped if none fits. */
  variants: LabelVariant[];
  preferredSide: "left" | "right";
  /** Whether the label must be shortened rather than moved to the other side. */
  staysOnPreferredSide?: boolean;
  /** Whether the symbol is unimportant enough for another event's label to cover it. */
  isMinor?: boolean;
}

export interface LabelVariant {
  text: string;
  width: number;
  /** Whether this text may be drawn over the symbols of requests that have `isMinor`. */
  canCoverMinorSymbols?: boolean;
}

export interface LabelPlacement {
  text: string;
  left: number;
  width: number;
}

interface OccupiedRange {
  left: number;
  right: number;
  isMinorSymbol?: boolean;
}

/** The space between a label and its own symbol. */
const SYMBOL_GAP_PX = 4;
/** The space between a label and any other label or symbol. */
const MIN_CLEARANCE_PX = 2;

/**
 * Places labels between `minX` and `maxX` in order of priority. No label covers another label, and none covers a symbol
 * unless its variant allows that.
 */
export function placeLabels<Request extends LabelRequest>(
  requests: readonly Request[],
  minX: number,
  maxX: number,
): (Request & LabelPlacement)[] {
  const occupiedByLane = new Map<number, OccupiedRange[]>(requests.map(({ y }) => [y, []]));
  for (const { x, y, symbolRadius, isMinor = false } of requests) {
    occupiedByLane.get(y)!.push({ left: x - symbolRadius, right: x + symbolRadius, isMinorSymbol: isMinor });
  }
  const labels: (Request & LabelPlacement)[] = [];
  const highestPriorityFirst = [...requests].sort((a, b) => b.priority - a.priority || a.x - b.x);
  for (const request of highestPriorityFirst) {
    // A symbol that is hidden under an earlier label gets no label of its own.
    const isSymbolCovered = request.isMinor && labels.some((label) => coversSymbol(label, request));
    if (isSymbolCovered) continue;
    const occupied = occupiedByLane.get(request.y)!;
    const placement = findPlacement(request, occupied, minX, maxX);
    if (!placement) continue;
    occupied.push({ left: placement.left, right: placement.left + placement.width });
    labels.push({ ...request, ...placement });
  }
  return labels;
}

function coversSymbol(label: LabelRequest & LabelPlacement, { x, y }: LabelRequest): boolean {
  return label.y === y && x >= label.left && x <= label.left + label.width;
}

function findPlacement(
  { x, symbolRadius, variants, preferredSide, staysOnPreferredSide }: LabelRequest,
  occupied: readonly OccupiedRange[],
  minX: number,
  maxX: number,
): LabelPlacement | null {
  const otherSide = preferredSide === "right" ? "left" : "right";
  const sides = staysOnPreferredSide ? [preferredSide] : [preferredSide, otherSide];
  for (const { text, width, canCoverMinorSymbols } of variants) {
    const obstacles = canCoverMinorSymbols ? occupied.filter(({ isMinorSymbol }) => !isMinorSymbol) : occupied;
    for (const side of sides) {
      const left = side === "right" ? x + symbolRadius + SYMBOL_GAP_PX : x - symbolRadius - SYMBOL_GAP_PX - width;
      const right = left + width;
      const isFree = obstacles.every(
        (other) => right + MIN_CLEARANCE_PX <= other.left || other.right + MIN_CLEARANCE_PX <= left,
      );
      if (isFree && left >= minX && right <= maxX) return { text, left, width };
    }
  }
  return null;
}
