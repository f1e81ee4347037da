// Draws the classroom's leader election for the projector. Each student takes part from a phone, and the phones form a
// queue in the order of their sequence numbers. The front of the queue is featured in the top row, with names and
// watches. The other phones are dots below that row. Lengths are in SVG units.
import { html, nothing, svg, type TemplateResult } from "lit";
import { guard } from "lit/directives/guard.js";
import { repeat } from "lit/directives/repeat.js";
import { formatCount, formatOrdinal } from "../../format/numbers";
import type { Classroom } from "../../live/protocol";
import { type DiagramEntry, FIRST_SLOT_X, getSlotX, renderFeaturedPhone } from "./featured_phone";
import { getQueue } from "./queue";
import { fitDotGrid, splitQueue } from "./queue_layout";
import { renderWatches } from "./queue_watches";

// The grid of dots is shorter while a quiz question shares the screen.
const WIDE_LAYOUT = { maxWidth: 1130, featuredSlots: 8, gridHeight: 300, gridHeightWithQuestion: 190 };
const NARROW_LAYOUT = { maxWidth: 580, featuredSlots: 4, gridHeight: 420, gridHeightWithQuestion: 200 };

/** The diagram is at least this many slots wide, so that a short queue is not magnified too much. */
const MIN_SLOTS = 4;
const FEATURED_HEIGHT = 242;
const GRID_CAPTION_HEIGHT = 44;
const MIN_SPACING_FOR_DOT_LABELS = 38;

interface QueueDiagramOptions {
  isNarrow: boolean;
  /** The name of the viewer's own phone, or "" if the viewer has not joined. */
  ownName: string;
  /** The caption of the diagram describes recent events in numbered steps. This maps a phone's name to its number. */
  steps: ReadonlyMap<string, number>;
}

/** Draws the front of the election queue with its watches, and all other phones as a grid of dots. */
export function renderQueueDiagram(classroom: Classroom, now: number, options: QueueDiagramOptions): TemplateResult {
  const { phones = {}, question, leader } = classroom;
  const layout = options.isNarrow ? NARROW_LAYOUT : WIDE_LAYOUT;
  const queue = getQueue(classroom);
  // While a quiz question is open, the positions could reveal its answer.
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
  const caption = describeOthers(others, { hidesWatches: question?.open === true });

  return html`<svg
    class="queue-diagram"
    viewBox="0 0 ${width} ${FEATURED_HEIGHT + gridHeight}"
    preserveAspectRatio="xMinYMid meet"
    role="img"
    aria-label="${formatCount(queue.length)} in line. ${featured.map(describeEntry).join("; ")}"
  >
    ${featured.map((_, slot) => renderWatches(featured, slot))}
    ${repeat(featured, ({ name }) => name, renderFeaturedPhone)}
    ${others.length ? svg`<text class="others" x="24" y=${FEATURED_HEIGHT + 22}>${caption}</text>` : nothing}
    ${others.map((entry, index) => renderDot(entry, index, grid))}
  </svg>`;
}

function describeEntry({ name, phone, position, isLeader }: DiagramEntry): string {
  if (phone.state === "gone") return `${name}: gone`;
  const details = [position ? formatOrdinal(position) : "in line"];
  if (isLeader) details.push("leader");
  if (phone.state === "unresponsive") details.push("unresponsive");
  return `${name}: ${details.join(", ")}`;
}

function describeOthers(others: readonly DiagramEntry[], { hidesWatches }: { hidesWatches: boolean }): string {
  const queued = others.filter(({ phone }) => phone.state !== "gone");
  if (!queued.length) return `and ${formatCount(others.length)} more that just left`;
  const mentionsWatches = !hidesWatches && queued.every(({ phone }) => phone.watches);
  return `and ${formatCount(queued.length)} more in line${mentionsWatches ? "; each watches its predecessor" : ""}`;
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
