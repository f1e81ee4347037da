// Provides the summary of events during playback. Each of its entries is a sentence with numbered steps (`marks`).
import type { ScenarioRun, Summary, SummaryEntry } from "../../live/protocol";

/**
 * A highlight is the key moment of a scenario (a scripted experiment in the demo lab). Its slow-motion replay starts
 * this long before the highlight.
 */
export const HIGHLIGHT_LEAD_MS = 100;
/** The summary entry about a highlight is published at most this long after it. */
const MAX_HIGHLIGHT_DELAY_MS = 5_000;

/**
 * Returns the summary to show while playback is at the time `at`. `recorded` is the summary as it was at that time, and
 * `present` is the summary as it is now.
 *
 * The result is normally `recorded`. However, the entry about a highlight was published only after the highlight, so a
 * replay would have no caption. That entry is copied from `present`, with only the steps that have happened by `at`.
 */
export function getSummaryAt(
  at: number,
  recorded: Summary | null,
  present: Summary | null,
  scenario: ScenarioRun | null | undefined,
): Summary | null {
  if (!recorded || !present || scenario?.highlight_at === undefined) return recorded;
  const highlightAt = scenario.highlight_at;
  const isAwayFromHighlight = at < highlightAt - HIGHLIGHT_LEAD_MS || at > highlightAt + MAX_HIGHLIGHT_DELAY_MS;
  if (isAwayFromHighlight) return recorded;
  const entry = findHighlightEntry(present, scenario.run, highlightAt);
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
