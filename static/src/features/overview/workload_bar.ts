// Draws the bar that shows a node's queued tasks while the lab's workload runs.
//
// A node (client process) is drawn as a ring in a slot, which is its grid cell. Below the ring are the node's text, the
// bar and the bar's label. Lengths are in SVG units, relative to the center of the ring.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { firstFit, textWidth } from "../../ui/text_width";
import { clamp } from "./geometry";
import { getBaseline, type SlotGrid } from "./slot_grid";
import type { WorkloadBar } from "./workload_bar_values";
import "./workload_bar.css";

const BAR_HEIGHT = 6;
const FONT_SIZE = 14;

const BAR_PADDING = 6;
const LABEL_HEIGHT = 19;

/** Adds space for the bars under each row. */
export function withWorkloadSpace(slots: SlotGrid): SlotGrid {
  const workloadHeight = BAR_HEIGHT + BAR_PADDING + (hasLabels(slots) ? LABEL_HEIGHT : 0);
  return {
    ...slots,
    workloadHeight,
    rowHeight: slots.rowHeight + workloadHeight,
    height: slots.height + workloadHeight * slots.rows,
  };
}

const TEXT_TO_BAR_GAP = 10;

/** Returns the distance from a node's center to its bar. All bars of a row are aligned. */
export function getWorkloadBarTop(slots: SlotGrid): number {
  return getBaseline(slots, slots.lineCount - 1) + TEXT_TO_BAR_GAP;
}

/** Returns half the width of the bar or of its label, whichever is wider. */
export function getWorkloadBarHalfWidth(bar: WorkloadBar, slots: SlotGrid): number {
  return Math.max(getBarWidth(slots), textWidth(getLabel(bar, slots), FONT_SIZE)) / 2;
}

/** The space between the outline of the bar and its fill. */
const FILL_INSET = 1;
const MIN_FILL_WIDTH = 2;
const BAR_TO_LABEL_BASELINE = 16;

export function renderWorkloadBar(bar: WorkloadBar, slots: SlotGrid): SVGTemplateResult {
  const width = getBarWidth(slots);
  const top = getWorkloadBarTop(slots);
  const fillWidth = clamp(bar.fraction, 0, 1) * (width - 2 * FILL_INSET);
  const fill = svg`<rect class="load-full" x=${-width / 2 + FILL_INSET} y=${top + FILL_INSET}
    width=${Math.max(MIN_FILL_WIDTH, fillWidth)} height=${BAR_HEIGHT - 2 * FILL_INSET} rx="1"></rect>`;
  const label = getLabel(bar, slots);
  const labelBaseline = top + BAR_HEIGHT + BAR_TO_LABEL_BASELINE;
  return svg`<g class="load is-${bar.tone}" data-tooltip=${bar.variants[0]}>
    <rect class="load-track" x=${-width / 2} y=${top} width=${width} height=${BAR_HEIGHT} rx="2"></rect>
    ${fillWidth > 0 ? fill : nothing}
    ${label ? svg`<text class="load-label" y=${labelBaseline} font-size=${FONT_SIZE}>${label}</text>` : nothing}
  </g>`;
}

function hasLabels(slots: SlotGrid): boolean {
  return slots.rows === 1;
}

const MIN_WIDE_SLOT_PX = 66;
/** The sum of a label's left and right margins within its slot. */
const LABEL_MARGINS = 4;

/** Returns the longest label that fits under the bar, or "" if there is no space for one. */
function getLabel({ variants }: WorkloadBar, slots: SlotGrid): string {
  if (!hasLabels(slots)) return "";
  // `variants` has the longest label first and a bare number last. Narrow slots all use the number, to look uniform.
  const isNarrowSlot = slots.slotWidth < MIN_WIDE_SLOT_PX;
  return firstFit(isNarrowSlot ? variants.slice(-1) : variants, slots.slotWidth - LABEL_MARGINS, FONT_SIZE);
}

const MIN_BAR_WIDTH = 24;
const MAX_BAR_WIDTH = 72;
const BAR_WIDTH_PER_RING_RADIUS = 1.5;
/** The sum of a bar's left and right margins within its slot. */
const BAR_MARGINS = 10;

function getBarWidth(slots: SlotGrid): number {
  const preferredWidth = Math.max(MIN_BAR_WIDTH, slots.ringRadius * BAR_WIDTH_PER_RING_RADIUS);
  const availableWidth = slots.slotWidth - BAR_MARGINS;
  return Math.round(Math.min(preferredWidth, availableWidth, MAX_BAR_WIDTH));
}
