// Chooses and orders the lanes (rows) of the timeline.
//
// Each node (a client process) has a lane. There is also one lane for the ensemble and one for all znodes. A span is a
// period during which a lane was in one state, such as leading or paused. The summary entry is the sentence that
// describes the selected chain of events, and its `marks` are the numbered steps of that chain.

import { escapeInvisible } from "../../format/names";
import { formatList } from "../../format/text";
import type { Lane, SummaryEntry, Timeline } from "../../live/protocol";
import type { TimelineRange } from "./timeline_range";

export interface LaneOrder {
  lanes: Lane[];
  /** Lanes with nothing to show in the time range. A single line of text lists them. */
  collapsed: Lane[];
}

interface LaneActivity {
  /** The lanes that have a span or an event in the range. */
  activeIds: Set<string>;
  /** The lanes that have a span at the end of the range. */
  aliveIds: Set<string>;
  /** The lanes that appear in the summary entry. */
  involvedIds: Set<string>;
  /** The last node that led during the range, or null if none did. */
  leaderId: string | null;
}

const MAX_LISTED_NAMES = 4;
/** When the lanes do not all fit, a scroll button covers the bottom line. */
const SCROLL_BUTTON_LINES = 1;

/** The order of lanes from top to bottom when they do not all fit. */
const RANKS = { leader: 0, involved: 1, alive: 2, ensemble: 3, znodes: 4, exited: 5 };

export function isNodeLane(laneId: string): boolean {
  return laneId !== "ensemble" && laneId !== "znodes";
}

/** Orders the lanes. They keep their order if they fit into `visibleCount` lines, and are otherwise sorted by rank. */
export function orderLanes(
  timeline: Timeline,
  range: TimelineRange,
  entry: SummaryEntry | null,
  visibleCount: number,
): LaneOrder {
  const activity = getActivity(timeline, range, entry);
  const lanes = timeline.lanes.filter((lane) => isRelevant(lane, activity));
  const collapsed = timeline.lanes.filter((lane) => !isRelevant(lane, activity));
  const lineCount = lanes.length + (collapsed.length ? 1 : 0);
  if (lineCount > visibleCount) sortByRank(lanes, activity, visibleCount - SCROLL_BUTTON_LINES);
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
  entry: SummaryEntry | null,
  maxCount: number,
): Timeline {
  const activity = getActivity(timeline, range, entry);
  const lanes = timeline.lanes.filter((lane) => isRelevant(lane, activity));
  sortByRank(lanes, activity, maxCount);
  const retainedIds = new Set(lanes.slice(0, maxCount).map(({ id }) => id));
  return { ...timeline, lanes: timeline.lanes.filter(({ id }) => retainedIds.has(id)) };
}

/**
 * Returns a text such as "2 exited: node-2 and node-3". For a range in the past, the collapsed lanes can also include
 * nodes that had not started yet, and the text says "not running at that time".
 */
export function describeCollapsedLanes(collapsed: readonly Lane[], timeline: Timeline, range: TimelineRange): string {
  const spans = Object.values(timeline.spans);
  const endedIds = new Set(spans.filter(({ end = Infinity }) => end <= range.start).map(({ lane }) => lane));
  const futureIds = new Set(spans.filter(({ start }) => start >= range.end).map(({ lane }) => lane));
  const hasNotStartedYet = ({ id }: Lane): boolean => futureIds.has(id) && !endedIds.has(id);
  const haveAllExited = !collapsed.some(hasNotStartedYet);

  const items = collapsed.slice(0, MAX_LISTED_NAMES).map(({ name }) => escapeInvisible(name));
  if (collapsed.length > MAX_LISTED_NAMES) items.push(`${collapsed.length - MAX_LISTED_NAMES} more`);
  return `${collapsed.length} ${haveAllExited ? "exited" : "not running at that time"}: ${formatList(items)}`;
}

/** Returns the lanes that the steps of a summary entry refer to. */
function getInvolvedLaneIds(timeline: Timeline, entry: SummaryEntry | null): Set<string> {
  // A step refers to the lane of its event, and to its subject (`ref`). If the subject is a node, `ref` is a lane ID.
  const ids = (entry?.marks ?? []).flatMap((step) => [timeline.events[step.event ?? ""]?.lane ?? "", step.ref]);
  return new Set(ids.filter(Boolean));
}

function getActivity(timeline: Timeline, range: TimelineRange, entry: SummaryEntry | null): LaneActivity {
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
