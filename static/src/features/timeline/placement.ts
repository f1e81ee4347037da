// Positions the events and spans. The step numbers of the summary `entry` are repeated on the corresponding events.

import type { Span, SummaryEntry, Timeline, TimelineEvent } from "../../live/protocol";
import type { Point } from "../../ui/geometry";
import type { TimelineRange } from "./scale";
import { type Burst, findBursts } from "./scale";
import { createTimelineScale, findBurstAt, type TimelineScale } from "./scale";

export interface PlacedEvent extends Point {
  event: TimelineEvent;
  /** The event's step number in the summary entry, or 0 if the event is not a step. */
  stepNumber: number;
}

/** A period during which a lane was in one state, such as leading or paused, with its position in pixels. */
export interface PlacedSpan {
  id: string;
  kind: Span["kind"];
  y: number;
  left: number;
  right: number;
  /** The whole duration. A span that has not ended counts up to the end of the range. */
  durationMs: number;
  endsAfterRange: boolean;
}

/** A line from an event to the event that it caused. */
export interface CausalLink {
  from: Point;
  to: Point;
  isWatch: boolean;
}

export interface TimelinePlacement {
  scale: TimelineScale;
  /** In order of time. */
  events: PlacedEvent[];
  spans: PlacedSpan[];
  links: CausalLink[];
}

const STEP_MARKER_SPACING_PX = 17;
/** A cause and its effect that are further apart are linked only if they are in the same magnified burst. */
const MAX_LINK_WIDTH_PX = 40;

/** In a burst's priority, one step outweighs all other events, because their count is capped. */
const PRIORITY_PER_STEP = 1_000;
const MAX_COUNTED_EVENTS = 20;

/** Positions the events and spans of the lanes in `yByLane`, between the pixels `left` and `right`. */
export function placeTimeline(
  timeline: Timeline,
  range: TimelineRange,
  entry: SummaryEntry | null,
  yByLane: ReadonlyMap<string, number>,
  left: number,
  right: number,
): TimelinePlacement {
  const steps = (entry?.markers ?? []).filter((step) => step.event);
  const stepNumbers = new Map(steps.map((step) => [step.event!, step.number]));
  // Among simultaneous events, the steps come first, in the order of their numbers.
  const getStepOrder = ({ id }: TimelineEvent): number => stepNumbers.get(id) ?? Number.MAX_SAFE_INTEGER;
  const visibleEvents = Object.values(timeline.events)
    .filter(({ at, lane }) => at >= range.start && at <= range.end && yByLane.has(lane))
    .sort((a, b) => a.at - b.at || getStepOrder(a) - getStepOrder(b) || (a.id < b.id ? -1 : 1));

  // Prefer to magnify the bursts that contain the most steps of the summary entry. The number of events breaks ties.
  const stepTimes = steps.flatMap((step) => timeline.events[step.event!]?.at ?? []);
  const getPriority = ({ start, end, eventCount }: Burst): number => {
    const stepCount = stepTimes.filter((at) => at >= start && at <= end).length;
    return stepCount * PRIORITY_PER_STEP + Math.min(eventCount, MAX_COUNTED_EVENTS);
  };
  const bursts = findBursts(visibleEvents.map(({ at }) => at));
  const scale = createTimelineScale(range.start, range.end, left, right, bursts, getPriority);

  const events = visibleEvents.map((event) => ({
    event,
    x: scale.toX(event.at),
    y: yByLane.get(event.lane)!,
    stepNumber: stepNumbers.get(event.id) ?? 0,
  }));
  separateStepMarkers(events);
  return { scale, events, spans: placeSpans(timeline, yByLane, events, scale), links: linkCauses(events, scale) };
}

/** Moves overlapping step markers to the right. Later events move too, so that the events stay in order of time. */
function separateStepMarkers(events: PlacedEvent[]): void {
  const lastMarkerXByLaneY = new Map<number, number>();
  let previousX = -Infinity;
  for (const placed of events) {
    placed.x = Math.max(placed.x, previousX);
    if (placed.stepNumber > 0) {
      const lastMarkerX = lastMarkerXByLaneY.get(placed.y) ?? -Infinity;
      placed.x = Math.max(placed.x, lastMarkerX + STEP_MARKER_SPACING_PX);
      lastMarkerXByLaneY.set(placed.y, placed.x);
    }
    previousX = placed.x;
  }
}

/**
 * Positions the spans. A span that starts or ends at an event uses that event's position, because
 * `separateStepMarkers` may have moved the event.
 */
function placeSpans(
  timeline: Timeline,
  yByLane: ReadonlyMap<string, number>,
  events: readonly PlacedEvent[],
  scale: TimelineScale,
): PlacedSpan[] {
  const xByLaneAndTime = new Map(events.map(({ event, x }) => [`${event.lane} ${event.at}`, x]));
  return Object.values(timeline.spans).flatMap((span) => {
    const { id, kind, lane, start, end = Infinity } = span;
    const y = yByLane.get(lane);
    if (y === undefined || end <= scale.start || start >= scale.end) return [];
    const toX = (timeMs: number): number => xByLaneAndTime.get(`${lane} ${timeMs}`) ?? scale.toX(timeMs);
    const left = toX(start);
    return {
      id,
      kind,
      y,
      left,
      right: Math.max(left, toX(Math.min(end, scale.end))),
      durationMs: (span.end ?? scale.end) - start,
      endsAfterRange: end > scale.end,
    };
  });
}

/** Links each event to its cause, if the cause is nearby and in another lane. */
function linkCauses(events: readonly PlacedEvent[], scale: TimelineScale): CausalLink[] {
  const eventsById = new Map(events.map((placed) => [placed.event.id, placed]));
  return events.flatMap((effect) => {
    const cause = eventsById.get(effect.event.cause ?? "");
    if (!cause || cause.y === effect.y) return [];
    // Every node acknowledges a new leader, so these links would fan out across the labels of all lanes.
    if (effect.event.kind === "acknowledged") return [];
    const burst = findBurstAt(scale, effect.event.at);
    const isSameBurst = burst !== undefined && burst === findBurstAt(scale, cause.event.at);
    if (!isSameBurst && Math.abs(effect.x - cause.x) > MAX_LINK_WIDTH_PX) return [];
    return { from: cause, to: effect, isWatch: effect.event.kind === "watch" };
  });
}
