// Draws one node (client process) in the diagram: its symbol, its text and its controls.
//
// A slot is the grid cell of a node. The symbol is a disc inside a ring. Coordinates
// are in SVG units, relative to the center of the symbol. A node is "dead" once its session has ended.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible, type SequentialName } from "../../format/names";
import type { Diagram, Node } from "../../live/protocol";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import { activateOnKey } from "./diagram_keyboard";
import { isPausedWithoutSession, isRunningWithoutSession } from "./node_state";
import { renderNodeSymbol } from "./node_symbol";
import { countHeaderLines, getLastLineIndex, INLINE_ZNODE_GAP, type NodeText } from "./node_text";
import { CROSS_PATH, PAUSE_PATH } from "./shapes";
import { getBaseline, getSlotCenter, type SlotGrid } from "./slot_grid";
import { getWorkloadBarTop, renderWorkloadBar, type WorkloadBar } from "./workload_bar";
import "./node.css";

interface NodeOptions {
  diagram: Diagram;
  slots: SlotGrid;
  text: NodeText;
  workloadBar: WorkloadBar | undefined;
  now: number;
  ariaLabel: string;
  isSelected: boolean;
  /** Only one node is a tab stop. The arrow keys lead to the others. */
  isTabStop: boolean;
  canDismiss: boolean;
  onSelect: () => void;
  onDismiss: () => void;
}

/** The node's outline ends this far above the bottom of the space for its workload bar. */
const WORKLOAD_BOTTOM_TRIM = 2;
const TEXT_BOTTOM_PADDING = 8;
// The clickable rectangle around a node.
const HIT_AREA_INSET = 2;
const HIT_AREA_TOP_PADDING = 8;
const HIT_AREA_EXTRA_HEIGHT = 10;
// The highlight of the selected node. It may be slightly wider than the slot.
const SELECTION_TEXT_PADDING = 10;
const SELECTION_RING_PADDING = 4;
const SELECTION_OVERHANG = 1;
const SELECTION_TOP_PADDING = 2;
/** The word "paused" moves right by this much, so that it is centered together with its icon. */
const PAUSED_TEXT_SHIFT = 9;
const PAUSE_ICON_OFFSET_X = 4;
const PAUSE_ICON_OFFSET_Y = 5;
/** The positions of the dismiss button and the server chip, relative to the ring's radius. */
const CORNER_OFFSET_RATIO = 0.78;
const CHIP_OFFSET_Y_RATIO = 0.72;
const CHIP_TEXT_WIDTH = 18;
const CHIP_FONT_SIZE = 12.5;

/** Renders a node in its slot, as a button that selects it. */
export function renderNode(node: Node, options: NodeOptions): SVGTemplateResult {
  const { slots, text, workloadBar, isSelected, onSelect } = options;
  const { x, y } = getSlotCenter(slots, node.slot);
  const radius = slots.ringRadius;
  const state = getDisplayState(node);
  const bottom = getContentBottom(options);
  // The name and the znode are the header lines, above the status lines. The znode comes last.
  const znodeLineIndex = countHeaderLines(text) - 1;
  // If the layout has no lines from nodes to their servers, a small label (the chip) names the node's server instead.
  const chipServerId = !slots.hasSessionLines && node.state !== "dead" ? node.server : undefined;
  return svg`<g class="node is-${state}" transform="translate(${x} ${y})">
    <g class="diagram-button" role="button" tabindex=${options.isTabStop ? 0 : -1}
      aria-label=${options.ariaLabel} aria-pressed=${isSelected} data-x=${x} data-y=${y}
      @click=${onSelect} @keydown=${activateOnKey(onSelect)}>
      <rect class="hit-area" x=${-slots.slotWidth / 2 + HIT_AREA_INSET} y=${-radius - HIT_AREA_TOP_PADDING}
        width=${slots.slotWidth - 2 * HIT_AREA_INSET} height=${radius + bottom + HIT_AREA_EXTRA_HEIGHT} rx="8"></rect>
      ${isSelected ? renderSelection(text, slots, bottom) : nothing}
      ${renderNodeSymbol(node, options.diagram, radius, options.now)}
      ${text.name ? renderName(text, slots) : nothing}
      ${text.znode ? renderZnode(text.znode, getBaseline(slots, znodeLineIndex), slots) : nothing}
      ${renderStatusLines(text, slots)}
      ${workloadBar ? renderWorkloadBar(workloadBar, slots) : nothing}
      ${chipServerId ? renderServerChip(chipServerId, radius) : nothing}
    </g>
    ${state === "dead" && options.canDismiss ? renderDismissControl(node, radius, options.onDismiss) : nothing}
  </g>`;
}

/** Returns the y coordinate of the lower edge of the node's workload bar, or of its text if it has no bar. */
function getContentBottom({ slots, text, workloadBar }: NodeOptions): number {
  if (slots.workloadHeight && workloadBar)
    return getWorkloadBarTop(slots) + slots.workloadHeight - WORKLOAD_BOTTOM_TRIM;
  return getBaseline(slots, getLastLineIndex(text)) + TEXT_BOTTOM_PADDING;
}

