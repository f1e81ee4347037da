// Selects the summary entry that the overview shows.
//
// The summary is a list of entries. Each is a sentence about one chain of events, with numbered steps (`marks`).
// `view.eventChainId` is the ID of the entry that the user has selected, or null to show the latest.
//
// A group is a znode whose children represent an application's processes, which are called nodes. `diagram.group` is
// the path of the displayed group. `diagram.followed` is the path of the main group, which the summary describes.

import type { Diagram, ScenarioRun, Summary, SummaryEntry, Timeline } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { showsApplicationList } from "./shows_application_list";
import { overviewHooks } from "./extensions";
import { anchorSteps } from "./step_anchors";

/**
 * A highlight is the key moment of a scenario (a scripted experiment in the demo lab). Its slow-motion replay starts
 * this long before the highlight.
 */
export const HIGHLIGHT_LEAD_MS = 100;
/** The summary entry about a highlight is published at most this long after it. */
const MAX_HIGHLIGHT_DELAY_MS = 5_000;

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
export function getSummaryPosition({ summary, eventChainId }: ViewState): SummaryPosition | null {
  if (!summary) return null;
  const { order } = summary;
  const selectedIndex = eventChainId === null ? -1 : order.indexOf(eventChainId);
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
 * Returns the summary to show at a point in time during playback.
 *
 * This is normally the `recorded` summary. However, the entry that describes a scenario's highlight was published only
 * after the highlight, so a slow-motion replay would have no caption. In that case the entry is copied from the
 * `latest` summary, with only the steps that have happened by `at`.
 */
export function getSummaryAt(
  at: number,
  recorded: Summary | null,
  latest: Summary | null,
  scenario: ScenarioRun | null | undefined,
): Summary | null {
  if (!recorded || !latest || scenario?.highlight_at === undefined) return recorded;
  const highlightAt = scenario.highlight_at;
  const isAwayFromHighlight = at < highlightAt - HIGHLIGHT_LEAD_MS || at > highlightAt + MAX_HIGHLIGHT_DELAY_MS;
  if (isAwayFromHighlight) return recorded;
  const entry = findHighlightEntry(latest, scenario.run, highlightAt);
  // If the recorded summary has the entry, it was already published at this time.
  if (!entry || recorded.entries[entry.id]) return recorded;
  const entrySoFar = { ...entry, marks: (entry.marks ?? []).filter((step) => step.at <= at) };
  return { entries: { ...recorded.entries, [entry.id]: entrySoFar }, order: [...recorded.order, entry.id] };
}

/** Returns the first entry of a scenario run that ends at or after the highlight, with 1 ms of tolerance. */
function findHighlightEntry(summary: Summary, runId: string, highlightAt: number): SummaryEntry | undefined {
  // The IDs of a run's entries start with the ID of the run.
  return summary.order
    .map((id) => summary.entries[id]!)
    .find(({ id, end = 0 }) => id.startsWith(runId) && end >= highlightAt - 1);
}

/** Narrows the view's summary to the group in the diagram, unless that is the main group. */
export function withGroupSummary<View extends ViewState>(view: View): View {
  const { diagram, summary, timeline } = view;
  if (!diagram?.group || !summary || diagram.group === diagram.followed || showsApplicationList(view)) return view;
  return { ...view, summary: overviewHooks.getGroupSummary(view) ?? filterSummary(summary, diagram, timeline) };
}

/** Keeps the entries that involve a node in the diagram, and those that involve only servers. */
function filterSummary(summary: Summary, diagram: Diagram, timeline: Timeline | null): Summary {
  const order = summary.order.filter((id) => {
    const entry = summary.entries[id]!;
    const steps = entry.marks ?? [];
    const involvesOnlyServers = steps.length > 0 && steps.every((step) => step.on === "server");
    if (involvesOnlyServers) return true;
    // `anchorSteps` locates each step in the diagram. Without server IDs, only a step at a node gets a `targetId`.
    return anchorSteps(entry, diagram, timeline, /* serverIds */ []).some(({ targetId }) => targetId);
  });
  return { ...summary, order };
}
