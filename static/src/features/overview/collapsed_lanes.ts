import { escapeInvisible } from "../../format/names";
import { formatList } from "../../format/text";
import type { Lane, Timeline } from "../../live/protocol";
import type { TimelineRange } from "./timeline_range";

const MAX_LISTED_NAMES = 4;

/**
 * Lists the timeline's lanes (one per client process) that have nothing to show in `range`, such as "2 exited: node-2
 * and node-3". If one of the processes started only after the range, the text says "not running at that time" instead.
 */
export function describeCollapsedLanes(collapsed: readonly Lane[], timeline: Timeline, range: TimelineRange): string {
  // A span is a period during which a lane was in one state. It has no `end` while it lasts.
  const spans = Object.values(timeline.spans);
  const endedIds = new Set(spans.filter(({ end = Infinity }) => end <= range.start).map(({ lane }) => lane));
  const futureIds = new Set(spans.filter(({ start }) => start >= range.end).map(({ lane }) => lane));
  const hasNotStartedYet = ({ id }: Lane): boolean => futureIds.has(id) && !endedIds.has(id);
  const haveAllExited = !collapsed.some(hasNotStartedYet);

  const items = collapsed.slice(0, MAX_LISTED_NAMES).map(({ name }) => escapeInvisible(name));
  if (collapsed.length > MAX_LISTED_NAMES) items.push(`${collapsed.length - MAX_LISTED_NAMES} more`);
  return `${collapsed.length} ${haveAllExited ? "exited" : "not running at that time"}: ${formatList(items)}`;
}