/** Returns the suffix of the node's `is-*` CSS class. */
function getDisplayState(node: Node): string {
  if (isPausedWithoutSession(node)) return "frozen";
  if (isRunningWithoutSession(node)) return "sessionless";
  return node.leads && node.state !== "dead" ? "leader" : node.state;
}

/** Renders the highlight behind the text of the selected node. */
function renderSelection(text: NodeText, slots: SlotGrid, bottom: number): SVGTemplateResult {
  const paddedTextWidth = 2 * (text.halfWidth + SELECTION_TEXT_PADDING);
  const paddedRingWidth = 2 * (slots.ringRadius + SELECTION_RING_PADDING);
  const width = Math.min(slots.slotWidth + 2 * SELECTION_OVERHANG, Math.max(paddedTextWidth, paddedRingWidth));
  const top = slots.firstBaseline - slots.nameFontSize - SELECTION_TOP_PADDING;
  return svg`<rect class="selection-background" x=${-width / 2} y=${top} width=${width} height=${bottom - top + 1} rx="8"></rect>`;
}

// Whitespace inside a <text> element is rendered, so the templates below break lines only inside tags.

function renderName({ name, inlineZnode }: NodeText, slots: SlotGrid): SVGTemplateResult {
  const suffix = inlineZnode
    ? svg`<tspan class="inline-znode" dx=${INLINE_ZNODE_GAP} font-size=${slots.fontSize}
        ><tspan class="muted">${inlineZnode.prefix}${inlineZnode.zeros}</tspan
        ><tspan class="digits">${inlineZnode.digits}</tspan></tspan>`
    : nothing;
  return svg`<text class="node-name" y=${slots.firstBaseline} font-size=${slots.nameFontSize}>${name}${suffix}</text>`;
}

/** Renders the name of the node's znode. In a sequential name, the prefix and the leading zeros are muted. */
function renderZnode({ prefix, zeros, digits }: SequentialName, baseline: number, slots: SlotGrid): SVGTemplateResult {
  const spans = [
    prefix ? svg`<tspan class=${digits ? "muted" : ""}>${prefix}</tspan>` : nothing,
    zeros ? svg`<tspan class="muted">${zeros}</tspan>` : nothing,
    svg`<tspan class="digits">${digits}</tspan>`,
  ];
  return svg`<text class="znode" y=${baseline} font-size=${slots.fontSize}>${spans}</text>`;
}

function renderStatusLines(nodeText: NodeText, slots: SlotGrid): SVGTemplateResult[] {
  const isTiny = slots.detailLevel === "tiny";
  return nodeText.lines.map(({ text, tone }, index) => {
    const baseline = getBaseline(slots, countHeaderLines(nodeText) + index);
    const hasPauseIcon = !isTiny && tone === "fail" && text === "paused";
    return svg`
      <text class="line ${tone} ${isTiny ? "tight" : ""}" x=${hasPauseIcon ? PAUSED_TEXT_SHIFT : 0} y=${baseline}
        font-size=${slots.fontSize}>${text}</text>
      ${hasPauseIcon ? renderPauseIcon(text, slots.fontSize, baseline) : nothing}`;
  });
}

/** Renders the icon to the left of a centered line of text. */
function renderPauseIcon(text: string, fontSize: number, baseline: number): SVGTemplateResult {
  const x = -textWidth(text, fontSize, { bold: true }) / 2 - PAUSE_ICON_OFFSET_X;
  const y = baseline - PAUSE_ICON_OFFSET_Y;
  return svg`<path class="pause-icon" d=${PAUSE_PATH} transform="translate(${x} ${y})"></path>`;
}

/**
 * Renders a label such as "s2" for the node's server. The "s" distinguishes it from the numbered markers of events,
 * which also appear in the diagram.
 */
function renderServerChip(serverId: string, radius: number): SVGTemplateResult {
  const id = escapeInvisible(serverId);
  const label = truncateToWidth(`s${id}`, CHIP_TEXT_WIDTH, CHIP_FONT_SIZE, { bold: true });
  return svg`<g class="server-chip" data-tooltip="session on server ${id}"
    transform="translate(${radius * CORNER_OFFSET_RATIO} ${radius * CHIP_OFFSET_Y_RATIO})">
    <rect x="-10" y="-8" width="20" height="16" rx="3"></rect>
    <text y="4.4" font-size=${CHIP_FONT_SIZE}>${label}</text>
  </g>`;
}

function renderDismissControl(node: Node, radius: number, onDismiss: () => void): SVGTemplateResult {
  return svg`<g class="dismiss" role="button" tabindex="0" aria-label="Dismiss ${escapeInvisible(node.name)}"
    transform="translate(${radius * CORNER_OFFSET_RATIO} ${-radius * CORNER_OFFSET_RATIO})"
    data-tooltip="Remove this node from the diagram" @click=${onDismiss} @keydown=${activateOnKey(onDismiss)}>
    <circle class="hit-area" r="16"></circle>
    <circle r=${Math.min(10, radius * 0.4)}></circle>
    <path d=${CROSS_PATH}></path>
  </g>`;
}
