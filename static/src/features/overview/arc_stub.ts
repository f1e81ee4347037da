// A stub is a short upward arrow on top of a node (a client process), with a label that names the node that it watches.
// It replaces an arc to a node in another row. Lengths are in SVG units, and the y axis points down.
import { type ArcShape, formatPoint, START_GAP } from "./arc_shape";
import { type Point, roundPx } from "./geometry";
import type { SlotGrid } from "./slot_grid";

const STUB_LENGTH = 14;
const SHAFT_LENGTH = 7;

/** Lays out the stub above the ring whose center is at `x` and `y`. */
export function layoutStub({ x, y }: Point, slots: SlotGrid, targetLabel: string): ArcShape {
  const ringTop = y - slots.ringRadius;
  const startY = ringTop - START_GAP;
  const tip = { x, y: startY - STUB_LENGTH };
  const pointOnShaft = { x, y: startY - 6 };
  const pointOnHead = { x, y: startY - 12 };
  return {
    path: `M${formatPoint({ x, y: startY })}V${roundPx(startY - SHAFT_LENGTH)}`,
    // A triangle, 8 wide and 8 high, that points up.
    head: `M${formatPoint(tip)}l-4 8h8z`,
    tip,
    points: [pointOnShaft, pointOnHead],
    label: layoutLabel(targetLabel, x, ringTop, slots),
  };
}

/** If a node's grid cell (its slot) is wider than this, the label is above the arrow. Otherwise it is to the left. */
const WIDE_SLOT_WIDTH = 90;
// The height of the label's baseline above the ring, in each of the two positions.
const LABEL_ABOVE_RISE = 22;
const LABEL_LEFT_RISE = 7;
const LABEL_TO_ARROW_GAP = 6;
const ESTIMATED_CHARACTER_WIDTH = 7;

/** The returned `x` is the center of the text. */
function layoutLabel(text: string, arrowX: number, ringTop: number, slots: SlotGrid): NonNullable<ArcShape["label"]> {
  if (slots.slotWidth > WIDE_SLOT_WIDTH) return { text: `watches ${text}`, x: arrowX, y: ringTop - LABEL_ABOVE_RISE };
  const textWidth = ESTIMATED_CHARACTER_WIDTH * text.length;
  return { text, x: arrowX - LABEL_TO_ARROW_GAP - textWidth / 2, y: ringTop - LABEL_LEFT_RISE };
}
