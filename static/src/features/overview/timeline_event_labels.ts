// Describes the label that each event in the timeline needs: its possible texts, its style and its priority. A later
// step places the labels. A burst is a group of nearly simultaneous events, which the timeline magnifies. A numbered
// step is an event to which the summary above the diagram refers by a number.
import type { TimelineEvent } from "../../live/protocol";
import type { LabelVariant } from "./lane_label_placement";
import type { Burst } from "./timeline_bursts";
import { getPriority, hasLowestPriority, isNumberedStep } from "./timeline_event_priority";
import { getEventName, getEventTexts } from "./timeline_event_texts";
import { measureLabel, type StyledLabelRequest, SYMBOL_RADIUS_PX } from "./timeline_label_request";
import type { PlacedEvent, TimelinePlacement } from "./timeline_placement";
import { findBurstAt } from "./timeline_scale";

/** Outside bursts, an event has no label if a more important event in its row is closer than this. */
const MIN_LABELED_DISTANCE_PX = 26;

/** "leads" means that a client became its application's leader, and "leading" that a server became the ensemble's. */
const BOLD_KINDS = new Set<TimelineEvent["kind"]>(["leads", "leading", "killed", "expired", "paused", "cut"]);
/** The labels of these events go to the left of their symbol if there is space. */
const LEFT_SIDE_KINDS = new Set<TimelineEvent["kind"]>([
  "killed",
  "stopped",
  "exited",
  "paused",
  "cut",
  "acknowledged",
  "session",
]);

/** Returns one request for each event, with the alternative texts (`variants`) for its label. */
export function requestEventLabels({ events, scale }: TimelinePlacement, isNarrow: boolean): StyledLabelRequest[] {
  // A "gap" event marks a period that Zooscope did not observe. It has no label.
  return events
    .filter(({ event }) => event.kind !== "gap")
    .map((placed) => {
      const burst = findBurstAt(scale, placed.event.at);
      const request = requestEventLabel(placed, burst, isNarrow);
      const isCrowdedOut = !burst && hasMoreImportantNeighbor(placed, events);
      // An event without a label still needs a request, so that other labels do not cover its symbol.
      return isCrowdedOut ? { ...request, variants: [] } : request;
    });
}

function requestEventLabel(placed: PlacedEvent, burst: Burst | undefined, isNarrow: boolean): StyledLabelRequest {
  const { event, x, y } = placed;
  const texts = isRoutineWrite(placed, burst) ? [] : getEventTexts(placed, burst, isNarrow);
  const isBold = BOLD_KINDS.has(event.kind);
  return {
    id: event.id,
    x,
    y,
    symbolRadius: getSymbolRadius(placed, burst),
    priority: getPriority(placed),
    variants: texts.flatMap((text) => getVariants(text, placed, isBold)),
    preferredSide: LEFT_SIDE_KINDS.has(event.kind) ? "left" : "right",
    isMinor: hasLowestPriority(placed),
    isBold,
    // This flag colors a label red. Only the labels of time spans use it, such as the time that a node was paused.
    isFailure: false,
  };
}

/** Returns the ways in which a text may be placed, in order of preference. */
function getVariants(text: string, placed: PlacedEvent, isBold: boolean): LabelVariant | LabelVariant[] {
  const variant = measureLabel(text, { bold: isBold });
  const isKeyEvent = isNumberedStep(placed) || placed.event.kind === "leads";
  const isNameOfKeyEvent = isKeyEvent && text === getEventName(placed.event);
  // If a key event's name finds no free space, it may cover the symbols of minor events before a shorter text is tried.
  return isNameOfKeyEvent ? [variant, { ...variant, canCoverMinorSymbols: true }] : variant;
}

/** An ordinary change to a znode is drawn as a small tick, without a label. */
function isRoutineWrite(placed: PlacedEvent, burst: Burst | undefined): boolean {
  return placed.event.lane === "znodes" && !burst && !isNumberedStep(placed);
}

function getSymbolRadius(placed: PlacedEvent, burst: Burst | undefined): number {
  if (isNumberedStep(placed)) return SYMBOL_RADIUS_PX.step;
  if (placed.event.kind === "data" || isRoutineWrite(placed, burst)) return SYMBOL_RADIUS_PX.tick;
  return SYMBOL_RADIUS_PX.event;
}

/** Returns whether a nearby event in the same row has a higher priority, or the same priority and a later time. */
function hasMoreImportantNeighbor(placed: PlacedEvent, events: readonly PlacedEvent[]): boolean {
  return events.some((other) => {
    const isNeighbor = other.y === placed.y && Math.abs(other.x - placed.x) < MIN_LABELED_DISTANCE_PX;
    if (!isNeighbor) return false;
    const priorityDifference = getPriority(other) - getPriority(placed);
    return priorityDifference === 0 ? other.event.at > placed.event.at : priorityDifference > 0;
  });
}
