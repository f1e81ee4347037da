// Tests the one-line bar that shows the progress of a run, which is one execution of a scenario in the demo lab.
// A run is "holding" if it has finished but has not reset the lab yet.
import { nothing } from "lit";
import { expect, it } from "vitest";
import { sampleRecording } from "../../../gallery/recording";
import { NOW } from "../../../gallery/samples";
import { loadLab } from "../../../src/app/lab_loader";
import { renderFaultBanner, renderScenarioBar } from "../../../src/features/lab";
import type { Fault, Scenarios } from "../../../src/live/protocol";
import { IDLE_SCENARIOS, step, withKillLeaderRun } from "./scenario_builders";
import { createView, mountWithServices, renderScenarioSection } from "./scenario_helpers";
import { text } from "./scenario_queries";

await loadLab();

const RUNNING = withKillLeaderRun({
  state: "running",
  steps: [step("Kill node-2", "done"), step("Wait for its session to expire", "running")],
});

it("shows the current step and links to the lab page", async () => {
  const bar = await mountWithServices(createView(RUNNING), renderScenarioBar);
  expect(bar.text("p")).toBe("Kill the leader step 2 Wait for its session to expire All steps");
  await bar.click("All steps");
  expect(bar.commands).toEqual([{ type: "navigate", page: "lab" }]);
});

it("replays a brief event in slow motion", async () => {
  // `highlight_at` is the time of an event that was too brief to see. The replay starts 100 ms before it.
  const scenarios = withKillLeaderRun({ state: "holding", highlight_at: NOW - 5_000 });
  const bar = await mountWithServices(createView(scenarios, { recording: sampleRecording(NOW) }), renderScenarioBar);
  await bar.click("Replay in slow motion");
  expect(bar.commands).toEqual([{ type: "seek", at: NOW - 5_100, slowMotion: true }]);
  await bar.setView({ recording: null });
  expect(bar.text()).not.toContain("Replay in slow motion");
});

it("is hidden while the scenario waits for the lecturer", async () => {
  const withQuestion = (state: object) =>
    createView(RUNNING, {
      classroom: {
        admission: "open",
        question: {
          id: "q",
          text: "Who leads?",
          options: { a: "node-1", b: "node-2" },
          source: "scenario",
          ...state,
        },
      },
    });
  // The run waits while students vote (`open`), and while the revealed answer (`correct`) is discussed.
  for (const view of [withQuestion({ open: true }), withQuestion({ correct: "b" })]) {
    expect(renderScenarioBar(view)).toBe(nothing);
    expect(text(renderScenarioSection(view).querySelector(".run-state b"))).toBe("waiting for the lecturer");
  }
  const closedButNotRevealed = withQuestion({});
  expect((await mountWithServices(closedButNotRevealed, renderScenarioBar)).text()).toContain("step 2");
});

it("disappears shortly after the run ends", async () => {
  const endedAt = NOW;
  const scenarios = withKillLeaderRun({ state: "passed", message: "7 checks passed.", ended_at: endedAt });
  const bar = await mountWithServices(createView(scenarios, { now: endedAt + 1_000 }), renderScenarioBar);
  expect(bar.text()).toContain("passed 7 checks passed");
  await bar.setView({ now: endedAt + 60_000 });
  expect(bar.text()).toBe("");
  expect(renderScenarioBar(createView(IDLE_SCENARIOS))).toBe(nothing);
});

it("replaces the fault banner while a scenario is active", async () => {
  const fault: Fault = {
    id: "f1",
    kind: "link.cut",
    subject: "node-1",
    to: "ensemble",
    since: NOW,
    undo: "link.heal",
  };
  const withFault = (scenarios: Scenarios) =>
    createView(scenarios, { lab: { faults: { f1: fault }, processes: {}, links: {} } });
  expect(renderFaultBanner(withFault(RUNNING))).toBe(nothing);
  expect(renderFaultBanner(withFault(withKillLeaderRun({ state: "holding" })))).toBe(nothing);
  expect((await mountWithServices(withFault(IDLE_SCENARIOS), renderFaultBanner)).text()).toContain("Heal everything");
});
