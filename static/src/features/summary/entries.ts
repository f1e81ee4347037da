// Selects the summary entries to show: the one that the user chose, and those of the displayed group.
import { hasApplicationList, overviewHooks } from "../../live/overview";
import type { Diagram, Summary, SummaryEntry, Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { locateSteps } from "./steps";

export interface SummaryPosition {
  entry: SummaryEntry;
  index: number;
  count: number;
  previousId: string | null;
  nextId: string | null;
}

/** Returns the entry with the given id, or the latest entry if `entryId` is null. */
export function getSelectedEntry(summary: Summary | null, entryId: string | null): SummaryEntry | null {
  const latestId = summary?.order.at(-1) ?? "";
  return summary?.entries[entryId ?? latestId] ?? null;
}

/** Returns the selected entry, or else the latest, with the IDs of its neighbors. Null if there are no entries. */
export function getSummaryPosition({ summary, eventChainId: selectedId }: ViewState): SummaryPosition | null {
  if (!summary) return null;
  const { order } = summary;
  const selectedIndex = selectedId === null ? -1 : order.indexOf(selectedId);
  const index = selectedIndex < 0 ? order.length - 1 : selectedIndex;
  const entry = summary.entries[order[index] ?? ""];
  if (!entry) return null;
  return { entry, index, count: order.length, previousId: order[index - 1] ?? null, nextId: order[index + 1] ?? null };
}

/**
 * Returns the id to select when stepping forward. Stepping to the latest entry returns null, which clears the
 * selection so that the summary follows new entries again.
 */
export function getNextEntryId(view: ViewState): string | null {
  const position = getSummaryPosition(view);
  if (!position) return null;
  const latestIndex = position.count - 1;
  return position.index + 1 < latestIndex ? position.nextId : null;
}

/**
 * The backend's summary is about one main group, but the user can display any other group in the diagram. In that case,
 * this returns a copy of the view whose summary fits the displayed group.
 */
export function withGroupSummary<View extends ViewState>(view: View): View {
  const { diagram, summary, timeline } = view;
  if (!diagram?.group || !summary) return view;
  const { group: displayedGroup, default_group: mainGroup } = diagram;
  if (displayedGroup === mainGroup) return view;
  // The list of all applications takes the place of the diagram, so no single group is displayed.
  if (hasApplicationList(view)) return view;
  // Another feature, such as the classroom, can supply its own summary.
  return { ...view, summary: overviewHooks.getGroupSummary(view) ?? filterSummary(summary, diagram, timeline) };
}

/** Keeps the entries that involve a node in the diagram, and those that involve only servers. */
function filterSummary(summary: Summary, diagram: Diagram, timeline: Timeline | null): Summary {
  const order = summary.order.filter((id) => {
    const entry = summary.entries[id]!;
    return involvesOnlyServers(entry) || involvesDisplayedNode(entry, diagram, timeline);
  });
  return { ...summary, order };
}

function involvesOnlyServers(entry: SummaryEntry): boolean {
  const steps = entry.markers ?? [];
  return steps.length > 0 && steps.every((step) => step.target_kind === "server");
}

function involvesDisplayedNode(entry: SummaryEntry, diagram: Diagram, timeline: Timeline | null): boolean {
  return locateSteps(entry, diagram, timeline, /* serverIds */ []).some(({ place }) => place === "node");
}
