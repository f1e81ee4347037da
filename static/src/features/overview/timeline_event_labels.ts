// Chooses the label of an event in the timeline. The timeline magnifies bursts of nearly simultaneous events. A
// label in a burst also shows the time since the burst began, as in "expired +12 ms".
import { escapeInvisible } from "../../format/names";
import { formatDecimal } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { TimelineEvent } from "../../live/protocol";
import { measureLabel, type StyledLabelRequest, SYMBOL_RADIUS_PX } from "./timeline_label_request";
import type { PlacedEvent, TimelinePlacement } from "./timeline_placement";
import { type Burst, findBurstAt } from "./timeline_scale";

/** When labels compete for space, the one with the higher priority is placed first. */
const PRIORITIES: Partial<Record<TimelineEvent["kind"], number>> = {
  leads: 8,
  leading: 8,
  expired: 7.5,
  killed: 7,
  stopped: 7,
  exited: 7,
  paused: 7,
  cut: 7,
  down: 7,
  healed: 6.5,
  resumed: 6.5,
  suspended: 6,
  looking: 6,
  watch: 6,
  reconnected: 5.5,
  session: 5,
  deleted: 4.6,
  created: 4.5,
  started: 4,
  acknowledged: 3.5,
  following: 3,
};
const DEFAULT_PRIORITY = 2;
/** Ranks an event above all others if the summary above the diagram refers to it as a numbered step. */
const STEP_PRIORITY_BONUS = 10;
/** In a narrow timeline, the label of an event with a lower priority omits the event's name. */
const MIN_PRIORITY_FOR_NAME_IF_NARROW = 6;
/** Outside bursts, an event has no label if a more important event in its row is closer than this. */
const MIN_LABELED_DISTANCE_PX = 26;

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

/** A longer event name is truncated to `TRUNCATED_NAME_LENGTH`. */
const MAX_NAME_LENGTH = 60;
const TRUNCATED_NAME_LENGTH = 48;
/** From this duration on, `formatDuration` switches from milliseconds to seconds. */
const SECONDS_THRESHOLD_MS = 950;

/** Returns one request for each event, with the alternative texts (`variants`) for its label. */
export function requestEventLabels({ events, scale }: TimelinePlacement, isNarrow: boolean): StyledLabelRequest[] {
  // A "gap" event marks a period that Zooscope did not observe. It has no label.
  return events
    .filter(({ event }) => event.kind !== "gap")
    .map((placed) => {
      const burst = findBurstAt(scale, placed.event.at);
      const request = requestEventLabel(placed, burst, isNarrow);
      // An event without a label still needs a request, so that other labels do not cover its symbol.
      return !burst && hasMoreImportantNeighbor(placed, events) ? { ...request, variants: [] } : request;
    });
}

function requestEventLabel(placed: PlacedEvent, burst: Burst | undefined, isNarrow: boolean): StyledLabelRequest {
  const { event, x, y } = placed;
  const texts = isRoutineWrite(placed, burst) ? [] : getEventTexts(placed, burst, isNarrow);
  const isBold = BOLD_KINDS.has(event.kind);
  const isKeyEvent = isNumberedStep(placed) || event.kind === "leads";
  const variants = texts.flatMap((text) => {
    const variant = measureLabel(text, { bold: isBold });
    // A key event covers the symbols of minor events rather than lose its name.
    return isKeyEvent && text === getEventName(event) ? [variant, { ...variant, canCoverMinorSymbols: true }] : variant;
  });
  return {
    id: event.id,
    x,
    y,
    symbolRadius: getSymbolRadius(placed, burst),
    priority: getPriority(placed),
    variants,
    preferredSide: LEFT_SIDE_KINDS.has(event.kind) ? "left" : "right",
    isMinor: getPriority(placed) === DEFAULT_PRIORITY,
    isBold,
    isFailure: false,
  };
}

function isNumberedStep({ stepNumber }: PlacedEvent): boolean {
  return stepNumber > 0;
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

function getEventName({ label }: TimelineEvent): string {
  const name = escapeInvisible(label);
  return name.length > MAX_NAME_LENGTH ? `${name.slice(0, TRUNCATED_NAME_LENGTH)}…` : name;
}

/** Returns the texts to try, in order of preference. */
function getEventTexts(placed: PlacedEvent, burst: Burst | undefined, isNarrow: boolean): string[] {
  const { event } = placed;
  const omitsName = isNarrow && getPriority(placed) < MIN_PRIORITY_FOR_NAME_IF_NARROW;
  const offsetMs = burst ? event.at - burst.start : 0;
  const name = getEventName(event);
  const shortNames = event.short_label ? [event.short_label] : [];
  // The event is outside a burst, or at its start.
  if (offsetMs === 0) return omitsName ? [] : [name, ...shortNames];

  const offset = `+${formatDuration(offsetMs)}`;
  if (omitsName) return [offset, ...shortNames];
  const texts = [`${name} ${offset}`];
  // The check mark already identifies an acknowledgment, so its offset is more useful than its name.
  if (event.kind !== "acknowledged") texts.push(name);
  texts.push(offset);
  // The shortest form omits the unit, so it is offered only for offsets in milliseconds.
  if (offsetMs < SECONDS_THRESHOLD_MS) texts.push(`+${formatDecimal(offsetMs)}`);
  return [...texts, ...shortNames];
}

function getPriority(placed: PlacedEvent): number {
  return (PRIORITIES[placed.event.kind] ?? DEFAULT_PRIORITY) + (isNumberedStep(placed) ? STEP_PRIORITY_BONUS : 0);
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
