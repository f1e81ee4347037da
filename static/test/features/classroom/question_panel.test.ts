// The panel in which students vote on a question. A question is `open` during the vote.
import { render } from "lit";
import { expect, it } from "vitest";
import { view as sampleView } from "../../../gallery/samples";
import { isQuestionOpen } from "../../../src/features/classroom/open_question";
import { renderQuestionPanel } from "../../../src/features/classroom/question_panel";
import type { Classroom, Question } from "../../../src/live/protocol";

it("has no controls while a scenario demonstrates the answer", () => {
  /** Returns the labels of the buttons for the lecturer, who is a user with the permission "scenario.run". */
  const getButtonLabels = (overrides: Partial<Question>): string[] => {
    const question: Question = {
      id: "q",
      text: "Who leads?",
      options: { a: "node-2" },
      source: "scenario",
      ...overrides,
    };
    const container = document.createElement("div");
    render(
      renderQuestionPanel(
        { ...sampleView({}), permissions: new Set(["scenario.run"]), classroom: { admission: "open", question } },
        { isCompact: true },
      ),
      container,
    );
    return [...container.querySelectorAll("button")].map((button) => button.textContent?.trim());
  };
  expect(getButtonLabels({ open: true })).toEqual(["Close voting", "Skip question"]);
  // Voting has closed, and the scenario runs until the correct answer is known.
  expect(getButtonLabels({ open: false })).toEqual([]);
  expect(getButtonLabels({ correct: "a" })).toEqual(["Continue"]);
});

it("allows voting during time travel, but not on a recorded question", () => {
  const question: Question = { id: "q", text: "Who leads?", options: { a: "fern", b: "otter" }, open: true };
  const classroom: Classroom = { admission: "open", question };
  // With `playback`, the view shows a recorded past time, while its store still receives the live data.
  const view = {
    ...sampleView({}),
    role: "viewer" as const,
    playback: { playing: false, liveStatus: null },
    classroom,
  };
  const container = document.createElement("div");
  render(renderQuestionPanel(view, { isCompact: true }), container);
  // So far, the question is open only in the recording, so its options are not buttons.
  expect(isQuestionOpen(view)).toBe(false);
  expect(container.querySelectorAll(".question-panel li")).toHaveLength(2);
  expect(container.querySelectorAll("button")).toHaveLength(0);
  // Now the live class has an open question too.
  view.store.subscribe("classroom", () => {});
  view.store.handleFrame({
    type: "snapshot",
    topic: "classroom",
    epoch: 1,
    seq: 1,
    data: classroom,
  });
  render(renderQuestionPanel(view, { isCompact: true }), container);
  expect(isQuestionOpen(view)).toBe(true);
  expect(container.querySelectorAll(".question-panel li button")).toHaveLength(2);
});
