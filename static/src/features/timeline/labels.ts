// Chooses and places the labels of events, spans and gaps. Each event or span requests a label with alternative texts
// and a priority. When labels compete for space, the one with the higher priority is placed first.
//
// In a burst, a label also shows the event's offset from the start of the burst, as in "expired +12 ms".
import { escapeInvisible } from "../../format/names";
import { clamp, formatDecimal } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { TimelineEvent } from "../../live/protocol";
import type { Point } from "../../ui/geometry";
import { textWidth, truncateToWidth } from "../../ui/text_width";
import type { CausalLink, PlacedEvent, PlacedSpan, TimelinePlacement } from "./placement";
import { type Burst, findBurstAt } from "./scale";

/** A label to place beside an event's symbol. The symbol is at `x`, and `y` identifies its lane. */
export interface LabelRequest {
  id: string;
  x: number;
  y: number;
  symbolRadius: number;
  priority: number;
  /** Alternative texts, longest first. The first one that fits is used, and the label is dropped if none fits. */
  variants: LabelVariant[];
  preferredSide: "left" | "right";
  /** Whether the label must be shortened rather than moved to the other side. */
  staysOnPreferredSide?: boolean;
  /** Whether the symbol is unimportant enough for another event's label to cover it. */
  isMinor?: boolean;
}

interface LabelVariant {
  text: string;
  width: number;
  /** Whether this text may be drawn over the symbols of requests that have `isMinor`. */
  canCoverMinorSymbols?: boolean;
}

interface LabelPlacement {
  text: string;
  left: number;
  width: number;
}

interface OccupiedRange {
  left: number;
  right: number;
  isMinorSymbol?: boolean;
}

/** The space between a label and its own symbol. */
const SYMBOL_GAP_PX = 4;
/** The space between a label and any other label or symbol. */
const MIN_CLEARANCE_PX = 2;

/**
 * Places labels between `minX` and `maxX` in order of priority. No label covers another label, and none covers a symbol
 * unless its variant allows that.
 */
export function placeLabels<Request extends LabelRequest>(
  requests: readonly Request[],
  minX: number,
  maxX: number,
): (Request & LabelPlacement)[] {
  const occupiedByLane = new Map<number, OccupiedRange[]>(requests.map(({ y }) => [y, []]));
  for (const { x, y, symbolRadius, isMinor = false } of requests) {
    occupiedByLane.get(y)!.push({ left: x - symbolRadius, right: x + symbolRadius, isMinorSymbol: isMinor });
  }
  const labels: (Request & LabelPlacement)[] = [];
  const highestPriorityFirst = [...requests].sort((a, b) => b.priority - a.priority || a.x - b.x);
  for (const request of highestPriorityFirst) {
    // A symbol that is hidden under an earlier label gets no label of its own.
    const isSymbolCovered = request.isMinor && labels.some((label) => coversSymbol(label, request));
    if (isSymbolCovered) continue;
    const occupied = occupiedByLane.get(request.y)!;
    const placement = findPlacement(request, occupied, minX, maxX);
    if (!placement) continue;
    occupied.push({ left: placement.left, right: placement.left + placement.width });
    labels.push({ ...request, ...placement });
  }
  return labels;
}

function coversSymbol(label: LabelRequest & LabelPlacement, { x, y }: LabelRequest): boolean {
  return label.y === y && x >= label.left && x <= label.left + label.width;
}

function findPlacement(
  { x, symbolRadius, variants, preferredSide, staysOnPreferredSide }: LabelRequest,
  occupied: readonly OccupiedRange[],
  minX: number,
  maxX: number,
): LabelPlacement | null {
  const otherSide = preferredSide === "right" ? "left" : "right";
  const sides = staysOnPreferredSide ? [preferredSide] : [preferredSide, otherSide];
  for (const { text, width, canCoverMinorSymbols } of variants) {
    const obstacles = canCoverMinorSymbols ? occupied.filter(({ isMinorSymbol }) => !isMinorSymbol) : occupied;
    for (const side of sides) {
      const left = side === "right" ? x + symbolRadius + SYMBOL_GAP_PX : x - symbolRadius - SYMBOL_GAP_PX - width;
      const right = left + width;
      const isFree = obstacles.every(
        (other) => right + MIN_CLEARANCE_PX <= other.left || other.right + MIN_CLEARANCE_PX <= left,
      );
      if (isFree && left >= minX && right <= maxX) return { text, left, width };
    }
  }
  return null;
}

