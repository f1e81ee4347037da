// Chooses the label of a span: a period in the timeline during which a client or server was in one state.
import { formatDuration } from "../../format/times";
import { measureLabel, type StyledLabelRequest, SYMBOL_RADIUS_PX } from "./timeline_label_request";
import type { PlacedEvent, PlacedSpan } from "./timeline_placement";

const SPAN_LABEL_MARGIN_PX = 10;
// When labels compete for space, spans rank between "session" events (5) and "reconnected" events (5.5).
const FAILURE_SPAN_PRIORITY = 5.2;
const LEADER_SPAN_PRIORITY = 5.1;

/** Returns the text and position to pass to the label layout, or null if the span needs no label. */
export function requestSpanLabel(span: PlacedSpan, events: readonly PlacedEvent[]): StyledLabelRequest | null {
  const isFailure = span.kind === "unresponsive" || span.kind === "paused";
  // An election event has its own label, so a leader's span that contains one does not need another.
  const needsLeaderLabel = span.kind === "leading" && !containsElectionEvent(span, events);
  if (!isFailure && !needsLeaderLabel) return null;

  const label = measureLabel(getSpanText(span), { bold: true });
  // The label starts at the span's left end, after the space for the symbol of the event that began the span.
  const symbolRadius = isFailure ? SYMBOL_RADIUS_PX.failure : SYMBOL_RADIUS_PX.event;
  const fitsInSpan = label.width + symbolRadius + SPAN_LABEL_MARGIN_PX < span.right - span.left;
  return {
    id: `span ${span.id}`,
    x: span.left,
    y: span.y,
    symbolRadius,
    priority: isFailure ? FAILURE_SPAN_PRIORITY : LEADER_SPAN_PRIORITY,
    // The texts that the layout may choose from. With none, it draws no label but still keeps the symbol uncovered.
    variants: fitsInSpan ? [label] : [],
    preferredSide: "right",
    isBold: true,
    isFailure,
  };
}

function containsElectionEvent(span: PlacedSpan, events: readonly PlacedEvent[]): boolean {
  return events.some(({ event, x, y }) => {
    const isInSameRow = y === span.y;
    return event.kind === "leads" && isInSameRow && x >= span.left && x <= span.right;
  });
}

function getSpanText({ kind, durationMs, endsAfterRange }: PlacedSpan): string {
  // The present tense means that it is still the leader at the end of the displayed time range.
  if (kind === "leading") return endsAfterRange ? "leads" : "led";
  if (kind === "unresponsive") return `no heartbeat ${formatDuration(durationMs)}`;
  return formatDuration(durationMs);
}
