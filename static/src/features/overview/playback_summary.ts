// Adds a caption to the replay of a highlight, which is the key moment of a scripted experiment (a scenario).
//
// Captions come from the summary, a list of entries that describe events. Playback shows the summary as it was
// recorded, but the entry about a highlight was published only after the highlight, too late for its replay.
import type { ScenarioRun, Summary, SummaryEntry } from "../../live/protocol";

/** The replay starts this long before the highlight. */
export const HIGHLIGHT_LEAD_MS = 100;
/** The summary entry about a highlight is published at most this long after it. */
const MAX_HIGHLIGHT_DELAY_MS = 5_000;
/** The highlight can be the last event of its entry. Times are fractional, so their comparison allows for rounding. */
const ENTRY_END_TOLERANCE_MS = 1;

/**
 * Returns the summary to show while playback is at `playbackAt`. Near a highlight, adds the entry that describes it.
 *
 * @param recorded The summary as it was at `playbackAt`.
 * @param present The summary as it is now, from which the entry is copied.
 */
export function getSummaryAt(
  playbackAt: number,
  recorded: Summary | null,
  present: Summary | null,
  scenario: ScenarioRun | null | undefined,
): Summary | null {
  if (!recorded || !present || scenario?.highlight_at === undefined) return recorded;
  const highlightAt = scenario.highlight_at;
  const isNearHighlight =
    playbackAt >= highlightAt - HIGHLIGHT_LEAD_MS && playbackAt <= highlightAt + MAX_HIGHLIGHT_DELAY_MS;
  if (!isNearHighlight) return recorded;

  const entry = findHighlightEntry(present, scenario.run, highlightAt);
  // If the recorded summary has the entry, it was already published at this time.
  if (!entry || recorded.entries[entry.id]) return recorded;

  // `marks` are the entry's numbered steps. Each appears when playback reaches it.
  const stepsSoFar = (entry.marks ?? []).filter((step) => step.at <= playbackAt);
  const entrySoFar = { ...entry, marks: stepsSoFar };
  return { entries: { ...recorded.entries, [entry.id]: entrySoFar }, order: [...recorded.order, entry.id] };
}

/** Returns the first entry of a scenario run that ends at or after the highlight. */
function findHighlightEntry(summary: Summary, runId: string, highlightAt: number): SummaryEntry | undefined {
  // The IDs of a run's entries start with the ID of the run.
  return summary.order
    .map((id) => summary.entries[id]!)
    .find(({ id, end = 0 }) => id.startsWith(runId) && end >= highlightAt - ENTRY_END_TOLERANCE_MS);
}
