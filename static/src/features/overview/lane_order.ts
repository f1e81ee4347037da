// Chooses and orders the lanes (rows) of the timeline.
//
// Each node (a client process) has a lane. There is also one lane for the ensemble and one for all znodes.
import type { Lane, SummaryEntry, Timeline } from "../../live/protocol";
import { getLaneActivity, isNodeLane, type LaneActivity } from "./lane_activity";
import type { TimelineRange } from "./timeline_range";

export interface LaneOrder {
  lanes: Lane[];
  /** Lanes with nothing to show in the time range. A single line of text lists them. */
  collapsed: Lane[];
}

/** When the lanes do not all fit, a scroll button covers the bottom line. */
const SCROLL_BUTTON_LINES = 1;

/** The order of lanes from top to bottom when they do not all fit. */
const RANKS = { leader: 0, involved: 1, alive: 2, ensemble: 3, znodes: 4, exited: 5 };

/**
 * Orders the lanes. They keep their order if they fit into `visibleLineCount` lines, and are otherwise sorted by rank.
 * `selectedEntry` is the chain of events that is selected in the summary. The lanes involved in it are never collapsed.
 */
export function orderLanes(
  timeline: Timeline,
  range: TimelineRange,
  selectedEntry: SummaryEntry | null,
  visibleLineCount: number,
): LaneOrder {
  const activity = getLaneActivity(timeline, range, selectedEntry);
  const lanes = timeline.lanes.filter((lane) => isRelevant(lane, activity));
  const collapsed = timeline.lanes.filter((lane) => !isRelevant(lane, activity));
  const collapsedLineCount = collapsed.length ? 1 : 0;
  const lineCount = lanes.length + collapsedLineCount;
  if (lineCount > visibleLineCount) sortByRank(lanes, activity, visibleLineCount - SCROLL_BUTTON_LINES);
  return { lanes, collapsed };
}

function isRelevant({ id }: Lane, { activeIds, involvedIds }: LaneActivity): boolean {
  return !isNodeLane(id) || activeIds.has(id) || involvedIds.has(id);
}

/** Sorts the lanes in place, but keeps the ensemble among the first `visibleLaneCount`. */
function sortByRank(lanes: Lane[], { leaderId, involvedIds, aliveIds }: LaneActivity, visibleLaneCount: number): void {
  const getRank = ({ id }: Lane): number => {
    if (id === leaderId) return RANKS.leader;
    if (id === "ensemble") return RANKS.ensemble;
    if (id === "znodes") return RANKS.znodes;
    if (involvedIds.has(id)) return RANKS.involved;
    return aliveIds.has(id) ? RANKS.alive : RANKS.exited;
  };
  lanes.sort((a, b) => getRank(a) - getRank(b));

  const lastVisibleIndex = Math.max(0, visibleLaneCount - 1);
  const ensembleIndex = lanes.findIndex(({ id }) => id === "ensemble");
  if (ensembleIndex > lastVisibleIndex) {
    const [ensembleLane] = lanes.splice(ensembleIndex, 1);
    lanes.splice(lastVisibleIndex, 0, ensembleLane!);
  }
}

/** Returns the timeline with only its `maxCount` most important lanes, in their original order. */
export function limitLanes(
  timeline: Timeline,
  range: TimelineRange,
  selectedEntry: SummaryEntry | null,
  maxCount: number,
): Timeline {
  const activity = getLaneActivity(timeline, range, selectedEntry);
  const lanes = timeline.lanes.filter((lane) => isRelevant(lane, activity));
  sortByRank(lanes, activity, maxCount);
  const retainedIds = new Set(lanes.slice(0, maxCount).map(({ id }) => id));
  return { ...timeline, lanes: timeline.lanes.filter(({ id }) => retainedIds.has(id)) };
}
