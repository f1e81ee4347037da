// Finds out what happened in the lanes (rows) of the timeline during a time range.
//
// A span is a period during which a lane was in one state, such as leading or paused.
import type { SummaryEntry, Timeline } from "../../live/protocol";
import type { TimelineRange } from "./timeline_range";

export interface LaneActivity {
  /** The lanes that have a span or an event in the range. */
  activeIds: Set<string>;
  /** The lanes that have a span at the end of the range. */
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

/** `entry` is the chain of events that is selected in the summary. */
export function getLaneActivity(timeline: Timeline, range: TimelineRange, entry: SummaryEntry | null): LaneActivity {
  const activeIds = new Set<string>();
  const aliveIds = new Set<string>();
  let leaderId: string | null = null;
  let leaderEnd = -Infinity;
  for (const { lane, kind, start, end = Infinity } of Object.values(timeline.spans)) {
    if (end <= range.start || start >= range.end) continue;
    activeIds.add(lane);
    if (end >= range.end) aliveIds.add(lane);
    const visibleEnd = Math.min(end, range.end);
    if (kind === "leading" && isNodeLane(lane) && visibleEnd >= leaderEnd) {
      leaderId = lane;
      leaderEnd = visibleEnd;
    }
  }
  for (const { lane, at } of Object.values(timeline.events)) {
    if (at >= range.start && at <= range.end) activeIds.add(lane);
  }
  return { activeIds, aliveIds, involvedIds: getInvolvedLaneIds(timeline, entry), leaderId };
}

/** Returns the lanes that the numbered steps (`marks`) of a summary entry refer to. */
function getInvolvedLaneIds(timeline: Timeline, entry: SummaryEntry | null): Set<string> {
  // A step refers to the lane of its event, and to its subject (`ref`). If the subject is a node, `ref` is a lane ID.
  const ids = (entry?.marks ?? []).flatMap((step) => [timeline.events[step.event ?? ""]?.lane ?? "", step.ref]);
  return new Set(ids.filter(Boolean));
}
