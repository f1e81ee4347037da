// Ranks the events in the timeline. When labels compete for space, the one with the higher priority is placed first.
import type { TimelineEvent } from "../../live/protocol";
import type { PlacedEvent } from "./timeline_placement";

const PRIORITIES: Partial<Record<TimelineEvent["kind"], number>> = {
  leads: 8, // A client became its application's leader, or acquired a lock.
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

export function getPriority(placed: PlacedEvent): number {
  return (PRIORITIES[placed.event.kind] ?? DEFAULT_PRIORITY) + (isNumberedStep(placed) ? STEP_PRIORITY_BONUS : 0);
}

export function hasLowestPriority(placed: PlacedEvent): boolean {
  return getPriority(placed) === DEFAULT_PRIORITY;
}

/** Returns whether the summary above the diagram refers to the event by a step number. */
export function isNumberedStep({ stepNumber }: PlacedEvent): boolean {
  return stepNumber > 0;
}
