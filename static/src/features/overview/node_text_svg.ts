// Draws the text under a node (client process) in the diagram. `SlotGrid` provides the font sizes and the baselines.
import { nothing, svg, type SVGTemplateResult } from "lit";
import type { SequentialName } from "../../format/sequential_names";
import { textWidth } from "../../ui/text_width";
import { countHeaderLines, INLINE_ZNODE_GAP, type NodeText } from "./node_text";
import { PAUSE_PATH } from "./shapes";
import { getBaseline, type SlotGrid } from "./slot_grid";

/** The word "paused" moves right by this much, so that it is centered together with its icon. */
const PAUSED_TEXT_SHIFT = 9;
const PAUSE_ICON_OFFSET_X = 4;
const PAUSE_ICON_OFFSET_Y = 5;

// Whitespace inside a <text> element is rendered, so the templates below break lines only inside tags.

/** Renders the node's name, followed by the name of its znode if the layout puts both on one line. */
export function renderName({ name, inlineZnode }: NodeText, slots: SlotGrid): SVGTemplateResult {
  const suffix = inlineZnode
    ? svg`<tspan class="inline-znode" dx=${INLINE_ZNODE_GAP} font-size=${slots.fontSize}
        ><tspan class="muted">${inlineZnode.prefix}${inlineZnode.zeros}</tspan
        ><tspan class="digits">${inlineZnode.digits}</tspan></tspan>`
    : nothing;
  return svg`<text class="node-name" y=${slots.firstBaseline} font-size=${slots.nameFontSize}>${name}${suffix}</text>`;
}

/** Renders the name of the node's znode. In a sequential name, the prefix and the leading zeros are muted. */
export function renderZnode(
  { prefix, zeros, digits }: SequentialName,
  baseline: number,
  slots: SlotGrid,
): SVGTemplateResult {
  const spans = [
    prefix ? svg`<tspan class=${digits ? "muted" : ""}>${prefix}</tspan>` : nothing,
    zeros ? svg`<tspan class="muted">${zeros}</tspan>` : nothing,
    svg`<tspan class="digits">${digits}</tspan>`,
  ];
  return svg`<text class="znode" y=${baseline} font-size=${slots.fontSize}>${spans}</text>`;
}

export function renderStatusLines(nodeText: NodeText, slots: SlotGrid): SVGTemplateResult[] {
  const isTiny = slots.detailLevel === "tiny";
  return nodeText.lines.map(({ text, tone }, index) => {
    // The header lines, which show the node's name and its znode, come first.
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
