// Builds the rows of the application list.
//
// Each application is a `Group` of znodes. Its `layout` names the way in which these znodes are arranged, such as
// "Curator LeaderLatch". Many applications can have the same layout.
import type { Group } from "../../live/protocol";
import {
  type ApplicationState,
  getApplicationName,
  getApplicationState,
  getMemberName,
  needsAttention,
} from "./application";

/** If a layout has more than this many applications without problems, they collapse into a single row. */
const MAX_ROWS_PER_LAYOUT = 12;

const STATE_ORDER: readonly ApplicationState[] = ["critical", "warning", "unknown", "healthy"];

/** A row for one application, for the collapsed applications of a layout, or in place of a row that was removed. */
export type ApplicationRow = { key: string; name: string } & (
  | { type: "application"; group: Group }
  | { type: "layout"; groups: readonly Group[]; isExpanded: boolean }
  | { type: "removed" }
);

/** Filters, sorts and collapses the applications. The applications of an expanded layout follow its row. */
export function buildRows(
  groups: readonly Group[],
  filter: string,
  expandedLayouts: readonly string[],
): ApplicationRow[] {
  const keywords = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = groups
    .filter((group) => keywords.every((keyword) => getSearchText(group).includes(keyword)))
    .sort(compareApplications);
  const hasSingleLayout = matches.every(({ layout }) => layout === matches[0]!.layout);
  return keywords.length || hasSingleLayout ? matches.map(toRow) : collapseByLayout(matches, expandedLayouts);
}

/** Collapses the applications of each large layout into one row. Applications with problems keep their own rows. */
function collapseByLayout(groups: readonly Group[], expandedLayouts: readonly string[]): ApplicationRow[] {
  const collapsibleByLayout = new Map<string, Group[]>(groups.map(({ layout }) => [layout, []]));
  for (const group of groups) if (!needsAttention(group)) collapsibleByLayout.get(group.layout)!.push(group);
  return groups.flatMap((group): ApplicationRow[] => {
    const { layout } = group;
    const collapsible = collapsibleByLayout.get(layout)!;
    if (needsAttention(group) || collapsible.length <= MAX_ROWS_PER_LAYOUT) return [toRow(group)];
    // The layout's row takes the place of its first collapsed application.
    if (group !== collapsible[0]) return [];
    const isExpanded = expandedLayouts.includes(layout);
    return [
      { type: "layout", key: `layout ${layout}`, name: layout, groups: collapsible, isExpanded },
      ...(isExpanded ? collapsible.map(toRow) : []),
    ];
  });
}

/** Keeps rows in their previous positions. New rows are appended, and removed ones leave a placeholder. */
export function keepRowOrder(
  rows: readonly ApplicationRow[],
  previousRows: readonly ApplicationRow[],
): ApplicationRow[] {
  const rowsByKey = new Map<string, ApplicationRow>(
    previousRows.map(({ key, name }) => [key, { type: "removed", key, name }]),
  );
  // Replacing the value of a key does not change its position in a map.
  for (const row of rows) rowsByKey.set(row.key, row);
  return [...rowsByKey.values()];
}

function toRow(group: Group): ApplicationRow {
  return { type: "application", key: group.path, name: getApplicationName(group), group };
}

function getSearchText({ path, name, layout, message, members }: Group): string {
  return [path, name, layout, message, ...members.map(getMemberName)].join("\n").toLowerCase();
}

function compareApplications(a: Group, b: Group): number {
  return (
    getRank(a) - getRank(b) ||
    getApplicationName(a).localeCompare(getApplicationName(b), "en", { numeric: true }) ||
    a.path.localeCompare(b.path)
  );
}

/**
 * Returns the sort key. Applications are ordered by state, the worst first. Locks without problems follow, because they
 * are short-lived. Groups whose layout is not recognized, and which therefore have no `kind`, come last.
 */
function getRank(group: Group): number {
  const stateCount = STATE_ORDER.length;
  if (!group.kind) return 2 * stateCount;
  const stateRank = STATE_ORDER.indexOf(getApplicationState(group));
  const isLockWithoutProblems = group.kind === "lock" && !needsAttention(group);
  return isLockWithoutProblems ? stateCount + stateRank : stateRank;
}
