// Draws the name and the horizontal line of a timeline lane. There is one lane for each client process, one for the
// ensemble and one for the znodes. `y` is a lane's vertical center, and the time axis spans `scale.left` to
// `scale.right`.
import { nothing, svg, type SVGTemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { truncateNameToWidth, truncateToWidth } from "../../ui/text_width";
import { roundPx } from "./geometry";
import { isNodeLane } from "./lane_activity";
import { LABEL_FONT_SIZE_PX } from "./timeline_label_request";
import type { LaneRow, TimelineLayout } from "./timeline_layout";

const TEXT_MARGIN_PX = 8;
/** Centers a line of text vertically in its lane. */
const BASELINE_OFFSET_PX = 4.5;

/** Renders a lane's name to the left of the time axis, and its line. */
export function renderLaneRow(
  row: LaneRow,
  layout: TimelineLayout,
  allNames: string[],
  selectedLaneId: string | null,
): SVGTemplateResult {
  const isSelected = row.lane.id === selectedLaneId;
  const maxWidth = layout.scale.left - TEXT_MARGIN_PX;
  // A long name is shortened in such a way that it still differs from the other names.
  const name = truncateNameToWidth(escapeInvisible(row.lane.name), allNames, maxWidth, LABEL_FONT_SIZE_PX, {
    bold: isSelected,
  });
  const className = isSelected ? "lane-name selected" : "lane-name";
  return svg`
    <text class=${className} x="0" y=${row.y + BASELINE_OFFSET_PX} font-size=${LABEL_FONT_SIZE_PX}>${name}</text>
    ${renderLaneLine(row, layout)}`;
}

/** Renders the horizontal line along the lane of the ensemble or of the znodes. Client processes have none. */
function renderLaneLine({ lane, y }: LaneRow, { scale, spans }: TimelineLayout): unknown {
  if (isNodeLane(lane.id)) return nothing;
  let left: number | undefined = scale.left;
  if (lane.id === "ensemble") {
    // The ensemble's line starts at the first period ("span") in its lane during which a server responded.
    left = spans.find((span) => span.kind === "alive" && span.y === y)?.left;
  }
  if (left === undefined) return nothing;
  return svg`<path class="lane-baseline ${lane.id}" d="M${roundPx(left)} ${y}H${scale.right}"></path>`;
}

/** Renders the line of text that stands in for the lanes that have nothing to show. */
export function renderCollapsedRow({ collapsedRow, scale }: TimelineLayout): unknown {
  if (!collapsedRow) return nothing;
  const text = truncateToWidth(collapsedRow.text, scale.right - TEXT_MARGIN_PX, LABEL_FONT_SIZE_PX);
  const y = collapsedRow.y + BASELINE_OFFSET_PX;
  return svg`<text class="lanes-collapsed" x="0" y=${y} font-size=${LABEL_FONT_SIZE_PX}>${text}</text>`;
}
