import { type LabelPlacement, placeLabels } from "./lane_label_placement";
import { requestEventLabels } from "./timeline_event_labels";
import type { StyledLabelRequest } from "./timeline_label_request";
import type { TimelinePlacement } from "./timeline_placement";
import { requestSpanLabel } from "./timeline_span_labels";

export interface TimelineLabel extends StyledLabelRequest, LabelPlacement {
  /** Whether the label is on the shaded background of a magnified burst of events. */
  isInBurst: boolean;
}

const LEFT_MARGIN_PX = 1;
const RIGHT_MARGIN_PX = 3;

/** Chooses and places the labels of the timeline's events and spans (periods). A label that does not fit is omitted. */
export function layoutTimelineLabels(placement: TimelinePlacement, isNarrow: boolean): TimelineLabel[] {
  const { events, spans, scale } = placement;
  const eventRequests = requestEventLabels(placement, isNarrow);
  const requests = [...eventRequests, ...spans.flatMap((span) => requestSpanLabel(span, events) ?? [])];
  return placeLabels(requests, scale.left + LEFT_MARGIN_PX, scale.right - RIGHT_MARGIN_PX).map((label) => {
    const center = label.left + label.width / 2;
    return { ...label, isInBurst: scale.bursts.some(({ left, right }) => center >= left && center <= right) };
  });
}
