// Draws the classroom's leader election for the projector. Each student takes part from a phone, and the phones form a
// queue in the order of their sequence numbers. A phone is "gone", or has departed, once its znode has been deleted.
//
// The first few phones are "featured": each has a slot in the top row, with its name and its watch. The others are dots
// below that row. Lengths are in SVG units.
import { html, nothing, svg, type SVGTemplateResult, type TemplateResult } from "lit";
import { classMap } from "lit/directives/class-map.js";
import { guard } from "lit/directives/guard.js";
import { repeat } from "lit/directives/repeat.js";
import { formatCount, formatOrdinal } from "../../format/numbers";
import type { Classroom, Phone } from "../../live/protocol";
import { styles } from "../../ui/icons";
import { formatPhoneZnode, getQueue } from "./queue";
import { fitDotGrid, splitQueue } from "./queue_layout";

// The grid of dots is shorter while a quiz question shares the screen.
const WIDE_LAYOUT = { maxWidth: 1130, featuredSlots: 8, gridHeight: 300, gridHeightWithQuestion: 190 };
const NARROW_LAYOUT = { maxWidth: 580, featuredSlots: 4, gridHeight: 420, gridHeightWithQuestion: 200 };

/** The diagram is at least this many slots wide, so that a short queue is not magnified too much. */
const MIN_SLOTS = 4;
const SLOT_SPACING = 145;
const FIRST_SLOT_X = 60;
const CIRCLE_RADIUS = 36;
const CIRCLE_Y = 116;
const FEATURED_HEIGHT = 242;
const GRID_CAPTION_HEIGHT = 44;
const MIN_SPACING_FOR_DOT_LABELS = 38;

// A watch is an arc that starts just above the watcher's circle, and ends above the watched circle on its left.
const ARC_START_Y = CIRCLE_Y - 44;
/** The height of an arc between neighbors. Each skipped slot raises it, but not beyond the top of the diagram. */
const ARC_PEAK_Y = CIRCLE_Y - 84;
const ARC_RISE_PER_SKIPPED_SLOT = 12;
const MIN_ARC_PEAK_Y = 4;

interface QueueDiagramOptions {
  isNarrow: boolean;
  /** The name of the viewer's own phone, or "" if the viewer has not joined. */
  ownName: string;
  /** The caption of the diagram describes recent events in numbered steps. This maps a phone's name to its number. */
  steps: ReadonlyMap<string, number>;
}

interface DiagramEntry {
  name: string;
  phone: Phone;
  /** The position in the queue, starting at 1. It is undefined for departed phones and while a question is open. */
  position: number | undefined;
  step: number | undefined;
  isOwn: boolean;
  isLeader: boolean;
}

/** Draws the front of the election queue with its watches, and all other phones as a grid of dots. */
export function renderQueueDiagram(classroom: Classroom, now: number, options: QueueDiagramOptions): TemplateResult {
  const { phones = {}, question, leader } = classroom;
  const layout = options.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const queue = getQueue(classroom);
  // The positions could reveal the answer to an open question.
  const positions = new Map(question?.open ? [] : queue.map((name, index) => [name, index + 1]));
  const toEntry = (name: string): DiagramEntry => ({
    name,
    phone: phones[name]!,
    position: positions.get(name),
    step: options.steps.get(name),
    isOwn: name === options.ownName,
    isLeader: name === leader,
  });
  const names = splitQueue(classroom, now, layout.featuredSlots);
  const featured = names.featured.map(toEntry);
  const others = names.others.map(toEntry);

  // The margin to the right of the last slot equals the margin to the left of the first.
  const lastSlot = Math.max(MIN_SLOTS, featured.length) - 1;
  const featuredWidth = getSlotX(lastSlot) + FIRST_SLOT_X;
  const width = others.length ? layout.maxWidth : Math.min(layout.maxWidth, featuredWidth);
  const availableHeight = question ? layout.gridHeightWithQuestion : layout.gridHeight;
  const grid = fitDotGrid(others.length, width, availableHeight);
  const rowCount = Math.ceil(others.length / grid.columns);
  const gridHeight = others.length ? GRID_CAPTION_HEIGHT + rowCount * grid.spacing : 0;
  const caption = describeOthers(others, question?.open === true);

  return html`<svg
    class="queue-diagram"
    viewBox="0 0 ${width} ${FEATURED_HEIGHT + gridHeight}"
    preserveAspectRatio="xMinYMid meet"
    role="img"
    aria-label="${formatCount(queue.length)} in line. ${featured.map(describeEntry).join("; ")}"
  >
    ${featured.map((_, slot) => renderWatches(featured, slot))} ${repeat(featured, ({ name }) => name, renderFeatured)}
    ${others.length ? svg`<text class="others" x="24" y=${FEATURED_HEIGHT + 22}>${caption}</text>` : nothing}
    ${others.map((entry, index) => renderDot(entry, index, grid))}
  </svg>`;
}

function getSlotX(slot: number): number {
  return FIRST_SLOT_X + slot * SLOT_SPACING;
}

function describeEntry({ name, phone, position, isLeader }: DiagramEntry): string {
  if (phone.state === "gone") return `${name}: gone`;
  const details = [position ? formatOrdinal(position) : "in line"];
  if (isLeader) details.push("leader");
  if (phone.state === "unresponsive") details.push("unresponsive");
  return `${name}: ${details.join(", ")}`;
}

