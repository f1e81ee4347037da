// Draws a span, which is a period during which a lane (a row of the timeline) was in one state.
import { nothing, svg } from "lit";
import { roundPx } from "./geometry";
import type { PlacedSpan } from "./timeline_placement";

const MIN_SPAN_WIDTH_PX = 0.5;
const ZIGZAG_AMPLITUDE_PX = 2.5;
const ZIGZAG_STEP_PX = 5;
/** An unresponsive or paused span is a wedge that narrows as the session approaches its expiry. */
const WEDGE_HALF_HEIGHT_PX = { left: 5.5, right: 1 };

/** The diagonal stripes that fill wedges and gaps. Render them once in the SVG that contains the spans. */
export const SPAN_PATTERNS = svg`<defs>
  <pattern id="timeline-hatch" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect class="hatch-background" width="6" height="6"></rect>
    <path class="hatch-line" d="M0 0V6"></path>
  </pattern>
  <pattern id="timeline-gap" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
    <rect class="gap-background" width="7" height="7"></rect>
    <path class="gap-line" d="M0 0V7"></path>
  </pattern>
</defs>`;

/** `y` is the vertical center of the span's lane. A "gap" is a period without data, and covers all lanes. */
export function renderSpan(span: PlacedSpan, timelineHeight: number): unknown {
  const { y } = span;
  const left = roundPx(span.left);
  const right = roundPx(span.right);
  const width = right - left;
  if (width < MIN_SPAN_WIDTH_PX) return nothing;
  switch (span.kind) {
    case "leading":
      return svg`<rect class="leading-bar" x=${left} y=${y - 4} width=${width} height="8"></rect>`;
    case "unresponsive":
    case "paused": {
      const { left: wide, right: narrow } = WEDGE_HALF_HEIGHT_PX;
      const path = `M${left} ${y - wide}L${right} ${y - narrow}V${y + narrow}L${left} ${y + wide}Z`;
      return svg`<path class="unresponsive-span" fill="url(#timeline-hatch)" d=${path}></path>`;
    }
    case "down":
      return svg`<path class="down-line" d="M${left} ${y}H${right}"></path>`;
    case "gap":
      return svg`
        <rect class="gap" fill="url(#timeline-gap)" x=${left} y="0" width=${width} height=${timelineHeight}></rect>
        <path class="gap-edge" d="${getZigzagPath(left, timelineHeight)}${getZigzagPath(right, timelineHeight)}"></path>`;
    default:
      return svg`<path class="alive-line" d="M${left} ${y}H${right}"></path>`;
  }
}

/** Returns a vertical zigzag line, which marks the edge of a period without data. */
function getZigzagPath(x: number, height: number): string {
  let path = `M${x} 0`;
  let offset = ZIGZAG_AMPLITUDE_PX;
  // The last step may pass the bottom edge, and is then shortened to end there.
  const maxY = height + ZIGZAG_STEP_PX - 1;
  for (let y = ZIGZAG_STEP_PX; y <= maxY; y += ZIGZAG_STEP_PX) {
    path += `L${x + offset} ${Math.min(y, height)}`;
    offset = -offset;
  }
  return path;
}
