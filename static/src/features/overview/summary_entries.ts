// Selects the entry of the summary that the overview shows. Each entry is a sentence about one chain of events.
import type { Summary, SummaryEntry } from "../../live/protocol";
import type { ViewState } from "../../live/view";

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
