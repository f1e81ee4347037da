// Draws one node (client process) in the diagram. From top to bottom, it consists of a round symbol, its name, its
// znode, status lines and an optional workload bar. Coordinates are relative to the center of the symbol.
import { nothing, svg, type SVGTemplateResult } from "lit";
import type { Diagram, Node } from "../../live/protocol";
import { activateOnKey } from "./diagram_keyboard";
import { renderDismissControl, renderServerChip } from "./node_badges";
import { isPausedWithoutSession, isRunningWithoutSession } from "./node_state";
import { renderNodeSymbol } from "./node_symbol";
import { countHeaderLines, getLastLineIndex, type NodeText } from "./node_text";
import { renderName, renderStatusLines, renderZnode } from "./node_text_svg";
import { getBaseline, getSlotCenter, type SlotGrid } from "./slot_grid";
import { getWorkloadBarTop, renderWorkloadBar } from "./workload_bar";
import type { WorkloadBar } from "./workload_bar_values";
import "./node.css";

interface NodeOptions {
  diagram: Diagram;
  /** The dimensions of the grid of nodes. Each node occupies one cell, or slot. */
  slots: SlotGrid;
  text: NodeText;
  /** Shows the node's activity while a workload runs. */
  workloadBar: WorkloadBar | undefined;
  now: number;
  ariaLabel: string;
  isSelected: boolean;
  /** Only one node is a tab stop. The arrow keys lead to the others. */
  isTabStop: boolean;
  /** Whether the user may remove the node from the diagram after its process has exited. */
  canDismiss: boolean;
  onSelect: () => void;
  onDismiss: () => void;
}

/** A node with a workload bar ends this far above the bottom of the space that is reserved for the bar. */
const WORKLOAD_BOTTOM_TRIM = 2;
const TEXT_BOTTOM_PADDING = 8;
/** The clickable rectangle is slightly narrower than the slot, and extends above and below the node. */
const HIT_AREA = { sideInset: 2, topPadding: 8, bottomPadding: 2 };
/** The highlight of the selected node. It may extend past each side of the slot by `maxOverhang`. */
const SELECTION = { textPadding: 10, ringPadding: 4, maxOverhang: 1, topPadding: 2, bottomPadding: 1 };

/** Renders a node in its slot, as a button that selects it. */
export function renderNode(node: Node, options: NodeOptions): SVGTemplateResult {
  const { slots, text, workloadBar, isSelected, onSelect } = options;
  const { x, y } = getSlotCenter(slots, node.slot);
  const radius = slots.ringRadius;
  const displayState = getDisplayState(node);
  const hasSessionEnded = node.state === "dead";
  const hasExited = displayState === "dead";
  const bottom = getContentBottom(options);
  const hitAreaHeight = radius + bottom + (HIT_AREA.topPadding + HIT_AREA.bottomPadding);
  // The name and the znode are the header lines, above the status lines. The znode comes last.
  const znodeLineIndex = countHeaderLines(text) - 1;
  // If the layout has no lines from nodes to their servers, a small label (the chip) names the node's server instead.
  const chipServerId = slots.hasSessionLines || hasSessionEnded ? undefined : node.server;
  return svg`<g class="node is-${displayState}" transform="translate(${x} ${y})">
    <g class="diagram-button" role="button" tabindex=${options.isTabStop ? 0 : -1}
      aria-label=${options.ariaLabel} aria-pressed=${isSelected} data-x=${x} data-y=${y}
      @click=${onSelect} @keydown=${activateOnKey(onSelect)}>
      <rect class="hit-area" x=${-slots.slotWidth / 2 + HIT_AREA.sideInset} y=${-radius - HIT_AREA.topPadding}
        width=${slots.slotWidth - 2 * HIT_AREA.sideInset} height=${hitAreaHeight} rx="8"></rect>
      ${isSelected ? renderSelection(text, slots, bottom) : nothing}
      ${renderNodeSymbol(node, options.diagram, radius, options.now)}
      ${text.name ? renderName(text, slots) : nothing}
      ${text.znode ? renderZnode(text.znode, getBaseline(slots, znodeLineIndex), slots) : nothing}
      ${renderStatusLines(text, slots)}
      ${workloadBar ? renderWorkloadBar(workloadBar, slots) : nothing}
      ${chipServerId ? renderServerChip(chipServerId, radius) : nothing}
    </g>
    ${hasExited && options.canDismiss ? renderDismissControl(node, radius, options.onDismiss) : nothing}
  </g>`;
}

/** Returns the y coordinate of the lower edge of the node's workload bar, or of its text if it has no bar. */
function getContentBottom({ slots, text, workloadBar }: NodeOptions): number {
  // `workloadHeight` is the space that the grid reserves for the bars while a workload runs.
  if (slots.workloadHeight && workloadBar)
    return getWorkloadBarTop(slots) + slots.workloadHeight - WORKLOAD_BOTTOM_TRIM;
  return getBaseline(slots, getLastLineIndex(text)) + TEXT_BOTTOM_PADDING;
}

/** Returns the suffix of the node's `is-*` CSS class. */
function getDisplayState(node: Node): string {
  const hasSessionEnded = node.state === "dead";
  if (!hasSessionEnded) return node.leads ? "leader" : node.state;
  // A process can outlive its session. It is drawn as dead only once it has exited too.
  if (isPausedWithoutSession(node)) return "frozen";
  if (isRunningWithoutSession(node)) return "sessionless";
  return "dead";
}

/** Renders the highlight behind the text of the selected node. */
function renderSelection(text: NodeText, slots: SlotGrid, bottom: number): SVGTemplateResult {
  const paddedTextWidth = 2 * (text.halfWidth + SELECTION.textPadding);
  const paddedRingWidth = 2 * (slots.ringRadius + SELECTION.ringPadding);
  const maxWidth = slots.slotWidth + 2 * SELECTION.maxOverhang;
  const width = Math.min(maxWidth, Math.max(paddedTextWidth, paddedRingWidth));
  const top = slots.firstBaseline - slots.nameFontSize - SELECTION.topPadding;
  const height = bottom - top + SELECTION.bottomPadding;
  return svg`<rect class="selection-background" x=${-width / 2} y=${top} width=${width} height=${height} rx="8"></rect>`;
}