/** A timeline label that has not been placed yet. */
interface StyledLabelRequest extends LabelRequest {
  isBold: boolean;
  isFailure: boolean;
}

export const LABEL_FONT_SIZE_PX = 14;
const LABEL_PADDING_PX = 4;

/** How far each kind of symbol in the timeline extends to either side. Labels stay clear of it. */
const SYMBOL_RADIUS_PX = { tick: 2, event: 6, step: 9, failure: 10 };

function measureLabel(text: string, { bold }: { bold: boolean }): { text: string; width: number } {
  return { text, width: Math.ceil(textWidth(text, LABEL_FONT_SIZE_PX, { bold })) + LABEL_PADDING_PX };
}

const PRIORITIES: Partial<Record<TimelineEvent["kind"], number>> = {
  elected: 8, // A client became its application's leader, or acquired a lock.
  leading: 8, // A server became the ensemble's leader.
  expired: 7.5,
  killed: 7,
  stopped: 7,
  exited: 7,
  paused: 7,
  cut: 7, // A network link was partitioned or slowed.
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
/** The lowest priority, for all kinds that are not listed above. */
const DEFAULT_PRIORITY = 2;
/** Ranks a numbered step above all other events. */
const STEP_PRIORITY_BONUS = 10;

function getPriority(placed: PlacedEvent): number {
  return (PRIORITIES[placed.event.kind] ?? DEFAULT_PRIORITY) + (isNumberedStep(placed) ? STEP_PRIORITY_BONUS : 0);
}

function hasLowestPriority(placed: PlacedEvent): boolean {
  return getPriority(placed) === DEFAULT_PRIORITY;
}

/** Returns whether the summary above the diagram refers to the event by a step number. */
function isNumberedStep({ stepNumber }: PlacedEvent): boolean {
  return stepNumber > 0;
}

/** In a narrow timeline, the label of an event with a lower priority omits the event's name. */
const MIN_PRIORITY_FOR_NAME_IF_NARROW = 6;
/** A longer event name is truncated to `TRUNCATED_NAME_LENGTH`. */
const MAX_NAME_LENGTH = 60;
const TRUNCATED_NAME_LENGTH = 48;
/** From this duration on, `formatDuration` switches from milliseconds to seconds. */
const SECONDS_THRESHOLD_MS = 950;

function getEventName({ label }: TimelineEvent): string {
  const name = escapeInvisible(label);
  return name.length > MAX_NAME_LENGTH ? `${name.slice(0, TRUNCATED_NAME_LENGTH)}…` : name;
}

/** Returns alternative texts for an event's label, in order of preference. The first one that fits is shown. */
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

/** Outside bursts, an event has no label if a more important event in its row is closer than this. */
const MIN_LABELED_DISTANCE_PX = 26;

/** "elected" means that a client became its application's leader, and "leading" that a server became the ensemble's. */
const BOLD_KINDS = new Set<TimelineEvent["kind"]>(["elected", "leading", "killed", "expired", "paused", "cut"]);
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
function requestEventLabels({ events, scale }: TimelinePlacement, isNarrow: boolean): StyledLabelRequest[] {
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
  const isKeyEvent = isNumberedStep(placed) || placed.event.kind === "elected";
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

const SPAN_LABEL_MARGIN_PX = 10;
// When labels compete for space, spans rank between "session" events (5) and "reconnected" events (5.5).
const FAILURE_SPAN_PRIORITY = 5.2;
const LEADER_SPAN_PRIORITY = 5.1;

/** Returns the text and position to pass to the label layout, or null if the span needs no label. */
function requestSpanLabel(span: PlacedSpan, events: readonly PlacedEvent[]): StyledLabelRequest | null {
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
    return event.kind === "elected" && isInSameRow && x >= span.left && x <= span.right;
  });
}

