// Tests the summary of events during the playback of a scenario (a scripted experiment) around its key moment, the
// highlight. The entry about the highlight was published afterward, so the summary of that time (`recorded`) lacks it.
// `getSummaryAt` takes it from the current summary (`present`).
import { expect, it } from "vitest";
import { getSummaryAt, HIGHLIGHT_LEAD_MS } from "../../../src/features/overview/playback_summary";
import type { Mark, ScenarioRun, Summary, SummaryEntry } from "../../../src/live/protocol";

const HIGHLIGHT_AT = 1_490;
// A `Mark` is a numbered step of an entry.
const firstStep: Mark = { n: 1, at: HIGHLIGHT_AT + 10, on: "node", ref: "node-2" };
const secondStep: Mark = { n: 2, at: HIGHLIGHT_AT + 70, on: "node", ref: "node-2" };
const run: ScenarioRun = {
  run: "run",
  name: "zombie",
  title: "Split brain and fencing tokens",
  state: "holding",
  user: "ann",
  started_at: 0,
  highlight_at: HIGHLIGHT_AT,
};

const summaryOf = (...entries: SummaryEntry[]): Summary => ({
  entries: Object.fromEntries(entries.map((entry) => [entry.id, entry])),
  order: entries.map(({ id }) => id),
});

// An entry belongs to the run if its ID starts with the run's ID, which is "run".
const setupEntry: SummaryEntry = { id: "run-setup", at: 500, end: 900, parts: [] };
const highlightEntry: SummaryEntry = {
  id: "run-highlight",
  at: HIGHLIGHT_AT,
  end: secondStep.at,
  parts: [],
  marks: [firstStep, secondStep],
};
const laterEntry: SummaryEntry = { id: "run-later", at: 3_000, end: 3_500, parts: [] };
const recorded = summaryOf(setupEntry);
const present = summaryOf(setupEntry, highlightEntry, laterEntry);

it("adds nothing before the replay of the highlight starts", () => {
  // The replay starts `HIGHLIGHT_LEAD_MS` before the highlight.
  const beforeReplay = HIGHLIGHT_AT - HIGHLIGHT_LEAD_MS - 1;
  expect(getSummaryAt(beforeReplay, recorded, present, run)).toBe(recorded);
});

it("adds the first entry that ends after the highlight, with only the steps that have happened", () => {
  const betweenSteps = (firstStep.at + secondStep.at) / 2;
  const summary = getSummaryAt(betweenSteps, recorded, present, run)!;
  expect(summary.order).toEqual(["run-setup", "run-highlight"]);
  expect(summary.entries["run-highlight"]!.marks).toEqual([firstStep]);
});

it("adds nothing once the recording contains the entry", () => {
  const afterLastStep = secondStep.at + 1;
  const recordedWithHighlight = summaryOf(setupEntry, highlightEntry);
  expect(getSummaryAt(afterLastStep, recordedWithHighlight, present, run)).toBe(recordedWithHighlight);
});
