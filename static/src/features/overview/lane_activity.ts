// Finds out what happened in the lanes (rows) of the timeline during a time range.
//
// A span is a period during which a lane was in one state, such as leading or paused.
import type { Mark, SummaryEntry, Timeline } from "../../live/protocol";
import type { TimelineRange } from "./timeline_range";

export interface LaneActivity {
  /** The lanes that have a span or an event in the range. */
  activeIds: Set<string>;
  /** The lanes that have not ended before the range does, such as those of processes that are still running. */
  aliveIds: Set<string>;
  /** The lanes that take part in the selected chain of events. */
  involvedIds: Set<string>;
  /** The last node that led during the range, or null if none did. */
  leaderId: string | null;
}

/** Whether the lane belongs to a node, which is a client process. */
export function isNodeLane(laneId: string): boolean {
  return laneId !== "ensemble" && laneId !== "znodes";
}

/** `selectedChain` is the chain of events, such as a failover, that is selected in the summary. */
export function getLaneActivity(
  timeline: Timeline,
  range: TimelineRange,
  selectedChain: SummaryEntry | null,
): LaneActivity {
  const activeIds = new Set<string>();
  const aliveIds = new Set<string>();
  let leaderId: string | null = null;
  let latestLeadershipEnd = -Infinity;
  // A span without an `end` is still in progress.
  for (const { lane, kind, start, end = Infinity } of Object.values(timeline.spans)) {
    const overlapsRange = start < range.end && end > range.start;
    if (!overlapsRange) continue;
    activeIds.add(lane);
    if (end >= range.end) aliveIds.add(lane);
    const visibleEnd = Math.min(end, range.end);
    const isNodeLeading = kind === "leading" && isNodeLane(lane);
    if (isNodeLeading && visibleEnd >= latestLeadershipEnd) {
      leaderId = lane;
      latestLeadershipEnd = visibleEnd;
    }
  }
  for (const { lane, at } of Object.values(timeline.events)) {
    if (at >= range.start && at <= range.end) activeIds.add(lane);
  }
  return { activeIds, aliveIds, involvedIds: getInvolvedLaneIds(timeline, selectedChain?.marks ?? []), leaderId };
}

/** Returns the lanes that the numbered steps of a chain of events refer to. */
function getInvolvedLaneIds(timeline: Timeline, steps: readonly Mark[]): Set<string> {
  const laneIds = new Set<string>();
  for (const { event: eventId, ref: subjectId } of steps) {
    const event = eventId ? timeline.events[eventId] : undefined;
    if (event?.lane) laneIds.add(event.lane);
    // A node's ID is also the ID of its lane. The IDs of other subjects, such as servers, match no lane.
    if (subjectId) laneIds.add(subjectId);
  }
  return laneIds;
}
