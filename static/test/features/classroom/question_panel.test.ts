// The panel in which students vote on a question. A question is `open` during the vote.
import { render } from "lit";
import { describe, expect, it } from "vitest";
import { view as sampleView } from "../../../gallery/samples";
import { isQuestionOpen } from "../../../src/features/classroom/open_question";
import { renderQuestionPanel } from "../../../src/features/classroom/question_panel";
import type { Classroom, Question } from "../../../src/live/protocol";

describe("the lecturer's buttons for a question that a scenario (a scripted experiment) asks", () => {
  function getButtonLabels(progress: Pick<Question, "open" | "correct">): string[] {
    const question: Question = {
      id: "q",
      text: "Who leads?",
      options: { a: "node-2" },
      source: "scenario",
      ...progress,
    };
    const lecturerView = {
      ...sampleView({}),
      permissions: new Set(["scenario.run"]), // This permission makes a user the lecturer.
      classroom: { admission: "open" as const, question },
    };
    const container = document.createElement("div");
    render(renderQuestionPanel(lecturerView, { isCompact: true }), container);
    return [...container.querySelectorAll("button")].map((button) => button.textContent?.trim());
  }

  it("can end the vote while it is open", () => {
    expect(getButtonLabels({ open: true })).toEqual(["Close voting", "Skip question"]);
  });

  it("are hidden after the vote, while the scenario demonstrates the answer", () => {
    expect(getButtonLabels({ open: false })).toEqual([]);
  });

  it("can continue the scenario once it has revealed the correct option", () => {
    expect(getButtonLabels({ correct: "a" })).toEqual(["Continue"]);
  });
});

it("allows voting during time travel only if the live class has an open question", () => {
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

  // The backend reports the same question as live data. The store accepts data only for a subscribed topic.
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
