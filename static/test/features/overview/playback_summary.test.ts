// The summary entry about a scenario's key moment (its highlight) is published only after that moment. So that a replay
// of the highlight has a caption, `getSummaryAt` copies the entry from the present summary into the recorded one.
import { expect, it } from "vitest";
import { getSummaryAt, HIGHLIGHT_LEAD_MS } from "../../../src/features/overview/playback_summary";
import type { Mark, ScenarioRun, Summary, SummaryEntry } from "../../../src/live/protocol";

const RUN_ID = "run";
const HIGHLIGHT_AT = 1_000;
const REPLAY_START_AT = HIGHLIGHT_AT - HIGHLIGHT_LEAD_MS;

const run: ScenarioRun = {
  run: RUN_ID,
  highlight_at: HIGHLIGHT_AT,
  // The tests do not depend on the remaining fields.
  name: "zombie",
  title: "Split brain and fencing tokens",
  state: "holding",
  user: "ann",
  started_at: 0,
};

/** Returns an entry of the run, whose ID must start with the run's ID. `marks` are the entry's numbered steps. */
function runEntry(name: string, fields: Pick<SummaryEntry, "at" | "end" | "marks">): SummaryEntry {
  return { id: `${RUN_ID}-${name}`, parts: [], ...fields };
}

const summaryOf = (...entries: SummaryEntry[]): Summary => ({
  entries: Object.fromEntries(entries.map((entry) => [entry.id, entry])),
  order: entries.map(({ id }) => id),
});

const firstStep: Mark = { n: 1, at: 1_010, on: "node", ref: "node-2" };
const secondStep: Mark = { n: 2, at: 1_070, on: "node", ref: "node-2" };
const setupEntry = runEntry("setup", { at: 100, end: 500 });
const highlightEntry = runEntry("highlight", { at: HIGHLIGHT_AT, end: secondStep.at, marks: [firstStep, secondStep] });
const laterEntry = runEntry("later", { at: 3_000, end: 3_500 });
const present = summaryOf(setupEntry, highlightEntry, laterEntry);

it("adds nothing before the replay of the highlight starts", () => {
  const recorded = summaryOf(setupEntry);
  expect(getSummaryAt(REPLAY_START_AT - 1, recorded, present, run)).toBe(recorded);
});

it("adds the highlight's entry but no later one, with only the steps that have happened", () => {
  const recorded = summaryOf(setupEntry);
  const betweenSteps = (firstStep.at + secondStep.at) / 2;
  const summary = getSummaryAt(betweenSteps, recorded, present, run)!;
  expect(summary.order).toEqual([setupEntry.id, highlightEntry.id]);
  expect(summary.entries[highlightEntry.id]!.marks).toEqual([firstStep]);
});

it("adds nothing once the recorded summary contains the highlight's entry", () => {
  const recorded = summaryOf(setupEntry, highlightEntry);
  const afterLastStep = secondStep.at + 1;
  expect(getSummaryAt(afterLastStep, recorded, present, run)).toBe(recorded);
});