function getSpanText({ kind, durationMs, endsAfterRange }: PlacedSpan): string {
  // The present tense means that it is still the leader at the end of the displayed time range.
  if (kind === "leading") return endsAfterRange ? "leads" : "led";
  if (kind === "unresponsive") return `no heartbeat ${formatDuration(durationMs)}`;
  return formatDuration(durationMs);
}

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

/** The horizontal extent and the vertical center of something in the timeline. */
interface Bounds {
  left: number;
  width: number;
  y: number;
}

/** Explains a gap in the timeline. */
export interface GapLabel extends Bounds {
  text: string;
}

/** The part of the timeline that is visible without scrolling, to the right of the lane names. */
interface VisibleArea {
  left: number;
  right: number;
  height: number;
  /** The vertical center of each lane, including those below the visible area. */
  laneYs: readonly number[];
}

const MIN_EDGE_DISTANCE_PX = 14;
/** The width that the text cannot use, which leaves room for the label's padding and margins. */
const RESERVED_WIDTH_PX = 24;
const GAP_LABEL_PADDING_PX = 16;
const GAP_LEFT_MARGIN_PX = 4;
const GAP_RIGHT_MARGIN_PX = 6;

// How far a gap label stays from other things. `x` is measured between edges, and `y` between centers.
const GAP_LABEL_CLEARANCE_PX = { x: 4, y: 26 };
const EVENT_CLEARANCE_PX = { x: 10, y: 20 };
const EVENT_LABEL_CLEARANCE_PX = { x: 0, y: 20 };

/**
 * Labels each period without data, at a height where the label covers no event or other label. If there is no such
 * height, the period gets no label.
 */
export function placeGapLabels(
  { spans, events }: TimelinePlacement,
  eventLabels: readonly TimelineLabel[],
  area: VisibleArea,
): GapLabel[] {
  // Try the middle of the visible area first, and then each lane, except near the top and bottom edges.
  const candidateYs = [area.height / 2, ...area.laneYs].filter(
    (y) => y >= MIN_EDGE_DISTANCE_PX && y <= area.height - MIN_EDGE_DISTANCE_PX,
  );
  const maxTextWidth = area.right - area.left - RESERVED_WIDTH_PX;
  const gapLabels: GapLabel[] = [];

  const isOccupied = (bounds: Bounds): boolean =>
    gapLabels.some((other) => isTooClose(bounds, other, GAP_LABEL_CLEARANCE_PX)) ||
    events.some((event) => isTooCloseToEvent(bounds, event)) ||
    eventLabels.some((label) => isTooClose(bounds, label, EVENT_LABEL_CLEARANCE_PX));

  for (const gap of spans.filter(({ kind }) => kind === "gap")) {
    const text = truncateToWidth(`No data for ${formatDuration(gap.durationMs)}`, maxTextWidth, LABEL_FONT_SIZE_PX);
    const width = textWidth(text, LABEL_FONT_SIZE_PX) + GAP_LABEL_PADDING_PX;
    const centeredLeft = (gap.left + gap.right - width) / 2;
    const left = clamp(centeredLeft, area.left + GAP_LEFT_MARGIN_PX, area.right - width - GAP_RIGHT_MARGIN_PX);
    const freeY = candidateYs.find((y) => !isOccupied({ left, width, y }));
    if (freeY !== undefined) gapLabels.push({ text, left, y: freeY, width });
  }
  return gapLabels;
}

function isTooClose(label: Bounds, other: Bounds, clearance: Point): boolean {
  return (
    Math.abs(other.y - label.y) <= clearance.y &&
    other.left <= label.left + label.width + clearance.x &&
    other.left + other.width + clearance.x >= label.left
  );
}

/** An event counts as a point. Its clearance covers its symbol. */
function isTooCloseToEvent(label: Bounds, event: Point): boolean {
  return (
    Math.abs(event.y - label.y) <= EVENT_CLEARANCE_PX.y &&
    event.x <= label.left + label.width + EVENT_CLEARANCE_PX.x &&
    event.x + EVENT_CLEARANCE_PX.x >= label.left
  );
}
