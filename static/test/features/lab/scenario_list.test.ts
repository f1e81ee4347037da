// Tests the list of scenarios, which are scripted experiments in the demo lab.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { loadLab } from "../../../src/app/lab_loader";
import type { Scenarios } from "../../../src/live/protocol";
import { listScenarios, scenario } from "./scenario_builders";
import { createView, renderScenarioSection } from "./scenario_helpers";
import { button, text } from "./scenario_queries";

await loadLab();

it("shows the scenarios in order with their descriptions", () => {
  const scenarios = listScenarios(
    scenario("quorum", "Quorum and consensus"),
    scenario("kill-leader", "Kill the leader", { description: "How many clients are notified?" }),
    scenario("herd-chain", "The herd effect"),
  );
  const root = renderScenarioSection(createView(scenarios));
  expect([...root.querySelectorAll(".scenario-list h3")].map(text)).toEqual([
    "Quorum and consensus",
    "Kill the leader",
    "The herd effect",
  ]);
  expect(text(root.querySelector(".scenario-list li:nth-child(2) p"))).toBe("How many clients are notified?");
  expect(root.querySelector(".run-details"), "no scenario has been run").toBeNull();
});

it("runs a scenario", () => {
  const view = createView(
    listScenarios(scenario("quorum", "Quorum and consensus"), scenario("kill-leader", "Kill the leader")),
  );
  const root = renderScenarioSection(view);
  button(root, "Run: Kill the leader").click();
  // The button always sets `hold`, which postpones the reset of the lab, and `slow`, which adds pauses for the viewers.
  expect(view.commands).toEqual([
    { type: "run-action", method: "scenario.run", id: "kill-leader", body: { hold: true, slow: true } },
  ]);
});

it("explains why a scenario is blocked", () => {
  const blocked = scenario("single-point", "Single point of failure", { blocked_reason: "This lab has 3 servers." });
  const root = renderScenarioSection(createView(listScenarios(blocked)));
  expect(button(root, "Run: Single point of failure").disabled).toBe(true);
  expect(text(root.querySelector(".scenario-blocked"))).toBe("This lab has 3 servers.");
});

const KILL_LEADER_RUN = { run: "r1", name: "kill-leader", title: "Kill the leader", user: "ann", started_at: NOW };

/** Returns a list of two scenarios, of which "Kill the leader" is running. */
function whileKillLeaderRuns(): Scenarios {
  return {
    ...listScenarios(scenario("kill-leader", "Kill the leader"), scenario("herd-chain", "The herd effect")),
    current: { ...KILL_LEADER_RUN, state: "running" },
  };
}

it("runs only one scenario at a time", () => {
  const root = renderScenarioSection(createView(whileKillLeaderRuns()));
  expect(button(root, "Run: Kill the leader").getAttribute("aria-busy")).toBe("true");
  expect(button(root, "Run: The herd effect").disabled).toBe(true);
});

it("shows the result of a run next to its scenario as soon as the run has ended", () => {
  const failedRun = { ...KILL_LEADER_RUN, state: "failed", ended_at: NOW } as const;
  const scenarios = {
    ...listScenarios(scenario("quorum", "Quorum and consensus"), scenario("kill-leader", "Kill the leader")),
    // A run remains the current one after it has ended.
    current: failedRun,
    past: [failedRun],
  };
  const root = renderScenarioSection(createView(scenarios));
  const [quorumItem, killLeaderItem] = root.querySelectorAll(".scenario-list li");
  expect(quorumItem!.querySelector(".scenario-last")).toBeNull();
  expect(text(killLeaderItem!.querySelector(".scenario-last"))).toBe("failed");
});

it("has no buttons for a user without permissions", () => {
  const view = createView(whileKillLeaderRuns(), { permissions: new Set() });
  expect(renderScenarioSection(view).querySelector("button")).toBeNull();
});

it("is empty outside the lab and before the scenarios have loaded", () => {
  const view = createView(listScenarios(scenario("quorum", "Quorum and consensus")));
  expect(renderScenarioSection({ ...view, status: { ...view.status!, lab: false } }).textContent).toBe("");
  expect(renderScenarioSection(createView(null)).textContent).toBe("");
});
