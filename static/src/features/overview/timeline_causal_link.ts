import { svg, type SVGTemplateResult } from "lit";
import { roundPx } from "./geometry";
import type { CausalLink } from "./timeline_placement";

/** If the two events are vertically closer than this, an arrow does not fit, so the link is a plain line. */
const MIN_ARROW_HEIGHT_PX = 26;
/** An arrow stays clear of the symbols at its ends. */
const CAUSE_CLEARANCE_PX = 8;
const EFFECT_CLEARANCE_PX = 9;
/** `overshoot` is how far the tip extends beyond the end of the curve. */
const ARROWHEAD_PX = { width: 7, length: 6.5, overshoot: 2 };

/** Draws an arrow in the timeline from an event to another event that it caused. */
export function renderCausalLink({ from, to, isWatch }: CausalLink): SVGTemplateResult {
  const className = isWatch ? "cause via-watch" : "cause";
  const fromX = roundPx(from.x);
  const toX = roundPx(to.x);
  if (Math.abs(to.y - from.y) < MIN_ARROW_HEIGHT_PX) {
    return svg`<g class=${className}><path d="M${fromX} ${from.y}L${toX} ${to.y}"></path></g>`;
  }
  // Draw an S-shaped curve that ends in a triangular arrowhead. `direction` is 1 for down and -1 for up.
  const direction = Math.sign(to.y - from.y);
  const startY = from.y + direction * CAUSE_CLEARANCE_PX;
  const endY = to.y - direction * EFFECT_CLEARANCE_PX;
  const middleY = (startY + endY) / 2;
  const { width, length, overshoot } = ARROWHEAD_PX;
  const tipY = endY + direction * overshoot;
  return svg`<g class=${className}>
    <path d="M${fromX} ${startY}C${fromX} ${middleY} ${toX} ${middleY} ${toX} ${endY}"></path>
    <path class="cause-head" d="M${toX} ${tipY}l${-width / 2} ${-direction * length}h${width}z"></path>
  </g>`;
}
