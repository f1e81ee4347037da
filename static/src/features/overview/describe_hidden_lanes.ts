import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import type { TimelineLayout } from "./timeline_layout";

const MAX_LISTED_NAMES = 3;

/** Names the lanes below the first `visibleCount`, as in "4 more lanes: node-6, node-7, znodes and 1 more". */
export function describeHiddenLanes(
  layout: Pick<TimelineLayout, "rows" | "collapsedRow">,
  visibleCount: number,
): string {
  const names = layout.rows.slice(visibleCount).map(({ lane }) => escapeInvisible(lane.name));
  // If no lane is hidden, only the last row is, which lists the lanes that have nothing to show.
  if (!names.length) return `more: ${layout.collapsedRow?.text ?? ""}`;
  const suffix = names.length > MAX_LISTED_NAMES ? ` and ${names.length - MAX_LISTED_NAMES} more` : "";
  return `${pluralize(names.length, "more lane")}: ${names.slice(0, MAX_LISTED_NAMES).join(", ")}${suffix}`;
}
