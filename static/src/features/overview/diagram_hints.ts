// Hints that the overview diagram shows in its empty space.
//
// A node is a client process, and the ring around it represents its session. A slot is the grid cell of one node.
// Lengths are in SVG units.
import { nothing, svg, type SVGTemplateResult } from "lit";
import type { Node } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { firstFit, textWidth } from "../../ui/text_width";
import type { DiagramLayout } from "./diagram_layout";
import { getSlotCenter } from "./slot_grid";

const RING_HINT = ["The ring shows the session.", "Heartbeats keep it full."] as const;

/** The distance from the last node's center to the hint, relative to the width of a slot. */
const RING_HINT_OFFSET_RATIO = 0.72;
const FONT_SIZE = 16;
const HEADLINE_FONT_SIZE = 20;
/** A line that is too wide is cut to this many characters. */
const TRUNCATED_LINE_LENGTH = 46;
/** The distance from the bottom of the outlined slots to the first baseline of the message. */
const MESSAGE_OFFSET = 44;
const LINE_HEIGHT = 26;

/** Explains the session ring next to the last node, if that node is healthy and the row has space. */
export function renderRingHint(lastNode: Node, { slots, width }: DiagramLayout): SVGTemplateResult | typeof nothing {
  const isHealthy = lastNode.state === "alive" && lastNode.connection !== "suspended";
  if (slots.rows > 1 || !isHealthy) return nothing;
  const { x, y } = getSlotCenter(slots, lastNode.slot);
  const textX = x + slots.slotWidth * RING_HINT_OFFSET_RATIO;
  const isInLastColumn = lastNode.slot >= slots.columns - 1;
  if (isInLastColumn || textX + textWidth(RING_HINT[0], FONT_SIZE) > width) return nothing;
  return svg`<g class="ring-note">
    <path d=${getPointerPath(x, y, slots.ringRadius, textX)}></path>
    <text x=${textX} y=${y - 11}>${RING_HINT[0]}</text>
    <text x=${textX} y=${y + 10}>${RING_HINT[1]}</text>
  </g>`;
}

/** Returns a curve from the upper right of a ring to the first line of its hint. The offsets were chosen by eye. */
function getPointerPath(ringX: number, ringY: number, radius: number, textX: number): string {
  const start = `${ringX + radius * 1.05} ${ringY - radius * 0.3}`;
  const controlPoints = `${ringX + radius + 14} ${ringY - 20} ${textX - 22} ${ringY - 22}`;
  const end = `${textX - 6} ${ringY - 16}`;
  return `M${start}C${controlPoints} ${end}`;
}

/** Explains why there are no nodes. In the demo lab, where users can add nodes, it also outlines the free slots. */
export function renderEmptyHint(view: ViewState, { slots, width }: DiagramLayout): SVGTemplateResult {
  const freeSlotCount = view.diagram && view.status?.lab ? slots.columns : 0;
  const outlines = Array.from({ length: freeSlotCount }, (_, slot) => {
    const { x, y } = getSlotCenter(slots, slot);
    return svg`<circle class="free-slot" cx=${x} cy=${y} r=${slots.ringRadius}></circle>`;
  });
  const baseline = getSlotCenter(slots, 0).y + (freeSlotCount > 0 ? slots.ringRadius + MESSAGE_OFFSET : 0);
  const lines = getEmptyMessage(view).map((line, index) => {
    const isHeadline = index === 0;
    // `firstFit` returns "" if the line is too wide.
    const text =
      firstFit([line], width, isHeadline ? HEADLINE_FONT_SIZE : FONT_SIZE) || line.slice(0, TRUNCATED_LINE_LENGTH);
    const y = baseline + index * LINE_HEIGHT;
    return svg`<text class=${isHeadline ? "empty" : "empty-more"} x=${width / 2} y=${y}>${text}</text>`;
  });
  return svg`${outlines}${lines}`;
}

/** Returns the lines of the message, starting with its headline. */
function getEmptyMessage({ diagram, status }: ViewState): string[] {
  if (!diagram) return ["The nodes have not been loaded yet."];
  if (status?.lab) return ["No nodes. Add one."];
  if (diagram.group) return ["This group has no members now."];
  return [
    "No election or membership found yet.",
    "Zooscope looks for sequential ephemeral znodes: leader elections,",
    "kazoo’s locks and parties, and Curator’s recipes.",
  ];
}
