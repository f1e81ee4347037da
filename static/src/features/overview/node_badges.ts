// The small elements on the right edge of a node's round symbol. Coordinates are relative to the symbol's center.
import { svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Node } from "../../live/protocol";
import { truncateToWidth } from "../../ui/text_width";
import { activateOnKey } from "./diagram_keyboard";
import { CROSS_PATH } from "./shapes";

// Offsets from the center, as fractions of the symbol's radius.
const CORNER_OFFSET_RATIO = 0.78;
const CHIP_OFFSET_Y_RATIO = 0.72;

const CHIP_TEXT_WIDTH = 18;
const CHIP_FONT_SIZE = 12.5;

/**
 * Renders a label such as "s2" for the node's server. The "s" distinguishes it from the numbered markers of events,
 * which also appear in the diagram.
 */
export function renderServerChip(serverId: string, radius: number): SVGTemplateResult {
  const id = escapeInvisible(serverId);
  const label = truncateToWidth(`s${id}`, CHIP_TEXT_WIDTH, CHIP_FONT_SIZE, { bold: true });
  return svg`<g class="server-chip" data-tooltip="session on server ${id}"
    transform="translate(${radius * CORNER_OFFSET_RATIO} ${radius * CHIP_OFFSET_Y_RATIO})">
    <rect x="-10" y="-8" width="20" height="16" rx="3"></rect>
    <text y="4.4" font-size=${CHIP_FONT_SIZE}>${label}</text>
  </g>`;
}

/** Renders the button at the top right that removes an exited node from the diagram. */
export function renderDismissControl(node: Node, radius: number, onDismiss: () => void): SVGTemplateResult {
  return svg`<g class="dismiss" role="button" tabindex="0" aria-label="Dismiss ${escapeInvisible(node.name)}"
    transform="translate(${radius * CORNER_OFFSET_RATIO} ${-radius * CORNER_OFFSET_RATIO})"
    data-tooltip="Remove this node from the diagram" @click=${onDismiss} @keydown=${activateOnKey(onDismiss)}>
    <circle class="hit-area" r="16"></circle>
    <circle r=${Math.min(10, radius * 0.4)}></circle>
    <path d=${CROSS_PATH}></path>
  </g>`;
}
