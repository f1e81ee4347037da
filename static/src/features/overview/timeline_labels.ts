// Chooses and places the labels in the timeline.
//
// A lane is one row. A span is a period during which a lane was in one state, such as leading or paused. A burst is a
// series of nearly simultaneous events, which the timeline magnifies.
//
// Each event or span becomes a request that lists alternative texts (`variants`). `placeLabels` then chooses one that
// fits. An event has a `stepNumber` above 0 if it is a numbered step in the sentence that summarizes what happened.

import { escapeInvisible } from "../../format/names";
import { formatDecimal } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { TimelineEvent } from "../../live/protocol";
import { textWidth } from "../../ui/text_width";
import { type LabelPlacement, type LabelRequest, placeLabels } from "./lane_label_placement";
import type { PlacedEvent, PlacedSpan, TimelinePlacement } from "./timeline_placement";
import { type Burst, findBurstAt } from "./timeline_scale";

interface StyledLabelRequest extends LabelRequest {
  isBold: boolean;
  isFailure: boolean;
}

export interface TimelineLabel extends StyledLabelRequest, LabelPlacement {
  /** Whether the label is on the shaded background of a magnified burst. */
  isInBurst: boolean;
}

export const LABEL_FONT_SIZE_PX = 14;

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
/** Ranks the numbered steps of the summary sentence above all other events. */
const STEP_PRIORITY_BONUS = 10;
/** In a narrow timeline, the label of an event with a lower priority omits the event's name. */
const MIN_PRIORITY_FOR_NAME_IF_NARROW = 6;
/** Outside bursts, an event has no label if a more important event in its lane is closer than this. */
const MIN_LABELED_DISTANCE_PX = 26;

const BOLD_KINDS = new Set<TimelineEvent["kind"]>(["leads", "leading", "killed", "expired", "paused", "cut"]);
/** The labels of these events go to the left of their symbol if there is space. */
const LEFT_SIDE_KINDS = new Set<TimelineEvent["kind"]>([
  "killed",
  "stopped",
  "exited",
  "paused",
  "cut",
  "expired",
  "acknowledged",
  "session",
]);

const LEFT_MARGIN_PX = 1;
const RIGHT_MARGIN_PX = 3;
/** How far each kind of symbol extends to either side. Labels stay clear of it. */
const SYMBOL_RADIUS_PX = { tick: 2, event: 6, step: 9, failure: 10 };
/** A longer event name is truncated to `TRUNCATED_NAME_LENGTH`. */
const MAX_NAME_LENGTH = 60;
const TRUNCATED_NAME_LENGTH = 48;
/** From this duration on, `formatDuration` switches from milliseconds to seconds. */
const SECONDS_THRESHOLD_MS = 950;
const SPAN_LABEL_MARGIN_PX = 10;
const LABEL_PADDING_PX = 4;
/** Spans rank between "session" and "reconnected" in `PRIORITIES`. */
const FAILURE_SPAN_PRIORITY = 5.2;
const LEADER_SPAN_PRIORITY = 5.1;

/** Chooses and places the labels of events and spans. */
export function layoutTimelineLabels({ events, spans, scale }: TimelinePlacement, isNarrow: boolean): TimelineLabel[] {
  // A "gap" event marks a period that Zooscope did not observe. It has no label.
  const eventRequests = events
    .filter(({ event }) => event.kind !== "gap")
    .map((placed) => {
      const burst = findBurstAt(scale, placed.event.at);
      const request = requestEventLabel(placed, burst, isNarrow);
      // An event without a label still needs a request, so that other labels do not cover its symbol.
      return !burst && hasMoreImportantNeighbor(placed, events) ? { ...request, variants: [] } : request;
    });
  const requests = [...eventRequests, ...spans.flatMap((span) => requestSpanLabel(span, events) ?? [])];
  return placeLabels(requests, scale.left + LEFT_MARGIN_PX, scale.right - RIGHT_MARGIN_PX).map((label) => {
    const center = label.left + label.width / 2;
    return { ...label, isInBurst: scale.bursts.some(({ left, right }) => center >= left && center <= right) };
  });
}

function requestEventLabel(placed: PlacedEvent, burst: Burst | undefined, isNarrow: boolean): StyledLabelRequest {
  const { event, x, y, stepNumber } = placed;
  const priority = getPriority(placed);
  // An ordinary change to a znode is drawn as a small tick, without a label.
  const isRoutineWrite = event.lane === "znodes" && !burst && stepNumber === 0;
  const offsetMs = burst ? event.at - burst.start : 0;
  const omitsName = isNarrow && priority < MIN_PRIORITY_FOR_NAME_IF_NARROW;
  const texts = isRoutineWrite ? [] : getEventTexts(event, offsetMs, omitsName);
  const unnumberedRadius = event.kind === "data" || isRoutineWrite ? SYMBOL_RADIUS_PX.tick : SYMBOL_RADIUS_PX.event;
  const isBold = BOLD_KINDS.has(event.kind);
  return {
    id: event.id,
    x,
    y,
    symbolRadius: stepNumber > 0 ? SYMBOL_RADIUS_PX.step : unnumberedRadius,
    priority,
    variants: texts.map((text) => measure(text, { bold: isBold })),
    preferredSide: LEFT_SIDE_KINDS.has(event.kind) ? "left" : "right",
    isBold,
    isFailure: false,
  };
}

/** Returns the texts to try, in order of preference. `offsetMs` counts from the start of the event's burst. */
function getEventTexts(event: TimelineEvent, offsetMs: number, omitsName: boolean): string[] {
  const fullName = escapeInvisible(event.label);
  const name = fullName.length > MAX_NAME_LENGTH ? `${fullName.slice(0, TRUNCATED_NAME_LENGTH)}…` : fullName;
  const shortNames = event.short_label ? [event.short_label] : [];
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

/**
 * Returns the label request for a span, or null if it needs no label. An unresponsive or paused span shows its
 * duration. A leader's span needs no label if the election event is visible, because that event has its own.
 */
function requestSpanLabel(span: PlacedSpan, events: readonly PlacedEvent[]): StyledLabelRequest | null {
  const isFailure = span.kind === "unresponsive" || span.kind === "paused";
  const showsElection = events.some(
    ({ event, x, y }) => event.kind === "leads" && y === span.y && x >= span.left && x <= span.right,
  );
  const needsLeaderLabel = span.kind === "leading" && !showsElection;
  if (!isFailure && !needsLeaderLabel) return null;
  const variant = measure(getSpanText(span), { bold: true });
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

function getPriority({ event, stepNumber }: PlacedEvent): number {
  return (PRIORITIES[event.kind] ?? DEFAULT_PRIORITY) + (stepNumber > 0 ? STEP_PRIORITY_BONUS : 0);
}

/** Returns whether a nearby event in the same lane has a higher priority, or the same priority and a later time. */
function hasMoreImportantNeighbor(placed: PlacedEvent, events: readonly PlacedEvent[]): boolean {
  return events.some((other) => {
    const isNeighbor = other.y === placed.y && Math.abs(other.x - placed.x) < MIN_LABELED_DISTANCE_PX;
    if (!isNeighbor) return false;
    const priorityDifference = getPriority(other) - getPriority(placed);
    return priorityDifference === 0 ? other.event.at > placed.event.at : priorityDifference > 0;
  });
}

function measure(text: string, { bold }: { bold: boolean }): { text: string; width: number } {
  return { text, width: Math.ceil(textWidth(text, LABEL_FONT_SIZE_PX, { bold })) + LABEL_PADDING_PX };
}
