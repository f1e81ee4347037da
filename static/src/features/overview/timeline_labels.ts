import { type LabelPlacement, placeLabels } from "./lane_label_placement";
import { requestEventLabels } from "./timeline_event_labels";
import type { StyledLabelRequest } from "./timeline_label_request";
import type { CausalLink, TimelinePlacement } from "./timeline_placement";
import { requestSpanLabel } from "./timeline_span_labels";

export interface TimelineLabel extends StyledLabelRequest, LabelPlacement {
  /** Whether the label is on the shaded background of a magnified burst of events. */
  isInBurst: boolean;
}

const LEFT_MARGIN_PX = 1;
const RIGHT_MARGIN_PX = 3;

/** Chooses and places the labels of the timeline's events and spans (periods). A label that does not fit is omitted. */
export function layoutTimelineLabels(placement: TimelinePlacement, isNarrow: boolean): TimelineLabel[] {
  const { events, spans, links, scale } = placement;
  const eventRequests = requestEventLabels(placement, isNarrow).map((request) => avoidLinks(request, links));
  const requests = [...eventRequests, ...spans.flatMap((span) => requestSpanLabel(span, events) ?? [])];
  return placeLabels(requests, scale.left + LEFT_MARGIN_PX, scale.right - RIGHT_MARGIN_PX).map((label) => {
    const center = label.left + label.width / 2;
    return { ...label, isInBurst: scale.bursts.some(({ left, right }) => center >= left && center <= right) };
  });
}

/** Moves a label to the other side of its symbol if an arrow crosses its lane on only one side. */
function avoidLinks(request: StyledLabelRequest, links: readonly CausalLink[]): StyledLabelRequest {
  const { x, y, symbolRadius, variants } = request;
  const reach = symbolRadius + (variants[0]?.width ?? 0);
  const crossingLinks = links.filter(({ from, to }) => y > Math.min(from.y, to.y) && y < Math.max(from.y, to.y));
  const isCrossed = (left: number, right: number): boolean =>
    crossingLinks.some(({ from, to }) => Math.max(from.x, to.x) > left && Math.min(from.x, to.x) < right);
  const isLeftCrossed = isCrossed(x - reach, x);
  if (isLeftCrossed === isCrossed(x, x + reach)) return request;
  // Only the names of key events may cover minor symbols. They may also return to the crossed side rather than be lost.
  const isKeyEvent = variants.some(({ canCoverMinorSymbols }) => canCoverMinorSymbols);
  return { ...request, preferredSide: isLeftCrossed ? "right" : "left", staysOnPreferredSide: !isKeyEvent };
}