function describeOthers(others: readonly DiagramEntry[], hidesWatches: boolean): string {
  const queued = others.filter(({ phone }) => phone.state !== "gone");
  if (!queued.length) return `and ${formatCount(others.length)} more that just left`;
  const mentionsWatches = !hidesWatches && queued.every(({ phone }) => phone.watches);
  return `and ${formatCount(queued.length)} more in line${mentionsWatches ? "; each watches its predecessor" : ""}`;
}

/** Draws a phone in the top row. The coordinates of its parts are relative to the center of its circle. */
function renderFeatured(entry: DiagramEntry, slot: number): SVGTemplateResult {
  const { name, phone, step, isOwn, isLeader } = entry;
  const hasDeparted = phone.state === "gone";
  const classes = classMap({
    "is-gone": hasDeparted,
    "is-unresponsive": phone.state === "unresponsive",
    // The state "in" means that the phone has a znode and a live session.
    "is-leader": isLeader && phone.state === "in",
    "is-own": isOwn,
  });
  const transform = `translate(${getSlotX(slot)}px, ${CIRCLE_Y}px)`;
  return svg`<g class="queued-phone ${classes}" style=${styles({ transform })}>
    ${hasDeparted ? renderTombstone() : renderCircle(entry)}
    <text class="name" y="64">${name}${isOwn ? " (you)" : nothing}</text>
    <text class="znode" y="87">${phone.state === "unresponsive" ? "unresponsive" : formatPhoneZnode(phone)}</text>
    ${step ? renderStepMarker(step, hasDeparted ? "translate(30 -32)" : "translate(32 30)") : nothing}
  </g>`;
}

function renderTombstone(): SVGTemplateResult {
  return svg`<path class="disc" d="M-31 36V-7a31 31 0 0 1 62 0V36Z"></path>
    <path class="ground-line" d="M-42 36h84"></path>`;
}

function renderCircle({ position, isLeader }: DiagramEntry): SVGTemplateResult {
  const crown = svg`<circle class="halo" r="41"></circle>
    <use class="crown" href="#i-crown" x="-26" y="-77" width="52" height="34"></use>`;
  return svg`${isLeader ? crown : nothing}
    <circle class="disc" r=${CIRCLE_RADIUS}></circle>
    <text class="queue-position" y="11">${position ? formatOrdinal(position) : nothing}</text>`;
}

function renderStepMarker(step: number, transform: string): SVGTemplateResult {
  return svg`<g class="queue-step" transform=${transform}><circle r="13"></circle><text y="6">${step}</text></g>`;
}

/** Draws a phone's current watch, and the watch that fired when its predecessor departed. */
function renderWatches(featured: readonly DiagramEntry[], slot: number): SVGTemplateResult[] {
  const { watches: watchedName, fired_by: departedName, state } = featured[slot]!.phone;
  const arcs = [];
  const departedSlot = featured.findIndex(({ name, phone }) => name === departedName && phone.state === "gone");
  if (departedSlot >= 0 && departedSlot < slot) arcs.push(renderArc(slot, departedSlot, { hasFired: true }));
  if (state === "gone") return arcs;
  const watchedSlot = featured.findIndex(({ name }) => name === watchedName);
  if (watchedSlot >= 0) arcs.push(renderArc(slot, watchedSlot, { avoidsCrown: featured[watchedSlot]!.isLeader }));
  return arcs;
}

/**
 * Draws an arc between the tops of two circles. With `avoidsCrown`, the arc ends to the right of the leader's crown.
 */
function renderArc(fromSlot: number, toSlot: number, { hasFired = false, avoidsCrown = false }): SVGTemplateResult {
  const startX = getSlotX(fromSlot) - 12;
  const endX = getSlotX(toSlot) + (avoidsCrown ? 42 : 14);
  const endY = ARC_START_Y + (avoidsCrown ? 14 : 0);
  const skippedSlots = fromSlot - toSlot - 1;
  const peakY = Math.max(MIN_ARC_PEAK_Y, ARC_PEAK_Y - ARC_RISE_PER_SKIPPED_SLOT * skippedSlots);
  // A Bézier curve with both control points at `peakY`. It stops short of the end, to leave room for the arrowhead.
  const curve = `M${startX} ${ARC_START_Y}C${startX - 8} ${peakY} ${endX + 8} ${peakY} ${endX + 1} ${endY - 8}`;
  const decoration = hasFired
    ? svg`<text class="fired" x=${(startX + endX) / 2} y=${peakY + 2}>fired</text>`
    : svg`<path class="tip" d="M${endX} ${endY}l-6 -13l12 1z"></path>`;
  return svg`<path class="watch ${hasFired ? "fired" : ""}" d=${curve}></path>${decoration}`;
}

function renderDot(entry: DiagramEntry, index: number, { columns, spacing }: ReturnType<typeof fitDotGrid>): unknown {
  const { name, phone, position, step, isOwn } = entry;
  const column = index % columns;
  const row = Math.floor(index / columns);
  const x = (column + 0.5) * spacing;
  const y = FEATURED_HEIGHT + GRID_CAPTION_HEIGHT + (row + 0.5) * spacing;
  // There are hundreds of dots, and few of them change between renders.
  return guard(
    [phone.state, name, position, x, y, spacing, isOwn, step],
    () => svg`<g class="dot is-${phone.state} ${isOwn ? "is-own" : ""} ${step ? "has-step" : ""}"
      data-tooltip=${name}>
      <circle cx=${x} cy=${y} r=${spacing * 0.4}></circle>
      ${position && spacing >= MIN_SPACING_FOR_DOT_LABELS ? svg`<text x=${x} y=${y + 6}>${position}</text>` : nothing}
    </g>`,
  );
}
