// Draws the watches in the classroom's election queue, a row of circles in which each stands for a student's phone.
// A watch is an arc from the top of the watcher's circle to the top of a circle on its left. Lengths are in SVG units.
import { svg, type SVGTemplateResult } from "lit";
import { CIRCLE_Y, type DiagramEntry, getSlotX } from "./featured_phone";

const START_Y = CIRCLE_Y - 44;
/** The height of an arc between neighbors. Each skipped slot raises it, but not beyond the top of the diagram. */
const PEAK_Y = CIRCLE_Y - 84;
const RISE_PER_SKIPPED_SLOT = 12;
const MIN_PEAK_Y = 4;

/** An arc starts left of a circle's center and ends right of it, so that two arcs at the same circle do not touch. */
const START_OFFSET_X = -12;
const END_OFFSET = { x: 14, y: 0 };
/** The leader has a crown above its circle, so an arc ends further to the right and lower. */
const END_OFFSET_BESIDE_CROWN = { x: 42, y: 14 };

/** Draws the current watch of the phone at index `slot`, and the watch that fired when its predecessor departed. */
export function renderWatches(row: readonly DiagramEntry[], slot: number): SVGTemplateResult[] {
  const { watches: watchedName, fired_by: departedName, state } = row[slot]!.phone;
  const arcs = [];
  // A phone is "gone" once its znode has been deleted.
  const departedSlot = row.findIndex(({ name, phone }) => name === departedName && phone.state === "gone");
  if (departedSlot >= 0 && departedSlot < slot) arcs.push(renderArc(slot, departedSlot, { hasFired: true }));
  if (state === "gone") return arcs;
  const watchedSlot = row.findIndex(({ name }) => name === watchedName);
  if (watchedSlot >= 0) arcs.push(renderArc(slot, watchedSlot, { endsAtLeader: row[watchedSlot]!.isLeader }));
  return arcs;
}

/** Draws an arc with an arrowhead or, if the watch has fired, with a label instead. */
function renderArc(fromSlot: number, toSlot: number, { hasFired = false, endsAtLeader = false }): SVGTemplateResult {
  const endOffset = endsAtLeader ? END_OFFSET_BESIDE_CROWN : END_OFFSET;
  const startX = getSlotX(fromSlot) + START_OFFSET_X;
  const endX = getSlotX(toSlot) + endOffset.x;
  const endY = START_Y + endOffset.y;
  const skippedSlots = fromSlot - toSlot - 1;
  const peakY = Math.max(MIN_PEAK_Y, PEAK_Y - RISE_PER_SKIPPED_SLOT * skippedSlots);
  // A Bézier curve with both control points at `peakY`. It stops short of the end, to leave room for the arrowhead.
  const curve = `M${startX} ${START_Y}C${startX - 8} ${peakY} ${endX + 8} ${peakY} ${endX + 1} ${endY - 8}`;
  const labelOrArrowhead = hasFired
    ? svg`<text class="fired" x=${(startX + endX) / 2} y=${peakY + 2}>fired</text>`
    : svg`<path class="tip" d="M${endX} ${endY}l-6 -13l12 1z"></path>`;
  return svg`<path class="watch ${hasFired ? "fired" : ""}" d=${curve}></path>${labelOrArrowhead}`;
}
