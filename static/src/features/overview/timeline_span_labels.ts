// Chooses the label of a span: a period in the timeline during which a client or server was in one state.
import { formatDuration } from "../../format/times";
import { measureLabel, type StyledLabelRequest, SYMBOL_RADIUS_PX } from "./timeline_label_request";
import type { PlacedEvent, PlacedSpan } from "./timeline_placement";

const SPAN_LABEL_MARGIN_PX = 10;
// When labels compete for space, spans rank between "session" events (5) and "reconnected" events (5.5).
const FAILURE_SPAN_PRIORITY = 5.2;
const LEADER_SPAN_PRIORITY = 5.1;

/**
 * Returns the label request for a span, or null if it needs no label. An unresponsive or paused span shows its
 * duration. A leader's span needs no label if the election event is visible, because that event has its own.
 */
export function requestSpanLabel(span: PlacedSpan, events: readonly PlacedEvent[]): StyledLabelRequest | null {
  const isFailure = span.kind === "unresponsive" || span.kind === "paused";
  const showsElection = events.some(
    ({ event, x, y }) => event.kind === "leads" && y === span.y && x >= span.left && x <= span.right,
  );
  const needsLeaderLabel = span.kind === "leading" && !showsElection;
  if (!isFailure && !needsLeaderLabel) return null;
  const variant = measureLabel(getSpanText(span), { bold: true });
  const symbolRadius = isFailure ? SYMBOL_RADIUS_PX.failure : SYMBOL_RADIUS_PX.event;
  const fitsInSpan = variant.width + symbolRadius + SPAN_LABEL_MARGIN_PX < span.right - span.left;
  return {
    id: `span ${span.id}`,
    x: span.left,
    y: span.y,
    symbolRadius,
    priority: isFailure ? FAILURE_SPAN_PRIORITY : LEADER_SPAN_PRIORITY,
    variants: fitsInSpan ? [variant] : [],
    preferredSide: "right",
    isBold: true,
    isFailure,
  };
}

function getSpanText({ kind, durationMs, endsAfterRange }: PlacedSpan): string {
  if (kind === "leading") return endsAfterRange ? "leads" : "led";
  return kind === "unresponsive" ? `no heartbeat ${formatDuration(durationMs)}` : formatDuration(durationMs);
}
